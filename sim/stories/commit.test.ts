/** Stories in which the journal is what happened in memory, and is written before the reply. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { difference } from "../nodes/checks.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { figure } from "./pair.ts";

const LOGGED = { appendonly: "yes" };

function start(stage: Stage, number: number, directives: Directives) {
  const server = new SimServer(stage, number, directives, 2);
  stage.until(() => (server.ask("PING") === "PONG" ? null : "it does not serve"));
  return server;
}

function restart(stage: Stage, server: SimServer, directives: Directives = {}) {
  server.kill();
  server.directives = { ...server.directives, ...directives };
  server.start();
  stage.until(() => (server.phase === "running" ? null : "it does not start"));
}

/** A primary with a file, and its replica. */
function linked(primaryDirectives: Directives = LOGGED, replicaDirectives: Directives = {}) {
  const stage = new Stage("commit");
  const primary = start(stage, 1, primaryDirectives);
  const replica = start(stage, 2, { replicaof: `${primary.host} ${PORT}`, ...replicaDirectives });
  const catchUp = () =>
    stage.until(() => (primary.ask("WAIT", 1, 100) === "1" ? null : "the replica lags"));
  primary.ask("SET", "first", 1);
  catchUp();
  /** The replica and the file have what the primary has. */
  const checkCopies = () => {
    catchUp();
    assert.equal(difference(primary, replica), null);
    replica.ask("REPLICAOF", "NO", "ONE");
    restart(stage, primary);
    assert.equal(difference(primary, replica), null);
  };
  return { stage, primary, replica, catchUp, checkCopies };
}

const requests = (lines: string) => lines.split(";").map((line) => line.trim().split(" "));

const WRITES = {
  "a write": "SET k v",
  "a transaction": "MULTI; SET k v; SET j w; EXEC",
  "a script": "EVAL return(redis.call('SET','k','v')) 0",
  "a write without a reply": "CLIENT REPLY OFF; SET k v; CLIENT REPLY ON",
  "a write and a long reply": `SET big ${"x".repeat(100_000)}; SET k v; GET big`,
};

