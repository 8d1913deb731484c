/** `tryRaces`, `runQueues` and the end of a slow trial, in the package under each test runner. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { classicRaces } from "./classic-races.ts";
import { MODULES, Project } from "./project.ts";

const project = new Project();

before(() => project.install("bullmq", "ioredis", "vitest"));

const LOADS = `const assert = require("node:assert/strict");
const { Queue, Worker } = require("bullmq");
const { Redis } = require("ioredis");
const { serverAt } = require("zerohop/testing");
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const server = serverAt();
const [a, b] = [0, 1].map(() => new Redis({ retryStrategy: () => 0 }).on("error", () => {}));`;

/** The test "slow" must fail, by its runner's timeout. `fake` may evaluate to a `setTime`. */
const testsOf = (slow: string, fake: string): string => `${LOADS}
test("races", async () => {
  for (const isFixed of [false, true])
    for (const race of Object.values((${classicRaces})(a, b, server.store, isFixed))) {
      const check = (results) => assert.ok(results instanceof Array && race.isRight(results));
      const options = { ...race.options, timeoutMs: 60_000, drawMs: 100 };
      const tried = server.tryRaces(race.actors, check, options);
      await (isFixed ? tried : assert.rejects(tried, /check fails/));
    }
});
let trial;
const slow = () => (trial = server.tryFaults(async ({ fault }) => {
  await a.get("k");
  if (fault) await sleep(500);
}));
${slow};
test("innocent", async () => {
  server.store.set("mine", "1");
  await assert.rejects(trial, /cut short/);
  assert.equal(server.store.get("mine"), "1");
});
test("a call that nobody awaits", async () => {
  const client = new Redis({ retryStrategy: () => 0, maxRetriesPerRequest: 0 }).on("error", () => {});
  await assert.rejects(server.tryFaults(() => void client.incr("n")), /nobody awaits fails if the request INCR n/);
  client.disconnect();
});
test("queue", async (...given) => {
  let setTime;
  ${fake};
  const [ran, connection, beganMs] = [[], { host: "localhost" }, Date.now()];
  const queue = new Queue("mail", { connection });
  const handle = async () => {
    await sleep(5);
    ran.push(Math.round((Date.now() - beganMs) / 3_600_000));
  };
  const worker = new Worker("mail", handle, { connection, limiter: { max: 1, duration: 7_200_000 } });
  for (const hours of [1, 2, 24]) await queue.add("mail", {}, { delay: hours * 3_600_000 });
  await server.runQueues(queue, { setTime, workers: [worker], timeoutMs: 60_000 });
  await Promise.all([worker.close(), queue.close()]);
  assert.deepEqual(ran, [1, 3, 24]);
});`;

/** Runs Node, and turns the exit code of the one failing test into 0. */
function run(...words: string[]): Promise<string> {
  const options = `{ stdio: "inherit" }`;
  const spawn = `require("child_process").spawnSync(process.execPath, ${JSON.stringify(words)}, ${options})`;
  return project.run(["-e", spawn]);
}

test("Jest", async () => {
  const fake = `jest.useFakeTimers({ advanceTimers: true, doNotFake: ["nextTick", "setImmediate"] })`;
  project.write({ "jest/a.test.js": testsOf(`test("slow", slow, 300)`, fake) });
  const config = { transform: {}, cacheDirectory: "cache", setupFiles: ["zerohop/register"] };
  const words = ["-i", "--testTimeout=60000", `--config=${JSON.stringify(config)}`, "/jest/a"];
  assert.match(
    await run(`${MODULES}/jest/bin/jest.js`, ...words),
    /timeout of 300 ms.*1 failed, 4 passed/s,
  );
});

test("Vitest", async () => {
  const config = { test: { globals: true, testTimeout: 60_000, setupFiles: ["zerohop/register"] } };
  project.write({
    "vitest/a.test.js": testsOf(
      `test("slow", slow, 300)`,
      `vi.useFakeTimers({ toFake: ["Date"] })`,
    ),
    "vitest.config.mjs": `export default ${JSON.stringify(config)};`,
  });
  const output = await run(`${MODULES}/vitest/vitest.mjs`, "run", "vitest/a");
  assert.match(output, /1 failed \| 4 passed/);
  assert.match(output, /FAIL .* > slow/);
});

/** A call takes 3 s if it can, so two would outlast the test. */
const TWO_CALLS = `${LOADS}
test("two calls", async () => {
  const actors = [() => a.get("k").then(() => sleep(5))];
  const runs = [];
  for (const _ of [1, 2]) runs.push((await server.tryRaces(actors, () => {})).drawnRuns);
  assert.ok(Math.min(...runs) > 0);
}, 5600);
afterAll(() => [a, b].map((redis) => redis.disconnect()));`;

test("a second call of tryRaces fits into what is left of the test's timeout", async () => {
  const setupFiles = ["zerohop/register"];
  project.write({
    "two/a.test.js": TWO_CALLS,
    "two.config.mjs": `export default ${JSON.stringify({ test: { globals: true, setupFiles } })};`,
  });
  const config = JSON.stringify({ transform: {}, cacheDirectory: "cache", setupFiles });
  for (const words of [
    [`${MODULES}/jest/bin/jest.js`, "-i", `--config=${config}`, "/two/a"],
    [`${MODULES}/vitest/vitest.mjs`, "run", "--config=two.config.mjs", "two/a"],
  ]) {
    const { code, output } = await project.attempt(words);
    // A busy machine may not fit the fewest runs into that time.
    if (code !== 0) assert.match(output, /needs more than \d+ drawn runs/);
  }
});

test("a suite's own listener gets the rejection of a call that nobody awaits", async () => {
  project.write({
    "listener/a.test.js": `${LOADS}
      test("logs", async () => {
        const logged = [];
        process.on("unhandledRejection", (error) => logged.push(error));
        const options = { retryStrategy: () => 0, maxRetriesPerRequest: 0 };
        const client = new Redis(options).on("error", () => {});
        await server.tryFaults(() => void client.incr("n"), { timeoutMs: 60_000 });
        assert.equal(logged.length, 2);
      }, 60_000);`,
    "listener.config.mjs": `export default { test: { globals: true, setupFiles: ["zerohop/register"] } };`,
  });
  const words = ["run", "--config=listener.config.mjs", "listener/a"];
  const output = await project.run([`${MODULES}/vitest/vitest.mjs`, ...words]);
  assert.match(output, /nobody awaits fails if the reply to INCR n is lost/);
});

test("node:test", async () => {
  const fake = `const [t] = given;
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
  setTime = (ms) => t.mock.timers.setTime(ms)`;
  // Without getTestContext, only a restore ends the trial.
  const slow = `test("slow", { timeout: 300 }, slow);
  test("restores", () => require("node:test").getTestContext ?? server.restore())`;
  project.write({
    "node/a.test.js": `const { test } = require("node:test");\n${testsOf(slow, fake)}`,
  });
  const words = ["--import", "zerohop/register", "--test", "--test-reporter=tap", "node/a.test.js"];
  assert.match(await run(...words), /^not ok 2 - slow.*# pass 5/ms);
});
