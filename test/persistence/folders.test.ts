/** What the simulated folders lack: a store's own rules, permissions, mounts and locks. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { Server } from "node:net";
import path from "node:path";
import { describe, mock, type TestContext, test } from "node:test";
import { open, type StoreOptions } from "../../src/entries/index.ts";
import { Comparison } from "../../src/journal/opening/comparison.ts";
import { WriteCalls } from "../../src/journal/replay/test-write-calls.ts";
import { executable } from "../support/build.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { needsNamespaces, needsOurs, needsPosix } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { commandLine, type RunResult, runProgram, runZeroHop } from "../support/servers.ts";
import { figure, say, start } from "./support.ts";

const DEFAULT_SAVE = { save: [] };

function folder(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

/** Runs a program. Even under root, it may write only where permissions allow that. */
function run(source: string): Promise<RunResult> {
  const head = `import { open } from ${JSON.stringify(STORE_URL)};\n`;
  const words = ["--input-type=module", "--eval", head + source];
  return process.getuid?.() === 0
    ? runProgram("setpriv", ["--bounding-set=-dac_override", process.execPath, ...words])
    : runProgram(process.execPath, words);
}

/** Runs requests in a store, closes it, and returns the last reply. */
function visit(options: StoreOptions, ...requests: string[][]): unknown {
  using store = open(options);
  return requests.map(([name, ...words]) => store.call(name!, ...words)).at(-1);
}

function contents(dir: string): Map<string, string> {
  const files = fs.readdirSync(dir, { recursive: true, withFileTypes: true });
  const paths = files.filter((file) => file.isFile()).map((f) => path.join(f.parentPath, f.name));
  return new Map(paths.map((file) => [path.relative(dir, file), fs.readFileSync(file, "latin1")]));
}

/** Whether a start loads both files. */
function compares(dir: string, appendonly = false): boolean {
  const { mock: spy } = mock.method(Comparison.prototype, "run");
  visit({ dir, appendonly });
  const count = spy.callCount();
  spy.restore();
  return count > 0;
}

/** Makes the snapshot's note that of a run which has crashed right after a save. */
function forgetPosition(dir: string): void {
  const note = path.join(dir, "appendonlydir/appendonly.aof.snapshot");
  fs.writeFileSync(note, fs.readFileSync(note, "latin1").split("\n")[0]!);
}

const SEED = testSeed(1);
const INCR = ["INCR", "n"];
const GET = ["GET", "n"];

