/** Stories of an operator who pauses writes, waits for the replica's offset, and promotes it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { unlinked } from "../nodes/checks.ts";
import { SimServer, SLOW_READ } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";

const PAUSE = ["CLIENT", "PAUSE", 60_000, "WRITE"];
const PAUSES = {
  "CLIENT PAUSE WRITE": [PAUSE],
  "CLIENT PAUSE in a transaction": [["MULTI"], PAUSE, ["EXEC"]],
};

function deploy() {
  const stage = new Stage("pause");
  const [primary, target] = [new SimServer(stage, 1, {}, 2), new SimServer(stage, 2, {})];
  const replica = new SimServer(stage, 3, { replicaof: `${primary.host} 6379` });
  stage.until(() => unlinked([primary, replica]));
  primary.ask("MSET", "first", 1, "second", 2);
  const migrate = (key: string) => ["MIGRATE", target.host, 6379, key, 0, 5000];
  return { migrate, primary, replica, stage, target };
}

for (const [name, requests] of Object.entries(PAUSES)) {
  for (const thread of [0, 1]) {
    test(`${name} is answered after a MIGRATE under way on thread ${thread}`, () => {
      const { migrate, primary, replica, stage, target } = deploy();
      target.pause();
      primary.open(thread).send([migrate("first")]);
      stage.time.run(20);
      const operator = primary.open(0);
      const isAlone = requests.length === 1;
      operator.send(isAlone ? [...requests, ["ROLE"]] : requests);
      stage.time.timers.after(200, () => target.resume());
      for (let ms = 0; ms < 400 && operator.values.length < requests.length; ms++)
        stage.time.run(1);
      if (!isAlone) operator.send([["ROLE"]]);
      stage.time.run(400);
      const [, offset] = operator.values[requests.length] as string[];
      assert.equal(primary.replication("master_repl_offset"), offset);
      assert.deepEqual([replica.ask("GET", "first"), target.ask("GET", "first")], [null, "1"]);
    });
  }

  test(`${name} is answered after a script that holds no key yet`, () => {
    const { primary, stage } = deploy();
    const operator = primary.open(0);
    const script = ["EVAL", `${SLOW_READ} redis.call('DEL', 'first')`, 0];
    primary.stall(primary.open(1), [script], () => {
      operator.send(requests);
      stage.time.run(20);
      assert.ok(operator.values.length < requests.length);
    });
    stage.time.run(200);
    assert.equal(operator.values.length, requests.length);
    assert.equal(primary.ask("GET", "first"), null);
  });
}

for (const mode of ["WRITE", "ALL"]) {
  test(`a pause of ${mode} that waits for a MIGRATE lets no other begin`, () => {
    const { migrate, primary, stage, target } = deploy();
    target.pause();
    primary.open(1).send([migrate("first"), migrate("second")]);
    stage.time.run(20);
    const operator = primary.open(0);
    operator.send([["CLIENT", "PAUSE", 60_000, mode]]);
    stage.time.run(200);
    assert.deepEqual(operator.values, []);
    target.resume();
    stage.time.run(200);
    assert.deepEqual([operator.values, target.ask("KEYS", "*")], [["OK"], ["first"]]);
  });
}

test("a pause is answered while writes wait for a replica", () => {
  const { primary, replica, stage } = deploy();
  assert.equal(primary.ask("CONFIG", "SET", "min-sync-replicas", 1), "OK");
  stage.until(() => (primary.ask("SET", "first", 2) === "OK" ? null : "no write is taken"));
  replica.pause();
  const [writer, operator] = [primary.open(0), primary.open(1)];
  writer.send([["SET", "first", 3]]);
  stage.time.run(20);
  operator.send([PAUSE]);
  stage.time.run(300);
  assert.deepEqual([writer.values, operator.values], [[], ["OK"]]);
});

test("a pause lasts its whole time after the MIGRATE that it has waited for", () => {
  const { migrate, primary, stage, target } = deploy();
  target.pause();
  primary.open(1).send([migrate("first")]);
  stage.time.run(20);
  primary.open(0).send([["CLIENT", "PAUSE", 500, "WRITE"]]);
  stage.time.run(1000);
  target.resume();
  stage.time.run(100);
  const writer = primary.open(1);
  writer.send([["SET", "second", 3]]);
  stage.time.run(300);
  assert.deepEqual(writer.values, []);
  stage.time.run(400);
  assert.deepEqual(writer.values, ["OK"]);
});

for (const isInTransaction of [false, true]) {
  test(`REPLICAOF${isInTransaction ? " in a transaction" : ""} is answered after a script`, () => {
    const { primary, replica, stage } = deploy();
    const follow = ["REPLICAOF", replica.host, 6379];
    const requests = isInTransaction ? [["MULTI"], follow, ["EXEC"]] : [follow];
    const operators = [primary.open(0), primary.open(0)];
    const script = ["EVAL", `redis.call('DEL', KEYS[1]) ${SLOW_READ}`, 1, "first"];
    primary.stall(primary.open(1), [script], () => {
      for (const operator of operators) {
        operator.send(requests);
        stage.time.run(20);
        assert.ok(operator.values.length < requests.length);
      }
    });
    stage.time.run(100);
    for (const { values } of operators) assert.match(String(values[requests.length - 1]), /^OK/);
    assert.equal(replica.ask("GET", "first"), null);
  });
}
