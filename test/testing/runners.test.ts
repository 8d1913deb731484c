/**
 * The kit from the packed tarball, in a fresh project: four runners, both module systems, types.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readdirSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { packedTarball } from "../support/build.ts";
import { isLong, repositoryRoot } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";

const folder = temporaryFolder();
const MODULES = path.join(repositoryRoot, "node_modules");
const QUIET = ["--offline", "--no-audit", "--no-fund", "--ignore-scripts", "--silent"];

async function run(program: string, words: string[], cwd = folder): Promise<string> {
  const env = {
    ...process.env,
    NODE_TEST_CONTEXT: undefined,
    NODE_OPTIONS: undefined,
    NO_COLOR: "1",
  };
  const { stdout, stderr } = await promisify(execFile)(program, words, {
    cwd,
    env,
    timeout: 280_000,
  }).catch((error: Error & { stdout: string }) => assert.fail(`${error.message}\n${error.stdout}`));
  return stdout + stderr;
}

function node(file: string, source: string, words: string[]): Promise<string> {
  writeFileSync(path.join(folder, file), source);
  return run(process.execPath, [...words, file]);
}

before(async () => {
  writeFileSync(path.join(folder, "package.json"), '{ "private": true }');
  await run("npm", ["install", await packedTarball(), ...QUIET]);
  for (const name of ["@types", "ioredis", "redis", "vitest"]) {
    symlinkSync(path.join(MODULES, name), path.join(folder, "node_modules", name));
  }
});

after(() => removeFolder(folder));

const IMPORTS = `import { equal } from "node:assert/strict";
import { Cluster, Redis } from "ioredis";
import { open } from "zerohop";
import { startCluster, startServer } from "zerohop/testing";`;

/** The cluster is not stopped: the runner must end all the same. */
function story(setDate: string): string {
  return `it("works", async () => {
    const server = await startServer({ data: { list: ["a"], set: new Set([Buffer.from("m")]) } });
    const redis = new Redis(server);
    await redis.set("brief", "v", "EX", 3600);
    await server.restore(await server.snapshot());
    equal(server.store.get(Buffer.from("brief")), "v");
    equal(await redis.eval("return redis.call('spop', 'set')", 0), "m");
    const now = Date.now() + 3_601_000;
    ${setDate};
    equal(await redis.get("brief"), null);
    redis.disconnect();
    await server.stop();
    const cluster = await startCluster();
    const client = new Cluster(cluster.seeds, { slotsRefreshTimeout: 60_000 });
    await client.set("order:1", "paid");
    await cluster.settled();
    await cluster.primaryOf("order:1").kill();
    await cluster.settled();
    equal(await client.get("order:1"), "paid");
    client.disconnect();
    equal(open().incr("n"), 1);
  });`;
}

const JEST = [`${MODULES}/jest/bin/jest.js`, "--testTimeout=200000", "--cacheDirectory=cache"];
const BY_HAND = "Date.now = () => now";
const RUNNERS = [
  {
    name: "node",
    words: ["--test", "--test-reporter=tap"],
    passed: /# pass 1/,
    imports: 'import { it, mock } from "node:test";',
    setDate: 'mock.timers.enable({ apis: ["Date"], now })',
  },
  {
    name: "vitest",
    words: [`${MODULES}/vitest/vitest.mjs`, "run", "--globals", "--testTimeout=200000"],
    passed: /Tests +1 passed/,
    setDate: 'vi.useFakeTimers({ toFake: ["Date"], now })',
  },
  {
    name: "jest",
    words: JEST,
    forModules: ["--experimental-vm-modules"],
    passed: /Tests: +1 passed/,
    setDate: BY_HAND,
  },
  {
    name: "mocha",
    words: [`${MODULES}/mocha/bin/mocha.js`, "--timeout=0"],
    passed: /1 passing/,
    setDate: BY_HAND,
  },
];

