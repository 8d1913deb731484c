/** Stories of one server whose files move, fail in odd places, or come from Redis. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { loadLibrary } from "../../src/journal/snapshot/rdb-file.ts";
import { requestBytes } from "../../src/protocol/request.ts";
import { Registration } from "../../src/script/registration.ts";
import { type Directives, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { figure } from "./pair.ts";

const FOLDER = "/data/appendonlydir";

function single(directives: Directives = { appendonly: "yes", save: "" }) {
  const stage = new Stage("log files");
  const server = new SimServer(stage, 1, directives, 2);
  const running = () => stage.until(() => (server.phase === "running" ? null : "it is not up"));
  running();
  server.ask("SET", "old", 1);
  const restart = () => {
    server.kill();
    server.start();
    running();
  };
  return { restart, server, stage };
}

const ENDS: Record<string, (server: SimServer, stage: Stage) => void> = {
  INFO: (server, stage) =>
    stage.until(() => (figure(server, "aof_rewrite_in_progress") === "0" ? null : "no base")),
  WAITAOF: (server) => assert.deepEqual(server.ask("WAITAOF", 1, 0, 0), ["1", "0"]),
  SHUTDOWN: (server) => server.ask("SHUTDOWN"),
};

for (const [name, end] of Object.entries(ENDS)) {
  test(`a log that is switched off and on at once begins anew, and ${name} waits for it`, () => {
    const { restart, server, stage } = single({
      appendonly: "yes",
      appendfsync: "always",
      save: "",
    });
    const other = server.open(1);
    other.send([["CONFIG", "SET", "appendonly", "no"]]);
    server.disk.erase((path) => path.startsWith(FOLDER));
    other.send([["CONFIG", "SET", "appendonly", "yes"]]);
    assert.equal(server.ask("SET", "new", 2), "OK");
    end(server, stage);
    restart();
    assert.deepEqual(server.ask("MGET", "old", "new"), ["1", "2"]);
  });
}

test("a rewrite that cannot make its part fails, and the log goes on", () => {
  const { restart, server, stage } = single();
  server.disk.refuses = (call, path) => call === "open" && path.endsWith(".2.incr.aof");
  server.ask("BGREWRITEAOF");
  stage.time.run(500);
  assert.equal(server.ask("SET", "new", 2), "OK");
  assert.equal(figure(server, "aof_last_bgrewrite_status"), "err");
  restart();
  assert.deepEqual(server.ask("MGET", "old", "new"), ["1", "2"]);
});

test("a new base stays if its manifest is in place and only the folder's sync has failed", () => {
  const { restart, server, stage } = single();
  let manifests = 0;
  server.disk.refuses = (call, path) =>
    call === "sync name" && path.endsWith(".manifest") && ++manifests === 2;
  server.ask("BGREWRITEAOF");
  stage.time.run(500);
  assert.equal(figure(server, "aof_last_bgrewrite_status"), "err");
  assert.equal(server.ask("INCR", "old"), "2");
  restart();
  assert.equal(server.ask("GET", "old"), "2");
});

for (const [name, call, ending, nth] of [
  ["nothing else", "open", "", 0],
  ["its base", "sync name", ".rdb", 1],
  ["its manifest", "open", ".manifest.new", 1],
  ["the sync of its manifest", "sync name", ".manifest", 1],
  ["its second manifest", "open", ".manifest.new", 2],
] as const) {
  test(`a rewrite replaces a part at the file size limit, if ${name} fails at first`, () => {
    const { restart, server, stage } = single();
    let calls = 0;
    server.disk.fileBytesMax = 5000;
    server.disk.refuses = (one, path) => one === call && path.endsWith(ending) && ++calls === nth;
    server.open(0).send([["APPEND", "k", "x".repeat(6000)]]);
    stage.time.run(100);
    assert.match(String(server.ask("INCR", "old")), /^-MISCONF/);
    for (let tries = 0; figure(server, "aof_last_write_status") !== "ok"; tries++) {
      assert(tries < 2, "writes are still refused");
      server.ask("BGREWRITEAOF");
      stage.time.run(6000);
    }
    assert(calls >= nth);
    assert.equal(server.ask("INCR", "old"), "2");
    assert.deepEqual(server.askWithin(2000, ["WAITAOF", 1, 0, 0]), ["1", "0"]);
    server.cutPower();
    restart();
    assert.deepEqual([server.ask("GET", "old"), server.ask("STRLEN", "k")], ["2", "6000"]);
  });
}

test("writes that a save of one thread has stopped resume after a save of another", () => {
  const { server, stage } = single({ save: "3600 1" });
  server.disk.state = "full";
  server.open(1).send([["FLUSHALL"]]);
  server.disk.state = "sound";
  assert.match(String(server.ask("SET", "new", 2)), /^-MISCONF/);
  assert.equal(server.ask("SAVE"), "OK");
  stage.time.run(500);
  assert.equal(server.ask("SET", "new", 2), "OK");
});

test("an exact trim ignores the LIMIT that Redis leaves in its log", () => {
  const { restart, server } = single();
  for (let id = 1; id <= 250; id++) server.ask("XADD", "s", id, "f", "v");
  assert.match(String(server.ask("XTRIM", "s", "MAXLEN", "=", 1, "LIMIT", 1)), /^-ERR syntax/);
  server.kill();
  const log = server.disk.files.get(`${FOLDER}/appendonly.aof.1.incr.aof`)!;
  for (const line of ["XADD s MAXLEN = 200 LIMIT 1 251-0 f v", "XTRIM s MINID = 250 LIMIT 1"])
    log.append(requestBytes(line.split(" ")));
  restart();
  assert.equal(server.ask("XLEN", "s"), "2");
});

for (const appendonly of ["yes", "no"]) {
  test(`a library that was accepted loads on a slower machine too (appendonly ${appendonly})`, (t) => {
    const { restart, server } = single({ appendonly });
    const library = `#!lua name=slow
      for i = 1, 200000 do end redis.register_function('f', function() return 1 end)`;
    assert.equal(server.ask("FUNCTION", "LOAD", library), "slow");
    server.ask("SAVE");
    const { read } = Registration.prototype;
    t.mock.method(Registration.prototype, "read", function (this: Registration, text: string) {
      let nowMs = 0;
      const { clock } = server.node!.servers[0]!.context.store;
      const slow = t.mock.method(clock, "monotonicMs", () => (nowMs += 1000));
      const result = read.call(this, text);
      slow.mock.restore();
      return result;
    });
    restart();
    assert.equal(server.ask("FCALL", "f", 0), "1");
    assert.match(String(server.ask("FUNCTION", "LOAD", "REPLACE", library)), /LOAD timeout/);
  });
}

test("a new log whose part cannot be made leaves the old one", () => {
  const { restart, server, stage } = single();
  server.disk.refuses = (call, path) => call === "open" && path.endsWith(".2.incr.aof");
  for (const value of ["no", "yes"]) server.ask("CONFIG", "SET", "appendonly", value);
  stage.time.run(700);
  restart();
  assert.equal(server.ask("GET", "old"), "1");
});

test("a field loads that Valkey has logged with a later expiry than Redis takes", () => {
  const { restart, server } = single();
  server.ask("HSET", "h", "f", "v");
  server.kill();
  const log = server.disk.files.get(`${FOLDER}/appendonly.aof.1.incr.aof`)!;
  log.append(requestBytes("HPEXPIREAT h 9007199254740991 FIELDS 1 f".split(" ")));
  restart();
  assert.equal(server.ask("HGET", "h", "f"), "v");
});

test("a rewrite that cannot write the manifest fails, and the log goes on", () => {
  const { restart, server, stage } = single();
  server.disk.refuses = (call, path) => call === "open" && path.endsWith(".manifest.new");
  server.ask("BGREWRITEAOF");
  stage.time.run(500);
  assert.equal(server.ask("INCR", "old"), "2");
  assert.equal(figure(server, "aof_last_bgrewrite_status"), "err");
  restart();
  assert.equal(server.ask("INCR", "old"), "3");
});

test("a stored library that wants another Redis names the directive that makes it load", () => {
  const { server } = single();
  const library = `#!lua name=early
    if redis.REDIS_VERSION_NUM >= 0x80000 then unsupported() end
    redis.register_function('f', function() return 1 end)`;
  const problem = loadLibrary(server.node!.servers[0]!.context, Buffer.from(library));
  assert.match(problem!, /reported-redis-version/);
  const earlier = single({ "reported-redis-version": "7.4.2" }).server;
  assert.equal(loadLibrary(earlier.node!.servers[0]!.context, Buffer.from(library)), null);
});

test("a stored library may read Valkey's constants", () => {
  const { restart, server } = single({ appendonly: "no" });
  const library = `#!lua name=valkey
    local auxFields = { server.SERVER_NAME, server.VALKEY_VERSION, redis.VALKEY_VERSION_NUM }
    server.register_function('f', function() return auxFields end)`;
  assert.equal(loadLibrary(server.node!.servers[0]!.context, Buffer.from(library)), null);
  server.ask("SAVE");
  restart();
  assert.deepEqual(server.ask("FCALL", "f", 0), ["valkey", "9.1.0", "590080"]);
});