for (const thread of [0, 1]) {
  for (const [what, lines] of Object.entries(WRITES)) {
    test(`thread ${thread}: a kill at the reply to ${what} loses nothing`, () => {
      const { primary, replica, stage } = linked();
      const client = primary.open(thread);
      client.onReply = () => primary.kill();
      client.send(requests(lines));
      stage.time.run(200);
      assert.equal(primary.phase, "down");
      assert.equal(replica.ask("GET", "k"), "v");
      restart(stage, primary);
      assert.equal(primary.ask("GET", "k"), "v");
    });
  }

  test(`thread ${thread}: a job is not handed out before its removal is in the file`, () => {
    const { primary, stage } = linked();
    const [worker, producer] = [primary.open(thread), primary.open(1 - thread)];
    worker.send(requests("BLMOVE jobs active LEFT LEFT 0"));
    worker.onReply = () => primary.kill();
    producer.send(requests("RPUSH jobs one"));
    stage.time.run(200);
    assert.deepEqual(worker.values, ["one"]);
    restart(stage, primary);
    assert.deepEqual(primary.ask("LRANGE", "active", 0, -1), ["one"]);
  });

  test(`thread ${thread}: a write that another client has just made is not confirmed early`, () => {
    const { primary, stage } = linked();
    const [first, second] = [primary.open(1), primary.open(thread)];
    second.onReply = () => primary.kill();
    first.send(requests("SADD s member"));
    second.send(requests("SADD s member"));
    stage.time.run(200);
    assert.deepEqual(second.values, ["0"]);
    restart(stage, primary);
    assert.equal(primary.ask("SCARD", "s"), "1");
  });

  test(`thread ${thread}: with always, a power cut at the reply loses nothing`, () => {
    const { primary, stage } = linked({ ...LOGGED, appendfsync: "always" });
    const client = primary.open(thread);
    client.onReply = () => primary.cutPower();
    client.send(requests("SET k v"));
    stage.time.run(200);
    restart(stage, primary);
    assert.equal(primary.ask("GET", "k"), "v");
  });

  test(`thread ${thread}: with always, a reply follows its sync without waiting for a tick`, () => {
    const { primary, stage } = linked({ ...LOGGED, appendfsync: "always" });
    const client = primary.open(thread);
    for (let n = 1; n <= 100; n++) {
      client.send(requests("INCR n"));
      // A sync of the simulated disk takes up to 3 ms.
      stage.time.run(4);
      assert.equal(client.values.length, n);
    }
  });

  test(`thread ${thread}: WAIT does not count a replica that lacks the write before it`, () => {
    const { primary, replica, stage } = linked();
    replica.pause();
    const client = primary.open(thread);
    client.send(requests("SET k v; WAIT 0 0; MULTI; WAIT 1 0; EXEC"));
    stage.time.run(200);
    assert.deepEqual(client.values, ["OK", "0", "OK", "QUEUED", ["0"]]);
  });

  test(`thread ${thread}: a WAIT that times out is not held to a later WAIT's writes`, () => {
    const { primary, replica, stage } = linked();
    const [early, late] = [primary.open(thread), primary.open(thread)];
    early.send(requests("SET k v; WAIT 2 300"));
    stage.time.run(100);
    replica.pause();
    late.send(requests("SET j w; WAIT 1 100"));
    stage.time.run(500);
    assert.deepEqual(early.values, ["OK", "1"]);
    assert.deepEqual(late.values, ["OK", "0"]);
  });

  test(`thread ${thread}: WAITAOF ends at once if the file has all, and a replica lags`, () => {
    const { primary, replica, stage } = linked();
    replica.pause();
    const client = primary.open(thread);
    client.send(requests("SET k v"));
    stage.time.run(2000);
    client.send(requests("WAITAOF 1 0 0"));
    stage.time.run(4);
    assert.deepEqual(client.values, ["OK", ["1", "0"]]);
  });

  test(`thread ${thread}: WAITAOF that does not block counts only a synced file`, () => {
    const stage = new Stage("commit");
    const client = start(stage, 1, { ...LOGGED, appendfsync: "no" }).open(thread);
    const answer = (lines: string) => {
      client.send(requests(lines));
      stage.time.run(2000);
      return client.values.at(-1);
    };
    answer("SET k v");
    assert.deepEqual(answer("WAITAOF 0 0 0"), ["0", "0"]);
    assert.deepEqual(answer("MULTI; WAITAOF 1 0 0; EXEC"), [["0", "0"]]);
    answer("CONFIG SET appendfsync everysec");
    assert.deepEqual(answer("WAITAOF 0 0 0"), ["1", "0"]);
  });

  test(`thread ${thread}: WAIT counts a replica that lacks only PING and GETACK`, () => {
    const { primary, replica, stage } = linked({ "repl-ping-replica-period": "1" });
    const client = primary.open(thread);
    client.send(requests("SET k v; WAIT 1 0; WAIT 0 0"));
    stage.time.run(200);
    replica.pause();
    stage.time.run(2000);
    client.send(requests("WAIT 1 0"));
    stage.time.run(200);
    assert.deepEqual(client.values, ["OK", "1", "1", "1"]);
  });

  test(`thread ${thread}: a WAIT that outlives the log ends when a replica comes`, () => {
    const stage = new Stage("commit");
    const primary = start(stage, 1, LOGGED);
    const client = primary.open(thread);
    client.send(requests(`SET k ${"x".repeat(10_000)}; WAIT 1 0`));
    stage.time.run(200);
    primary.ask("CONFIG", "SET", "appendonly", "no");
    stage.time.run(200);
    start(stage, 2, { replicaof: `${primary.host} ${PORT}` });
    stage.time.run(8000);
    assert.deepEqual(client.values, ["OK", "1"]);
  });

  test(`thread ${thread}: a full disk holds the write, not the reads of others`, () => {
    const { primary, stage } = linked();
    const [writer, reader] = [primary.open(thread), primary.open(thread)];
    primary.disk.state = "full";
    writer.send(requests("SET k v; GET k"));
    stage.time.run(500);
    reader.send(requests("GET first; SET j w"));
    assert.deepEqual(writer.values, []);
    assert.match(reader.values.join(), /^1,-MISCONF/);
    primary.disk.state = "sound";
    stage.time.run(1000);
    assert.deepEqual(writer.values, ["OK", "v"]);
  });
}

