/**
 * Repeats each lifecycle of the store and the kit with data, in a process of its own. Memory
 * must level off by itself: nothing here collects garbage, and the ended objects stay referenced.
 */
import assert from "node:assert/strict";
import { before, type TestContext, test } from "node:test";
import { isLong } from "../support/environment.ts";
import { MODULES, Project } from "./project.ts";

const CYCLES = isLong ? 96 : 24;
const DATA_MB = 30;

const HEAD = `const { open } = require("zerohop"), { startCluster, startServer } = require("zerohop/testing");
  const FILL = "for i = 1, ${DATA_MB} * 10 do redis.call('SET', '{k}' .. i, ARGV[1]) end";
  const fill = (store) => store.runScript(FILL, ["{k}"], ["x".repeat(100_000)]);
  const kept = [];
  const filled = async (starting) => {
    const server = await starting;
    kept.push(server, server.store);
    fill(server.store);
    return server;
  };
  const check = (store) => require("node:assert").equal(store.dbsize(), ${DATA_MB} * 10);`;

/** What runs once, and what is repeated. */
const LIFECYCLES: Readonly<Record<string, readonly [first: string, cycle: string]>> = {
  "a store that closes": [
    "",
    "const store = open(); kept.push(store); fill(store); await store.close()",
  ],
  "a server that stops": ["", `await (await filled(startServer({ save: "" }))).stop()`],
  "a server that is killed": ["", "await (await filled(startServer())).kill()"],
  "a server that restarts from its files": [
    `const server = await filled(startServer()); server.store.call("SAVE")`,
    "await server.restart(); kept.push(server.store); check(server.store)",
  ],
  "a killed server that is restored": [
    "const server = await filled(startServer()), snapshot = await server.snapshot()",
    "await server.kill(); await server.restore(snapshot); check(server.store)",
  ],
  "a cluster that stops": [
    "",
    `const cluster = await startCluster({ primaries: 2, replicas: 0, save: "" });
    await filled(cluster.primaryOf("k")); await cluster.stop()`,
  ],
  "a cluster whose replica restarts": [
    `const cluster = await startCluster({ primaries: 1, clusterNodeTimeout: 30_000 });
    await filled(cluster.primaryOf("k")); const [replica] = cluster.replicasOf("k")`,
    "await replica.restart(); await cluster.settled()",
  ],
};

const project = new Project();

before(() => project.install("ioredis"));

function sizesIn(output: string): number[] {
  return [...output.matchAll(/size (\d+)/g)].map(([, bytes]) =>
    Math.round(Number(bytes) / 2 ** 20),
  );
}

/** Compares the least sizes of the first and the last third, since collections come in waves. */
function assertLevel(t: TestContext, sizes: readonly number[], cycleMb: number): void {
  const third = Math.floor(sizes.length / 3);
  const growth = Math.min(...sizes.slice(-third)) - Math.min(...sizes.slice(0, third));
  t.diagnostic(`MiB: ${sizes.join(" ")}`);
  // A leak of every cycle's data would give twice this.
  assert.ok(third > 0 && growth < third * cycleMb, `${growth} MiB more: ${sizes.join(" ")}`);
}

for (const [name, [first, cycle]] of Object.entries(LIFECYCLES))
  test(name, async (t) => {
    const program = `${HEAD} (async () => { ${first};
      for (let i = 0; i < ${CYCLES}; i++) { ${cycle}; console.log("size " + process.memoryUsage.rss()); }
    })()`;
    project.write({ "cycles.cjs": program });
    assertLevel(t, sizesIn(await project.run(["cycles.cjs"])), DATA_MB);
  });

test("busy stores, without a turn of the event loop", async (t) => {
  const program = `${HEAD} (async () => { for (let i = 0; i < ${5 * CYCLES}; i++) {
    const store = open(), other = store.db(1);
    for (let n = 0; n < 1100; n++) store.incr("n"), other.incr("n");
    await store.close();
    const { external, heapUsed } = process.memoryUsage();
    console.log("size " + (external + heapUsed));
  } })()`;
  project.write({ "busy.cjs": program });
  assertLevel(t, sizesIn(await project.run(["busy.cjs"])), 0.5);
});

test("a cluster whose primary is killed again and again", async (t) => {
  // What a killed node leaves is small beside the waves of garbage, so this test does collect.
  const program = `${HEAD} (async () => { const cluster = await startCluster();
    for (let i = 0; i < 12; i++) {
      const primary = cluster.primaryOf("k");
      await primary.kill(); await cluster.settled();
      await primary.restart(); await cluster.settled();
      gc(); gc();
      const { external, heapUsed } = process.memoryUsage();
      console.log("size " + (external + heapUsed));
    }
  })()`;
  project.write({ "failovers.cjs": program });
  assertLevel(t, sizesIn(await project.run(["--expose-gc", "failovers.cjs"])), 1.5);
});

test("the kit outlives its first collection on a runtime without a collector", async () => {
  for (const setFlags of ["() => {}", `() => { throw new Error("not implemented"); }`]) {
    const program = `require("node:v8").setFlagsFromString = ${setFlags}; ${HEAD} (async () => {
      for (let i = 0; i < 12; i++) await (await filled(startServer({ save: "" }))).stop();
      console.log("done");
    })()`;
    project.write({ "uncollected.cjs": program });
    assert.equal(await project.run(["uncollected.cjs"]), "done\n");
  }
});

test("Jest files under zerohop/register", async (t) => {
  const file = `test("fills its server", async () => {
    const redis = new (require("ioredis"))("redis://cache.invalid:7000");
    await redis.eval("for i = 1, ${DATA_MB} * 10 do redis.call('SET', i, ARGV[1]) end", 0, "x".repeat(100_000));
    redis.disconnect();
    require("node:fs").writeSync(1, "size " + process.memoryUsage().rss + "\\n");
  }, 60_000);`;
  for (let i = 0; i < CYCLES; i++) project.write({ [`jest/${i}.test.js`]: file });
  const config = { roots: ["jest"], setupFiles: ["zerohop/register"], transform: {} };
  project.write({ "jest.config.json": JSON.stringify(config) });
  const output = await project.run([`${MODULES}/jest/bin/jest.js`, "--runInBand"]);
  assertLevel(t, sizesIn(output), DATA_MB);
});
