/** An embedded store with a folder has its data again when it is opened anew. */
import assert from "node:assert/strict";
import fs, { existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import path from "node:path";
import { describe, test } from "node:test";
import { open, StoreError } from "../../src/entries/index.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram } from "../support/servers.ts";

describe("a store with a folder", () => {
  test("keeps its log bounded, though each run closes at once", async (t) => {
    const dir = temporaryFolder();
    t.after(() => removeFolder(dir));
    const logs = path.join(dir, "appendonlydir");
    for (let run = 1; run <= 8; run++) {
      const store = open({ dir, appendonly: true, autoAofRewriteMinSize: "50kb" });
      assert.equal(Number(store.incr("runs")), run);
      store.set("k", "v".repeat(20_000));
      await store.close();
      const sizes = readdirSync(logs).map((name) => statSync(path.join(logs, name)).size);
      assert.ok(sizes.reduce((sum, size) => sum + size) < 90_000, `${sizes}`);
    }
  });

  test("opens and closes although its due rewrite fails", async (t) => {
    const dir = temporaryFolder();
    t.after(() => removeFolder(dir));
    const options = { dir, appendonly: true, save: "", autoAofRewriteMinSize: "10kb" };
    const first = open({ ...options, autoAofRewritePercentage: 0 });
    first.set("k", "v".repeat(20_000));
    await first.close();
    const { renameSync } = fs;
    const rename = t.mock.method(fs, "renameSync", (from: string, to: string) => {
      if (!String(to).endsWith(".base.rdb")) return renameSync(from, to);
      throw Object.assign(new Error("no room"), { code: "ENOSPC", errno: -28 });
    });
    syncBuiltinESMExports();
    t.after(() => {
      rename.mock.restore();
      syncBuiltinESMExports();
    });
    for (let run = 1; run <= 2; run++) {
      const store = open(options);
      assert.match(String(store.call("INFO", "persistence")), /aof_last_bgrewrite_status:err/);
      assert.equal(store.strlen("k"), 20_000);
      assert.equal(Number(store.incr("runs")), run);
      await store.close();
    }
  });

  test("saves what it has when its first and last handles close, and loads it", async () => {
    const dir = temporaryFolder();
    const store = open({ dir, appendonly: false });
    const other = open({ handle: store.handle });
    store.set("k", "v");
    store.db(2).call("RPUSH", "list", 1, 2, 3);
    await store.close();
    assert.ok(existsSync(path.join(dir, "dump.rdb")));
    other.set("k2", "v2");
    await other.close();

    const again = open({ dir, appendonly: false, save: "" });
    assert.equal(again.get("k"), "v");
    assert.equal(again.get("k2"), "v2");
    assert.deepEqual(again.db(2).call("LRANGE", "list", 0, -1), ["1", "2", "3"]);
    again.set("k", "saved");
    assert.equal(again.call("SAVE"), "OK");
    again.set("k", "not saved");
    await again.close();

    const last = open({ dir, appendonly: false });
    assert.equal(last.get("k"), "saved");
    await last.close();
    removeFolder(dir);
  });

  for (const appendonly of [false, true]) {
    test(`writes the base of a log that was just switched on${appendonly ? " again" : ""}`, async () => {
      const dir = temporaryFolder();
      const store = open({ appendonly, dir, save: "" });
      store.call("CONFIG", "SET", "appendonly", "no");
      store.set("before", "1");
      removeFolder(path.join(dir, "appendonlydir"));
      store.call("CONFIG", "SET", "appendonly", "yes");
      store.set("after", "2");
      await store.close();
      const again = open({ appendonly: true, dir });
      assert.deepEqual(again.call("MGET", "before", "after"), ["1", "2"]);
      await again.close();
      removeFolder(dir);
    });
  }

  test("saves by the settings that another handle has just made", async () => {
    const dir = temporaryFolder();
    const store = open({ dir, appendonly: false, save: "" });
    const other = open({ handle: store.handle });
    other.call("CONFIG", "SET", "save", "900 1");
    await other.close();
    await store.close();
    assert.ok(existsSync(path.join(dir, "dump.rdb")));
    removeFolder(dir);
  });

  test("stays open while such a base cannot be written", async () => {
    const dir = temporaryFolder();
    const store = open({ dir, appendonly: false, save: "" });
    writeFileSync(path.join(dir, "appendonlydir"), "no folder");
    store.call("CONFIG", "SET", "appendonly", "yes");
    await assert.rejects(store.close(), /DATA .* has no base/);
    store.call("CONFIG", "SET", "appendonly", "no");
    await store.close();
    removeFolder(dir);
  });

  test("is not opened with a damaged file, and stays open while it cannot be saved", async () => {
    const dir = temporaryFolder();
    writeFileSync(path.join(dir, "dump.rdb"), "no snapshot");
    assert.throws(() => open({ dir }), {
      name: "StoreError",
      message: /DATA dump\.rdb: it does not begin as an RDB file/,
    });
    const store = open({ dir, dbfilename: "other.rdb" });
    store.set("k", "v");
    mkdirSync(path.join(dir, "other.rdb"));
    await assert.rejects(store.close(), StoreError);
    assert.equal(store.get("k"), "v");
    removeFolder(path.join(dir, "other.rdb"));
    await store.close();
    assert.throws(() => store.get("k"), /closed/);
    removeFolder(dir);
  });

  test("refuses the log of a store with another dbfilename, which would replace its data", async (t) => {
    const dir = temporaryFolder();
    t.after(() => removeFolder(dir));
    const add = async (key: string, options: object): Promise<string[]> => {
      await using store = open({ dir, ...options });
      store.set(key, "v");
      return store.keys("*").sort();
    };
    const other = { dbfilename: "other.rdb" };
    await add("other", { ...other, appendonly: false });
    await add("a", {});
    for (const options of [other, { ...other, appendonly: false }, { dbfilename: "new.rdb" }])
      assert.throws(() => open({ dir, ...options }), /DATA .*data of dump\.rdb.*appenddirname/);
    assert.deepEqual(await add("more", { ...other, appenddirname: "other" }), ["more", "other"]);
    assert.deepEqual(await add("b", {}), ["a", "b"]);
    rmSync(path.join(dir, "appendonlydir", "appendonly.aof.dbfilename"));
    assert.deepEqual(await add("c", { dbfilename: "renamed.rdb" }), ["a", "b", "c"]);
    assert.throws(() => open({ dir }), /DATA .*data of renamed\.rdb/);
  });

  test("keeps other stores out until its last handle is closed, however long the path", async () => {
    const root = temporaryFolder();
    for (const dir of [path.join(root, "d"), path.join(root, "d".repeat(120))]) {
      mkdirSync(dir);
      const first = open({ dir });
      assert.throws(() => open({ dir }), /DATA .* is in use/);
      const second = open({ handle: first.handle });
      await first.close();
      assert.throws(() => open({ dir }), /DATA .* is in use/);
      await second.close();
      assert.deepEqual(readdirSync(dir).sort(), ["appendonlydir", "dump.rdb"]);
    }
    removeFolder(root);
  });

  test("takes its lock along to another dir, unless that is in use", async (t) => {
    const [old, fresh, used] = [temporaryFolder(), temporaryFolder(), temporaryFolder()];
    t.after(() => [old, fresh, used].forEach(removeFolder));
    await using _rival = open({ dir: used });
    await using first = open({ dir: old, appendonly: false, enableProtectedConfigs: "yes" });
    await using second = open({ handle: first.handle });
    assert.throws(() => second.call("CONFIG", "SET", "dir", used), /process \d+ already uses/);
    second.call("CONFIG", "SET", "dir", fresh);
    assert.throws(() => open({ dir: fresh }), /DATA .* is in use/);
    first.set("k", "v");
    await second.close();
    assert.throws(() => open({ dir: fresh }), /DATA .* is in use/);
    await open({ dir: old }).close();
  });

  test("keeps other processes out, and takes over from one that was killed", async () => {
    const dir = temporaryFolder();
    const source = `
      import { open } from ${JSON.stringify(STORE_URL)};
      open(${JSON.stringify({ dir })});
      process.kill(process.pid, "SIGKILL");`;
    const run = () => runProgram(process.execPath, ["--input-type=module", "--eval", source]);
    await run();
    assert.match(readdirSync(dir).join(), /zerohop\.lock/);
    const store = open({ dir });
    assert.match((await run()).stderr, new RegExp(`in use by a store of process ${process.pid}`));
    await store.close();
    assert.deepEqual(readdirSync(dir).sort(), ["appendonlydir", "dump.rdb"]);
    removeFolder(dir);
  });

  for (const order of ["first", "last"]) {
    test(`hands out what its waits have taken when the handle with the files closes ${order}`, async () => {
      const dir = temporaryFolder();
      const store = open({ dir, appendonly: true, appendfsync: "always" });
      const handles = [store, open({ handle: store.handle })];
      store.call("RPUSH", "jobs", "a", "b");
      const jobs = Promise.all(handles.map((handle) => handle.blpop("jobs", { timeout: 0 })));
      const idle = handles.map((handle) =>
        assert.rejects(handle.blpop("none", { timeout: 0 }), /CLOSED/),
      );
      for (const handle of order === "first" ? handles : handles.reverse()) await handle.close();
      assert.deepEqual(await jobs, [
        ["jobs", "a"],
        ["jobs", "b"],
      ]);
      await Promise.all(idle);
      removeFolder(dir);
    });
  }

  test("without one nothing is written", async () => {
    const store = open({});
    store.set("k", "v");
    assert.throws(() => store.call("SAVE"), StoreError);
    await store.close();
  });
});
