/** What files say about their place in the stream. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { planTrio, writerFirst } from "../quorum/members.ts";
import { needs, needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { startRedis, startZeroHop } from "../support/servers.ts";
import { digests, figure, linked, load, say, stopAll, until } from "./support.ts";

const COMMON = { "enable-debug-command": "yes", "repl-diskless-sync-delay": 0, save: "" };

test(
  "a replica that is killed resumes from a snapshot taken under load",
  needsOurs(),
  async (t) => {
    const dir = temporaryFolder();
    t.after(() => removeFolder(dir));
    const primary = await startZeroHop({ ...COMMON, "repl-backlog-size": "256mb" });
    const options = { ...COMMON, dir, threads: 2, replicaof: ["127.0.0.1", primary.port] };
    const client = await primary.connect();
    let replica = await startZeroHop(options);
    for (let round = 0; round < 2; round++) {
      // Connections alternate between the threads.
      const readers = [await replica.connect(), await replica.connect()];
      await linked(readers[round]!);
      const loads = await load(primary, round + 1, 1);
      await until("more is written", async () => loads[0]!.written > 500);
      assert.equal(await say(readers[round]!, "SAVE"), "+OK");
      await replica.end("SIGKILL");
      await stopAll(loads);
      replica = await startZeroHop(options);
    }
    const reader = await replica.connect();
    await linked(reader);
    const [theirs, ours] = await digests(client, reader);
    assert.equal(ours, theirs);
    assert.equal(await figure(client, "sync_full"), "1");
    for (const server of [primary, replica]) await server.end("SIGKILL");
  },
);

test("Redis reads a member's files", { ...needsOurs(), ...needs("redis-server") }, async (t) => {
  const members = await planTrio(t, { appendonly: "yes", "quorum-down-after-ms": 1000 });
  await Promise.all(members.map((member) => member.start()));
  const [writer] = await writerFirst(members);
  for (const command of ["INCR n", "PUBLISH news 1", "WAIT 2 0", "INCR n", "SAVE"])
    await writer.say(command);
  await writer.kill();
  for (const appendonly of ["yes", "no"]) {
    const other = await startRedis({ dir: writer.dir, appendonly });
    assert.match(await say(await other.connect(), "INCRBY", "n", 0), /^:2$/);
    await other.end("SIGKILL");
  }
});
