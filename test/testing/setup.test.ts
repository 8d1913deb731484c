/** The setup files for Jest and Vitest, in a project that has only the package and a config. */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { build } from "esbuild";
import { wholePackage } from "../support/build.ts";
import { isCi, repositoryRoot } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram } from "../support/servers.ts";

const folder = temporaryFolder();
const MODULES = path.join(repositoryRoot, "node_modules");
const JSDOM = ["jest-environment-jsdom", "jsdom"];
const NEEDS =
  isCi || existsSync(path.join(MODULES, "jsdom"))
    ? {}
    : { skip: "needs npm install --no-save jest-environment-jsdom" };

before(async () => {
  await wholePackage();
  const modules = path.join(folder, "node_modules");
  mkdirSync(modules);
  for (const name of ["dist", "package.json"]) {
    const to = path.join(modules, "zerohop", name);
    cpSync(path.join(repositoryRoot, name), to, { recursive: true });
  }
  for (const name of ["@upstash", "bullmq", "ioredis", "redis", "vitest", ...JSDOM])
    symlinkSync(path.join(MODULES, name), path.join(modules, name));
});

after(() => removeFolder(folder));

/** Two such files run in one worker, one after the other. */
const CLEAN = `import { Redis } from "ioredis";
import { globalServer } from "zerohop/testing";
const redis = new Redis(process.env.REDIS_URL);
afterAll(() => redis.quit());
it("has a clean server", async () => {
  expect(await redis.incr("files")).toBe(1);
  expect(globalServer().store.get("files")).toBe("1");
  expect(process.env.REDIS_PORT).toBe(String(globalServer().port));
  await globalServer().restore();
  expect(await redis.incr("files")).toBe(1);
});`;

const DELAYED = `/**
 * @RUNNER-environment jsdom
 * @jest-environment-options {"customExportConditions": ["node"]}
 */
import { Queue, Worker } from "bullmq";
import { Cluster } from "ioredis";
import { startCluster } from "zerohop/testing";
let cluster, connection;
beforeAll(async () => {
  cluster = await startCluster();
  connection = new Cluster(cluster.seeds, { slotsRefreshTimeout: 60_000 });
});
beforeEach(async () => {
  await cluster.restore();
  TIMERS.useFakeTimers({ advanceTimers: true, shouldAdvanceTime: true });
});
afterEach(() => TIMERS.useRealTimers());
afterAll(async () => {
  connection.disconnect();
  await cluster.stop();
});
it.each([1, 2])("runs a job that is delayed by an hour, round %i", async () => {
  expect(typeof document).toBe("object");
  const queue = new Queue("{mail}", { connection });
  const job = await queue.add("remind", {}, { delay: 3_600_000 });
  expect(job.id).toBe("1");
  const worker = new Worker("{mail}", async () => "sent", { connection });
  const completed = new Promise((resolve) => worker.on("completed", (_, result) => resolve(result)));
  await worker.waitUntilReady();
  expect(await job.getState()).toBe("delayed");
  TIMERS.setSystemTime(Date.now() + 3_600_000);
  await cluster.advance(10_000);
  expect(await completed).toBe("sent");
  await worker.close();
  await queue.close();
});`;

async function run(
  runner: string,
  end: string,
  convert: (text: string) => string,
  words: string[],
) {
  for (const [name, text] of Object.entries({ one: CLEAN, two: CLEAN, delayed: DELAYED })) {
    const source = convert(text.replace("RUNNER", runner));
    writeFileSync(path.join(folder, `${name}.${runner}.test.${end}`), source);
  }
  const environment = { NO_COLOR: "1", NODE_OPTIONS: "" };
  const done = await runProgram(process.execPath, [...words, `.${runner}.`], {
    folder,
    environment,
    limitMs: 400_000,
  });
  assert.equal(done.code, 0, done.stdout + done.stderr);
  assert.match(done.stdout + done.stderr, /Tests:? +4 passed/);
}

test("one line of Jest's configuration gives each file a clean server", NEEDS, async () => {
  writeFileSync(
    path.join(folder, "package.json"),
    JSON.stringify({ jest: { setupFiles: ["zerohop/jest"], transform: {} } }),
  );
  const toCommonJs = (text: string): string =>
    text.replace(/import (.*) from (.*);/g, "const $1 = require($2);").replaceAll("TIMERS", "jest");
  const options = ["--runInBand", "--testTimeout=200000", "--cacheDirectory=cache"];
  await run("jest", "cjs", toCommonJs, [`${MODULES}/jest/bin/jest.js`, ...options]);
});

