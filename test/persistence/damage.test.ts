/** Logs that this server did not write as they are: a start loads them, or destroys nothing. */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { until } from "../replication/support.ts";
import { needsOurs } from "../support/environment.ts";
import { keySlot } from "../support/owners.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { encodeCommand } from "../support/resp.ts";
import { say, start } from "./support.ts";

const LOG = { appendonly: "yes" };
const PART = "appendonly.aof.1.incr.aof";
const MANIFEST = "appendonly.aof.manifest";
const SET = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5\r\nvalue\r\n";

function folderWith(t: TestContext, files: Record<string, string>): string {
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  mkdirSync(path.join(folder, "appendonlydir"));
  for (const [name, text] of Object.entries(files))
    writeFileSync(path.join(folder, "appendonlydir", name), text);
  return folder;
}

function folderWithLog(t: TestContext, log: string): string {
  return folderWith(t, { [PART]: log, [MANIFEST]: `file ${PART} seq 1 type i\n` });
}

function textIn(folder: string, ...names: string[]): string {
  return readFileSync(path.join(folder, ...names), "latin1");
}

test("a log with LF line ends refuses the start and stays as it is", needsOurs(), async (t) => {
  const log = SET + SET.replaceAll("\r\n", "\n").repeat(20);
  const folder = folderWithLog(t, log);
  const started = start(folder, LOG).then((server) => server.stop());
  await assert.rejects(started, /incr\.aof: byte 33 cannot be part of a command/);
  assert.equal(textIn(folder, "appendonlydir", PART), log);
});

test("each end that is cut off is kept in a file of its own", needsOurs(), async (t) => {
  // A damaged length makes the commands after it look like part of a value.
  const ends = [SET.replace("$5", "$5000") + SET.repeat(20), SET.slice(0, 9)];
  const folder = folderWithLog(t, SET);
  for (const end of ends) {
    writeFileSync(path.join(folder, "appendonlydir", PART), SET + end);
    await (await start(folder, LOG)).stop();
    assert.ok(!textIn(folder, "appendonlydir", PART).includes(SET + end));
  }
  const kept = [1, 2].map((n) => textIn(folder, "discarded", `${PART}.torn-${n}`));
  assert.deepEqual(kept, ends);
});

test("the commands of a Redis primary's slot migration are replayed", needsOurs(), async (t) => {
  const slot = keySlot("k");
  const migration = [
    ["SET", "other", "v"],
    ["CLUSTER", "SYNCSLOTS", "CONF", "ASM-TASK", "id"],
    ["TRIMSLOTS", "RANGES", 2, 0, 5, slot, slot],
  ];
  const server = await start(folderWithLog(t, SET + migration.map(encodeCommand).join("")), LOG);
  t.after(() => server.stop());
  const client = await server.connect();
  assert.equal(await say(client, "KEYS", "*"), '*[$"other"]');
  assert.doesNotMatch(server.output(), /has failed/);
  assert.match(await say(client, "TRIMSLOTS", "RANGES", "1", "0", "16383"), /only from a primary/);
});

test("a damaged manifest is kept when a new log is begun", needsOurs(), async (t) => {
  const folder = folderWith(t, { [PART]: SET, [MANIFEST]: "damaged" });
  const server = await start(folder);
  const client = await server.connect();
  await client.call("CONFIG", "SET", "appendonly", "yes");
  await until(
    "a new manifest",
    async () => textIn(folder, "appendonlydir", MANIFEST) !== "damaged",
  );
  await server.stop();
  assert.equal(textIn(folder, "appendonlydir", `${MANIFEST}.damaged`), "damaged");
  assert.equal(textIn(folder, "appendonlydir", PART), SET);
});

test("a part that the manifest has lost is not overwritten", needsOurs(), async (t) => {
  const base = { "base.aof": SET, [MANIFEST]: "file base.aof seq 1 type b\n" };
  for (const others of [{}, base]) {
    const folder = folderWith(t, { [PART]: SET, ...others });
    const server = await start(folder, LOG);
    assert.equal(await say(await server.connect(), "SET", "other", "1"), "+OK");
    await server.stop();
    assert.equal(textIn(folder, "appendonlydir", PART), SET);
  }
});

test(
  "a part that the manifest wrongly calls history is not overwritten",
  needsOurs(),
  async (t) => {
    const manifest = `file base.aof seq 1 type b\nfile ${PART} seq 1 type h\n`;
    const folder = folderWith(t, { "base.aof": SET, [PART]: SET, [MANIFEST]: manifest });
    const server = await start(folder, LOG);
    await server.stop();
    assert.equal(textIn(folder, "appendonlydir", PART), SET);
    assert.match(server.output(), /neither loaded nor removed/);
  },
);

test("a base that has lost all its bytes refuses the start", needsOurs(), async (t) => {
  const base = "appendonly.aof.1.base.rdb";
  const manifest = `file ${base} seq 1 type b\nfile ${PART} seq 1 type i\n`;
  const folder = folderWith(t, { [base]: "", [PART]: SET, [MANIFEST]: manifest });
  const started = start(folder, LOG).then((server) => server.stop());
  await assert.rejects(started, /base\.rdb is empty/);
});
