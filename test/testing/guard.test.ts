/** The kit keeps a runner's main process from the real Redis, but no test from its own port. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { needsLinux } from "../support/environment.ts";
import { MODULES, Project } from "./project.ts";

const project = new Project();
const JEST = [`${MODULES}/jest/bin/jest.js`, "--transform={}", "--cacheDirectory=cache"];
const FLUSH = `async () => {
  const redis = new (require("ioredis"))(Number(process.env.REAL_PORT));
  require("node:assert").equal(await redis.flushall(), "OK");
  redis.disconnect();
}`;

before(async () => {
  await project.install("ioredis", "vitest");
  project.write({
    "global.cjs": `module.exports = ${FLUSH};`,
    "own-setup.cjs": `require("zerohop/testing").serverAt(1);`,
    "guarded/a.test.js": `it("flushes", ${FLUSH}, 60000);
      it("has the line's variables", () => console.log("URL " + /^redis:/.test(process.env.REDIS_URL)));`,
    "real/a.test.js": `it("dials", async () => {
      const socket = require("node:net").connect({ port: process.env.REAL_PORT });
      expect((await socket.toArray()).join()).toMatch(/REAL/);
    }, 60000);`,
  });
});

for (const [preset, flag] of [
  ["zerohop/jest", "--workerIdleMemoryLimit=4GB"],
  ["zerohop/jest/upstash", "-i"],
  ["zerohop/register", "-i"],
])
  test(`Jest's preset ${preset} guards globalSetup and globalTeardown`, async () => {
    const hooks = { globalSetup: "./global.cjs", globalTeardown: "./global.cjs" };
    const config = JSON.stringify({ preset, setupFiles: ["./own-setup.cjs"], ...hooks });
    const output = await project.run([...JEST, `--config=${config}`, flag!, "/guarded/"]);
    assert.match(output, /Tests: +2 passed/);
    if (preset !== "zerohop/register") assert.match(output, /URL true/);
  });

test("a Jest project without the preset reaches its server", async () => {
  const projects = [
    { preset: "zerohop/jest", transform: {}, testRegex: "/guarded/a" },
    { transform: {}, testRegex: "/real/a", globals: {} },
  ];
  project.write({
    "two.config.cjs": `process.env.REAL_REDIS_PORT = process.env.REAL_PORT;
      module.exports = ${JSON.stringify({ projects })};`,
  });
  assert.match(
    await project.run([...JEST, "--config=two.config.cjs", "-i"], 1),
    /Tests: +3 passed/,
  );
});

for (const pool of ["forks", "threads"])
  test(`Vitest's plugin guards globalSetup, and comes before other setup files, in ${pool}`, async () => {
    const settings = {
      globals: true,
      pool,
      globalSetup: "./global.cjs",
      setupFiles: "./own-setup.cjs",
    };
    project.write({
      "vitest.config.mjs": `import { zerohop } from "zerohop/vitest/plugin";
        export default { plugins: [zerohop()], test: ${JSON.stringify(settings)} };`,
    });
    const output = await project.run([`${MODULES}/vitest/vitest.mjs`, "run", "guarded/"]);
    assert.match(output, /URL true.*Tests +2 passed/s);
  });

test("outside Vitest, the plugin guards nothing", async () => {
  project.write({
    "vite.mjs": `import { connect } from "node:net";
      import { resolveConfig } from ${JSON.stringify(import.meta.resolve("vite"))};
      import { zerohop } from "zerohop/vitest/plugin";
      process.env.REDIS_PORT = process.env.REAL_PORT;
      await resolveConfig({ configFile: false, plugins: [zerohop()] }, "serve");
      console.log((await connect(process.env.REAL_PORT).toArray()).join());`,
  });
  assert.match(await project.run(["vite.mjs"], 1), /REAL/);
});

const LOADS = `import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { Redis } from "ioredis";
const ping = (...address) => {
  const redis = new Redis(...address, { retryStrategy: null });
  const refused = once(redis, "error").then(([error]) => error.code);
  const answered = redis.ping().catch(() => refused);
  return Promise.race([refused, answered]).finally(() => redis.disconnect());
};`;

test("a test's own listener is reached, and refuses once closed if it had a client", async () => {
  project.write({
    "proxy.mjs": `${LOADS}
      let connections = 0;
      const proxy = net.createServer((near) => {
        connections++;
        near.pipe(net.connect(process.env.REDIS_PORT, "127.0.0.1")).pipe(near).on("error", () => {});
      });
      for (const host of [undefined, "127.0.0.1"]) {
        await once(proxy.listen(0, host), "listening");
        const { port } = proxy.address();
        assert.equal(await ping(port, "127.0.0.1"), "PONG");
        proxy.close();
        assert.equal(await ping(port, "127.0.0.1"), "ECONNREFUSED");
      }
      const probe = net.createServer();
      await once(probe.listen(0, "127.0.0.1"), "listening");
      const { port: free } = probe.address();
      probe.close();
      assert.equal(await ping(free, "127.0.0.1"), "PONG");
      console.log("connections", connections);`,
  });
  assert.match(await project.run(["--import", "zerohop/setup", "proxy.mjs"]), /connections 2/);
});

test(
  "a listener on another address does not open the real Redis's port",
  needsLinux(),
  async () => {
    project.write({
      "beside.mjs": `${LOADS}
      const port = Number(process.env.REAL_PORT);
      // The address needs no lookup, which the project forbids.
      const { default: dns } = await import("node:dns");
      dns.lookup = (address, _, done) => done(null, [{ address, family: 4 }]);
      const own = net.createServer().listen(port, "127.0.0.2").unref();
      if (!own.listening) await once(own, "listening");
      console.log(await ping(port, "127.0.0.1"));`,
    });
    assert.match(await project.run(["--import", "zerohop/register", "beside.mjs"]), /PONG/);
  },
);

test("a listener on an abstract socket lets the test start a child", needsLinux(), async () => {
  project.write({
    "abstract.mjs": `${LOADS}
    const { execSync } = await import("node:child_process");
    await once(net.createServer().listen("\\0zerohop-" + process.pid).unref(), "listening");
    console.log(execSync("echo started").toString());`,
  });
  assert.match(await project.run(["--import", "zerohop/register", "abstract.mjs"]), /started/);
});
