/** Redis's own stream of writes with bad arguments replays on a replica, to the same data. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { WRITES } from "../../sim/replay/bad-calls.ts";
import { requestsFor } from "../../sim/replay/requests.ts";
import { needs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { startReference, startZeroHop } from "../support/servers.ts";
import { digests, figure, follow } from "./support.ts";

const SEED = testSeed(1);
/** Only Valkey has the first. The others would remove the keys of all earlier commands. */
const LEFT_OUT = ["delifeq", "flushall", "flushdb"];

test(
  `a replica follows Redis through every write (${seedText(SEED)})`,
  needs("redis-8"),
  async (t) => {
    const options = { "enable-debug-command": "yes", "repl-diskless-sync-delay": 0 };
    const servers = await Promise.all([
      startReference({ ...options, "proto-max-bulk-len": 1 << 20 }),
      startZeroHop(options),
    ]);
    t.after(() => Promise.all(servers.map((server) => server.stop())));
    const [primary, replica] = [await servers[0].connect(), await servers[1].connect()];
    await follow(replica, servers[0]);
    const commands = WRITES.filter(
      ({ name, spec }) => !spec.flags.includes("module") && !LEFT_OUT.includes(name),
    );
    const requests = requestsFor(new Random(SEED), commands);
    await primary.pipeline(
      requests.map((words) => words.map((w) => Buffer.from(`${w}`, "latin1"))),
    );
    const [theirs, ours] = await digests(primary, replica);
    assert.equal(await figure(replica, "unexpected_error_replies"), "0", servers[1].output());
    assert.equal(await figure(primary, "sync_full"), "1");
    assert.equal(ours, theirs);
  },
);
