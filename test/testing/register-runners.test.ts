/** `zerohop/register` and the drop-in under Jest and Vitest: files, leftovers and fake timers. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { blocksOf } from "../docs/pages.ts";
import { ioredisSuite, nodeRedisSuite, PRELUDE } from "./client-suites.ts";
import { MODULES, Project } from "./project.ts";

const project = new Project();
const REGISTER = { setupFiles: ["zerohop/register"] };

before(async () => {
  await project.install("ioredis", "redis", "vitest");
  project.copyIoredis("second");
  project.write({
    "by-name.cjs": `module.exports = class {
      sort(tests) { return tests.sort((a, b) => a.path.localeCompare(b.path)); }
      cacheResults() {}
    };`,
  });
});

/** Runs the files of a folder in one process, in the order of their names. */
async function jest(folder: string, settings: object, dials = 0): Promise<string> {
  const config = {
    transform: {},
    cacheDirectory: "cache",
    testSequencer: "./by-name.cjs",
    ...settings,
  };
  const words = ["-i", "--testTimeout=60000", `--config=${JSON.stringify(config)}`, `/${folder}/`];
  const output = await project.run([`${MODULES}/jest/bin/jest.js`, ...words], dials);
  assert.doesNotMatch(output, /did not exit|console\.|Warning/);
  return output;
}

function vitest(folder: string, settings: object): Promise<string> {
  const config = { test: { globals: true, testTimeout: 60_000, maxWorkers: 1, ...settings } };
  project.write({ "vitest.config.mjs": `export default ${JSON.stringify(config)};` });
  return project.run([`${MODULES}/vitest/vitest.mjs`, "run", `${folder}/`]);
}

test("each file starts empty", async () => {
  const text = [PRELUDE, ioredisSuite("ioredis"), nodeRedisSuite("redis")].join("\n");
  project.write({ "clients/a.test.js": text, "clients/b.test.js": text });
  assert.match(await jest("clients", REGISTER), /Tests: +16 passed/);
  assert.match(await vitest("clients", REGISTER), /Tests +16 passed/);
});

test("where Vitest keeps modules, their clients stay and the servers are emptied", async () => {
  const text = `${PRELUDE} it("is clean", async () => {
    const redis = require("../shared.cjs");
    assert.equal(await redis.incr("n"), 1);
    assert.equal((await redis.config("GET", "maxmemory"))[1], "0");
    await redis.config("SET", "maxmemory", "1gb");
    serverAt().pause();
  });`;
  const shared = 'module.exports = new (require("ioredis"))(Number(process.env.REAL_PORT));';
  project.write({ "kept/a.test.js": text, "kept/b.test.js": text, "shared.cjs": shared });
  assert.match(await vitest("kept", { ...REGISTER, isolate: false }), /Tests +2 passed/);
});

test("where Vitest keeps modules, neither data nor a passThrough reaches the next file", async () => {
  const text = `${PRELUDE} it("is clean", async () => {
    const redis = new (require("ioredis"))(port, "127.0.0.1", { retryStrategy: null });
    const kept = await require("../shared.cjs").incr("n");
    assert.equal(await redis.ping(), "PONG");
    assert.ok(kept === 1 || !require("./line.json").endsWith("p/register"));
    require("zerohop/testing").passThrough(port);
  });`;
  const shared = 'module.exports = new (require("ioredis"))(7000);';
  project.write({ "routes/a.test.js": text, "routes/b.test.js": text, "shared.cjs": shared });
  const ways = [
    ["zerohop/register", "zerohop/register"],
    ["zerohop/register", "./setup.mjs"],
    ["zerohop/ioredis/register", "zerohop/ioredis/register"],
  ];
  for (const [line, setup] of ways) {
    project.write({ "routes/line.json": `"${line}"`, "setup.mjs": `import "${line}";` });
    assert.match(
      await vitest("routes", { setupFiles: [setup], isolate: false }),
      /Tests +2 passed/,
    );
  }
});

test("the server takes no value that a test has queued on Date.now", async () => {
  project.write({
    "spy/a.test.js": `${PRELUDE} it("keeps them", async () => {
      const redis = new (require("ioredis"))();
      await redis.set("k", "v", "EX", 60);
      const later = Date.now() + 61_000;
      const spy = (globalThis.vi ?? jest).spyOn(Date, "now");
      spy.mockReturnValueOnce(1000).mockReturnValueOnce(1250);
      const began = Date.now();
      assert.equal(await redis.get("k"), "v");
      assert.equal(Date.now() - began, 250);
      assert.equal(await redis.get("k"), "v");
      spy.mockReturnValue(later);
      assert.equal(await redis.get("k"), null);
      spy.mockRestore();
    });`,
  });
  assert.match(await jest("spy", REGISTER), /Tests: +1 passed/);
  assert.match(await vitest("spy", REGISTER), /Tests +1 passed/);
});

