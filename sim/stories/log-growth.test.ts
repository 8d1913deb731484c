/** The append-only file stays bounded, however short each run is. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Directives, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { expectMark } from "./expect-mark.ts";
import { figure } from "./pair.ts";

const MIN_SIZE = 50_000;
const RUN_BYTES = 20_000;
const RUNS = 12;

/** Returns the largest size that the log had after a run. */
function shortRuns(directives: Directives, end: "kill" | "SHUTDOWN", refusesBases = false): number {
  const stage = new Stage("log growth");
  const all = { appendonly: "yes", save: "", "auto-aof-rewrite-min-size": MIN_SIZE, ...directives };
  const server = new SimServer(stage, 1, all, 1);
  let most = 0;
  for (let run = 1; run <= RUNS; run++) {
    stage.until(() => (server.phase === "running" ? null : "it does not start"));
    server.disk.refuses = (call, path) => refusesBases && call === "open" && path.endsWith(".rdb");
    assert.equal(server.ask("INCR", "runs"), String(run));
    if (refusesBases && run === RUNS)
      assert.equal(figure(server, "aof_last_bgrewrite_status"), "err");
    assert.equal(server.ask("SET", "k", "v".repeat(RUN_BYTES)), "OK");
    if (end === "kill") server.kill();
    else server.ask("SHUTDOWN");
    const parts = [...server.disk.files].filter(([path]) => path.includes("appendonlydir"));
    most = Math.max(
      most,
      parts.reduce((sum, [, { size }]) => sum + size, 0),
    );
    server.start();
  }
  return most;
}

for (const end of ["kill", "SHUTDOWN"] as const) {
  test(`runs that end at once by ${end} leave a bounded log`, () => {
    assert.ok(shortRuns({}, end) < MIN_SIZE + 2 * RUN_BYTES);
  });
}

test("without automatic rewrites, a start does not rewrite", () => {
  assert.ok(shortRuns({ "auto-aof-rewrite-percentage": 0 }, "SHUTDOWN") > RUNS * RUN_BYTES);
});

test("a rewrite that fails costs neither a start nor a write", () => {
  assert.ok(shortRuns({}, "SHUTDOWN", true) > RUNS * RUN_BYTES);
});

test("a start removes the temporary files of its own saves and rewrites, and no others", () => {
  const stage = new Stage("killed rewrites");
  const server = new SimServer(stage, 1, { appendonly: "yes", save: "" }, 1);
  const temporaries = (): string[] =>
    [...server.disk.files.keys()].filter((path) => /temp-.*\.rdb$/.test(path));
  const killDuring = (command: string, directives: Directives = {}): void => {
    stage.until(() => (server.phase === "running" ? null : "it does not start"));
    const before = temporaries().length;
    server.ask("MSET", "a", 1, "b", 2);
    server.ask("CONFIG", "SET", "rdb-key-save-delay", 1_000_000);
    server.ask(command);
    stage.until(() => (temporaries().length > before ? null : "no snapshot runs"));
    server.kill();
    server.directives = { ...server.directives, ...directives };
    server.start();
    stage.until(() => (server.phase === "running" ? null : "it does not start"));
  };
  killDuring("BGREWRITEAOF");
  assert.deepEqual(temporaries(), []);
  assert.equal(server.ask("GET", "b"), "2");
  killDuring("BGSAVE");
  assert.deepEqual(temporaries(), []);
  // Other servers may share `dir`, with a snapshot or a log of another name.
  killDuring("BGSAVE", { dbfilename: "other.rdb" });
  killDuring("BGREWRITEAOF", { appendfilename: "other.aof" });
  assert.equal(temporaries().length, 2);
});

test("a rewrite that keeps failing backs off, unless a client asks for it", (t) => {
  expectMark(t, "a rewrite that keeps failing backs off");
  const stage = new Stage("failing rewrites");
  const all = { appendonly: "yes", save: "", "auto-aof-rewrite-min-size": MIN_SIZE };
  const server = new SimServer(stage, 1, all, 1);
  const failures = (): number => stage.events.filter((line) => /rewrite failed/.test(line)).length;
  stage.time.run(100);
  server.disk.refuses = (call, path) => call === "open" && path.endsWith(".rdb");
  assert.equal(server.ask("SET", "k", "v".repeat(2 * MIN_SIZE)), "OK");
  stage.time.run(60_000);
  assert.equal(failures(), 3);
  stage.time.run(60_000);
  assert.equal(failures(), 4);
  server.disk.refuses = () => false;
  server.ask("BGREWRITEAOF");
  stage.time.run(1000);
  assert.equal(figure(server, "aof_last_bgrewrite_status"), "ok");
});