describe("a store's folder", () => {
  test("is left as it is by a run without the log that only reads", (t) => {
    const dir = folder(t);
    visit({ dir }, INCR);
    const before = contents(dir);
    assert.equal(visit({ dir, appendonly: false }, GET), "1");
    assert.deepEqual(contents(dir), before);
  });

  test("keeps every kind of write of a run without the log, and one copy of old logs", (t) => {
    const dir = folder(t);
    const library = "#!lua name=l\nredis.register_function('f', function() return 1 end)";
    const look = (appendonly: boolean): unknown[] =>
      [["FUNCTION", "LIST"], ["FT._LIST"], ["XINFO", "GROUPS", "s"], ["PEXPIRETIME", "s"]].map(
        (request) => visit({ dir, appendonly }, request),
      );
    visit({ dir }, ["XADD", "s", "1-1", "f", "v"]);
    for (const write of [
      ["FUNCTION", "LOAD", library],
      ["FUNCTION", "FLUSH"],
      ["FT.CREATE", "index", "SCHEMA", "n", "NUMERIC"],
      ["FT.DROPINDEX", "index"],
      ["XGROUP", "CREATE", "s", "g", "0"],
      ["XREADGROUP", "GROUP", "g", "ada", "NOACK", "STREAMS", "s", ">"],
      ["PEXPIREAT", "s", "9999999999999"],
    ]) {
      const before = look(true);
      visit({ dir, appendonly: false }, write);
      assert.ok(!fs.existsSync(path.join(dir, "appendonlydir")), write[0]);
      assert.notDeepEqual(look(false), before, write[0]);
    }
    assert.deepEqual(fs.readdirSync(path.join(dir, "discarded")), ["equal-appendonlydir"]);
  });

  test("needs no comparison after a clean end, and only one after any other", (t) => {
    const [dir, copy] = [folder(t), folder(t)];
    visit({ dir }, INCR);
    fs.cpSync(dir, copy, { recursive: true });
    assert.deepEqual([compares(dir), compares(copy)], [false, false]);
    forgetPosition(dir);
    assert.deepEqual([compares(dir), compares(dir)], [true, false]);
  });

  test(`compares equal after drawn writes of every kind (${seedText(SEED)})`, (t) => {
    const dir = folder(t);
    const calls = new WriteCalls(new Random(SEED));
    for (let round = 0; round < 4; round++) {
      const store = open({ dir, autoAofRewritePercentage: 0 });
      for (let n = 0; n < 1000; n++) {
        const [name, ...words] = calls.next(Date.now());
        try {
          store.call(name!, ...words);
        } catch {
          // Many drawn calls are invalid.
        }
      }
      store[Symbol.dispose]();
      forgetPosition(dir);
      assert.equal(compares(dir), true);
    }
  });

  test("is refused without the log after any write that only the log has", (t) => {
    const closed = folder(t);
    const [soon, late] = [Date.now() + 3_600_000, Date.now() + 7_200_000];
    const split = (lines: string[]): string[][] => lines.map((line) => line.split(" "));
    const data = split([
      `HSETEX h PXAT ${soon} FIELDS 1 f v`,
      "FT.CREATE one PREFIX 1 one: SCHEMA a TAG",
      "FT.CREATE two PREFIX 1 two: SCHEMA a TAG",
      "FT.ALIASADD live one",
      "ARINSERT ring a b c",
      "XADD s 1-1 f v",
      "XGROUP CREATE s g 0",
      "XGROUP CREATECONSUMER s g idle",
      "XREADGROUP GROUP g ada STREAMS s >",
    ]);
    visit({ dir: closed }, ...data);
    for (const write of split([
      `HPEXPIREAT h ${late} FIELDS 1 f`,
      "FT.ALTER one SCHEMA ADD b TAG",
      "FT.ALIASADD other one",
      "FT.ALIASUPDATE live two",
      "FT.ALIASDEL live",
      "ARSEEK ring 1",
      "XCFGSET s IDMP-MAXSIZE 7",
      "XSETID s 1-1 ENTRIESADDED 9",
      "XGROUP CREATECONSUMER s g new",
      "XGROUP DELCONSUMER s g idle",
      "XGROUP SETID s g 1-1 ENTRIESREAD 0",
      "XCLAIM s g ada 0 1-1",
      "XREADGROUP GROUP g ada STREAMS s 0",
    ])) {
      const dir = folder(t);
      fs.cpSync(closed, dir, { recursive: true });
      visit({ dir, save: "" }, write);
      assert.throws(() => open({ dir, appendonly: false }), /hold different data/, String(write));
    }
  });

  for (const saves of [false, true]) {
    test(`opens after a handle has outlived its creator and a field, saves: ${saves}`, async (t) => {
      const dir = folder(t);
      const creator = open({ dir });
      const reader = open({ handle: creator.handle });
      creator.call("HSETEX", "some", "PX", "300", "FIELDS", "1", "f", "v");
      creator.call("HSETEX", "all", "PX", "300", "FIELDS", "1", "f", "v");
      creator.hset("some", { kept: 1 });
      await creator.close();
      await until("the fields expire", () => reader.hget("all", "f") === null);
      if (saves) reader.call("SAVE");
      await reader.close();
      assert.equal(compares(dir, true), saves);
      assert.deepEqual(visit({ dir }, ["HKEYS", "some"]), ["kept"]);
    });
  }

  test("opens in both modes after a run that has turned its log off", (t) => {
    for (const appendonly of [true, false]) {
      const dir = folder(t);
      visit({ dir }, INCR, ["CONFIG", "SET", "appendonly", "no"], INCR);
      assert.equal(visit({ dir, appendonly }, GET), "2");
    }
  });

  test("opens after a crash while its equal log was being put away", (t) => {
    const dir = folder(t);
    visit({ dir }, INCR);
    const manifest = path.join(dir, "appendonlydir/appendonly.aof.manifest");
    fs.renameSync(manifest, `${manifest}.retired`);
    assert.equal(visit({ dir, appendonly: false }, INCR), 2);
    assert.equal(visit({ dir }, INCR), 3);
    assert.equal(visit({ dir }, GET), "3");
  });

  test("is refused if its log has lost the manifest, also beside an older snapshot", (t) => {
    const dir = folder(t);
    visit({ dir }, INCR);
    visit({ dir, save: "" }, INCR);
    fs.rmSync(path.join(dir, "appendonlydir/appendonly.aof.manifest"));
    for (const appendonly of [true, false])
      assert.throws(() => open({ dir, appendonly }), /DATA .*manifest is missing\. Restore/);
  });

  test("has a short log after close(), for which a run with few writes does not pay", (t) => {
    const dir = folder(t);
    const parts = (): string[] => fs.readdirSync(path.join(dir, "appendonlydir"));
    visit({ dir }, ...Array.from({ length: 3000 }, () => INCR));
    assert.ok([...contents(dir).values()].join("").length < 1000);
    const before = parts();
    assert.equal(visit({ dir }, INCR), 3001);
    assert.deepEqual(parts(), before);
  });

  test("opens for reading without write access", needsPosix("permissions"), async (t) => {
    const dir = folder(t);
    visit({ dir }, INCR);
    const unsaved = folder(t);
    visit({ dir: unsaved, save: "" }, INCR);
    fs.appendFileSync(path.join(unsaved, "appendonlydir/appendonly.aof.1.incr.aof"), "*2\r\n$4");
    execFileSync("chmod", ["-R", "a-w", dir, unsaved]);
    const readers = [{ dir }, { dir, appendonly: false }, { dir: unsaved }];
    const { stdout, stderr } = await run(`
      for (const options of ${JSON.stringify(readers)}) {
        const store = open(options);
        try { store.incr("n"); } catch (error) { console.log(error.code); }
        console.log(store.get("n"), store.call("PING"));
        await store.close();
      }`);
    execFileSync("chmod", ["-R", "u+w", dir, unsaved]);
    assert.equal(stdout, "READONLY\n1 PONG\n".repeat(3), stderr);
    assert.equal(stderr.match(/ZeroHopWarning/g)?.length, 3, stderr);
  });

  test("without save points needs only its log's folder", needsPosix("permissions"), async (t) => {
    const options = { dir: folder(t), save: "" };
    visit(options, INCR);
    execFileSync("chmod", ["-R", "a+w", options.dir]);
    execFileSync("chmod", ["a-w", options.dir]);
    const { stdout, stderr } = await run(`
      const options = ${JSON.stringify(options)};
      const store = open(options);
      try { open(options); } catch (error) { console.log(error.code, store.incr("n")); }
      await store.close();`);
    execFileSync("chmod", ["u+w", options.dir]);
    assert.equal(stdout, "DATA 2\n", stderr);
    assert.equal(visit(options, GET), "2");
  });

  test("admits no second writer where no socket can be made", async (t) => {
    const [dir, copy] = [folder(t), folder(t)];
    t.mock.method(Server.prototype, "listen", function (this: Server) {
      return this;
    });
    const warn = t.mock.method(process, "emitWarning", () => {});
    await run(`(await import("node:net")).Server.prototype.listen = function () { return this; };
      open(${JSON.stringify({ dir })}).incr("n");
      process.exit();`);
    assert.match(fs.readdirSync(dir).join(), /\.pid/);
    const store = open({ dir });
    assert.match(String(warn.mock.calls[0]?.arguments[0]), /cannot be locked/);
    assert.throws(() => open({ dir }), /DATA .* is in use.* delete that file/);
    fs.cpSync(dir, copy, { recursive: true });
    assert.equal(visit({ dir: copy }, INCR), 2);
    await store.close();
    assert.deepEqual(fs.readdirSync(dir).sort(), ["appendonlydir", "dump.rdb"]);
  });
});