test("a client of a finished file is refused, and a file without the line is left alone", async () => {
  const head = `${PRELUDE} const Redis = require("ioredis"), shared = require("node:vm");
    const options = { host: "127.0.0.1", port, lazyConnect: true, retryStrategy: null };`;
  project.write({
    "left/a.test.js": `require("zerohop/register"); ${head}
      it("leaves a client", () => { shared.left = new Redis(options).on("error", (e) => (shared.error = e)); });`,
    "left/b.test.js": `require("zerohop/register"); ${head}
      it("refuses it", async () => {
        await assert.rejects(shared.left.set("k", "v"));
        assert.match(shared.error.message, /ECONNREFUSED.*test file has ended/);
        assert.equal(await new Redis(options).get("k"), null);
      });`,
    "left/c.test.js": `${head}
      it("dials", async () => {
        await assert.rejects(shared.left.connect());
        await assert.rejects(new Redis(options).on("error", () => {}).connect());
      });`,
  });
  assert.match(await jest("left", {}, 1), /Tests: +3 passed/);
});

test("a preload of Jest's own process keeps its files in memory too", async () => {
  project.write({
    "preload/a.test.js": `${PRELUDE} require("zerohop/ioredis");
      it("connects", async () => assert.equal(await new (require("ioredis"))(port).ping(), "PONG"));`,
  });
  const words = [`${MODULES}/jest/bin/jest.js`, "-i", "--transform={}", "--cacheDirectory=cache"];
  const output = await project.run(["--import", "zerohop/register", ...words, "/preload/"]);
  assert.match(output, /Tests: +1 passed/);
});

test("zerohop/ioredis/register reaches a second copy", async () => {
  project.write({
    "copies/a.test.js": `${PRELUDE} it("shares the server", async () => {
      await new (require("ioredis"))(port).set("k", "v");
      assert.equal(await new (require("second"))(port).get("k"), "v");
    });`,
  });
  const setupFiles = ["zerohop/ioredis/register"];
  assert.match(await jest("copies", { setupFiles }), /Tests: +1 passed/);
  for (const pool of ["forks", "vmThreads"])
    assert.match(await vitest("copies", { setupFiles, pool }), /Tests +1 passed/);
});

/** The timers are fake before the first connection, and so before the engine is loaded. */
const FAKE_TIMERS = `${PRELUDE}
const timers = globalThis.vi ?? jest;
const DropIn = require("zerohop/ioredis"), Redis = require("ioredis"), { createClient } = require("redis");
afterEach(() => { timers.useRealTimers(); });
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));
const CLIENTS = {
  "the drop-in": async () => new DropIn(),
  "the drop-in, with automatic pipelines": async () => new DropIn({ enableAutoPipelining: true }),
  "the drop-in's cluster": async () => new DropIn.Cluster([7000]),
  ioredis: async () => new Redis(),
  "node-redis": () => createClient().connect(),
};
const DRIVERS = {
  all: () => timers.runAllTimersAsync(),
  some: () => timers.advanceTimersByTimeAsync(5000),
};
for (const [name, connect] of Object.entries(CLIENTS))
for (const [how, drive] of Object.entries(DRIVERS))
  it(name + " asks and then sleeps, while " + how + " timers run", async () => {
    timers.useFakeTimers();
    for (const count of [2, 600]) {
      let isDone = false;
      const work = (async () => {
        const redis = await connect();
        for (let i = 0; i < count; i++) await redis.get("a");
        await sleep(100);
        isDone = true;
      })();
      await drive();
      assert.ok(isDone, count + " commands");
      await work;
    }
  });

it("a message and a popped element arrive before the timers run out", async () => {
  timers.useFakeTimers();
  let isDone = false;
  (async () => {
    const [a, b, c] = [new DropIn(), new DropIn(), new DropIn()];
    await b.subscribe("news");
    await Promise.all([next(b, "message"), a.publish("news", "hello"), c.blpop("q", 0), a.rpush("q", 1)]);
    await sleep(100);
    isDone = true;
  })();
  await timers.runAllTimersAsync();
  assert.ok(isDone);
});

it("with the documented timers left real, awaits work and fake time drives expiry", async () => {
  timers.useFakeTimers(globalThis.vi ? { toFake: ["Date", "setTimeout", "clearTimeout"] } : { doNotFake: ["nextTick", "setImmediate"] });
  for (const redis of [new Redis(), await createClient().connect()]) {
    await redis.set("k", "v");
    await redis.expire("k", 10);
    timers.advanceTimersByTime(10_001);
    assert.equal(await redis.get("k"), null);
  }
});`;

