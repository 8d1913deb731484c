/** `zerohop run --redirect`: a tree of processes that shares its servers, and dials nothing. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { before, test } from "node:test";
import { needsPosix } from "../support/environment.ts";
import { PRELUDE } from "./client-suites.ts";
import { MODULES, Project } from "./project.ts";

const project = new Project();

before(async () => {
  await project.install("ioredis", "redis");
  project.write({
    "read.cjs": `const redis = new (require("ioredis"))(Number(process.argv[2]), "127.0.0.1", { retryStrategy: null });
      redis.on("error", (error) => console.log(error.code));
      redis.get("k").then(console.log, () => {}).then(() => redis.disconnect());`,
  });
});

function underRun(
  words: readonly string[],
  flags: readonly string[] = [],
  dials = 0,
): Promise<string> {
  return project.run(
    ["node_modules/zerohop/dist/main.js", "run", "--redirect", ...flags, "--", ...words],
    dials,
  );
}

async function runs(body: string, flags: readonly string[] = [], dials = 0): Promise<void> {
  project.write({
    "program.cjs": `${PRELUDE}
      const net = require("node:net"), Redis = require("ioredis"), nodeRedis = require("redis");
      const { execFileSync } = require("node:child_process");
      const node = (words, env) => String(execFileSync(process.execPath, words, { env })).trim();
      (async () => { ${body}; console.log("done"); process.exit(); })();`,
  });
  assert.equal(await underRun([process.execPath, "program.cjs"], flags, dials), "done\n");
}

const CLIENTS = `const url = "rediss://app:secret@db.invalid:6380/2";
  const redis = new Redis(url);
  await redis.set("k", "v");
  const other = await nodeRedis.createClient({ url }).connect();
  assert.equal(await other.get("k"), "v");
  const own = await require("zerohop/client").ClusterClient.connect(url);
  assert.equal(await own.get("k"), "v");
  await other.set("large", "x".repeat(5_000_000));
  assert.equal((await redis.get("large")).length, 5_000_000);
  await Promise.all([redis.quit(), next(redis.on("error", assert.fail), "end")]);
  assert.equal(await new Redis("redis://other.invalid:6380/2").get("k"), null);
  const seed = { host: "c.invalid", port: 7000 };
  const secure = { slotsRefreshTimeout: 60000, redisOptions: { tls: {} } };
  await new Redis.Cluster([seed], secure).set("k", "cluster");
  const cluster = await nodeRedis.createCluster({ rootNodes: [{ socket: seed }] }).connect();
  assert.equal(await cluster.get("k"), "cluster");
  const others = [7100, 7101].map((port) => ({ host: "other.invalid", port }));
  assert.equal(await new Redis.Cluster(others, secure).incr("k"), 1);
  for (const other of others) assert.ok((await new Redis.Cluster([other], secure).incr("k")) > 1);
  const sentinels = [{ host: "s.invalid", port: 26379 }];
  await new Redis({ sentinels, name: "main" }).set("k", "primary");
  const sentinel = nodeRedis.createSentinel({ sentinelRootNodes: sentinels, name: "main" });
  await sentinel.connect();
  assert.equal(await sentinel.get("k"), "primary");
  const unknown = net.connect(6379, "db.invalid");
  unknown.write("PING\\r\\n");
  assert.equal(String(await once(unknown, "data")), "+PONG\\r\\n")`;

test("it serves logins, TLS, clusters and Sentinels, with a server for each address", () =>
  runs(CLIENTS));

test("children and threads share the servers, and need only NODE_OPTIONS", () =>
  runs(`await new Redis(port, "localhost").set("k", "v");
    assert.equal(node(["read.cjs", port], { NODE_OPTIONS: process.env.NODE_OPTIONS }), "v");
    const thread = new (require("node:worker_threads").Worker)("./read.cjs", { argv: [port], stdout: true });
    assert.equal(String(await once(thread.stdout, "data")), "v\\n");
    assert.equal(node(["-p", "process.moduleLoadList.includes('NativeModule tls')"]), "false")`));

test("a child or thread with an environment of its own is redirected too", () =>
  runs(`await new Redis(port, "localhost").set("k", "v");
    assert.equal(node(["read.cjs", port], {}), "v");
    assert.equal(node(["-p", "process.title + process.env.A"], { NODE_OPTIONS: "--title=own", A: "=b" }), "own=b");
    const execFile = require("node:util").promisify(require("node:child_process").execFile);
    assert.equal((await execFile(process.execPath, ["read.cjs", port], { env: {} })).stdout, "v\\n");
    assert.equal((await execFile(process.execPath, ["-p", "process.env.A"], { env: { A: "=b" } })).stdout, "=b\\n");
    const { Worker } = await import("node:worker_threads");
    const thread = new Worker("./read.cjs", { argv: [port], stdout: true, env: {} });
    assert.equal(String(await once(thread.stdout, "data")), "v\\n")`));

test("a script that replaces NODE_OPTIONS is redirected too", needsPosix("a shell"), async () => {
  const script = `NODE_OPTIONS=--title=own node -p 'require("./read.cjs"), process.title' - $REAL_PORT`;
  assert.equal(await underRun(["sh", "-c", script]), "null\nown\n");
  project.write({ "own/package.json": JSON.stringify({ scripts: { test: `cd ..; ${script}` } }) });
  assert.equal(await underRun(["npm", "test", "--silent", "--prefix=own"]), "null\nown\n");
  const onlyPath = 'exec env -i PATH="$PATH" REAL_PORT=$REAL_PORT sh -c "$0"';
  const many = Array.from({ length: 20 }, (_, n) => `--intercept=db${n}.invalid:1`);
  assert.equal(await underRun(["sh", "-c", onlyPath, script], many), "null\nown\n");
  assert.equal(await underRun(["sh", "-c", "cd own; node --run test"]), "null\nown\n");
});

test("a Node that the project pins is redirected too", needsPosix("a shell"), async () => {
  const test = `NODE_OPTIONS=--title=own node -p 'require("../read.cjs"), process.argv[3]' - $REAL_PORT`;
  project.write({
    "pinned/package.json": JSON.stringify({ scripts: { test } }),
    "pinned/node_modules/.bin/other": "",
    "pinned/src/other": "",
  });
  symlinkSync(process.execPath, path.join(project.folder, "pinned/node_modules/.bin/node"));
  // A runner that finds its shell on the PATH.
  const runner = 'cd pinned; exec env PATH="$PWD/node_modules/.bin:$PATH" sh -c "$0 a"';
  assert.equal(await underRun(["sh", "-c", runner, test]), "null\na\n");
  // Like pnpm, this one takes its shell from a setting.
  const pnpm = `#!/bin/sh
    [ "$1" = config ] && exec echo undefined
    PATH=$PWD/node_modules/.bin:$PATH exec "\${pnpm_config_script_shell:-/bin/sh}" -c "$1 b"`;
  writeFileSync(path.join(project.folder, "pinned/pnpm"), pnpm, { mode: 0o755 });
  const run = ["../node_modules/zerohop/dist/main.js", "run", "--redirect", "--"];
  for (const words of [
    ["./pnpm"],
    ["env", `PATH=${process.env["PATH"]}:.`, "node", ...run, "pnpm"],
  ])
    assert.equal(await project.run([...run, ...words, test], 0, "pinned"), "null\nb\n");
  // This one has a shell of its own, which expands patterns as bash does.
  const emulating = `#!/bin/sh
    [ "$3" = shell-emulator ] && exec echo true
    [ "$1" = config ] && exec echo undefined
    export PATH=$PWD/node_modules/.bin:$PATH
    [ "$pnpm_config_shell_emulator" = false ] && exec "$pnpm_config_script_shell" -c "$1"
    exec /bin/bash -O globstar -c "$1"`;
  writeFileSync(path.join(project.folder, "pinned/pnpm"), emulating, { mode: 0o755 });
  project.write({ "pinned/src/deep/er/leaf": "" });
  if (spawnSync("bash", ["-O", "globstar", "-c", ":"]).status === 0) {
    const words = [...run, "./pnpm", `${test} src/**/{leaf,none}`];
    assert.equal(await project.run(words, 0, "pinned"), "null\nsrc/deep/er/leaf\n");
  }
  const script = `cd pinned/src; node --run test -- "a 'b"; ! node --run missing 2>/dev/null`;
  assert.equal(await underRun(["sh", "-c", script]), "null\na 'b\n");
  await runs(`process.chdir("pinned"); assert.equal(node(["--run=test", "--", "c"]), "null\\nc")`);
  const flagged = ["node", "--title", "t", "-r", "os", "--run", "test", "--", "d"];
  for (const words of [flagged, flagged.with(0, process.execPath)])
    assert.equal(await project.run([...run, ...words], 0, "pinned"), "null\nd\n");
});

test("a wrapper passes on variables that no shell could name", needsPosix("a shell"), async () => {
  const shown = `JSON.stringify([process.env["DRY-RUN"], process.env["a.b"], process.env.__ZEROHOP_DROPPED])`;
  const words = ["env", "DRY-RUN=x=1\n* y", "a.b=", "node", "-p", shown];
  assert.equal(await underRun(words), '["x=1\\n* y","",null]\n');
});

test("children with --permission or --frozen-intrinsics run", () =>
  runs(`await new Redis(port, "localhost").set("k", "v");
    const flags = ["--no-warnings", "--permission", "--allow-fs-read=" + require("node:path").resolve("guard.cjs")];
    assert.equal(node([...flags, "-p", "1"]), "1");
    const dial = 'require("net").connect(6379).on("data", (d) => (console.log("" + d), process.exit())).write("PING\\\\n")';
    assert.equal(node(["--no-warnings", "--frozen-intrinsics", "-e", dial]), "+PONG")`));

test("the reply to QUIT arrives although another command follows it", () =>
  runs(`const socket = net.connect(6379).on("error", assert.fail);
    socket.write("PING\\r\\n");
    await once(socket, "data");
    socket.write("QUIT\\r\\n");
    // The server has closed the connection once it has served another process.
    node(["read.cjs", 6379]);
    socket.write("PING\\r\\n");
    assert.equal((await socket.toArray()).join(""), "+OK\\r\\n")`));

test("HTTP is left alone at an address that a Redis variable names", () =>
  runs(`const http = require("node:http");
    const server = http.createServer((_, reply) => reply.end("ok")).listen(0, "127.0.0.1");
    await once(server, "listening");
    const own = (process.env.REDIS_PROXY_PORT = server.address().port);
    assert.equal(await (await fetch("http://127.0.0.1:" + own)).text(), "ok");
    const [reply] = await once(http.get("http://127.0.0.1:" + own), "response");
    assert.equal((await reply.toArray()).join(""), "ok");
    const greet = async () => String(await once(net.connect(own).end("PING\\r\\n"), "data"));
    assert.equal(await greet(), "+PONG\\r\\n");
    delete process.env.REDIS_PROXY_PORT;
    process.env.REDIS_EXPORTER_PORT = own;
    assert.match(await greet(), /^HTTP/)`));

test("zerohop cli is redirected, and the program's own store is not", () =>
  runs(`await new Redis(port).set("k", "v");
    assert.equal(node(["node_modules/zerohop/dist/main.js", "cli", "-p", port, "get", "k"]), "v");
    const store = require("zerohop").open();
    store.set("k", "store");
    const address = await store.listen();
    assert.equal(await new Redis(address.port).get("k"), "store")`));

test("an unknown client fails before its first command, and other protocols pass", () =>
  runs(`process.removeAllListeners("warning");
    const server = net.createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const send = async (...pieces) => {
      const socket = net.connect(server.address().port, "127.0.0.1").on("error", () => {});
      const [peer] = await once(server, "connection");
      for (const piece of pieces) await new Promise((done) => socket.write(piece, done));
      socket.end();
      return [(await peer.toArray()).join(""), /Add --intercept/.test(socket.errored)];
    };
    assert.deepEqual(await send("*1\\r\\n$8\\r\\nFLUSHALL\\r\\n"), ["", true]);
    assert.deepEqual(await send("*", "1\\r\\n", Buffer.from("$4\\r\\nSAVE\\r\\n")), ["*1\\r\\n", true]);
    assert.deepEqual(await send("PING\\r\\nDEL k\\r\\n"), ["", true]);
    for (const line of ["set k v", "Del k", " DEL k", "incr n", "GET k", "client kill id 1", "DEBUG reload", "get k\\nhset h a b"])
      assert.deepEqual(await send(line + "\\r\\n"), ["", true], line);
    for (const text of ["get k\\r\\nincr k 1\\r\\n", "set k 0 -1 1 noreply\\r\\n", "watch tube\\r\\n", "GET /\\r\\n"])
      assert.deepEqual(await send(text), [text, false]);
    for (const text of ["COPY / HTTP/1.1\\r\\n\\r\\n", "set k 0 0 1\\r\\nv\\r\\n", "\\0\\0\\0\\x08", "* OK\\r\\n"])
      assert.deepEqual(await send(text), [text, false]);
    for (const text of ["Client connected\\n", "DEBUG cache is warm\\n", "memory used=1\\n"])
      assert.deepEqual(await send(text), [text, false]);
    const encoded = net.connect(server.address().port, "127.0.0.1").on("error", () => {});
    const error = await new Promise((done) => encoded.write(btoa("DEL k\\n"), "base64", done));
    assert.match(String(error), /Add --intercept/)`));

test("a thread is redirected after its parent has removed NODE_OPTIONS", () =>
  runs(`await new Redis(port, "localhost").set("k", "v");
    const { SHARE_ENV, Worker } = require("node:worker_threads");
    delete process.env.NODE_OPTIONS;
    for (const env of process.platform === "win32" ? [undefined] : [undefined, SHARE_ENV]) {
      const thread = new Worker("./read.cjs", { argv: [port], stdout: true, execArgv: [], env });
      assert.equal(String(await once(thread.stdout, "data")), "v\\n");
      assert.equal(process.env.NODE_OPTIONS, undefined);
    }`));

test("an unknown client is redirected at the REDIS_URL of its workspace's .env", () => {
  project.write({
    "app/.env": `REDIS_URL=redis://127.0.0.1:${project.realPort}`,
    "app/ping.cjs": `require("node:net").connect(${project.realPort}, "127.0.0.1")
      .on("data", (reply) => process.stdout.write(reply, () => process.exit())).write("PING\\r\\n");`,
  });
  return runs(`process.chdir("app"); assert.equal(node(["ping.cjs"]), "+PONG")`);
});