test("stores that differ only in the names of their logs take turns", needsOurs(), (t) => {
  const dir = folder(t);
  const counts = ["x", "x", "y", "x", "y"].map((appenddirname) =>
    visit({ dir, save: "", appenddirname }, INCR),
  );
  assert.deepEqual(counts, [1, 2, 1, 3, 2]);
});

describe("a plain server", needsOurs(), () => {
  test("refuses a store's log that is ahead, whatever its names", async (t) => {
    for (const names of [{}, { appenddirname: "log" }, { dbfilename: "app.rdb" }]) {
      const dir = folder(t);
      visit({ dir, save: "", ...names }, INCR);
      const before = contents(dir);
      assert.equal((await runZeroHop(commandLine({ dir, port: "auto" }))).code, 1);
      assert.deepEqual(contents(dir), before);
    }
  });

  test("leaves files that need no comparison after its shutdown", async (t) => {
    const dir = folder(t);
    const server = await start(dir, { ...DEFAULT_SAVE, appendonly: "yes" });
    await (await server.connect()).call(...INCR);
    await server.end("SIGTERM");
    assert.equal(compares(dir), false);
  });

  test("shows a closed store's data, and the store gets its writes", async (t) => {
    const dir = folder(t);
    visit({ dir }, INCR);
    const server = await start(dir, DEFAULT_SAVE);
    assert.equal(await say(await server.connect(), ...INCR), ":2");
    await server.end("SIGTERM");
    assert.equal(visit({ dir }, GET), "2");
  });

  test("without save points replaces no file that another has locked", async (t) => {
    const dir = folder(t);
    const owner = await start(dir, { ...DEFAULT_SAVE, appendonly: "yes" });
    await (await owner.connect()).pipeline([INCR, ["SAVE"]]);
    const source = await start(folder(t), { "repl-diskless-sync-delay": 0 });
    const before = contents(dir);
    const other = await start(dir, { save: "" });
    const client = await other.connect();
    assert.match(await say(client, "SAVE"), /^-/);
    await say(client, "BGREWRITEAOF");
    await until("the rewrite fails", async () => /rewrite failed: .* uses/.test(other.output()));
    await say(client, "REPLICAOF", "127.0.0.1", String(source.port));
    await until("the sync ends", async () => /link_status:up/.test(await say(client, "INFO")));
    assert.deepEqual(contents(dir), before);
    await owner.stop();
    assert.equal(await say(client, "SAVE"), "+OK");
    assert.equal(await figure(client, "rdb_last_bgsave_status"), "ok");
    await Promise.all([other.stop(), source.stop()]);
  });

  test("leaves a lock that other accounts can check", needsPosix("sockets"), async (t) => {
    const dir = folder(t);
    await (await start(dir, DEFAULT_SAVE)).end("SIGKILL");
    const modes = fs.readdirSync(dir).map((name) => fs.statSync(path.join(dir, name)).mode);
    assert.deepEqual(
      modes.map((mode) => mode & 0o022),
      [(modes[0]! & 0o044) >> 1],
    );
  });

  test("with save points refuses a snapshot that is a mount", needsNamespaces(), async (t) => {
    const dir = path.join(folder(t), "my data");
    visit({ dir, appendonly: false }, INCR);
    const mount = ["--mount", "sh", "-c", 'mount --bind "$0" "$0" && exec "$@"', `${dir}/dump.rdb`];
    const server = [process.execPath, await executable(), ...commandLine({ dir, port: "auto" })];
    const { code, stderr } = await runProgram("unshare", [...mount, ...server]);
    assert.equal(code, 1);
    assert.match(stderr, /no save could replace .*dump\.rdb: it is mounted/);
  });
});