for (const waiting of ["BLPOP jobs 0", "WAIT 2 0"]) {
  test(`a client that half-closes in ${waiting} gets the reply to its earlier write`, () => {
    const { primary, stage } = linked();
    const client = primary.open(1);
    client.send(requests(`SET k v; ${waiting}`));
    client.session!.onEnd();
    primary.open(0).send(requests("RPUSH jobs one"));
    stage.time.run(200);
    assert.deepEqual([client.values, client.isDestroyed], [["OK"], true]);
    assert.equal(primary.ask("LLEN", "jobs"), "1");
  });
}

test("a full disk does not hold PFCOUNT, though it updates its cached count", () => {
  const { primary, stage } = linked();
  primary.ask("PFADD", "visitors", "ada");
  primary.disk.state = "full";
  const reader = primary.open(1);
  reader.send(requests("PFCOUNT visitors"));
  stage.time.run(200);
  assert.deepEqual(reader.values, ["1"]);
});

test("a disk that stays full closes the writer unanswered, and stops a shutdown", () => {
  const { primary, stage } = linked();
  const writer = primary.open(1);
  primary.disk.state = "full";
  writer.send(requests("SET k v"));
  stage.time.run(2500);
  assert.deepEqual([writer.values, writer.isDestroyed], [[], true]);
  assert.match(String(primary.ask("SHUTDOWN", "NOSAVE")), /^-ERR Errors trying to SHUTDOWN/);
  primary.ask("SHUTDOWN", "NOSAVE", "FORCE");
  assert.equal(primary.phase, "down");
});

test("a sync that takes long does not hold back the appends of everysec", () => {
  const { primary, stage } = linked();
  primary.disk.state = "slow";
  const client = primary.open(1);
  for (let n = 1; n <= 500; n++) {
    client.send(requests("INCR n"));
    stage.time.run(5);
    assert.equal(client.values.length, n);
  }
});

const EXPIRING = {
  "a key that it has stored": "MULTI; MSETEX 1 s 100 PXAT 1; INCR s; EXEC",
  "a field of a hash that it has renamed": "MULTI; RENAME h g; HINCRBY g n 1; EXEC",
  "a key of a database that it has swapped": "MULTI; SWAPDB 0 1; GET k; EXEC",
  "a key of another database": "MULTI; SET a 1; SELECT 1; INCR k; SELECT 0; INCR a; EXEC",
  "a key of a script":
    "EVAL redis.call('MSETEX',1,'s',100,'PXAT',1)redis.call('INCRBYFLOAT','s',1) 0",
};

for (const [what, lines] of Object.entries(EXPIRING)) {
  test(`within a transaction, ${what} expires in its place`, () => {
    const { checkCopies, primary, stage } = linked();
    const client = primary.open(0);
    client.send(
      requests(
        "DEBUG SET-ACTIVE-EXPIRE 0; SELECT 1; SET k 7 PX 20; SELECT 0; SET k precious;" +
          "HSET h n 100 other 1; HPEXPIRE h 20 FIELDS 1 n",
      ),
    );
    stage.time.run(60);
    client.send(requests(`${lines}; DEBUG SET-ACTIVE-EXPIRE 1`));
    stage.time.run(500);
    checkCopies();
  });
}

test("a write removes an expired key though another thread changes a setting meanwhile", () => {
  const { checkCopies, primary, stage } = linked();
  const [client, operator] = [primary.open(1), primary.open(0)];
  client.send(requests("DEBUG SET-ACTIVE-EXPIRE 0; SET n 100 PX 20"));
  stage.time.run(60);
  primary.duringSleep = () => operator.send(requests("CONFIG SET slowlog-max-len 129"));
  client.send(requests("MULTI; DEBUG SLEEP 1; INCR n; EXEC"));
  stage.time.run(10);
  assert.deepEqual(operator.values, ["OK"]);
  assert.equal(primary.ask("GET", "n"), "1");
  checkCopies();
});

