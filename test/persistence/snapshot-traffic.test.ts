/** No traffic makes a snapshot fail, and each one still shows the moment at which it began. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { digests, figure, follow, say, until } from "../replication/support.ts";
import { needsOurs } from "../support/environment.ts";
import { everyType } from "../support/every-type.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import type { Options, Server } from "../support/servers.ts";
import { digest, start } from "./support.ts";

const KEYS = 3000;
const LIMIT = 200_000;
const ITEM = "x".repeat(1000);

type Traffic = (n: number) => Argument[][];

const TRAFFIC: Readonly<Record<string, Traffic>> = {
  "a large list in use": () => [["LMOVE", "queue", "queue", "LEFT", "RIGHT"]],
  "a large list that a script changes undeclared": () => [
    ["EVAL", "return redis.call('LMOVE', 'queue', 'queue', 'LEFT', 'RIGHT')", 0],
  ],
  "a large string in use": (n) => [["SETRANGE", "text", n % 1000, "y"]],
  "writes to every key": (n) =>
    Array.from({ length: 200 }, (_, k) => ["SET", `key:${(n * 200 + k) % KEYS}`, n]),
  FLUSHDB: () => [["FLUSHDB"], ["MSET", ...Array.from({ length: 1200 }, (_, k) => k)]],
  FLUSHALL: () => [["FLUSHALL"], ["MSET", ...Array.from({ length: 1200 }, (_, k) => k)]],
  "DEBUG POPULATE": (n) => [["DEBUG", "POPULATE", 50, `new:${n}`]],
  SWAPDB: (n) => [
    ["SWAPDB", n % 3, (n + 1) % 3],
    ["SET", `key:${n}`, n],
  ],
};

async function run(t: TestContext, dir: string, options: Options = {}): Promise<Server> {
  const server = await start(dir, { save: "", "repl-diskless-sync-delay": 0, ...options });
  t.after(() => server.end("SIGKILL"));
  return server;
}

function folder(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

/** True once the temporary file of a snapshot has its first bytes. */
function hasBegun(dir: string): boolean {
  const sizeOf = (name: string): number =>
    statSync(join(dir, name), { throwIfNoEntry: false })?.size ?? 0;
  return readdirSync(dir).some((name) => name.startsWith("temp-") && sizeOf(name) > 0);
}

async function fill(client: RespClient): Promise<void> {
  await client.call("FLUSHALL");
  await client.call("DEBUG", "POPULATE", KEYS, "key", 1000);
  for (let n = 0; n < 20; n++) await client.call("RPUSH", "queue", ...Array(100).fill(ITEM + n));
  await client.call("SET", "text", ITEM.repeat(1000));
}

/** Repeats the traffic until the snapshot is over; no command may fail. */
async function keepBusy(
  client: RespClient,
  traffic: Traffic,
  isOver: () => Promise<boolean>,
): Promise<void> {
  for (let n = 0; n === 0 || !(await isOver()); n++) {
    for (const { raw } of await client.pipeline(traffic(n))) {
      assert.doesNotMatch(raw.toString("latin1", 0, 100), /^-/);
    }
  }
}

describe("snapshots under traffic", needsOurs(), () => {
  const options = { rdbcompression: "no", "snapshot-copy-limit": LIMIT, "rdb-key-save-delay": 50 };

  test("BGSAVE succeeds", async (t) => {
    const dir = folder(t);
    const server = await run(t, dir, options);
    const [admin, writer] = [await server.connect(), await server.connect()];
    for (const [name, traffic] of Object.entries(TRAFFIC)) {
      await fill(admin);
      const before = await digest(admin);
      const saves = await figure(admin, "rdb_saves");
      await admin.call("BGSAVE");
      const isOver = async (): Promise<boolean> =>
        (await figure(admin, "rdb_bgsave_in_progress")) === "0";
      await until("it has begun", async () => hasBegun(dir) || (await isOver()));
      await keepBusy(writer, traffic, isOver);
      assert.equal(await figure(admin, "rdb_saves"), String(Number(saves) + 1), name);
      assert.equal(await say(admin, "DEBUG", "RELOAD", "NOSAVE"), "+OK");
      assert.equal(await digest(admin), before, name);
      assert.equal(await say(admin, "DEBUG", "HEAP-CHECK"), "+OK");
    }
  });

  test("a replica links at its first full sync", async (t) => {
    const [primary, replica] = await Promise.all([run(t, folder(t), options), run(t, folder(t))]);
    const [admin, writer] = [await primary.connect(), await primary.connect()];
    const reader = await replica.connect();
    await fill(admin);
    let isLinked = false;
    const mixed: Traffic = (n) => [
      ...["a large list in use", "writes to every key"].flatMap((name) => TRAFFIC[name]!(n)),
      ...[["SELECT", 5], ...TRAFFIC["FLUSHDB"]!(n), ["SWAPDB", 5, 6], ["SELECT", 0]],
    ];
    const busy = keepBusy(writer, mixed, async () => isLinked);
    await follow(reader, primary).finally(() => (isLinked = true));
    await busy;
    assert.equal(await figure(admin, "sync_full"), "1");
    const [ours, theirs] = await digests(admin, reader);
    assert.equal(theirs, ours);
  });

  test("a shutdown that does not wait for a BGSAVE removes its file", async (t) => {
    const dir = folder(t);
    const server = await run(t, dir, { rdbcompression: "no", "rdb-key-save-delay": 2000 });
    const client = await server.connect();
    await fill(client);
    await client.call("BGSAVE");
    await until("it has begun", async () => hasBegun(dir));
    await assert.rejects(client.call("SHUTDOWN", "NOSAVE"));
    await server.end(undefined);
    assert.deepEqual(
      readdirSync(dir).filter((name) => name.endsWith(".rdb")),
      [],
    );
  });

  test("an abandoned BGSAVE counts as failed, and refuses no write", async (t) => {
    const dir = folder(t);
    const server = await run(t, dir, { save: "3600 1", rdbcompression: "no" });
    const client = await server.connect();
    await fill(client);
    await client.call("SAVE");
    await client.call("CONFIG", "SET", "rdb-key-save-delay", 2000);
    await client.call("BGSAVE");
    await until("it has begun", async () => hasBegun(dir));
    assert.equal(await say(client, "DEBUG", "RELOAD", "NOSAVE"), "+OK");
    await client.call("CONFIG", "SET", "rdb-key-save-delay", 0);
    await until("it ends", async () => (await figure(client, "rdb_bgsave_in_progress")) === "0");
    assert.equal(await figure(client, "rdb_last_bgsave_status"), "err");
    assert.equal(await say(client, "SET", "k", "v"), "+OK");
  });
});

