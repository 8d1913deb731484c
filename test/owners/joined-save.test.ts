/** A request for a snapshot that has joined a running one, on a replica's owners. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { figure, say, until } from "../replication/support.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { startZeroHop } from "../support/servers.ts";

const OPTIONS = { threads: 2, save: "", "enable-debug-command": "yes" };

test("a full sync that breaks off leaves the old keys in the snapshot file", async (t) => {
  const dir = temporaryFolder();
  const [first, second] = await Promise.all([
    startZeroHop({ ...OPTIONS, "repl-diskless-sync-delay": 0, "rdb-key-save-delay": 1000 }),
    startZeroHop({ ...OPTIONS, dir, "shard-owners": 2, "repl-diskless-load": "flushdb" }),
  ]);
  t.after(async () => {
    await Promise.all([first.end("SIGKILL"), second.end("SIGKILL")]);
    removeFolder(dir);
  });
  const [primary, replica] = [await first.connect(), await second.connect()];
  await say(primary, "DEBUG", "POPULATE", 50_000, "new", 1000);
  await say(replica, "DEBUG", "POPULATE", 500, "old");
  await say(replica, "SAVE");

  await say(replica, "CONFIG", "SET", "rdb-key-save-delay", 100_000);
  for (const port of second.ownerPorts) {
    await say(await second.connectTo(port), "BGSAVE");
    // A change that the running snapshot lacks, and that leaves the same keys.
    for (const name of ["INCR", "DEL"]) await say(replica, name, "passing");
  }
  await say(replica, "REPLICAOF", "127.0.0.1", first.port);
  await until("the old keys are gone", async () => !/keys=500,/.test(await figure(replica, "db0")));
  await say(replica, "CONFIG", "SET", "rdb-key-save-delay", 0);
  await first.end("SIGKILL");
  await until("the load has failed", async () => (await figure(replica, "loading")) === "0");
  // Time for a second snapshot to begin.
  await delay(300);
  await until(
    "no snapshot runs",
    async () => (await figure(replica, "rdb_bgsave_in_progress")) === "0",
  );
  await second.end("SIGKILL");

  const restarted = await startZeroHop({ ...OPTIONS, dir });
  t.after(() => restarted.end("SIGKILL"));
  assert.equal(await say(await restarted.connect(), "DBSIZE"), ":500");
});