test("the kit's cluster and a folder's server still work", () =>
  runs(`const cluster = await require("zerohop/testing").startCluster({ process: true, primaries: 1 });
    await cluster.stop();
    const options = { dir: "data", appendonly: false, port: cluster.seeds[0].port };
    const folder = await require("zerohop").ensureServer(options);
    assert.equal(node(["node_modules/zerohop/dist/main.js", "cli", "--dir", "data", "ping"]), "PONG");
    await folder.close({ stop: true })`));

test(
  "each workspace has its own target and .env, on shared servers",
  needsPosix("a shell"),
  async () => {
    const env = "REDIS_URL=redis://db.invalid:7000/2\nREDIS_HOST=db.invalid\nREDIS_PORT=7000";
    project.write({
      "old/package.json": '{ "zerohop": { "target": "redis-6.2" } }',
      "old/.env": env,
      "new/.env": env,
      "probe.cjs": `process.loadEnvFile();
      const Redis = require("ioredis"), { REDIS_URL, REDIS_HOST, REDIS_PORT } = process.env;
      const [byUrl, byHost] = [new Redis(REDIS_URL), new Redis(REDIS_PORT, REDIS_HOST, { db: 2 })];
      byUrl.incr("n").then(async () => {
        const lua = await byUrl.eval("return type(redis.acl_check_cmd)", 0);
        console.log(await byHost.get("n"), await byUrl.expiretime("n").catch(() => "refused"), lua);
        process.exit();
      });`,
    });
    assert.match(
      await underRun(["sh", "-c", "for w in new old new; do (cd $w; node ../probe.cjs); done"]),
      /^1 -1 function\n2 refused nil\n3 -1 function\nzerohop run: target redis-6\.2 in .*old\n$/,
    );
  },
);

