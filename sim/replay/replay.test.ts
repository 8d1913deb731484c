/**
 * Whatever was logged replays without an error, to the same data: from the file, on a replica and
 * in a slot move. The inputs come from the command table, so a new write command joins by itself.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { isLong } from "../../test/support/environment.ts";
import { type Random, seeded } from "../../test/support/random.ts";
import { checkHeaps, unlinked } from "../nodes/checks.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { figure } from "../stories/pair.ts";
import { discord } from "../worlds/cluster.ts";
import { BadCalls, TAG, WRITES } from "./bad-calls.ts";
import { SIZE_LIMITS } from "./requests.ts";

const ROUNDS = isLong ? 10 : 1;
const SLOT = slotOf(TAG);
/** A cluster has one database. */
const NOT_IN_A_CLUSTER = ["move", "swapdb"];

const DIRECTIVES: Directives = {
  appendonly: "yes",
  appendfsync: "no",
  "auto-aof-rewrite-percentage": 0,
  "propagation-error-behavior": "panic",
  "repl-timeout": 600,
  ...SIZE_LIMITS,
};

/** The defaults of new filters and series, on the server that writes and the one that replays. */
const WRITER =
  "bf-initial-size 2 bf-error-rate 0.1 bf-expansion-factor 3 cf-initial-size 4 cf-bucket-size 2 cf-max-iterations 5 cf-expansion-factor 1 cf-max-expansions 33 ts-retention-policy 50 ts-duplicate-policy sum ts-compaction-policy max:5m:0;avg:1s:1h:3m ts-ignore-max-val-diff 2";
const READER =
  "bf-initial-size 9 bf-error-rate 0.2 bf-expansion-factor 0 cf-initial-size 99 cf-bucket-size 9 cf-max-iterations 7 cf-expansion-factor 0 cf-max-expansions 1 ts-retention-policy 7 ts-duplicate-policy last ts-compaction-policy min:2m:0 ts-ignore-max-val-diff 9";

function configure(server: SimServer, settings: string): void {
  assert.equal(server.ask("CONFIG", "SET", ...settings.split(" ")), "OK");
}

function start(random: Random, directives: Directives): [Stage, SimServer, SimServer] {
  const stage = new Stage(`replay ${random.below(2 ** 30)}`);
  const servers = [1, 2].map((n) => new SimServer(stage, n, { ...DIRECTIVES, ...directives }, 1));
  // Nothing expires, so a copy that is compared later must still be equal.
  for (const server of servers) server.stoppedAtMs = server.unixMs;
  stage.until(() => unlinked(servers));
  return [stage, servers[0]!, servers[1]!];
}

/** One line for each key, so that a failure names the key, and with it the command. */
function contentsOf(server: SimServer): string[] {
  const keys = (server.ask("KEYS", "*") as string[]).sort();
  const digests = keys.length > 0 ? (server.ask("DEBUG", "DIGEST-VALUE", ...keys) as string[]) : [];
  return keys.map((key, n) => `${key} ${digests[n]} ${server.ask("PEXPIRETIME", key)}`);
}

function everythingOf(server: SimServer): string[] {
  const keys = [1, 0].flatMap((db) => [`${server.ask("SELECT", db)} ${db}`, ...contentsOf(server)]);
  return [...keys, String(server.ask("FT._DUMP")), String(server.ask("FUNCTION", "LIST"))];
}

function rounds(run: (random: Random) => void): void {
  for (let round = 1; round <= ROUNDS; round++) seeded(round, run);
}

test("every write, with a bad argument in any place, replays on a replica and from the file", () => {
  rounds((random) => {
    const [stage, primary, replica] = start(random, {});
    replica.ask("REPLICAOF", primary.host, PORT);
    stage.until(() => unlinked([replica]));
    configure(replica, READER);
    for (const command of WRITES) {
      configure(primary, WRITER);
      assert.ok(new BadCalls(random, primary, command).send(), `no valid ${command.name}`);
      const expected = everythingOf(primary);
      const offsets = () => new Set([primary, replica].map((s) => figure(s, "master_repl_offset")));
      stage.until(() => (offsets().size === 1 ? null : "the replica lags"));
      assert.deepEqual(everythingOf(replica), expected, `${command.name} on the replica`);
      configure(primary, READER);
      assert.equal(primary.ask("DEBUG", "LOADAOF"), "OK");
      assert.deepEqual(everythingOf(primary), expected, `${command.name} from the file`);
      checkHeaps([primary, replica]);
      for (const line of ["FLUSHALL", "BGREWRITEAOF"]) primary.ask(line);
      stage.time.run(200);
      stage.until(() => unlinked([replica]));
    }
  });
});

test("every write of keys, with a bad argument in any place, replays in a slot move", () => {
  rounds((random) => {
    const cluster = { "cluster-enabled": "yes", "cluster-node-timeout": 600_000 };
    let [stage, source, destination] = start(random, cluster);
    // Each step of a move then lasts longer than a look at its state.
    stage.network.delayMs = () => 5;
    // A primary that loses its last slot would become a replica.
    source.ask("CLUSTER", "ADDSLOTSRANGE", 1, 16383);
    destination.ask("CLUSTER", "ADDSLOTS", 0);
    destination.ask("CLUSTER", "MEET", source.host, PORT);
    stage.until(() => discord([source, destination]));
    const task = () => String(destination.ask("CLUSTER", "MIGRATION", "STATUS", "ALL"));
    const state = () => /state,([\w-]+)/.exec(task())?.[1];
    for (const command of WRITES) {
      if (!command.hasKeys || NOT_IN_A_CLUSTER.includes(command.name)) continue;
      configure(source, WRITER);
      configure(destination, READER);
      source.ask("SET", TAG, 0);
      assert.match(String(destination.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT)), /^\w+$/);
      // From its snapshot on, the destination can learn of writes only by the log.
      for (let n = 0; n < 1000 && state() !== "streaming-buffer"; n++) stage.time.run(1);
      assert.equal(state(), "streaming-buffer", task());
      destination.pause();
      assert.ok(new BadCalls(random, source, command).send(), `no valid ${command.name}`);
      const expected = contentsOf(source).filter((line) => line.startsWith(TAG));
      destination.resume();
      stage.until(() => (state() === "completed" ? null : task()));
      assert.match(task(), /^[^[]*?retries,0,/);
      assert.deepEqual(contentsOf(destination), expected, command.name);
      stage.until(() => discord([source, destination]));
      for (const server of [source, destination]) server.ask("FLUSHALL");
      [source, destination] = [destination, source];
    }
  });
});
