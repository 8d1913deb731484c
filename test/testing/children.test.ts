/** The child processes and threads of a test: refused, unless they have servers of the kit. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { MODULES, Project } from "./project.ts";

const project = new Project();

/** Prints how a FLUSHALL at the port in its last argument ends. */
const CLIENT = `const { isMainThread, parentPort } = require("node:worker_threads");
const [kind, port] = process.argv.slice(-2);
const say = (text) => {
  if (isMainThread) console.log(text);
  else parentPort.postMessage(text);
  process.exit();
};
const failed = (error) => say(error.message);
const clients = {
  ioredis: () => new (require("ioredis"))(Number(port), "127.0.0.1").on("error", failed).flushall().then(say, failed),
  redis: () => require("redis").createClient({ socket: { port: Number(port) } }).on("error", failed).connect()
    .then((client) => client.flushAll()).then(say, failed),
  unknown: () => require("node:net").connect(port, "127.0.0.1").on("error", failed).on("data", (data) => say(String(data)))
    .write("*1\\r\\n$8\\r\\nFLUSHALL\\r\\n"),
};
clients[kind]();`;

const WAYS = `const assert = require("node:assert/strict"), { once } = require("node:events");
const { execFile, execSync, fork, spawnSync } = require("node:child_process");
const { SHARE_ENV, Worker } = require("node:worker_threads"), kit = require("zerohop/testing");
const port = process.env.REAL_PORT, file = require("node:path").resolve("client.cjs");
const REFUSED = /ECONNREFUSED.*zerohop run --redirect.*passThrough\\("localhost:\\d+"\\)/;
const child = (words, options) => new Promise((done) =>
  execFile(process.execPath, words, options, (_, stdout, stderr) => done(stdout || stderr)));
const thread = async (argv, options) => (await once(new Worker(file, { argv, ...options }), "message"))[0];`;

before(async () => {
  await project.install("ioredis", "redis", "vitest");
  project.write({ "client.cjs": CLIENT });
});

/** The line is loaded as by a setup file, so that no child inherits it. */
async function runs(body: string, dials = 0, flags: readonly string[] = []): Promise<void> {
  project.write({
    "program.cjs": `require("zerohop/register"); ${WAYS}
      (async () => { ${body}; console.log("done"); })();`,
  });
  assert.match(await project.run([...flags, "program.cjs"], dials), /^done$/m);
}

test("a child process is refused, however it starts", () =>
  runs(`assert.match(await child([file, "redis", port], { env: {} }), REFUSED);
    assert.match(String(spawnSync(process.execPath, [file, "ioredis", port]).stdout), REFUSED);
    const forked = fork(file, ["ioredis", port], { silent: true });
    assert.match((await forked.stdout.toArray()).join(""), REFUSED);
    const line = (process.platform === "win32" ? "" : "NODE_OPTIONS= ") + "node client.cjs ioredis " + port;
    assert.match(String(execSync(line, { stdio: "pipe" })), REFUSED);
    const parent = "require('node:child_process').fork('client.cjs', process.argv.slice(1), { execArgv: [], env: {} })";
    assert.match(await child(["-e", parent, "ioredis", port]), REFUSED)`));

test("a worker is refused, whatever its options and the flags of its process", () =>
  runs(
    `for (const options of [{}, { execArgv: [] }, { env: {} }, { env: SHARE_ENV }])
      assert.match(await thread(["ioredis", port], options), REFUSED);
    const flags = new Worker("require('node:worker_threads').parentPort.postMessage(process.execArgv)", { eval: true });
    assert.ok((await once(flags, "message"))[0].includes("--no-deprecation"));
    assert.doesNotMatch(process.env.NODE_OPTIONS, /zerohop-tree/)`,
    0,
    ["--expose-gc", "--no-deprecation", "--title=test"],
  ));

