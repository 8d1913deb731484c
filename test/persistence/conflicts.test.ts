/** A start that turns the log on by default fails, or has every write that an earlier run saved. */
import assert from "node:assert/strict";
import { cpSync, readdirSync, utimesSync } from "node:fs";
import path from "node:path";
import { describe, type TestContext, test } from "node:test";
import { needs, needsOurs, requireTool, type Tool } from "../support/environment.ts";
import { everyType } from "../support/every-type.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import {
  commandLine,
  type Options,
  runZeroHop,
  type Server,
  startRedis,
  startZeroHop,
} from "../support/servers.ts";
import { DEBUG, digest, say } from "./support.ts";

const environment = { ZEROHOP_DEFAULT_APPENDONLY: "existing" };

function folder(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

/** The folder itself, and copies whose files have new times in either order. */
function withCopies(t: TestContext, dir: string): string[] {
  const copies = [-1, 1].map((order) => {
    const copy = folder(t);
    cpSync(dir, copy, { recursive: true });
    const seconds = Date.now() / 1000 + 10;
    const logs = path.join(copy, "appendonlydir");
    for (const name of readdirSync(logs)) utimesSync(path.join(logs, name), seconds, seconds);
    utimesSync(path.join(copy, "dump.rdb"), seconds + order, seconds + order);
    return copy;
  });
  return [dir, ...copies];
}

async function assertStarts(dir: string, wanted: string): Promise<void> {
  const server = await startZeroHop({ dir, ...DEBUG }, { environment });
  assert.equal(await digest(await server.connect()), wanted);
  await server.stop();
}

for (const peer of ["redis-server", "redis-8", "valkey-9"] as Tool[]) {
  describe(`a volume of ${peer}`, { ...needsOurs(), ...needs(peer) }, () => {
    const startPeer = (options: Options): Promise<Server> =>
      startRedis({ save: [], ...DEBUG, ...options }, requireTool(peer));

    test("starts if both files are current, also as a copy", async (t) => {
      const dir = folder(t);
      const server = await startPeer({ dir, appendonly: "yes" });
      const client = await server.connect();
      await client.pipeline(everyType("a", 300, 25));
      await say(client, "SET", "session", "1", "EX", "100000");
      await say(client, "SELECT", "3");
      await say(client, "SET", "other", "1");
      const wanted = await digest(client);
      await server.stop();
      for (const each of withCopies(t, dir)) await assertStarts(each, wanted);
    });

    test("starts if its server crashed after a snapshot", async (t) => {
      const dir = folder(t);
      // With everysec, Redis replies before it has written its log if an fsync is under way.
      const server = await startPeer({ dir, appendonly: "yes", appendfsync: "always" });
      const client = await server.connect();
      // The times of files advance in steps of a few milliseconds.
      const tick = ["DEBUG", "SLEEP", "0.02"];
      await client.pipeline([["SET", "balance", "old"], tick, ["SAVE"], tick]);
      await say(client, "SET", "balance", "new");
      const wanted = await digest(client);
      await server.end("SIGKILL");
      await assertStarts(dir, wanted);
    });

    test("is refused if its log is outdated, also as a copy", async (t) => {
      const dir = folder(t);
      const logging = await startPeer({ dir, appendonly: "yes" });
      const first = await logging.connect();
      await say(first, "SET", "balance", "old");
      // A snapshot records its time in whole seconds.
      const second = Math.floor(Date.now() / 1000);
      while (Math.floor(Date.now() / 1000) === second) await say(first, "DEBUG", "SLEEP", "0.05");
      await logging.stop();
      const plain = await startPeer({ dir });
      const client = await plain.connect();
      await say(client, "SET", "balance", "new");
      const wanted = await digest(client);
      await plain.stop();
      for (const each of withCopies(t, dir)) {
        const words = commandLine({ dir: each, port: "auto" });
        const { code, stdout, stderr } = await runZeroHop(words, { environment });
        assert.equal(code, 1);
        assert.match(stdout + stderr, /dump.rdb and appendonlydir .* move appendonlydir away/);
      }
      removeFolder(path.join(dir, "appendonlydir"));
      await assertStarts(dir, wanted);
    });
  });
}

test("starts after a backup was saved under another dbfilename", needsOurs(), async (t) => {
  const options = {
    ...{ dir: folder(t), appendonly: "yes", save: "", ...DEBUG },
    ...{ "refuse-conflicting-files": "yes", "enable-protected-configs": "yes" },
  };
  const server = await startZeroHop(options);
  const client = await server.connect();
  for (const name of ["dump.rdb", "backup.rdb"]) {
    assert.match(await say(client, "CONFIG", "SET", "dbfilename", name), /OK/);
    await say(client, "SAVE");
    await say(client, "INCR", "runs");
  }
  const wanted = await digest(client);
  await server.stop();
  const next = await startZeroHop(options);
  assert.equal(await digest(await next.connect()), wanted);
  await next.stop();
});

test(
  "a start without the log is refused if there is no snapshot at all",
  needsOurs(),
  async (t) => {
    const dir = folder(t);
    const logging = await startZeroHop({ dir, appendonly: "yes", save: "" });
    await say(await logging.connect(), "SET", "k", "v");
    await logging.stop();
    const unlogged = startZeroHop({ dir, "refuse-conflicting-files": "yes" });
    await assert.rejects(
      unlogged.then((server) => server.stop()),
      /writes that only appendonlydir has/,
    );
  },
);
