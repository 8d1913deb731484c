/** The store, the kit and the server on Bun and Deno, where those are on the PATH. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { startServer } from "../../src/entries/testing.ts";
import { copyPackage, executable } from "../support/build.ts";
import { makeCertificate } from "../support/certificate.ts";
import { isLong, repositoryRoot } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram, startZeroHop } from "../support/servers.ts";

const PROGRAM = `
  const [dist, dir] = process.argv.slice(2);
  const { open } = require(dist + "/index.cjs");
  const { ClusterClient } = require(dist + "/client.cjs");
  const { startCluster, startServer } = require(dist + "/testing.cjs");
  async function using({ host, port }, run) {
    const client = await ClusterClient.connect(host, port);
    console.log(await run(client));
    client.close();
  }
  async function main() {
    const store = open({ dir, appendonly: true });
    store.set("k", "store");
    await using(await store.listen(), (client) => client.get("k"));
    await store.close();

    const cluster = await startCluster({ replicas: 1 });
    await using(cluster.seeds[0], (client) => client.runScript("return 'kit'", ["k"]));
    await cluster.stop();

    const server = await startServer({ process: true, dir, appendonly: true });
    const replica = await startServer({ process: true });
    await using(replica, (client) => client.callAny("REPLICAOF", server.host, server.port));
    await using(server, (client) => client.append("k", "x".repeat(5e6)));
    await using(server, (client) => client.callAny("WAIT", 1, 15000));
    await replica.stop();
    await server.restart();
    await using(server, async (client) => (await client.get("k")).length);
    await server.stop();
  }
  main();`;

const TLS_PROGRAM = `
  const [dist, port, ca] = process.argv.slice(2);
  const { ClusterClient } = require(dist + "/client.cjs");
  const tls = { ca: require("node:fs").readFileSync(ca) };
  ClusterClient.connect("localhost", Number(port), { tls }).then(async (client) => {
    await Promise.all([
      client.set("long", "x".repeat(1e6)),
      client.set("k", "é"),
      client.append("k", Buffer.from([0, 128, 255])),
    ]);
    console.log((await client.callBuffer("k", "GET", "k")).toString("hex"));
    client.close();
  });`;

const BUN_FILE = `import { redis } from "bun";
  import { expect, test } from "bun:test";
  import { globalServer } from "zerohop/testing";
  test("has a clean server", async () => {
    expect(await redis.incr("files")).toBe(1);
    expect(globalServer().store.get("files")).toBe("1");
  });`;

function needsRuntime(runtime: string): { skip?: string } {
  const isWanted = isLong && spawnSync(runtime, ["--version"]).status === 0;
  return isWanted ? {} : { skip: `needs ZEROHOP_LONG=1 and ${runtime}` };
}

test("one flag gives each file of bun test a server", needsRuntime("bun"), async (t) => {
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  await copyPackage(join(folder, "node_modules/zerohop"));
  for (const name of ["a", "b"]) writeFileSync(join(folder, `${name}.test.js`), BUN_FILE);
  const words = ["test", "--isolate", "--timeout=60000", "--preload", "zerohop/setup"];
  const { stderr } = await runProgram("bun", words, { folder });
  assert.match(stderr, / 2 pass\n 0 fail/);
});

test("zerohop/register knows Bun's clients and their clusters", needsRuntime("bun"), async (t) => {
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  await copyPackage(join(folder, "node_modules/zerohop"));
  for (const name of ["ioredis", "redis"])
    symlinkSync(join(repositoryRoot, "node_modules", name), join(folder, "node_modules", name));
  const source = `import { Cluster, Redis } from "ioredis";
    import { createClient, createCluster } from "redis";
    const url = "redis://cache.invalid:7000";
    await new Redis(url, { retryStrategy: null }).incr("n");
    const client = await createClient({ url, socket: { reconnectStrategy: false } }).connect();
    console.log(String(await client.incr("n")));
    for (const host of ["a.invalid", "b.invalid"]) {
      const cluster = await createCluster({ rootNodes: [{ url: "redis://" + host }] }).connect();
      console.log(String(await cluster.incr("n")), String(await new Cluster([{ host }]).incr("n")));
    }`;
  writeFileSync(join(folder, "main.js"), source);
  const words = ["--preload", "zerohop/register", "main.js"];
  const { stderr, stdout } = await runProgram("bun", words, { folder });
  assert.equal(stdout + stderr, "2\n1 2\n1 2\n");
});

test("Bun's children and threads are refused, or share a tree", needsRuntime("bun"), async (t) => {
  const [folder, server] = [temporaryFolder(), await startServer()];
  t.after(() => removeFolder(folder));
  t.after(() => server.stop());
  await copyPackage(join(folder, "node_modules/zerohop"));
  symlinkSync(join(repositoryRoot, "node_modules/ioredis"), join(folder, "node_modules/ioredis"));
  const client = `import { Redis } from "ioredis";
    const redis = new Redis("${server.url}", { retryStrategy: null }).on("error", () => {});
    console.log(String(await redis.incr("n").catch(() => "refused")));
    redis.disconnect();`;
  const main = `import { spawn, spawnSync } from "node:child_process";
    import { once } from "node:events";
    import { Worker } from "node:worker_threads";
    spawnSync(process.execPath, ["client.js"], { stdio: "inherit" });
    await once(spawn(process.execPath, ["client.js"], { stdio: "inherit", env: {} }), "exit");
    await once(new Worker(import.meta.dirname + "/client.js"), "exit");
    Bun.spawnSync([process.execPath, "client.js"], { stdout: "inherit" });
    await Bun.spawn({ cmd: [process.execPath, "client.js"], stdout: "inherit", env: {} }).exited;
    await Bun.$\`\${process.execPath} client.js\`;
    await once(new globalThis.Worker(import.meta.dirname + "/client.js"), "close");`;
  writeFileSync(join(folder, "client.js"), client);
  writeFileSync(join(folder, "main.js"), main);
  // Or the server would be known as the kit's.
  const options = { folder, environment: { __ZEROHOP_KIT_LISTENERS: undefined } };
  const alone = await runProgram("bun", ["--preload", "zerohop/register", "main.js"], options);
  assert.equal(alone.stdout, "refused\n".repeat(7), alone.stderr);
  const words = [await executable(), "run", "--redirect", "--", "bun", "main.js"];
  const tree = await runProgram(process.execPath, words, options);
  assert.equal(tree.stdout, "1\n2\n3\n4\n5\n6\n7\n", tree.stderr);
  assert.equal(server.store!.get("n"), null);
});

test("with --keep-env, Bun's own client gets a warning", needsRuntime("bun"), async (t) => {
  const [folder, server] = [temporaryFolder(), await startServer()];
  t.after(() => removeFolder(folder));
  t.after(() => server.stop());
  writeFileSync(join(folder, ".env"), `REDIS_URL=${server.url}`);
  writeFileSync(join(folder, "idle.js"), "");
  writeFileSync(join(folder, "main.js"), `import { redis } from "bun"; await redis.incr("n");`);
  const run = async (file: string, ...flags: string[]): Promise<string> => {
    const words = [await executable(), "run", "--redirect", ...flags, "--", "bun", file];
    return (await runProgram(process.execPath, words, { folder })).stderr;
  };
  assert.equal((await run("main.js")) + (await run("idle.js", "--keep-env")), "");
  assert.equal(server.store!.get("n"), null);
  assert.match(await run("main.js", "--keep-env"), /Bun's own Redis client.* the real server/);
  assert.equal(server.store!.get("n"), "1");
});

for (const [runtime, ...words] of [["bun"], ["deno", "run", "-A"]] as const) {
  test(`store, kit and server run on ${runtime}`, needsRuntime(runtime), async (t) => {
    const dir = temporaryFolder();
    t.after(() => removeFolder(dir));
    const program = join(dir, "program.cjs");
    writeFileSync(program, PROGRAM);
    const { code, stdout, stderr } = await runProgram(runtime, [
      ...words,
      program,
      dirname(await executable()),
      dir,
    ]);
    assert.equal(code, 0, stderr);
    assert.equal(stdout, "store\nkit\nOK\n5000005\n1\n5000005\n");
  });

  test(`the client sends any bytes over TLS on ${runtime}`, needsRuntime(runtime), async (t) => {
    const dir = temporaryFolder();
    t.after(() => removeFolder(dir));
    const [certificate, port] = [makeCertificate(dir, "DNS:localhost"), await freePort()];
    const server = await startZeroHop({
      ...certificate,
      "tls-port": port,
      "tls-auth-clients": "no",
    });
    t.after(() => server.stop());
    const program = join(dir, "program.cjs");
    writeFileSync(program, TLS_PROGRAM);
    const given = [dirname(await executable()), String(port), certificate["tls-ca-cert-file"]];
    const { stderr, stdout } = await runProgram(runtime, [...words, program, ...given]);
    assert.equal(stdout, "c3a90080ff\n", stderr);
  });
}
