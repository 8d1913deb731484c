/** `zerohop/ioredis` in a project of its own: imported, mocked and aliased. */
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { copyPackage } from "../support/build.ts";
import { repositoryRoot } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram } from "../support/servers.ts";

const folder = temporaryFolder();
const MODULES = path.join(repositoryRoot, "node_modules");

before(async () => {
  const modules = path.join(folder, "node_modules");
  mkdirSync(modules);
  await copyPackage(path.join(modules, "zerohop"));
  for (const name of ["bullmq", "ioredis", "vitest"])
    symlinkSync(path.join(MODULES, name), path.join(modules, name));
  writeFileSync(path.join(folder, "package.json"), "{}");
});

after(() => removeFolder(folder));

async function run(files: Record<string, string>, words: readonly string[]): Promise<string> {
  for (const [name, text] of Object.entries(files)) writeFileSync(path.join(folder, name), text);
  const options = { folder, environment: { NO_COLOR: "1", NODE_OPTIONS: "" }, limitMs: 300_000 };
  const { code, stderr, stdout } = await runProgram(process.execPath, words, options);
  assert.equal(code, 0, stdout + stderr);
  return stdout + stderr;
}

/** No client is closed, and the program must end all the same. */
const PROGRAM = `import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import Redis, { Cluster } from "zerohop/ioredis";

const real = createServer(() => assert.fail("dialed")).listen(0, "127.0.0.1").unref();
await once(real, "listening");
const { port } = real.address();
const data = {
  s: "v", n: 1, l: ["a"], set: new Set(["m"]), h: { f: "v" },
  z: new Map([["a", 2], ["b", { score: 1 }]]), x: [["1-1", ["f", "v"]]],
};
const redis = new Redis({ port, data });
const types = await Promise.all(Object.keys(data).map((key) => redis.type(key)));
assert.equal(String(types), "string,string,list,set,hash,zset,stream");
assert.deepEqual(await redis.zrange("z", 0, -1), ["b", "a"]);
assert.throws(() => new Redis({ data: { bad: null } }), /data: bad must be/);

await redis.set("s", "changed");
assert.equal(await redis.duplicate().get("s"), "changed");
assert.equal(await new Redis("rediss://app:secret@127.0.0.1:" + port).get("s"), "changed");
assert.equal(await new Redis(port, "elsewhere").get("s"), null);
assert.equal(await new Redis({ sentinels: [{ port }], name: "main" }).get("s"), null);
new Redis({ port, db: 2, keyPrefix: "p:", data: { l: ["b"] } });
assert.deepEqual(await new Redis({ port, db: 2 }).keys("*"), ["p:l"]);
await assert.rejects(redis.migrate("127.0.0.1", port, "s", 0, 20), /IOERR/);

await redis.acl("SETUSER", "reader", "on", ">pw", "~*", "+@all", "-set");
await assert.rejects(new Redis({ port, username: "reader", password: "pw" }).set("a", 1), /NOPERM/);

assert.equal(await redis.blpop("empty", 0.05), null);
redis.duplicate().blpop("empty", 0);
const listener = new Redis({ port, notifyKeyspaceEvents: "E$" });
await listener.subscribe("__keyevent@0__:set");
redis.set("heard", 1);
assert.equal((await once(listener, "message"))[1], "heard");

const options = { redisOptions: { password: "x", data: { a: "1" } }, slotsRefreshInterval: 50 };
const cluster = new Cluster([{ host: "nowhere.invalid", port }, { port }], options);
assert.equal(await cluster.incr("a"), 2);
await assert.rejects(cluster.mget("a", "b"), /CROSSSLOT/);
const second = new Redis.Cluster(["redis://127.0.0.1:" + port]);
assert.equal(await second.get("a"), "2");
await second.subscribe("news");
cluster.publish("news", "hello");
assert.deepEqual(await once(second, "message"), ["news", "hello"]);
const sharded = new Cluster([7001], { shardedSubscribers: true });
assert.equal(await sharded.get("a"), null);
await sharded.ssubscribe("news");
// Later versions of ioredis 6 would ping for ever.
assert.equal(sharded.options.shardedSubscriberHealthCheckInterval, null);
console.log("done");`;

test("imported, it shares data by address, dials nothing and keeps nothing alive", async () => {
  assert.equal(await run({ "program.mjs": PROGRAM }, ["program.mjs"]), "done\n");
});

