/** A replay in batches, whose groups run on any thread in any order, equals one without. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { H_SPANS_LIMIT } from "../../memory/layout.ts";
import { requestText } from "../../protocol/test-request.ts";
import { START_MS, TestServer } from "../../server/test-server.ts";
import type { FilePersistence } from "../persistence.ts";
import { LogApplier } from "./apply.ts";
import { ApplySession } from "./apply-session.ts";
import { ParallelReplay } from "./parallel-replay.ts";
import { mayFailOnCopy, replayErrorOf } from "./replay-errors.ts";
import { WriteCalls } from "./test-write-calls.ts";

const SEED = testSeed(1);
const RUN = 400;
/** A log has their effects instead. */
const NEVER_LOGGED = /^(?:spop|b[lrz].*|xreadgroup)$/;

class Replay {
  readonly server = new TestServer({ threads: 3, settings: { save: "" } });
  readonly client = this.server.connect({ thread: 2 });
  readonly applier: LogApplier;
  readonly failures: string[] = [];
  hasOverrun = false;
  mayDiffer = true;
  /** Called while a batch is open. A thread that answers its bell runs all groups. */
  wake = (thread: number): void => this.server.host.servers[thread]!.woken();

  constructor(isParallel = true) {
    const { context, dispatcher, persistence } = this.server.host.servers[0]!;
    const { parts } = persistence as FilePersistence;
    const parallel = new ParallelReplay({ ...parts, wake: (thread) => this.wake(thread) });
    persistence.joinReplay = (batch) => parallel.attach(batch);
    this.applier = new LogApplier({
      dispatcher,
      session: new ApplySession(context, dispatcher),
      parallel: () => (isParallel ? parallel : null),
      overran: () => (this.hasOverrun = true),
      mayDiffer: () => this.mayDiffer,
      failed: (...failure) => this.failures.push(failure.join(" ")),
    });
  }

  /** Returns the bytes that were not taken. */
  take(log: string): string {
    const bytes = latin1Bytes(log);
    return log.slice(this.applier.takeLive(bytes, this.applier.viewOf(bytes), 0, bytes.length));
  }

  count(name: "batched" | "helped"): number {
    return Number(this.client.info("threads").get(`replay_${name}_commands`));
  }

  state(): unknown {
    const { applied, isWhole, problem } = this.applier;
    const counts = /^cmdstat_\S+?,|failed_calls=\d+|^errorstat.*|^rdb_changes.*|^total_comm.*/gm;
    return {
      ...{ applied, isWhole, problem, failures: this.failures },
      digest: this.client.say("DEBUG DIGEST"),
      counts: this.client.text("INFO everything").match(counts)!.sort(),
    };
  }
}

function run(line: (n: number) => string): string {
  return Array.from({ length: RUN }, (_, n) => requestText(line(n).split(" "))).join("");
}

const SETS = run((n) => `SET k${n} v`);

/** Runs of random single-key writes, with all else between them. Only data errors remain. */
function randomLog(random: Random): string {
  const calls = new WriteCalls(random);
  const trial = new TestServer({ threads: 1, settings: { save: "" } });
  const client = trial.connect();
  trial.host.servers[0]!.context.store.setApplying(true);
  const write = (isSingle: boolean): string => {
    for (;;) {
      const words = calls.next(START_MS);
      const command = calls.addPrefix(words, `${random.below(3)}:`);
      if (command === null || NEVER_LOGGED.test(command.name)) continue;
      if (isSingle && (!command.isDirect || mayFailOnCopy(command))) continue;
      const reply = client.call(...words);
      if (!reply.startsWith("-") || replayErrorOf("", reply.slice(1, -2)) === "data")
        return requestText(words);
    }
  };
  const sent = (...words: string[]): string => client.call(...words) && requestText(words);
  const others = [
    () => write(false),
    () => "#a note\r\n",
    () => sent("SELECT", String(random.below(2))),
    () => requestText(["MULTI"]) + write(true) + write(false) + requestText(["EXEC"]),
    () => sent("DEL", `${random.below(3)}:hash:a`),
    () => sent("RPUSH", "wide", ...Array.from({ length: random.between(14, 1100) }, String)),
    () => sent("SET", "long", "x".repeat(random.below(80_000))),
  ];
  const next = (): string => (random.chance(0.004) ? random.pick(others)() : write(true));
  return Array.from({ length: 5000 }, next).join("");
}

test(`batches give the same data, errors, offsets and statistics (${seedText(SEED)})`, () => {
  const random = new Random(SEED);
  const log = randomLog(random);
  const [serial, parallel] = [new Replay(false), new Replay()];
  const { wake } = parallel;
  parallel.wake = (thread) => random.chance(0.6) && wake(thread);
  for (let at = 0; at < log.length;) {
    const piece = log.slice(at, (at += random.between(1, 100_000)));
    assert.equal(serial.take(piece).length, 0, serial.applier.problem);
    assert.equal(parallel.take(piece).length, 0, parallel.applier.problem);
    assert.deepEqual(parallel.state(), serial.state());
  }
  assert.ok(parallel.failures.length > 0 && parallel.count("helped") > 0);
  assert.doesNotMatch(parallel.client.say("DEBUG HEAP-CHECK"), /^-/);
});

