/** A server that is nearly out of memory or disk space goes on, and so do its replicas. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { unequalReplica } from "../nodes/checks.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { crowd } from "../nodes/shortages.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES } from "../worlds/quorum.ts";
import { figure } from "./pair.ts";

const MB = 1 << 20;
const LONG = "l".repeat(20_000);

function containers(count: number, directives: (n: number) => Directives) {
  const stage = new Stage("shortages");
  stage.hasShortages = true;
  const servers = Array.from(
    { length: count },
    (_, n) => new SimServer(stage, n + 1, directives(n + 1), 1),
  );
  stage.time.run(3000);
  return { stage, servers, first: servers[0]! };
}

test("while buffers are full, long replies wait, and short ones and a full sync do not", () => {
  const { first: primary, servers, stage } = containers(2, () => ({}));
  primary.ask("MSET", "k", "v", "long", LONG);
  primary.container!.roomBytes = 2 * MB;
  crowd(primary, stage, 5000);
  stage.time.run(10);
  const line = primary.open(0);
  line.send([["GET", "long"]]);
  assert.equal(primary.ask("GET", "k"), "v");
  servers[1]!.ask("REPLICAOF", primary.host, PORT);
  stage.time.run(2000);
  assert.deepEqual([servers[1]!.ask("GET", "k"), line.values], ["v", []]);
  stage.until(() => (line.values.length > 0 ? null : "it waits for ever"));
  assert.deepEqual([line.values, figure(primary, "evicted_clients")], [[LONG], "0"]);
});

test("clients that have stopped reading are closed, so that the others go on", () => {
  const { first: server, stage } = containers(1, () => ({}));
  server.ask("SET", "long", LONG);
  server.container!.roomBytes = 2 * MB;
  crowd(server, stage, 3_600_000);
  stage.time.run(10);
  assert.equal(server.askWithin(30_000, ["GET", "long"]), LONG);
  assert.notEqual(figure(server, "evicted_clients"), "0");
});

test("without room for connections, a new one may administer or replicate, and nothing else", () => {
  const { first: primary, servers, stage } = containers(2, () => ({ maxclients: 1000 }));
  const pool = Array.from({ length: 200 }, () => primary.open(0));
  primary.container!.roomBytes = -MB;
  stage.time.run(200);
  const idle = Array.from({ length: 40 }, () => primary.open(0));
  const late = primary.open(0);
  late.send([["PING"], ["GET", "k"], ["PING"]]);
  assert.match(late.values.join(), /^PONG,-ERR max number of clients reached[^,]*$/);
  assert.ok(late.isEnded && !idle[0]!.isEnded && idle[16]!.isEnded && !idle.at(-1)!.isEnded);
  pool[0]!.send([["SET", "k", "v"]]);
  servers[1]!.ask("REPLICAOF", primary.host, PORT);
  stage.until(() => (servers[1]!.ask("GET", "k") === "v" ? null : "no sync"));
  primary.container!.roomBytes = 100 * MB;
  stage.time.run(200);
  idle.at(-1)!.send([["GET", "k"]]);
  assert.deepEqual(idle.at(-1)!.values, ["v"]);
});

test("full buffers on a quorum's primary cause no election", () => {
  const { servers, stage } = containers(3, (n) => ({ ...DIRECTIVES, "quorum-node-id": `n${n}` }));
  const primary = servers.find((server) => server.ask("SET", "k", "v") === "OK")!;
  const elections = stage.elections.length;
  primary.container!.roomBytes = 0;
  crowd(primary, stage, 8000);
  stage.time.run(20_000);
  assert.deepEqual([stage.counts.get("full buffers"), stage.elections.length], [1, elections]);
});

for (const capacityMb of [Number.POSITIVE_INFINITY, 60]) {
  test(`a frozen replica's temporary file on a disk of ${capacityMb} MiB`, () => {
    const directives = { appendonly: "yes", "repl-timeout": 600, "auto-aof-rewrite-percentage": 0 };
    const { first: primary, servers, stage } = containers(2, () => directives);
    servers[1]!.ask("REPLICAOF", primary.host, PORT);
    stage.time.run(2000);
    servers[1]!.pause();
    const mend = stage.cut((from) => from === primary);
    primary.container!.roomBytes = 30 * MB;
    primary.disk.capacityBytes = capacityMb * MB;
    let most = 0;
    for (let n = 0; n < 80; n++) {
      assert.equal(primary.ask("SET", "k", String(n).padEnd(MB / 2)), "OK");
      most = Math.max(most, Number(figure(primary, "repl_temp_file_bytes")));
    }
    assert.ok(most > 10 * MB, `${most} bytes`);
    const isDropped = stage.events.some((line) => /disk is nearly full.* of \d+ MiB/.test(line));
    assert.equal(isDropped, capacityMb === 60);
    mend();
    servers[1]!.resume();
    stage.until(() => unequalReplica(servers));
    assert.equal(figure(primary, "sync_full"), isDropped ? "2" : "1");
    assert.equal(figure(primary, "repl_temp_file_bytes"), "0");
  });
}