test("a transaction on a writable replica replaces an expired key", () => {
  const { primary, replica, stage } = linked({}, { "replica-read-only": "no" });
  primary.open(0).send(requests("DEBUG SET-ACTIVE-EXPIRE 0; SET n 100 PX 50"));
  stage.time.run(200);
  replica.open(0).send(requests("MULTI; INCR n; EXEC"));
  assert.deepEqual([replica.ask("GET", "n"), replica.ask("DBSIZE")], ["1", "2"]);
});

test("a replica that begins its file and resumes the stream logs to the stream's database", () => {
  const { catchUp, primary, replica, stage } = linked({}, { save: "3600 1" });
  primary.open(0).send(requests("SELECT 1; SET k old"));
  catchUp();
  replica.ask("SHUTDOWN");
  restart(stage, replica, LOGGED);
  catchUp();
  primary.open(0).send(requests("SELECT 1; SET k new"));
  catchUp();
  assert.equal(figure(primary, "sync_full"), "1");
  restart(stage, replica, { replicaof: "" });
  assert.equal(difference(primary, replica), null);
});

test("DEBUG POPULATE reaches a replica and a file that do not allow DEBUG", () => {
  const { catchUp, primary, replica, stage } = linked(LOGGED, { "enable-debug-command": "no" });
  primary.ask("DEBUG", "POPULATE", 10);
  catchUp();
  assert.equal(replica.ask("GET", "key:9"), "value:9");
  restart(stage, primary, { "enable-debug-command": "no" });
  assert.equal(primary.ask("DBSIZE"), "11");
});

test("a value that looks like an error does not cost a writable replica a full sync", () => {
  const directives = { "replica-read-only": "no", "propagation-error-behavior": "ignore" };
  const { catchUp, primary, replica } = linked({}, directives);
  replica.ask("SET", "h", "a string");
  primary.ask("RPUSH", "notes", "to do:\n- fix the syntax error");
  primary.open(0).send(requests("MULTI; HSET h f v; LPOP notes; EXEC"));
  catchUp();
  assert.deepEqual([figure(primary, "sync_full"), replica.ask("LLEN", "notes")], ["1", "0"]);
});

test("a file with a database that the server lacks does not load into another one", () => {
  const stage = new Stage("commit");
  const server = start(stage, 1, LOGGED);
  server.open(0).send(requests("SET k precious; SELECT 1; SET k other"));
  stage.time.run(10);
  assert.throws(() => restart(stage, server, { databases: 1 }), /DB index is out of range/);
});

test("a request is logged whole, in any spelling and with any number of words", () => {
  const { primary, replica, checkCopies } = linked();
  const pushes = [7, 8, 98].map((elements) => `RPUSH list${" e".repeat(elements)}`).join(";");
  for (const words of requests(`SET a 1; set b 2; GETSET c 3; Incr c; ${pushes}`))
    primary.ask(...words);
  checkCopies();
  assert.equal(String(replica.ask("MGET", "a", "b", "c")), "1,2,4");
  assert.equal(replica.ask("LLEN", "list"), "113");
});

/** Each leaves the waiting worker without its consumer, and wakes it with nothing to deliver. */
const IDLE_WAKE_UPS = {
  "its consumer is deleted": "XGROUP DELCONSUMER jobs g worker; EXPIRE jobs 1000",
  "its group is replaced": "MULTI; XGROUP DESTROY jobs g; XGROUP CREATE jobs g $; EXEC",
  "its stream is replaced": "MULTI; DEL jobs; XGROUP CREATE jobs g $ MKSTREAM; EXEC",
};

for (const [what, lines] of Object.entries(IDLE_WAKE_UPS)) {
  test(`the next write is logged when a worker waits on after ${what}`, () => {
    const { checkCopies, primary, replica, stage } = linked();
    primary.ask("XGROUP", "CREATE", "jobs", "g", "$", "MKSTREAM");
    primary.open(0).send(requests("XREADGROUP GROUP g worker BLOCK 0 STREAMS jobs >"));
    stage.time.run(10);
    primary.open(0).send(requests(`${lines}; SET order paid`));
    stage.time.run(10);
    checkCopies();
    assert.equal(replica.ask("GET", "order"), "paid");
    assert.match(String(replica.ask("XINFO", "CONSUMERS", "jobs", "g")), /worker/);
  });
}