test("a reader waits for the whole batch, and its thread does not sleep meanwhile", () => {
  const replay = new Replay();
  replay.server.onWait = () => assert.fail("a thread has slept");
  replay.wake = (thread) => thread === 2 && assert.equal(replay.client.say("GET k0"), "");
  replay.take(SETS);
  replay.server.host.settle();
  assert.equal(replay.client.link.sent, "$1\r\nv\r\n");
  assert.deepEqual([replay.count("batched"), replay.count("helped")], [RUN, 0]);
});

test("a batch trips WATCH, updates indexes and keeps expired keys", () => {
  const replay = new Replay();
  const { client } = replay;
  assert.equal(client.say("FT.CREATE index SCHEMA n NUMERIC"), "+OK\r\n");
  for (const thread of replay.server.host.servers) while (thread.tick());
  client.say("WATCH h7");
  replay.take(
    run((n) => `HSET h${n} n ${n}`) +
      run((n) => `PEXPIREAT h${n} 1`) +
      run((n) => (n % 2 === 0 ? `PERSIST h${n}` : `DEL h${n}`)),
  );
  assert.equal(replay.count("helped"), 3 * RUN);
  client.say("MULTI");
  assert.equal(client.say("EXEC"), "*-1\r\n");
  assert.equal(client.call("FT.SEARCH", "index", "@n:[0 99]", "LIMIT", "0", "0"), "*1\r\n:50\r\n");
});

for (const lines of [
  ["MONITOR"],
  ["CONFIG SET notify-keyspace-events KA", "PSUBSCRIBE *"],
  ["HELLO 3", "CLIENT TRACKING ON BCAST"],
  ["XREAD BLOCK 0 STREAMS k7 $"],
  ["CONFIG SET maxmemory 2mb"],
]) {
  test(`writes run one by one after ${lines.join(", ")}`, () => {
    const replay = new Replay();
    const other = replay.server.connect();
    for (const line of lines) assert.doesNotMatch(other.say(line), /^-/);
    assert.equal(replay.take(SETS), "");
    assert.equal(replay.count("batched"), 0);
    assert.equal(replay.client.say("DBSIZE"), `:${RUN}\r\n`);
  });
}

test("a heap that fills up stops the replay at a prefix", () => {
  const replay = new Replay();
  replay.server.host.servers[0]!.context.store.control[H_SPANS_LIMIT] = 160;
  const piece = (round: number): string => run((n) => `SET ${round}:${n} ${"x".repeat(200)}`);
  for (let round = 0; replay.applier.problem === ""; round++) replay.take(piece(round));
  assert.match(replay.applier.problem, /OOM/);
  assert.ok(replay.count("batched") > 0 && !replay.hasOverrun);
});

test("a locked shard stops the replay at its first write", () => {
  const [serial, parallel] = [new Replay(false), new Replay()].map((replay) => {
    const release = replay.server.holdShard(replay.server.shardOf("k7"));
    const rest = replay.take(SETS);
    release();
    assert.notEqual(rest, "");
    return [replay.state(), replay.take(rest), replay.state()];
  });
  assert.deepEqual(parallel, serial);
});

test("a fatal error has its own offset, and all writes before it have run", () => {
  const replay = new Replay();
  replay.take(SETS + run((n) => `SET k${n} w UNKNOWN`));
  assert.deepEqual(replay.failures, [`set -ERR syntax error ${SETS.length}`]);
  assert.equal(replay.applier.applied, SETS.length);
  assert.equal(replay.client.say("DBSIZE"), `:${RUN}\r\n`);
  assert.ok(replay.hasOverrun);
});

for (const [write, mayDiffer] of [
  ["SET {a}:1 w UNKNOWN", true],
  ["LPUSH {a}:1 w", false],
] as const) {
  test(`a slot gets no write after the fatal ${write}`, () => {
    const replay = new Replay();
    replay.mayDiffer = mayDiffer;
    replay.take(SETS + run((n) => (n === 100 ? write : `INCR {a}:${n % 2}`)));
    assert.ok(replay.hasOverrun);
    assert.equal(replay.client.say("MGET {a}:0 {a}:1"), "*2\r\n$2\r\n50\r\n$2\r\n50\r\n");
  });
}

test("a fatal error within a transaction leaves a gap too", () => {
  const replay = new Replay(false);
  const lines = ["MULTI", "SET a v UNKNOWN", "SET b v", "EXEC"];
  replay.take(lines.map((line) => requestText(line.split(" "))).join(""));
  assert.deepEqual([replay.applier.applied, replay.client.say("DBSIZE")], [0, ":1\r\n"]);
  assert.ok(replay.hasOverrun);
});
