/** A store with a folder keeps each call that has returned, and a dropped store is freed. */
import assert from "node:assert/strict";
import {
  copyFileSync,
  cpSync,
  existsSync,
  readdirSync,
  renameSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import path from "node:path";
import { describe, type TestContext, test } from "node:test";
import { open, openReplica, type StoreOptions } from "../../src/entries/index.ts";
import { withSeed } from "../persistence/support.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { needsPosix } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { type RunResult, runProgram } from "../support/servers.ts";

function folder(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

function run(source: string, ...flags: string[]): Promise<RunResult> {
  const head = `import { open, openReplica } from ${JSON.stringify(STORE_URL)};\n`;
  return runProgram(process.execPath, [...flags, "--input-type=module", "--eval", head + source]);
}

/** Increments a counter, closes the store, and returns the counter. */
function visit(options: StoreOptions): number {
  const store = open(options);
  const count = Number(store.incr("runs"));
  store[Symbol.dispose]();
  return count;
}

describe("open({ dir })", () => {
  test("keeps each call, however the program ends", needsPosix("signals"), (t) =>
    withSeed(async (random) => {
      const dir = path.join(folder(t), "new", "data");
      const signal = (name: string): string => `process.kill(process.pid, "${name}"); for (;;);`;
      const endings = ["", "process.exit(0);", "throw 1;", "await store.close();"];
      endings.push(...["SIGINT", "SIGTERM", "SIGKILL"].map(signal));
      let calls = 0;
      for (const ending of random.shuffled(endings)) {
        const count = 1 + random.below(3000);
        const { stdout } = await run(`
          import { writeSync } from "node:fs";
          const store = open(${JSON.stringify({ dir, autoAofRewriteMinSize: "20kb" })});
          writeSync(1, String(store.llen("calls")));
          for (let n = 0; n < ${count}; n++) store.rpush("calls", n);
          ${ending}`);
        assert.equal(stdout, String(calls), `before the run that ends with "${ending}"`);
        calls += count;
      }
      const store = open({ dir });
      assert.equal(store.llen("calls"), calls);
      await store.close();
    }),
  );

  test("creates no folder for options that it refuses, and names one that it cannot make", (t) => {
    const dir = path.join(folder(t), "data");
    assert.throws(() => open({ dir, maxmemory: "much" }), /OPTION maxmemory/);
    assert.ok(!existsSync(dir));
    writeFileSync(dir, "");
    assert.throws(() => open({ dir }), /OPTION dir: Not a directory/);
    assert.throws(() => open({ dir: path.join(dir, "below") }), /OPTION dir: /);
  });

  test("takes over a folder of snapshots, also beside the base of an earlier rewrite", async (t) => {
    const dir = folder(t);
    const store = open({ dir, appendonly: false });
    store.incr("runs");
    store.call("BGREWRITEAOF");
    const isRewriting = (): boolean =>
      /aof_rewrite_(?:in_progress|scheduled):1/.test(String(store.call("INFO", "persistence")));
    while (isRewriting()) await new Promise(setImmediate);
    store.incr("runs");
    await store.close();
    const later = Date.now() / 1000 + 1;
    utimesSync(path.join(dir, "dump.rdb"), later, later);
    assert.equal(visit({ dir, appendonly: false }), 3);
    utimesSync(path.join(dir, "dump.rdb"), later, later);
    assert.equal(visit({ dir }), 4);
    assert.equal(visit({ dir }), 5);
  });

  test("loses no write when appendonly changes between closed runs", (t) =>
    withSeed(async (random) => {
      const dir = folder(t);
      for (let runs = 1; runs <= 12; runs++)
        assert.equal(visit({ dir, appendonly: random.below(2) === 0 }), runs);
    }));

  test("refuses to ignore writes that only the log has", async (t) => {
    const dir = folder(t);
    visit({ dir });
    await run(`(globalThis.store = open(${JSON.stringify({ dir })})).incr("runs");`);
    assert.throws(() => open({ dir, appendonly: false }), {
      code: "DATA",
      message: /only appendonlydir has.* turn appendonly on.* move appendonlydir away/,
    });
    assert.equal(visit({ dir }), 3);
  });

  test("refuses to ignore a snapshot that was put in the folder", (t) => {
    const [dir, backup] = [folder(t), folder(t)];
    for (let runs = 0; runs < 3; runs++) visit({ dir: backup, appendonly: false });
    visit({ dir });
    copyFileSync(path.join(backup, "dump.rdb"), path.join(dir, "dump.rdb"));
    const later = Date.now() / 1000 + 1;
    utimesSync(path.join(dir, "dump.rdb"), later, later);
    assert.throws(() => open({ dir }), { code: "DATA", message: /only dump.rdb has/ });
    removeFolder(path.join(dir, "appendonlydir"));
    assert.equal(visit({ dir }), 4);
  });

  for (const keepsTime of [false, true]) {
    const how = keepsTime ? "moved" : "copied";
    test(`refuses to ignore a backup of a logging store that was ${how} there`, async (t) => {
      const [dir, other, backups] = [folder(t), folder(t), folder(t)];
      const backUp = (from: string, name: string): void =>
        copyFileSync(path.join(from, "dump.rdb"), path.join(backups, name));
      visit({ dir });
      backUp(dir, "own");
      for (let runs = 0; runs < 5; runs++) visit({ dir: other });
      backUp(other, "foreign");
      visit({ dir });
      for (const name of ["own", "foreign"]) {
        const [backup, snapshot] = [path.join(backups, name), path.join(dir, "dump.rdb")];
        (keepsTime ? renameSync : copyFileSync)(backup, snapshot);
        // The times of files advance in steps, and a snapshot's own time in seconds.
        const seconds = Date.now() / 1000 + (keepsTime ? 0 : 1);
        if (!keepsTime) utimesSync(snapshot, seconds, seconds);
        assert.throws(() => open({ dir }), { code: "DATA", message: /only dump.rdb has/ }, name);
      }
      removeFolder(path.join(dir, "appendonlydir"));
      assert.equal(visit({ dir }), 6);
    });
  }

  test("refuses to ignore a backup beside a log that has never had a snapshot", async (t) => {
    const [dir, backup] = [folder(t), folder(t)];
    visit({ dir: backup });
    await run(`open(${JSON.stringify({ dir })});`);
    copyFileSync(path.join(backup, "dump.rdb"), path.join(dir, "dump.rdb"));
    assert.throws(() => open({ dir }), { code: "DATA", message: /only dump.rdb has/ });
  });

  test("opens a copy of a folder whose log is ahead of its own snapshot", async (t) => {
    const dir = folder(t);
    visit({ dir });
    await run(`const store = open(${JSON.stringify({ dir })});
      store.incr("runs"); store.call("SAVE"); store.incr("runs");`);
    for (const order of [-10, 10]) {
      const copy = folder(t);
      cpSync(dir, copy, { recursive: true, filter: (name) => !name.includes(".lock.") });
      const seconds = Date.now() / 1000 + order;
      utimesSync(path.join(copy, "dump.rdb"), seconds, seconds);
      assert.equal(visit({ dir: copy }), 4);
    }
  });

  test("opens after a snapshot that it saved while its log was off", async (t) => {
    const dir = folder(t);
    await run(`const store = open(${JSON.stringify({ dir })});
      store.incr("runs");
      store.call("CONFIG", "SET", "appendonly", "no");
      store.call("SAVE");
      store.call("CONFIG", "SET", "appendonly", "yes");
      while (!/aof_rewrites:[1-9][^]*aof_base_size/.test(store.call("INFO")))
        await new Promise((resume) => setTimeout(resume, 5));
      store.incr("runs");`);
    assert.equal(visit({ dir }), 3);
  });

  test("counts consumer groups, a stream's last ID and indexes as data", async (t) => {
    const writes = [
      "XGROUP CREATE s other 0",
      "XGROUP SETID s g 0",
      "XACK s g 1-1",
      "XCLAIM s g bob 0 1-1",
      "XSETID s 9-9",
      "FT.CREATE index SCHEMA n NUMERIC",
    ];
    for (const write of [...writes, "PING"]) {
      const dir = folder(t);
      const store = open({ dir });
      store.call("XADD", "s", "1-1", "f", "v");
      store.call("XGROUP", "CREATE", "s", "g", "0");
      store.call("XREADGROUP", "GROUP", "g", "ada", "STREAMS", "s", ">");
      await store.close();
      const unsaved = open({ dir, save: "" });
      unsaved.call(...(write.split(" ") as [string]));
      await unsaved.close();
      if (write === "PING") visit({ dir, appendonly: false });
      else assert.throws(() => open({ dir, appendonly: false }), /only appendonlydir has/, write);
    }
  });

  test("a replica continues a store's log, so the two can take turns in a folder", async (t) => {
    const dir = folder(t);
    await using primary = open();
    const { url } = await primary.listen();
    for (const runs of [10, 20]) {
      visit({ dir });
      primary.set("runs", runs);
      await (await openReplica(url, { dir })).close();
      assert.equal(visit({ dir }), runs + 1);
    }
  });

  test("a replica keeps only snapshots", async (t) => {
    const dir = folder(t);
    const primary = open();
    primary.set("k", "v");
    const replica = await openReplica((await primary.listen()).url, { dir });
    await replica.close();
    await primary.close();
    assert.deepEqual(readdirSync(dir), ["dump.rdb"]);
  });
});

describe("a store that the program drops", () => {
  /** Its folder's lock shows from outside whether a store is open. */
  const head = (dir: string): string => `
    import { readdirSync } from "node:fs";
    const dir = ${JSON.stringify(dir)};
    const isOpen = () => readdirSync(dir).some((name) => name.includes(".lock."));
    const collect = () => (gc(), new Promise((done) => setTimeout(done, 5)));
    const closes = async () => { while (isOpen()) await collect(); };
    const stays = async () => { for (let n = 0; n < 5; n++) await collect(); return isOpen(); };`;

  test("closes itself once no view, method, transaction or subscription is left", async (t) => {
    const { stdout, stderr } = await run(
      `${head(folder(t))}
      const parts = [
        (store) => { const view = store.db(0); return () => view.incr("n"); },
        ({ incr }) => () => incr("n"),
        (store) => { const multi = store.multi().incr("n"); return () => multi.exec()[0]; },
      ];
      let use;
      for (const part of parts) {
        (() => { use = part(open({ dir })); })();
        console.log(await stays(), use());
        use = null;
        await closes();
      }
      (() => { use = open({ dir }).subscribe("news", () => {}); })();
      console.log(await stays());
      use();
      use = null;
      await closes();`,
      "--expose-gc",
    );
    assert.equal(stderr + stdout, "true 1\ntrue 2\ntrue 3\ntrue\n");
  });

  test("closes itself as a replica too, unless it keeps a copy in a folder", async (t) => {
    const { stdout, stderr } = await run(
      `${head(folder(t))}
      const primary = open();
      const { url } = await primary.listen();
      const replicas = () => Number(/connected_slaves:(\\d+)/.exec(primary.call("INFO"))[1]);
      await (async () => void (await openReplica(url, { dir })))();
      await (async () => void (await openReplica(url)))();
      for (let n = 0; n < 400 && replicas() > 1; n++) await collect();
      console.log(await stays(), replicas());
      process.exit(0);`,
      "--expose-gc",
    );
    assert.equal(stderr + stdout, "true 1\n");
  });

  test("closes itself if its handle was only read, and stays open if that was copied", async (t) => {
    const { stdout, stderr } = await run(
      `${head(folder(t))}
      (() => { const store = open({ dir }); void store.handle; store.set("k", "v"); })();
      await closes();
      const handle = (() => structuredClone(open({ dir }).handle))();
      console.log(await stays(), open({ handle }).get("k"));`,
      "--expose-gc",
    );
    assert.equal(stderr + stdout, "true v\n");
  });

  test("stays open for the threads that may have its handle", async (t) => {
    const { stdout, stderr } = await run(
      `${head(folder(t))}
      const handle = (() => { const store = open({ dir }); store.set("k", "v"); return store.handle; })();
      console.log(await stays(), open({ handle }).get("k"));`,
      "--expose-gc",
    );
    assert.equal(stderr + stdout, "true v\n");
  });
});