test("other traffic, the kit's servers and named addresses are let through", async () => {
  const dial = `await next(new Redis(port, "127.0.0.1", { retryStrategy: null }).on("error", () => {}), "end")`;
  await runs(
    `${dial}; assert.equal(await new Redis(7000).ping(), "PONG")`,
    ["--pass-through", String(project.realPort)],
    1,
  );
  await runs(
    `assert.equal(String(await once(net.connect(port), "data")), "+REAL\\r\\n");
    const server = await require("zerohop/testing").startServer({ data: { k: "kit" } });
    assert.equal(await new Redis(server).get("k"), "kit");
    const socket = net.connect(1, "db.invalid");
    socket.write("PING\\r\\n");
    assert.equal(String(await once(socket, "data")), "+PONG\\r\\n");
    require("zerohop/register");
    require("zerohop/testing").passThrough(port);
    ${dial}`,
    ["--intercept", "db.invalid:*"],
    2,
  );
});

test("an intercepted port stays in memory when the rest of its host is let through", () =>
  runs(`assert.equal(node(["read.cjs", port]), "null")`, [
    ...["--pass-through", "localhost:*"],
    ...["--intercept", String(project.realPort)],
  ]));

test(
  "REDIS_URL leads other programs to the same data, and only with its password",
  needsPosix("env"),
  () =>
    runs(`await new Redis().set("k", "v");
    assert.equal(await new Redis(process.env.REDIS_URL).get("k"), "v");
    const url = new URL(process.env.REDIS_URL);
    const other = (words, env) => String(
      execFileSync("env", ["-u", "NODE_OPTIONS", process.execPath, ...words], { env })).trim();
    assert.equal(other(["read.cjs", url.port], {}).includes("v"), false);
    const cli = ["node_modules/zerohop/dist/main.js", "cli", "-p", url.port, "get", "k"];
    assert.equal(other(cli, { ZEROHOP_PASSWORD: url.password }), "v");
    const { path } = JSON.parse(Buffer.from(/tree=([\\w-]+)/.exec(process.env.NODE_OPTIONS)[1], "base64url"));
    assert.equal(require("node:fs").statSync(require("node:path").dirname(path)).mode & 0o777, 0o700)`),
);