describe("large snapshots, which a thread of their own walks", needsOurs(), () => {
  const SLOW = 5000;
  const mixed: Traffic = (n) => [
    ...["a large list in use", "a large string in use", "writes to every key"].flatMap((name) =>
      TRAFFIC[name]!(n),
    ),
    ["SET", `new:${n}`, ITEM.repeat(100)],
    ...(n === 3 ? [["SELECT", 9], ["FLUSHDB"], ["SWAPDB", 8, 9], ["SELECT", 0]] : []),
  ];

  /** A server with 20 MB, whose snapshots crawl until `hasMoved` has seen the thread take over. */
  async function runLarge(t: TestContext, threads: number) {
    const limits = { "snapshot-copy-limit": LIMIT, "rdb-key-save-delay": SLOW };
    const server = await run(t, folder(t), { threads, loglevel: "verbose", ...limits });
    const [admin, writer] = [await server.connect(), await server.connect()];
    await fill(admin);
    await admin.pipeline([
      ...everyType("typed"),
      ...[
        ["SELECT", 9],
        ["DEBUG", "POPULATE", 14_000, "more", 1000],
        ["SELECT", 0],
      ],
      ["SET", "longer than a piece", randomBytes(1_500_000)],
    ]);
    const hasMoved = (times: number) =>
      until(
        "the thread has taken over",
        async () => server.output().split("its thread 1").length > times,
      );
    const isOver = async () => (await figure(admin, "rdb_bgsave_in_progress")) === "0";
    const setDelay = (us: number) => admin.call("CONFIG", "SET", "rdb-key-save-delay", us);
    return { admin, hasMoved, isOver, server, setDelay, writer };
  }

  for (const threads of [1, 2]) {
    test(`BGSAVE shows the moment at which it began, threads ${threads}`, async (t) => {
      const { admin, hasMoved, isOver, setDelay, writer } = await runLarge(t, threads);
      const before = await digest(admin);
      await admin.call("BGSAVE");
      await hasMoved(1);
      await setDelay(10);
      await keepBusy(writer, mixed, isOver);
      assert.equal(await figure(admin, "rdb_last_bgsave_status"), "ok");
      assert.equal(await say(admin, "DEBUG", "RELOAD", "NOSAVE"), "+OK");
      assert.equal(await digest(admin), before);
      assert.equal(await say(admin, "DEBUG", "HEAP-CHECK"), "+OK");
    });
  }

  test("a cancelled one leaves nothing behind, and a full sync follows", async (t) => {
    const { admin, hasMoved, isOver, server, setDelay, writer } = await runLarge(t, 1);
    await admin.call("BGSAVE");
    await hasMoved(1);
    await writer.call("MSET", "key:1", "new", "key:2", "new");
    assert.match(await say(admin, "BGSAVE", "CANCEL"), /^\+/);
    await until("it ends", isOver);
    assert.equal(await say(admin, "DEBUG", "HEAP-CHECK"), "+OK");
    const reader = await (await run(t, folder(t))).connect();
    let isLinked = false;
    const linked = follow(reader, server).finally(() => (isLinked = true));
    await hasMoved(2);
    await setDelay(10);
    await Promise.all([linked, keepBusy(writer, mixed, async () => isLinked)]);
    const [ours, theirs] = await digests(admin, reader);
    assert.equal(theirs, ours);
  });
});

test("the slow log has a write that copies a large value in one piece", needsOurs(), async (t) => {
  const options = { "slowlog-log-slower-than": 1000, "rdb-key-save-delay": 60_000_000 };
  const client = await (await run(t, folder(t), options)).connect();
  await client.call("SETRANGE", "a", 64 << 20, "x");
  // The walk pauses after this key of slot 0.
  await client.call("SET", "", "first");
  // Otherwise only the first call of a command, and every 64th, is timed.
  await client.call("RENAME", "a", "b");
  await client.call("SLOWLOG", "RESET");
  await client.call("BGSAVE");
  await client.call("RENAME", "b", "c");
  assert.match(await say(client, "SLOWLOG", "GET"), /RENAME/);
});