test("an unknown client is stopped before its first command", () =>
  runs(
    `assert.match(await child([file, "unknown", port]), REFUSED);
    kit.intercept(port);
    assert.match(await child([file, "unknown", port]), REFUSED)`,
    1,
  ));

test("children reach the kit's servers and the addresses of passThrough", () =>
  runs(
    `const server = await kit.startServer({ data: { k: "v" } });
    assert.equal(await child([file, "ioredis", server.port], { env: {} }), "OK\\n");
    assert.equal(server.store.dbsize(), 0);
    assert.equal(await thread(["redis", server.port], { env: SHARE_ENV }), "OK");
    kit.passThrough(port);
    assert.match(await child([file, "unknown", port]), /REAL/);
    assert.match(await thread(["unknown", port]), /REAL/)`,
    2,
  ));

test("a running child reaches a server of the kit that starts later, for as long as it listens", () =>
  runs(`process.env.TMPDIR = process.env.TEMP = require("node:fs").mkdtempSync(process.cwd() + "/tmp-");
    const waiting = \`process.on("message", (port) => {
      const redis = new (require("ioredis"))(port, "127.0.0.1", { retryStrategy: null });
      redis.on("error", ({ message }) => process.send(message)).on("ready", () => process.send("ready"));
    })\`;
    const running = require("node:child_process").spawn(process.execPath, ["-e", waiting], { stdio: ["ipc"] });
    const dial = async (port) => (running.send(port), (await once(running, "message"))[0]);
    try {
      const server = await kit.startServer();
      assert.equal(await dial(server.port), "ready");
      await server.stop();
      assert.match(await dial(server.port), REFUSED);
      assert.deepEqual(require("node:fs").readdirSync(process.env.TMPDIR).filter((name) => /listener/.test(name)), []);
    } finally {
      running.kill();
    }`));

test("a child that loads the line has servers and rules of its own", () =>
  runs(
    `assert.equal(await child(["--import", "zerohop/register", file, "ioredis", port]), "OK\\n");
    assert.match(await child(["--import", "zerohop/register", file, "unknown", port]), /REAL/)`,
    1,
  ));

test("a child that loads the line reaches the kit's servers, whatever its environment", () =>
  runs(`const server = await kit.startServer({ data: { k: "v" } });
    const words = ["--import", "zerohop/register", file, "ioredis", server.port];
    assert.equal(await child(words, { env: {} }), "OK\\n");
    assert.equal(server.store.dbsize(), 0)`));

test("a child reaches the server of a folder only if passThrough has named it", () =>
  runs(`const user = \`require("zerohop").ensureServer({ dir: "data" }).then(async (server) => {
      globalThis.ownPort = server.port;
      const redis = new (require("ioredis"))(server.url, { retryStrategy: null });
      await redis.on("error", ({ message }) => console.log(message)).ping().then(console.log, () => {});
      redis.disconnect();
      await server.close();
    })\`;
    assert.match(await child(["-e", user]), /ECONNREFUSED.*passThrough.{"dir":".*data"}/);
    kit.passThrough({ dir: "data" });
    assert.equal(await child(["-e", user]), "PONG\\n")`));

test("a child runs on an older Node, or with --permission in its NODE_OPTIONS", () =>
  runs(`require("node:fs").writeFileSync("old.cjs", "delete process.getBuiltinModule; Object.defineProperty(process.versions, 'node', { value: '18.20.8' })");
    const old = { env: { NODE_OPTIONS: "--require ./old.cjs" } };
    assert.match(await child([file, "ioredis", port], old), REFUSED);
    assert.equal(await child(["-p", "1"], { env: { NODE_OPTIONS: "--permission" } }), "1\\n")`));