test("a process that outlives it is refused", async () => {
  const options = (await underRun([process.execPath, "-p", "process.env.NODE_OPTIONS"])).trim();
  project.write({
    "late.cjs": `process.stdout.write(require("node:child_process").execFileSync(
      process.execPath, ["read.cjs", process.env.REAL_PORT], { env: { NODE_OPTIONS: process.argv[3] } }));`,
  });
  assert.equal(await project.run(["late.cjs", "--", options]), "ECONNREFUSED\n");
});

test("under Jest, globalSetup shares with plain files, and a file with the line keeps its own", async () => {
  const check = (value: string): string => `${PRELUDE} it("reads", async () => {
    for (const redis of [new (require("ioredis"))(port), new (require("ioredis"))(process.env.REDIS_URL)]) {
      assert.equal(await redis.get("k"), ${value});
      redis.disconnect();
    }
  });`;
  project.write({
    "seed.cjs": `module.exports = async () => {
      for (const redis of [new (require("ioredis"))(Number(process.env.REAL_PORT)), new (require("ioredis"))()]) {
        await redis.multi().flushall().set("k", "seeded").exec();
        redis.disconnect();
      }
    };`,
    "tree/plain.test.js": check('"seeded"'),
    "tree/line.test.js": `require("zerohop/register"); ${check("null")}`,
  });
  const hooks = ["--globalSetup=./seed.cjs", "--globalTeardown=./seed.cjs"];
  const jest = [
    `${MODULES}/jest/bin/jest.js`,
    "-i",
    "--transform={}",
    "--cacheDirectory=cache",
    "--testTimeout=60000",
  ];
  assert.match(await underRun([process.execPath, ...jest, ...hooks, "/tree/"]), /Tests: +2 passed/);
});

test("bad flags are refused before the program runs", async () => {
  await assert.rejects(underRun(["none"], ["--dir", "data"]), /leave out --dir/);
  await assert.rejects(underRun(["none"], ["--keep-env", "--port=0"]), /leave out --port/);
  await assert.rejects(
    underRun(["none"], ["--pass-through", "http://db.invalid"]),
    /must be a Redis URL/,
  );
});
