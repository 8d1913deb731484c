/**
 * Drawn, cut-up pipelines on many connections, run with the turn's batch and without any: both give
 * the same replies, data, log, events and statistics.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { latin1, latin1Bytes } from "../../src/base/bytes.ts";
import { NO_PART } from "../../src/env/env.ts";
import { JournalWriter } from "../../src/journal/log/journal-writer.ts";
import { requestText } from "../../src/protocol/test-request.ts";
import { RequestBatch } from "../../src/server/dispatch/request-batch.ts";
import { slotOf } from "../../src/testing/dataset.ts";
import { isLong } from "../../test/support/environment.ts";
import { Random, seedText, testSeed } from "../../test/support/random.ts";
import { type Console, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { idOf } from "./key-moves.ts";
import { cluster } from "./shard.ts";

const SEED = testSeed(1);
const CLIENTS = 12;
const TURNS = isLong ? 2000 : 150;
/** The first primary has the slots of both. The second one moves. */
const TAGS = ["{b}", "{f}"];
const DIRECTIVES = {
  appendonly: "yes",
  "auto-aof-rewrite-percentage": 0,
  "notify-keyspace-events": "EA",
  "maxmemory-policy": "allkeys-lru",
};

type Words = (string | number)[];

function drawRequests(random: Random, moves: Words[]): Words[] {
  const key = (kind: string) => `${random.pick(TAGS)}${kind}${random.below(40)}`;
  const value = () => "v".repeat(random.below(random.chance(0.02) ? 5000 : 40));
  const usual: (() => Words)[] = [
    () => [random.pick(["get", "GET", "gEt"]), key("s")],
    () => [random.pick(["set", "SET"]), key("s"), value()],
    () => ["set", key("s"), value(), "PX", 1 + random.below(20)],
    () => ["incr", key(random.pick(["n", "s"]))],
    () => ["getset", key("s"), value()],
    () => ["hset", `${TAGS[0]}h`, `f${random.below(900)}`, "v".repeat(70)],
    () => ["HGET", `${TAGS[0]}h`, `f${random.below(900)}`],
    () => ["rpush", `${TAGS[0]}list`, random.below(99)],
  ];
  const rare: (() => Words)[] = [
    () => ["blpop", `${TAGS[0]}list`, 0.005],
    () => ["del", `${TAGS[0]}list`],
    () => ["mget", ...Array.from({ length: 1 + random.below(20) }, () => `${TAGS[0]}s1`)],
    () => ["eval", "return redis.call('incr', KEYS[1])", 1, key("n")],
    () => ["select", random.below(2)],
    () => ["client", "reply", "skip"],
    () => ["client", "pause", 2, random.pick(["write", "all"])],
    () => ["client", "kill", "user", "limited"],
    () => ["config", "set", "maxmemory", random.chance(0.2) ? 1 : 0],
    () => ["acl", "setuser", "limited", random.pick(["-get", "+get", "-set", "+set"])],
    () => ["auth", "limited", "any"],
    () => random.pick([["get"], ["nosuch", 1], ["", 1]]),
    () => random.pick([["ping"], ...moves]),
  ];
  const some = Array.from({ length: random.pick([1, 1, 1, 3, 16, 70]) }, () =>
    random.pick(random.chance(0.04) ? rare : usual)(),
  );
  return random.chance(0.05) ? [["multi"], ...some.filter(isOnData), ["exec"]] : some;
}

function isOnData([name]: Words): boolean {
  return !["client", "auth", "acl", "config", "cluster"].includes(String(name));
}

function drawInput(random: Random, moves: Words[]): string {
  if (random.chance(0.01)) return random.pick(["*1\r\n$x\r\n", "*2\r\n+get\r\n", "PING\r\n"]);
  return drawRequests(random, moves)
    .map((words) => requestText(words.map(String)))
    .join("");
}

/** Like a link that batches: previews as many inputs as fit, and then delivers those in place. */
function deliverInPlace(inputs: readonly (readonly [Console, string])[]): void {
  const chunk = latin1Bytes(inputs.map(([, text]) => text).join(""));
  const starts = [0];
  for (const [, text] of inputs) starts.push(starts.at(-1)! + text.length);
  for (let first = 0; first < inputs.length;) {
    const parts: number[] = [];
    for (let n = first; n < inputs.length; n++) {
      const part = inputs[n]![0].session!.preview!(chunk, starts[n]!, starts[n + 1]!, n === first);
      if (part === NO_PART) break;
      parts.push(part);
    }
    for (const part of parts)
      inputs[first]![0].session!.onPart!(chunk, starts[first]!, starts[++first]!, part);
  }
}

function deliverOneByOne(inputs: readonly (readonly [Console, string])[]): void {
  for (const [line, text] of inputs) line.session!.onData(latin1Bytes(text), text.length);
}