test("fake timers do not outrun the replies", async () => {
  project.write({ "timers/a.test.js": FAKE_TIMERS });
  assert.match(await jest("timers", REGISTER), /Tests: +12 passed/);
  assert.match(await vitest("timers", REGISTER), /Tests +12 passed/);
});

test("the kit's objects keep their identity, and print briefly in a failed assertion", async () => {
  project.write({
    "objects/a.test.js": `${PRELUDE} const { startCluster } = require("zerohop/testing");
      let cluster;
      beforeAll(async () => { cluster = await startCluster({ replicas: 0 }); }, 60000);
      afterAll(() => cluster.stop());
      it("keeps them", async () => {
        const { store } = cluster.primaryOf("q");
        expect(cluster.nodes).toBe(cluster.nodes);
        expect(cluster.primaryOf("q").store).toBe(store);
        const controller = new AbortController();
        const popped = store.blpop("q", { signal: controller.signal }).catch((error) => error);
        controller.abort();
        expect(await popped).toBe(controller.signal.reason);
      });
      it("prints them", async () => {
        const [a, b, c] = cluster.nodes;
        const pairs = [[a, b], [a.store, b.store], [a.store.db(0), b.store], [cluster, {}], [a, c]];
        await c.kill();
        for (const [left, right] of pairs) for (const matcher of ["toBe", "toEqual"])
          assert.throws(() => expect(left)[matcher](right), (error) => {
            assert.match(error.message, /expect/);
            assert.ok(error.message.length < 2000, error.message);
            return true;
          });
      });`,
  });
  assert.match(await jest("objects", {}), /Tests: +2 passed/);
  assert.match(await vitest("objects", {}), /Tests +2 passed/);
});

test("ensureServer gives a server in memory for each folder, and touches none", async () => {
  const text = `${PRELUDE} const { ensureServer } = require("zerohop"), Redis = require("ioredis");
    it("stays in memory", async () => {
      const server = await ensureServer({ dir: "data", maxmemory: "64mb", threads: 2, appendonly: true });
      const redis = new Redis(server);
      assert.equal(await redis.incr("files"), 1);
      assert.equal((await redis.config("GET", "maxmemory"))[1], String(64 << 20));
      await server.close();
      const { url } = await ensureServer({ dir: process.cwd() + "/./data/" });
      assert.equal(await (await require("redis").createClient({ url }).connect()).get("files"), "1");
      assert.equal(serverAt({ dir: "data" }).store.get("files"), "1");
      assert.equal(await new Redis(await ensureServer({ dir: "other" })).get("files"), null);
      await assert.rejects(ensureServer({}), /OPTION dir/);
      await assert.rejects(ensureServer({ dir: "bad", maxmemry: 1 }), /maxmemry/);
      assert.ok(!require("node:fs").existsSync("data"));
    });`;
  project.write({ "folders/a.test.js": text, "folders/b.test.js": text });
  assert.match(await jest("folders", REGISTER), /Tests: +2 passed/);
  assert.match(await vitest("folders", REGISTER), /Tests +2 passed/);
});

test("the close of a real folder's server works as a hook of Vitest", async () => {
  project.write({
    "hook/a.test.mjs": `import { ensureServer } from "zerohop";
      const server = await ensureServer({ dir: "hook/data" });
      afterAll(() => server.close({ stop: true }));
      afterAll(server.close);
      it("declares no parameter for Jest either", () => expect(server.close.length).toBe(0));`,
  });
  assert.match(await vitest("hook", {}), /Test Files +1 passed/);
});

test("the guide's three mistakes are found, and a fault ends with its file", async () => {
  const { text } = blocksOf("docs/break.md").find((block) => block.text.includes("mistakes"))!;
  const required = text
    .replace(/^import .* "node:test";$/m, "")
    .replace(/^import (.*) from (".*");$/gm, "const $1 = require($2);");
  const leftOver = `test("leaves a rule", () => void server.fault({ error: "ERR", times: Infinity }));`;
  project.write({ "faults/a.test.js": required + leftOver, "faults/b.test.js": required });
  assert.match(await jest("faults", REGISTER), /Tests: +7 passed/);
  assert.match(await vitest("faults", { ...REGISTER, isolate: false }), /Tests +7 passed/);
});

test("a reply that is still delayed after the last file does not keep Jest running", async () => {
  project.write({
    "delayed/a.test.js": `test("leaves a reply", async () => {
      const server = require("zerohop/testing").serverAt(), recording = server.record();
      server.fault({ delay: 3_600_000 });
      void new (require("ioredis"))().get("k");
      await recording.next();
    });`,
  });
  assert.doesNotMatch(await jest("delayed", REGISTER), /did not exit/);
});
