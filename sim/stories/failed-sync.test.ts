/** A failed sync is final: only a rewrite lets the log continue. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Directives, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";

const VALUE = "v".repeat(500);

function logging(appendfsync: string, directives: Directives = {}) {
  const stage = new Stage("failed sync");
  const server = new SimServer(stage, 1, { appendonly: "yes", appendfsync, ...directives }, 2);
  const serves = () => stage.until(() => (server.ask("PING") === "PONG" ? null : "no service"));
  stage.time.run(500);
  assert.equal(server.ask("SET", "before", VALUE), "OK");
  /** Returns the connection whose write was in that sync. */
  const failOneSync = (thread = 0) => {
    const line = server.open(thread);
    server.disk.state = "failing";
    line.send([["SET", "during", VALUE]]);
    stage.until(() => (String(server.ask("PING")).startsWith("-MISCONF") ? null : "no refusal"));
    server.disk.state = "sound";
    return line;
  };
  const reboot = () => {
    server.cutPower();
    assert.equal([...server.disk.files.values()].filter((f) => server.disk.holed.has(f)).length, 0);
    server.start();
    serves();
    return server.ask("MGET", "before", "during", "after");
  };
  return { stage, server, serves, failOneSync, reboot };
}

for (const thread of [0, 1]) {
  test(`always, thread ${thread}: the waiting client is closed, and a rewrite follows`, () => {
    const { failOneSync, reboot, server, serves, stage } = logging("always");
    const line = failOneSync(thread);
    serves();
    assert.deepEqual([line.values, line.isDestroyed], [[], true]);
    assert.equal(server.ask("SET", "after", VALUE), "OK");
    stage.time.run(100);
    assert.deepEqual(reboot(), [VALUE, VALUE, VALUE]);
  });
}

test("everysec: the rewrite saves the write that was acknowledged", () => {
  const { failOneSync, reboot, server, serves, stage } = logging("everysec");
  assert.deepEqual(failOneSync().values, ["OK"]);
  serves();
  server.ask("SET", "after", VALUE);
  stage.time.run(1200);
  assert.deepEqual(reboot(), [VALUE, VALUE, VALUE]);
});

test("while no rewrite succeeds, writes are refused and the files stay", () => {
  const { failOneSync, server, serves, stage } = logging("always");
  server.disk.refuses = (call, path) => call === "open" && path.includes("temp");
  const names = [...server.disk.files.keys()];
  failOneSync();
  stage.time.run(20_000);
  assert.match(String(server.ask("SET", "after", 1)), /^-MISCONF .*Input\/output error/);
  assert.equal(server.ask("GET", "before"), VALUE);
  assert.ok(names.every((name) => server.disk.files.has(name)));
  server.disk.refuses = () => false;
  serves();
  assert.ok(![...server.disk.files.keys()].some((name) => name.endsWith(".sync-failed")));
});

test("a process that restarts on the kernel's cache does not trust the file either", () => {
  const { failOneSync, reboot, server, serves, stage } = logging("always");
  failOneSync();
  server.kill();
  server.start();
  stage.time.run(50);
  serves();
  assert.equal(server.ask("SET", "after", VALUE), "OK");
  assert.deepEqual(reboot(), [VALUE, VALUE, VALUE]);
});

test("a shutdown waits for the rewrite", () => {
  const { failOneSync, reboot, server, stage } = logging("everysec");
  failOneSync();
  server.askWithin(0, ["SHUTDOWN"]);
  stage.time.run(3000);
  assert.ok(server.hasExited);
  assert.deepEqual(reboot(), [VALUE, VALUE, null]);
});

test("a shutdown is refused if the rewrite fails too", () => {
  const { failOneSync, server } = logging("everysec");
  failOneSync();
  server.disk.state = "failing";
  assert.match(String(server.askWithin(5000, ["SHUTDOWN"])), /^-ERR Errors trying to SHUTDOWN/);
});

test("WAITAOF does not count a later sync of the same file", () => {
  const { server, stage } = logging("everysec");
  server.disk.refuses = (call, path) => call === "open" && path.includes("temp");
  const line = server.open(0);
  server.disk.state = "failing";
  line.send([
    ["SET", "during", VALUE],
    ["WAITAOF", 1, 0, 5000],
  ]);
  stage.time.run(1200);
  server.disk.state = "sound";
  stage.time.run(5000);
  assert.deepEqual(line.values, ["OK", ["0", "0"]]);
});