/** Two files with this text run in one worker. */
const SUITE = `import { Queue, Worker } from "bullmq";
import { Cluster, Redis } from "ioredis";
afterEach(() => { RUNNER.useRealTimers(); });

it("starts clean, and gives values of the test's own classes", async () => {
  const redis = new Redis("redis://cache.invalid");
  expect(await redis.incr("files")).toBe(1);
  await redis.hset("h", new Map([["f", "v"]]));
  expect(await redis.pipeline().hgetall("h").exec()).toStrictEqual([[null, { f: "v" }]]);
  await expect(redis.incr("h")).rejects.toBeInstanceOf(Error);
});

it("follows fake timers", async () => {
  RUNNER.useFakeTimers();
  const redis = new Redis({ enableAutoPipelining: true });
  for (const client of [redis, new Cluster([7001])]) {
    await client.set("k", "v", "PX", 100);
    RUNNER.advanceTimersByTime(100);
    expect(await client.get("k")).toBe("v");
    RUNNER.advanceTimersByTime(1);
    expect(await client.get("k")).toBe(null);
  }
  const waiting = new Redis().blpop("list", 3600);
  while (!(await redis.info("clients")).includes("blocked_clients:1"));
  RUNNER.advanceTimersByTime(3_600_001);
  expect(await waiting).toBe(null);
  await redis.quit();
});

it("runs BullMQ", async () => {
  const connection = CONNECTION;
  const queue = new Queue("mail", { connection });
  const worker = new Worker("mail", async (job) => job.data.to, { connection });
  const completed = new Promise((resolve) => worker.on("completed", (_, result) => resolve(result)));
  expect((await queue.add("welcome", { to: "ada" })).id).toBe("1");
  expect(await completed).toBe("ada");
  await worker.close();
  await queue.close();
});`;

const OPTIONS = '{ host: "queue.invalid" }';
const REGISTER = { setupFiles: ["zerohop/ioredis/register"] };

const JEST_WAYS = {
  "jest.mock": ['jest.mock("ioredis", () => require("zerohop/ioredis"));', {}],
  // BullMQ is linked into the project, and would not find the package from its real folder.
  moduleNameMapper: [
    "",
    {
      moduleNameMapper: { "^ioredis$": "zerohop/ioredis" },
      modulePaths: ["<rootDir>/node_modules"],
    },
  ],
  "Jest's setupFiles": ["", REGISTER],
} as const;

for (const [way, [line, settings]] of Object.entries(JEST_WAYS)) {
  test(`by ${way}`, async () => {
    const common = SUITE.replace(/import (.*) from (.*);/g, "const $1 = require($2);");
    const text = `${line}\n${common.replaceAll("RUNNER", "jest").replace("CONNECTION", OPTIONS)}`;
    const config = { transform: {}, cacheDirectory: "cache", testTimeout: 60_000, ...settings };
    const words = [`${MODULES}/jest/bin/jest.js`, "-i", `--config=${JSON.stringify(config)}`];
    const output = await run({ "a.jest.test.js": text, "b.jest.test.js": text }, [
      ...words,
      ".jest.",
    ]);
    assert.match(output, /Tests: +6 passed/);
    assert.doesNotMatch(output, /did not exit|console\./);
  });
}

/** Vitest's mocks and aliases do not reach a `require` in a dependency, so BullMQ gets a client. */
const CLIENT = 'new Redis({ host: "queue.invalid", maxRetriesPerRequest: null })';
const VITEST_WAYS = {
  "vi.mock": ['vi.mock("ioredis", () => import("zerohop/ioredis"));', {}, CLIENT],
  "Vitest's alias": ["", { alias: { ioredis: "zerohop/ioredis" } }, CLIENT],
  "Vitest's setupFiles": ["", REGISTER, OPTIONS],
} as const;

for (const [way, [line, settings, connection]] of Object.entries(VITEST_WAYS)) {
  test(`by ${way}`, async () => {
    const config = { test: { globals: true, testTimeout: 60_000, ...settings } };
    const files = {
      "a.vitest.test.mjs": `${line}\n${SUITE.replaceAll("RUNNER", "vi").replace("CONNECTION", connection)}`,
      "vitest.config.mjs": `export default ${JSON.stringify(config)};`,
    };
    const output = await run(files, [`${MODULES}/vitest/vitest.mjs`, "run", ".vitest."]);
    assert.match(output, /Tests +3 passed/);
  });
}

test("by node --import, for both import and require", async () => {
  const source = `import { createRequire } from "node:module";
    import { Redis } from "ioredis";
    await new Redis("cache.invalid:1").set("k", "shared");
    const Required = createRequire(import.meta.url)("ioredis");
    console.log(await new Required("cache.invalid:1").get("k"));`;
  const words = ["--import", "zerohop/ioredis/register", "both.mjs"];
  assert.equal(await run({ "both.mjs": source }, words), "shared\n");
});
