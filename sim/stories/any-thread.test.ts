/** Threads commit by themselves while the first one is busy, and keep every promise of a commit. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Request } from "../../src/testing/exchange.ts";
import { isLong } from "../../test/support/environment.ts";
import { testSeeds } from "../../test/support/random.ts";
import { difference } from "../nodes/checks.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { figure } from "./pair.ts";

const THREADS = 3;

function linked(directives: Directives = {}, seed = "any thread") {
  const stage = new Stage(seed);
  const patient = { "repl-timeout": 60, "repl-backlog-size": 64 << 20 };
  const primary = new SimServer(
    stage,
    1,
    { appendonly: "yes", ...patient, ...directives },
    THREADS,
  );
  const replica = new SimServer(stage, 2, { replicaof: `${primary.host} ${PORT}`, ...patient }, 1);
  const catchUp = () =>
    stage.until(() => (primary.ask("WAIT", 1, 100) === "1" ? null : "the replica lags"));
  catchUp();
  stage.time.run(200);
  /** The replies that the second thread has sent, now or later. */
  const send = (...requests: Request[]) => {
    const client = primary.open(1);
    client.send(requests);
    stage.time.run(50);
    return client.values;
  };
  const restart = () => {
    primary.start();
    stage.until(() => (primary.phase === "running" ? null : "it does not start"));
  };
  const file = () => [...primary.disk.files].findLast(([path]) => path.endsWith(".incr.aof"))![1];
  return { stage, primary, replica, catchUp, send, restart, file };
}

test("a write is in the file, the replica and the offset while the first thread is busy", () => {
  const { file, primary, replica, send } = linked();
  primary.occupyFirstThread();
  const replies = send(["SET", "k", "v"], ["PUBLISH", "news", "x"], ["SELECT", 1], ["INCR", "n"]);
  assert.deepEqual(replies, ["OK", "0", "OK", "1"]);
  assert.deepEqual(String(file().bytes).match(/[A-Z]+/g), ["SELECT", "SET", "SELECT", "INCR"]);
  assert.equal(replica.ask("GET", "k"), "v");
  const offset = replica.replication("master_repl_offset");
  assert.match(String(send(["INFO", "replication"])), new RegExp(`master_repl_offset:${offset}\r`));
});

test("everysec syncs the last write while the first thread is busy", () => {
  const { file, primary, send, stage } = linked();
  primary.occupyFirstThread();
  assert.deepEqual(send(["SET", "k", "v"]), ["OK"]);
  assert.ok(file().synced < file().size);
  stage.time.run(1100);
  assert.equal(file().synced, file().size);
});

test("a stricter appendfsync holds before the first thread knows of it", () => {
  const { file, primary, send } = linked();
  primary.occupyFirstThread();
  const replies = send(["CONFIG", "SET", "appendfsync", "always"], ["SET", "k", "v"]);
  assert.deepEqual(replies, ["OK", "OK"]);
  assert.equal(file().synced, file().size);
  assert.deepEqual(send(["MULTI"], ["WAITAOF", 1, 0, 0], ["EXEC"]).at(-1), [["1", "0"]]);
});

const OBSTACLES: Record<string, (pair: ReturnType<typeof linked>) => void> = {
  "min-sync-replicas": ({ send }) => void send(["CONFIG", "SET", "min-sync-replicas", 1]),
  "a killed replica": ({ send }) => void send(["CLIENT", "KILL", "TYPE", "replica"]),
  "a full disk": ({ primary }) => {
    primary.disk.state = "full";
  },
  "a full socket": ({ send, stage }) => {
    stage.time.after(
      500,
      stage.cut(() => true),
    );
    send(["SET", "long", "x".repeat(1 << 20)]);
  },
  "an old count for min-replicas-to-write": ({ send, stage }) => {
    send(["CONFIG", "SET", "min-replicas-to-write", 1]);
    stage.time.run(1100);
  },
};

