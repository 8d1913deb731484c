/** Stories of a primary that stands still between running a write and committing it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Request } from "../../src/testing/exchange.ts";
import { unequalReplica, writersOf } from "../nodes/checks.ts";
import { type Console, type Directives, SimServer, STALL } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES as QUORUM } from "../worlds/quorum.ts";
import { cluster } from "./shard.ts";

type Deployment = {
  readonly stage: Stage;
  readonly servers: readonly SimServer[];
  readonly primary: SimServer;
};

function quorum(directives: Directives, threads: number): Deployment {
  const stage = new Stage("stopped");
  const servers = [1, 2, 3].map((number) => {
    const all = { ...QUORUM, "repl-timeout": 60, ...directives, "quorum-node-id": `n${number}` };
    return new SimServer(stage, number, all, threads);
  });
  stage.time.run(2500);
  stage.until(() => unequalReplica(servers));
  return { stage, servers, primary: writerAmong(stage, servers) };
}

function shard(directives: Directives): Deployment {
  return cluster(6, { "cluster-node-timeout": 1000, ...directives }, 2);
}

function writerAmong(stage: Stage, servers: readonly SimServer[]): SimServer {
  stage.until(() => (writersOf(servers, "{b}").length === 1 ? null : "nobody writes"));
  const writer = writersOf(servers, "{b}")[0]!;
  stage.time.run(50);
  return writer;
}

function send(server: SimServer, thread: number, request: Request): Console {
  const line = server.open(thread);
  line.send([request]);
  return line;
}

function assertClosed(line: Console): void {
  assert.deepEqual(line.values, []);
  assert(line.isDestroyed);
}

const NO_FILE: Directives = { appendonly: "no" };
const SCOPE: Directives = { scopes: "{b}=n2|n3" };
const DEPLOYMENTS: Record<string, () => Deployment> = {
  quorum: () => quorum({}, 2),
  "quorum without files": () => quorum(NO_FILE, 1),
  scope: () => quorum(SCOPE, 2),
  cluster: () => shard({}),
  "cluster without files": () => shard(NO_FILE),
};

for (const [place, deploy] of Object.entries(DEPLOYMENTS)) {
  test(`${place}: a primary that was replaced while it was stopped acknowledges nothing`, () => {
    const { primary, servers, stage } = deploy();
    const last = primary.threads - 1;
    const blocked = send(primary, last, ["BLMOVE", "{b}jobs", "{b}taken", "LEFT", "LEFT", 0]);
    stage.time.run(50);
    const pushing = send(primary, 0, ["RPUSH", "{b}jobs", "job"]);
    const setting = send(primary, last, ["SET", "{b}1", "lost"]);
    primary.pause();
    const others = servers.filter((server) => server !== primary);
    assert.equal(writerAmong(stage, others).ask("EXISTS", "{b}1", "{b}taken"), "0");
    primary.resume();
    stage.time.run(3000);
    for (const line of [blocked, pushing, setting]) assertClosed(line);
  });
}

for (const [place, directives] of Object.entries({ quorum: {}, scope: SCOPE })) {
  test(`${place}: a reply waits for a lease that is renewed in time`, () => {
    const { primary, servers, stage } = quorum(directives, 2);
    const line = send(primary, 1, ["SET", "{b}1", "kept"]);
    const repair = stage.cut(() => true);
    primary.pause();
    stage.time.run(850);
    primary.resume();
    stage.time.run(5);
    assert.deepEqual(line.values, []);
    repair();
    stage.time.run(500);
    assert.deepEqual(line.values, ["OK"]);
    for (const server of servers) assert.equal(server.ask("GET", "{b}1"), "kept");
  });

  test(`${place}: a reply does not wait for ever, and later writes are answered`, () => {
    const { primary, servers, stage } = quorum(directives, 2);
    const line = send(primary, 1, ["SET", "{b}1", "unknown"]);
    const repair = stage.cut(() => true);
    primary.pause();
    stage.time.run(1500);
    primary.resume();
    stage.time.run(2500);
    assertClosed(line);
    repair();
    stage.time.run(2500);
    assert.equal(writerAmong(stage, servers).ask("SET", "{b}2", "v"), "OK");
  });
}

test("cluster: a script that outlasts its primary's lease is not acknowledged", () => {
  const { primary, stage } = shard({});
  const line = primary.open(1);
  const script = `redis.call('SET', KEYS[1], 1) redis.log(redis.LOG_WARNING, '${STALL}') return 1`;
  primary.stall(line, [["EVAL", script, 1, "{b}1"]], () => {
    stage.cut((from, to) => from === primary || to === primary);
    stage.time.run(3500);
  });
  stage.time.run(500);
  assertClosed(line);
});

test("cluster: a primary that has long been cut off answers writes without keys", () => {
  const { primary, stage } = shard({});
  stage.cut((from, to) => from === primary || to === primary);
  stage.time.run(3500);
  assert.equal(primary.askWithin(50, ["FUNCTION", "FLUSH"]), "OK");
});

test("cluster: a script that loses the lease before its first write can be sent again", () => {
  const { primary, stage } = shard({});
  const line = primary.open(1);
  const script = `redis.log(redis.LOG_WARNING, '${STALL}') return redis.call('SET', '{b}2', 1)`;
  primary.stall(line, [["EVAL", script, 1, "{b}1"]], () => {
    stage.cut((from, to) => from === primary || to === primary);
    stage.time.run(3500);
  });
  stage.time.run(500);
  assert.match(String(line.values), /^-TRYAGAIN /);
});
