/**
 * Both ends of each range of versions that the guide promises, from the registry. The newest
 * runners and clients are the repository's own, and have their tests beside this one.
 */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import path from "node:path";
import { before, describe, test } from "node:test";
import { buildSync } from "esbuild";
import { wholePackage } from "../support/build.ts";
import { needsLong, repositoryRoot } from "../support/environment.ts";
import {
  bullmqSuite,
  ioredisSuite,
  nodeRedis3Suite,
  nodeRedisSuite,
  PRELUDE,
} from "./client-suites.ts";
import { MODULES, Project } from "./project.ts";

const IOREDIS = {
  ioredis: "ioredis@5.0.0",
  ioredis4: "ioredis@4.28.5",
  ioredis6: "ioredis@6",
  iovalkey: "iovalkey@0",
};
const NODE_REDIS = { redis4: "redis@4.6.0", redis5: "redis@5", redis6: "redis@6" };
const OTHERS = {
  redis3: "redis@3.1.2",
  bullmq5: "bullmq@5",
  "bullmq5-20": "bullmq@5.20",
  "bullmq5-63": "bullmq@5.63",
  bull: "bull@4",
  "keyv-redis": "@keyv/redis@5",
  keyv: "keyv@5",
};
const TOOLS = ["jest@28.0.0", "vitest@1.0.0", "typescript@5.4.2", "@types/node@20.11.0"];

const LIBRARIES = `it("Bull", async () => {
  const queue = new (require("bull"))("q", { redis: { port } });
  queue.process(async () => "done");
  assert.equal(await (await queue.add({})).finished(), "done");
  await queue.close();
});
it("Keyv", async () => {
  const cache = require("keyv-redis").createKeyv("redis://127.0.0.1:" + port);
  await cache.set("k", "v");
  assert.equal(await cache.get("k"), "v");
});
it("a bundled client", async () => {
  process.env.CACHE_URL = "redis://127.0.0.1:" + port;
  const client = await require("../bundle.cjs").createClient({ url: process.env.CACHE_URL }).connect();
  assert.equal(await client.incr("bundled"), 1);
});
it("the drop-in", async () => {
  const { Cluster, Redis } = require("zerohop/ioredis");
  assert.equal(await new Redis({ port, data: { n: 41 } }).incr("n"), 42);
  assert.equal(await new Cluster([7300], { redisOptions: { data: { n: 1 } } }).incr("n"), 2);
});`;

const SUITES = [
  ...Object.keys(IOREDIS).map(ioredisSuite),
  ...Object.keys(NODE_REDIS).map(nodeRedisSuite),
  nodeRedis3Suite("redis3"),
  bullmqSuite("bullmq5"),
  LIBRARIES,
];
/** node-redis 4 has no Sentinel client. */
const TESTS = 4 * 7 - 1 + 2 + 4;