for (const [name, raise] of Object.entries(OBSTACLES)) {
  test(`no write is acknowledged without the first thread: ${name}`, () => {
    const pair = linked();
    const { primary, replica, stage } = pair;
    const resume = primary.occupyFirstThread();
    raise(pair);
    const replies = pair.send(["INCR", "n"]);
    assert.ok(!replies.includes("1"));
    primary.disk.state = "sound";
    resume();
    stage.until(() => (replies.length > 0 ? null : "there is no reply"));
    pair.catchUp();
    assert.equal(figure(primary, "sync_full"), "1");
    replica.ask("REPLICAOF", "NO", "ONE");
    primary.kill();
    pair.restart();
    assert.equal(difference(primary, replica), null);
  });
}

test("a value that is larger than the ring is committed while the first thread is busy", () => {
  const stage = new Stage("long");
  const server = new SimServer(stage, 1, { appendonly: "yes" }, 2);
  stage.time.run(500);
  const resume = server.occupyFirstThread();
  const client = server.open(1);
  client.send([["SET", "k", "x".repeat(9 << 20)]]);
  stage.time.run(10);
  assert.deepEqual(client.values, ["OK"]);
  resume();
  server.ask("APPEND", "k", "y");
  assert.equal(server.ask("DEBUG", "LOADAOF"), "OK");
  assert.equal(server.ask("STRLEN", "k"), String((9 << 20) + 1));
});

function changesOf({ random }: Stage, id: string): Request[] {
  return random.pick<Request[]>([
    [["APPEND", "order", id]],
    [
      ["PUBLISH", "news", id],
      ["INCR", "n"],
    ],
    [["MULTI"], ["INCR", "n"], ["SELECT", 1], ["RPUSH", "list", id], ["EXEC"]],
    [["SET", "long", id.repeat(random.chance(0.1) ? 80_000 : 100)]],
  ]);
}

for (const seed of testSeeds(isLong ? 200 : 8, 0)) {
  test(`random writes and faults leave equal copies with every acknowledged write: seed ${seed}`, () => {
    const isAlways = seed % 2 === 1;
    const pair = linked({ appendfsync: isAlways ? "always" : "everysec" }, `any thread ${seed}`);
    const { primary, replica, stage } = pair;
    const { random } = stage;
    const acknowledged: string[] = [];
    let resume: (() => void) | null = null;
    let withoutFirst = 0;
    const send = (requests: Request[], id?: string): void => {
      const client = primary.open(random.pick(resume === null ? [0, 1, 2] : [1, 2]));
      client.onReply = () => {
        if (client.values.length < requests.length) return;
        stage.time.after(0, () => primary.node && client.session?.onClose());
        if (id === undefined || client.values.at(-1) !== "1") return;
        acknowledged.push(id);
        if (resume !== null) withoutFirst++;
      };
      client.send(requests);
    };
    const fault = (): void => {
      const kind = random.below(12);
      primary.disk.state = kind === 0 ? "full" : "sound";
      if (kind < 3) send([["BGREWRITEAOF"]]);
      else if (kind === 3) send([["CLIENT", "KILL", "TYPE", "replica"]]);
      else if (kind === 4) send([["WAIT", 1, 5]]);
      else if (kind === 5) stage.time.run(1200);
      else if (resume === null) resume = primary.occupyFirstThread();
      else heal();
    };
    const heal = (): void => {
      resume?.();
      resume = null;
      primary.disk.state = "sound";
    };
    const work = (round: string): void => {
      for (let step = 0; step < 300; step++) {
        const id = `${round}${step}`;
        const changes = changesOf(stage, id);
        send([["SELECT", random.below(2)], ...changes, ["SELECT", 0], ["SADD", "ids", id]], id);
        if (random.chance(0.15)) fault();
        if (random.chance(0.7)) stage.time.run(random.below(20));
      }
    };
    work("a");
    heal();
    stage.time.run(3000);
    pair.catchUp();
    assert.equal(difference(primary, replica), null);
    assert.equal(figure(primary, "sync_full"), "1");
    assert.equal(primary.ask("DEBUG", "LOADAOF"), "OK");
    assert.equal(difference(primary, replica), null);
    work("b");
    if (isAlways) primary.cutPower();
    else primary.kill();
    primary.disk.state = "sound";
    pair.restart();
    const kept = new Set(primary.ask("SMEMBERS", "ids") as string[]);
    assert.deepEqual(
      acknowledged.filter((id) => !kept.has(id)),
      [],
    );
    assert.ok(isAlways || withoutFirst > 0, "no thread has committed by itself");
  });
}