for (const { name, words, passed, setDate, imports = "", forModules = [] } of RUNNERS) {
  test(`${name}, with import and with require`, async () => {
    const source = `${IMPORTS}\n${imports}\n${story(setDate)}`;
    const common = source.replace(/import (.*) from (.*);/g, "const $1 = require($2);");
    assert.match(await node(`${name}.test.mjs`, source, [...forModules, ...words]), passed);
    assert.match(await node(`${name}.test.cjs`, common, words), passed);
  });
}

test("the kit keeps a code cache, and shares its classes with the store", async () => {
  const source = `const { startServer } = require("zerohop/testing");
    const { StoreError } = require("zerohop");
    startServer().then(async (server) => {
      await server.stop();
      console.log(await server.snapshot().catch((error) => error instanceof StoreError));
    });`;
  for (const _ of ["writes", "reads"])
    assert.match(await run(process.execPath, ["-e", source]), /^true$/m);
  assert.match(String(readdirSync(path.join(folder, "node_modules/zerohop/dist/.cache"))), /kit/);
});

test("strict TypeScript takes it under four module settings", async () => {
  const source = `${IMPORTS}
  export async function main(): Promise<void> {
    await using server = await startServer({ maxmemory: "1mb", loglevel: "notice", data: { l: ["a"] } });
    await using cluster = await startCluster({ replicas: 2, process: true });
    const text: string | null | undefined = server.store?.db(1).get("k");
    equal([new Redis(server), new Cluster(cluster.seeds), open], text);
    // @ts-expect-error: there is no such stage.
    await cluster.move("k", cluster.nodes[0], "most");
  }`;
  writeFileSync(path.join(folder, "typed.cts"), source);
  const compiler = [
    `${MODULES}/typescript/bin/tsc`,
    "--noEmit",
    "--strict",
    "--types",
    "node",
    "--lib",
    "es2023,esnext.disposable",
  ];
  for (const module of ["node16", "node20", "nodenext", "preserve"]) {
    await node("typed.mts", source, [...compiler, "--module", module, "typed.cts"]);
  }
});

test("clusters that were stopped leave no descriptor and no memory", async (t) => {
  const clusters = isLong ? 200 : 15;
  const mostBytes = 20e6;
  const source = `import { readdirSync } from "node:fs";
    import { setImmediate } from "node:timers/promises";
    import { startCluster } from "zerohop/testing";
    const stores = [];
    async function use(count) {
      for (let i = 0; i < count; i++) {
        const cluster = await startCluster();
        stores.push(new WeakRef(cluster.nodes[0].store));
        await cluster.stop();
      }
      // Any other collection may leave V8's compiler its hold on the last cluster.
      const thorough = { type: "major", execution: "sync", flavor: "last-resort" };
      for (let i = 0; i < 3; i++) gc(await setImmediate(thorough));
      const { heapUsed, arrayBuffers, rss } = process.memoryUsage();
      return { bytes: heapUsed + arrayBuffers, rss, files: readdirSync("/dev/fd").length };
    }
    let [first, last] = [await use(3), await use(${clusters})];
    const countAlive = () => stores.filter((store) => store.deref()).length;
    // V8 holds on to a function's objects while another thread optimises it.
    const isHeld = () => countAlive() > 0 || last.bytes - first.bytes >= ${mostBytes};
    for (const endMs = Date.now() + 30_000; isHeld() && Date.now() < endMs; )
      last = await use(0);
    const alive = countAlive();
    console.log(JSON.stringify([alive, ...["files", "bytes", "rss"].map((name) => last[name] - first[name])]));`;
  const [alive, files, bytes, rss] = JSON.parse(await node("leak.mjs", source, ["--expose-gc"]));
  t.diagnostic(`${clusters} clusters left ${bytes} bytes; the resident size grew by ${rss}`);
  assert.deepEqual([alive, files], [0, 0]);
  assert.ok(bytes < mostBytes, `${bytes} bytes`);
});