describe("other versions", needsLong(), () => {
  const project = new Project();

  before(async () => {
    const clients = Object.entries({ ...IOREDIS, ...NODE_REDIS, ...OTHERS });
    const aliases = clients.map(([name, source]) => `${name}@npm:${source}`);
    await project.download(
      "--legacy-peer-deps",
      "--install-strategy=shallow",
      ...aliases,
      ...TOOLS,
    );
    await project.install();
    const stdin = { contents: 'module.exports = require("redis6");', resolveDir: project.folder };
    const outfile = path.join(project.folder, "bundle.cjs");
    buildSync({ stdin, outfile, bundle: true, minify: true, platform: "node", logLevel: "error" });
    project.write({ "tests/all.test.js": [PRELUDE, ...SUITES].join("\n") });
  });

  const settings = { setupFiles: ["zerohop/register"], testTimeout: 60_000 };

  // An open client of ioredis 4 has a timer, so the runners are told to exit.
  test("every client under node:test", async () => {
    const words = [
      "--import",
      "zerohop/register",
      "--test-reporter=tap",
      "--test-force-exit",
      "tests/all.test.js",
    ];
    assert.match(await project.run(words), RegExp(`# pass ${TESTS}\\n`));
  });

  for (const [age, modules] of [
    ["oldest", "node_modules"],
    ["newest", MODULES],
  ]) {
    test(`every client under the ${age} Jest`, async () => {
      const config = JSON.stringify({ ...settings, transform: {}, cacheDirectory: "cache" });
      const words = [
        `${modules}/jest/bin/jest.js`,
        "-i",
        "--forceExit",
        `--config=${config}`,
        "tests/",
      ];
      assert.match(await project.run(words), RegExp(`Tests: +${TESTS} passed`));
    });

    test(`every client under the ${age} Vitest`, async () => {
      const config = JSON.stringify({ test: { ...settings, globals: true } });
      project.write({ "vitest.config.mjs": `export default ${config};` });
      const words = [`${modules}/vitest/vitest.mjs`, "run", "tests/"];
      assert.match(await project.run(words), RegExp(`Tests +${TESTS} passed`));
    });
  }

  for (const name of ["bullmq5-20", "bullmq5-63"])
    test(`runQueues keeps to a rate limit with ${name}`, async () => {
      project.write({
        "limit.cjs": `const { Queue, Worker } = require("${name}");
        const { timers } = require("node:test").mock;
        timers.enable({ apis: ["Date"], now: 1e12 });
        require("zerohop/testing").startServer().then(async (server) => {
          const connection = { host: server.host, port: server.port };
          for (const [way, duration] of [["given", 3_600_000], ["hidden", 300]]) {
            const queue = new Queue(way, { connection });
            const limiter = { max: 1, duration };
            const worker = new Worker(way, async () => {}, { connection, limiter });
            for (const job of "abc") await queue.add(job, {});
            const options = { setTime: (ms) => timers.setTime(ms), timeoutMs: 20_000 };
            const workers = way === "given" ? [worker] : [];
            const { completed } = await server.runQueues(queue, { ...options, workers });
            const times = completed.map((job) => job.finishedOn - completed[0].finishedOn);
            console.log(way, times.map((ms) => Math.round(ms / duration)).join());
          }
          process.exit();
        });`,
      });
      assert.match(await project.run(["limit.cjs"]), /given 0,1,2\s+hidden 0,1,2/);
    });

  test("the oldest TypeScript takes the declarations, with the oldest ioredis", async () => {
    await wholePackage();
    const types = path.join(project.folder, "node_modules/zerohop/dist/types");
    cpSync(path.join(repositoryRoot, "dist/types"), types, { recursive: true });
    project.write({
      "typed.ts": `import { open } from "zerohop";
        import Redis from "zerohop/ioredis";
        import { passThrough, serverAt } from "zerohop/testing";
        passThrough(6379, "db:*", { dir: "data" });
        export const texts: (string | null)[] = [serverAt().store.get("k"), open().get("k")];
        export const reply: Promise<string | null> = new Redis({ data: { k: 1 } }).get("k");
        // @ts-expect-error: there is no such command.
        new Redis().nothing();`,
    });
    const options = [
      "--noEmit",
      "--strict",
      "--module",
      "node16",
      "--lib",
      "es2023,esnext.disposable",
    ];
    await project.run(["node_modules/typescript/bin/tsc", ...options, "typed.ts"]);
  });
});

test("the tests of clients on one server pass in memory too", needsLong(), async () => {
  const project = new Project();
  await project.install();
  const files = ["ioredis", "node-redis", "bullmq"].map((name) =>
    path.join(repositoryRoot, `build/test/clients/${name}.test.js`),
  );
  const only = "--test-name-pattern=^(ioredis Redis|node-redis createClient|BullMQ)$";
  for (const file of files) {
    const output = await project.run([
      "--import",
      "zerohop/register",
      "--test-reporter=tap",
      only,
      file,
    ]);
    assert.match(output, /# pass [1-9]/);
  }
});