for (const globalsCleanup of ["soft", "on"]) {
  test(`a server outlives a file with fake timers under globalsCleanup ${globalsCleanup}`, async () => {
    const files = {
      "faked.test.cjs": `it("fakes", () => {
        jest.useFakeTimers().useRealTimers();
        process.getBuiltinModule("node:vm").kept = require("zerohop/testing").globalServer();
      });`,
      "teardown.cjs": `module.exports = () => require("node:vm").kept.advance(1000);`,
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(path.join(folder, name), text);
    const config = JSON.stringify({
      setupFiles: ["zerohop/jest"],
      transform: {},
      globalTeardown: "./teardown.cjs",
      testEnvironmentOptions: { globalsCleanup },
      cacheDirectory: "cache",
    });
    const words = [`${MODULES}/jest/bin/jest.js`, "--runInBand", `--config=${config}`, "faked"];
    const options = { folder, environment: { NODE_OPTIONS: "" }, limitMs: 400_000 };
    const { code, stderr } = await runProgram(process.execPath, words, options);
    assert.equal(code, 0, stderr);
    assert.doesNotMatch(stderr, /soft deleted/);
  });
}

test("one line of Vitest's configuration gives each file a clean server", NEEDS, async () => {
  const settings = { setupFiles: ["zerohop/vitest"], globals: true, hookTimeout: 200_000 };
  writeFileSync(
    path.join(folder, "vitest.config.mjs"),
    `export default ${JSON.stringify({ test: settings })};`,
  );
  const options = ["run", "--maxWorkers=1", "--testTimeout=200000"];
  await run("vitest", "mjs", (text) => text.replaceAll("TIMERS", "vi"), [
    `${MODULES}/vitest/vitest.mjs`,
    ...options,
  ]);
});

/** Runs the files `name`.1 to `name`.3, which all have this text, one after another. */
async function runThree(name: string, text: string, words: readonly string[]): Promise<void> {
  const end = words[0]!.includes("vitest") ? "mjs" : "cjs";
  for (const n of [1, 2, 3]) writeFileSync(path.join(folder, `${name}.${n}.test.${end}`), text);
  const options = { folder, environment: { NO_COLOR: "1", NODE_OPTIONS: "" }, limitMs: 400_000 };
  const done = await runProgram(process.execPath, [...words, `${name}.`], options);
  assert.equal(done.code, 0, done.stdout + done.stderr);
  assert.match(done.stdout + done.stderr, /Tests:? +3 passed/);
}

function jestWith(setup: string): string[] {
  const config = {
    setupFiles: [setup],
    transform: {},
    cacheDirectory: "cache",
    testTimeout: 60_000,
  };
  return [`${MODULES}/jest/bin/jest.js`, "-i", "--forceExit", `--config=${JSON.stringify(config)}`];
}

const LEFT_OPEN = `const { createClient } = require("redis");
const connecting = createClient({ url: process.env.REDIS_URL }).connect();
it("has a server of its own", async () => {
  const redis = await connecting;
  expect(await redis.incr("files")).toBe(1);
  expect((await redis.clientList()).length).toBe(1);
  expect(process.env.UPSTASH_REDIS_REST_URL).toBe(undefined);
});`;

test("a node-redis client that a file leaves open does not end Jest's run", () =>
  runThree("open", LEFT_OPEN, jestWith("zerohop/jest")));

test("nor does it if every file's server has the same port", async () => {
  const start = `require("zerohop/testing").startGlobalServer({ port: ${await freePort()} })`;
  writeFileSync(path.join(folder, "fixed.cjs"), `module.exports = () => ${start};`);
  await runThree("fixed", LEFT_OPEN, jestWith("./fixed.cjs"));
});

test("a preset loads no engine until its server is used", async () => {
  const source = `const isLoaded = () => Object.keys(require.cache).some((name) => /engine/.test(name));
    const before = isLoaded();
    const { store } = require("zerohop/testing").globalServer();
    console.log(before, store.incr("n"), isLoaded());`;
  const words = ["--import", "zerohop/setup", "--input-type=commonjs", "-e", source];
  const { stdout, stderr } = await runProgram(process.execPath, words, { folder });
  assert.equal(stdout + stderr, "false 1 true\n");
});

test("under Jest, each file gets its own Date, and values of its own classes", () => {
  const text = `const { globalServer, startCluster } = require("zerohop/testing");
    it("uses the store first", async () => {
      const server = globalServer();
      const { store } = server;
      jest.useFakeTimers({ now: 1_000_000 });
      store.set("k", "v", { PX: 100 });
      expect(store.pexpiretime("k")).toBe(1_000_100);
      expect(store.zadd("z", new Map([["a", 1]]))).toBe(1);
      require("node:assert").deepStrictEqual(store.multi().incr("n").exec(), [1]);
      expect(store.scan(0, { MATCH: "none" }).constructor).toBe(Object);
      for (const type of [Error, require("zerohop").StoreError])
        expect(() => store.incr("z")).toThrow(type);
      await expect(server.advance(-1)).rejects.toBeInstanceOf(RangeError);
      jest.useRealTimers();
      await server.restart();
      const redis = new (require("ioredis"))(server.ioredisOptions());
      expect(await redis.get("k")).toBe(null);
      const cluster = await startCluster({ primaries: 1 });
      await cluster.failover(cluster.nodes[1]);
      expect(cluster.primaryOf("k")).toBe(cluster.nodes[1]);
      await cluster.stop();
    });`;
  return runThree("realm", text, jestWith("zerohop/jest"));
});

test("Jest's preset for Upstash sets the variables of its clients", () => {
  const text = `it("reaches a clean server", async () => {
    expect(await require("@upstash/redis").Redis.fromEnv().incr("files")).toBe(1);
    expect(process.env.KV_REST_API_URL).toBe(process.env.UPSTASH_REDIS_REST_URL);
    expect(process.env.KV_REST_API_TOKEN).toBe(process.env.UPSTASH_REDIS_REST_TOKEN);
  });`;
  return runThree("rest", text, jestWith("zerohop/jest/upstash"));
});

test("where Vitest keeps modules, their clients keep a server that is clean for each file", () => {
  const clients = `import { Redis as Upstash } from "@upstash/redis";
    import { createClient } from "redis";
    export const upstash = Upstash.fromEnv();
    export const redis = await createClient({ url: process.env.REDIS_URL }).connect();`;
  const text = `import { redis, upstash } from "./clients.mjs";
    it("counts from 0", async () => {
      expect([await redis.incr("files"), await upstash.incr("files")]).toEqual([1, 2]);
    });`;
  const settings = { setupFiles: ["zerohop/vitest/upstash"], globals: true, isolate: false };
  writeFileSync(path.join(folder, "clients.mjs"), clients);
  writeFileSync(
    path.join(folder, "kept.mjs"),
    `export default ${JSON.stringify({ test: settings })};`,
  );
  const options = ["run", "--config=kept.mjs", "--maxWorkers=1", "--testTimeout=60000"];
  return runThree("shared", text, [`${MODULES}/vitest/vitest.mjs`, ...options]);
});

test("a bundled store has its stemmers", async () => {
  const contents = `import { open } from "zerohop";
    console.log(open().call("FT.CREATE", "i", "LANGUAGE", "german", "SCHEMA", "t", "TEXT"));`;
  const outfile = path.join(folder, "stemmers.mjs");
  const stdin = { contents, resolveDir: folder };
  await build({ stdin, outfile, bundle: true, platform: "node", format: "esm", logLevel: "error" });
  const { stdout, stderr } = await runProgram(process.execPath, [outfile]);
  assert.equal(stdout + stderr, "OK\n");
});

test("the kit runs from an ES module bundle, and says what process: true lacks there", async () => {
  const contents = `import { startServer } from "zerohop/testing";
    console.log((await startServer()).store.set("k", "v"));
    await startServer({ process: true }).catch(({ message }) => console.log(message));`;
  const outfile = path.join(folder, "bundle.mjs");
  const stdin = { contents, resolveDir: folder };
  await build({ stdin, outfile, bundle: true, platform: "node", format: "esm", logLevel: "error" });
  const { stdout, stderr } = await runProgram(process.execPath, [outfile]);
  assert.match(stdout + stderr, /^OK\n.*leave it out of the bundle\n$/);
});