function start(isCluster: boolean, threads: number) {
  if (!isCluster) {
    const stage = new Stage("batches");
    const server = new SimServer(stage, 1, DIRECTIVES, threads);
    stage.time.run(500);
    return { stage, server, moves: [] };
  }
  const { primary: server, servers, stage } = cluster(4, DIRECTIVES, threads);
  const [slot, other] = [slotOf(TAGS[1]!), servers[1]!];
  assert.equal(other.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", idOf(server)), "OK");
  const moves = [
    ["cluster", "setslot", slot, "migrating", idOf(other)],
    ["cluster", "setslot", slot, "stable"],
    ["migrate", other.host, PORT, `${TAGS[1]}s1`, 0, 1000, "replace"],
  ];
  return { stage, server, moves };
}

function logOf({ disk }: SimServer): string {
  const logs = [...disk.files].filter(([path]) => path.endsWith(".incr.aof"));
  return logs.map(([, { bytes, size }]) => latin1(bytes, 0, size)).join("");
}

function observe(isCluster: boolean, threads: number, deliver: typeof deliverInPlace) {
  const random = new Random(SEED);
  const { moves, server, stage } = start(isCluster, threads);
  assert.equal(server.ask("ACL", "SETUSER", "limited", "on", "nopass", "~*", "+@all"), "OK");
  const events = server.open(0);
  events.send([["PSUBSCRIBE", "*"]]);
  const lines: Console[] = [];
  const connect = (n: number) => {
    lines.push(server.open(n % threads));
    return { line: lines.at(-1)!, unsent: "" };
  };
  const clients = Array.from({ length: CLIENTS }, (_, n) => connect(n));
  for (let turn = 0; turn < TURNS; turn++) {
    const thread = random.below(threads);
    const inputs: [Console, string][] = [];
    for (let n = thread; n < CLIENTS; n += threads) {
      if (clients[n]!.line.isEnded || clients[n]!.line.isDestroyed) clients[n] = connect(n);
      const client = clients[n]!;
      if (random.chance(0.2)) continue;
      const text = client.unsent + drawInput(random, moves);
      const length = random.chance(0.2) ? 1 + random.below(text.length) : text.length;
      inputs.push([client.line, text.slice(0, length)]);
      client.unsent = text.slice(length);
    }
    deliver(inputs);
    stage.time.run(random.pick([0.05, 1, 8]));
  }
  stage.time.run(2000);
  const info = String(server.ask("INFO", "commandstats", "errorstats", "stats", "keyspace"));
  return {
    replies: lines.map(({ values }) => values),
    digest: server.ask("DEBUG", "DIGEST"),
    log: logOf(server),
    events: events.values,
    counts: info
      .split("\r\n")
      .filter((line) => /^(cmd|errors|total_|keyspace_|e\w+_keys|db)/.test(line)),
  };
}

function withoutBatches(t: TestContext): void {
  t.mock.method(RequestBatch.prototype, "add", () => {});
  t.mock.method(
    JournalWriter.prototype as unknown as { sendVerbatim(): boolean },
    "sendVerbatim",
    () => false,
  );
}

for (const isCluster of [false, true]) {
  for (const threads of [1, 2]) {
    const where = `${isCluster ? "a cluster" : "a server"} with ${threads} threads`;
    test(`a batch changes nothing in ${where} (${seedText(SEED)})`, (t) => {
      const batched = observe(isCluster, threads, deliverInPlace);
      withoutBatches(t);
      const general = observe(isCluster, threads, deliverOneByOne);
      for (const name of ["replies", "digest", "log", "events", "counts"] as const)
        assert.deepEqual(batched[name], general[name], `the ${name} differ`);
      const seen = JSON.stringify([general.replies, general.events]);
      for (const text of ["expired", "evicted", "NOPERM", "Protocol error", "QUEUED"])
        assert.ok(seen.includes(text), `the run has no ${text}`);
      assert.equal(seen.includes("-ASK"), isCluster);
    });
  }
}

test("a queued request is logged whole by a journal that has begun within its EXEC", (t) => {
  const { server, stage } = start(false, 1);
  t.mock.method(JournalWriter.prototype, "open", () => {});
  server.open(0).send([["MULTI"], ["set", "key", "queued"], ["EXEC"]]);
  stage.time.run(2000);
  assert.ok(logOf(server).endsWith(requestText(["SET", "key", "queued"])), logOf(server));
});

test("two servers in one thread share no batch", () => {
  const [first, second] = [start(false, 1), start(false, 1)].map(({ server }) => server.open(0));
  deliverInPlace([
    [first!, requestText(["ECHO", "first"])],
    [second!, requestText(["ECHO", "second"])],
  ]);
  assert.deepEqual([first!.values, second!.values], [["first"], ["second"]]);
});