test("under a preset, serverAt returns the server that the clients of REDIS_URL reach", () =>
  runs(`await import("zerohop/setup");
    const { REDIS_URL } = process.env;
    assert.equal(kit.serverAt(), kit.globalServer());
    assert.equal(kit.serverAt(REDIS_URL), kit.globalServer());
    assert.throws(() => kit.serverAt(REDIS_URL + "/2"), /store.db/);
    assert.notEqual(kit.serverAt(port), kit.globalServer());
    await new (require("zerohop/ioredis"))(REDIS_URL).set("k", "v");
    assert.equal(kit.serverAt(REDIS_URL).store.get("k"), "v")`));

test("under run --redirect, a test's child has the servers of the tree", () =>
  runs(`assert.equal(await child([file, "ioredis", port]), "OK\\n")`, 0, [
    ...["node_modules/zerohop/dist/main.js", "run", "--redirect", process.execPath],
  ]));

const JEST = [`${MODULES}/jest/bin/jest.js`, "--transform={}", "--cacheDirectory=cache"];

function vitest(folder: string, settings: object, dials = 0): Promise<string> {
  const config = { test: { globals: true, testTimeout: 60_000, ...settings } };
  project.write({ "vitest.config.mjs": `export default ${JSON.stringify(config)};` });
  return project.run([`${MODULES}/vitest/vitest.mjs`, "run", `${folder}/`], dials);
}

test("the presets of Jest and Vitest guard clients and children", async () => {
  project.write({
    "preset/a.test.js": `${WAYS} it("is guarded", async () => {
      assert.equal(await new (require("ioredis"))(Number(port)).flushall(), "OK");
      assert.match(await child([file, "ioredis", port]), REFUSED);
      assert.match(await thread(["ioredis", port]), REFUSED);
      assert.equal(await child([file, "ioredis", process.env.REDIS_PORT], { env: process.env }), "OK\\n");
    }, 60000);`,
  });
  const words = [...JEST, "--setupFiles=zerohop/jest", "-i", "/preset/"];
  assert.match(await project.run(words), /Tests: +1 passed/);
  const settings = { setupFiles: ["zerohop/vitest"], pool: "threads" };
  assert.match(await vitest("preset", settings), /Tests +1 passed/);
});

test("a line in globalSetup leaves the runner's workers alone", async () => {
  project.write({
    "global.cjs": `require("zerohop/register"); module.exports = () => {};`,
    "workers/a.test.js": `${WAYS} it("dials", async () => {
      assert.match(await child([file, "unknown", port]), /REAL/);
    }, 60000);`,
  });
  // A memory limit makes Jest use a worker even for one file.
  const words = [...JEST, "--globalSetup=./global.cjs", "--workerIdleMemoryLimit=4GB", "/workers/"];
  assert.match(await project.run(words, 1), /Tests: +1 passed/);
  assert.match(await vitest("workers", { globalSetup: "./global.cjs" }, 1), /Tests +1 passed/);
});

test("a line in globalSetup keeps its clients in memory, except at passThrough", async () => {
  project.write({
    "guarded.cjs": `require("zerohop/register"); ${WAYS}
      module.exports = async () => {
        const redis = new (require("ioredis"))(Number(port));
        assert.equal(await redis.flushall(), "OK");
        redis.disconnect();
        assert.match(await child([file, "ioredis", port]), REFUSED);
        kit.passThrough(port);
        assert.match(await child([file, "unknown", port]), /REAL/);
      };`,
    "passed/a.test.js": `${WAYS} it("dials", async () => {
      kit.passThrough(port);
      assert.match((await require("node:net").connect(port).toArray()).join(), /REAL/);
    }, 60000);`,
  });
  const words = [
    ...JEST,
    "--globalSetup=./guarded.cjs",
    "--setupFiles=zerohop/jest",
    "-i",
    "/passed/",
  ];
  assert.match(await project.run(words, 2), /Tests: +1 passed/);
  const settings = { globalSetup: "./guarded.cjs", setupFiles: ["zerohop/vitest"] };
  assert.match(await vitest("passed", settings, 2), /Tests +1 passed/);
});
