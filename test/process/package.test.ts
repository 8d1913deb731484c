/** The package as it is published: installed into an empty folder it needs nothing else. */
import assert from "node:assert/strict";
import {
  existsSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { test } from "node:test";
import { packedTarball, withExecutable } from "../support/build.ts";
import { needsOurs, repositoryRoot } from "../support/environment.ts";
import { parseExposition } from "../support/exposition.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { textOf } from "../support/resp-parser.ts";
import { runProgram, startZeroHop } from "../support/servers.ts";

const QUIET = ["--offline", "--no-audit", "--no-fund", "--ignore-scripts", "--silent"];

async function npm(folder: string, ...words: string[]): Promise<string> {
  const run = await runProgram("npm", [...words, ...QUIET], { folder });
  assert.equal(run.code, 0, `npm ${words.join(" ")}: ${run.stdout}${run.stderr}`);
  return run.stdout;
}

/** Relative links of every page that is in the package, which lead to nothing. */
function deadLinks(folder: string): string[] {
  const pages = readdirSync(folder, { recursive: true, encoding: "utf8" });
  const dead: string[] = [];
  for (const page of pages.filter((name) => name.endsWith(".md"))) {
    const text = readFileSync(path.join(folder, page), "utf8").replace(/`[^`]*`/g, "");
    for (const [, target = ""] of text.matchAll(/\]\(([^)#\s]+)/g)) {
      if (/^[a-z]+:/.test(target)) continue;
      const file = path.join(folder, path.dirname(page), target);
      if (!existsSync(file)) dead.push(`${page}: ${target}`);
    }
  }
  return dead;
}

const TYPED_CLIENT = `import { ClusterClient } from "zerohop/client";
import { Cluster, Redis, type RedisKey } from "zerohop/ioredis";
export function mocked(key: RedisKey): Promise<string | null>[] {
  const redis: Redis = new Redis({ data: { k: "v" }, port: 1 });
  // @ts-expect-error
  new Redis({ data: 1 });
  return [redis.get(key), new Redis().get(key), new Cluster([7001]).get(key)];
}
export async function use(): Promise<[number | bigint, string | null]> {
  const client = await ClusterClient.connect("127.0.0.1", 7001, { readFrom: "replica" });
  // @ts-expect-error
  const wrong: number = await client.session().get("k");
  return client.multi().incr("k").get("k").exec();
}`;

/** The package's exports and types, as linters and a strict compiler see them. */
async function checkFace(folder: string, tarball: string): Promise<void> {
  const tools = path.join(repositoryRoot, "node_modules");
  for (const name of ["use.mts", "use.cts"]) writeFileSync(path.join(folder, name), TYPED_CLIENT);
  const strict = "--strict --noEmit --module node16 --types node use.mts use.cts".split(" ");
  for (const [tool = "", ...words] of [
    ["publint", "run", tarball, "--strict"],
    // A runner's configuration names the setup files; no program imports them.
    [
      "attw",
      tarball,
      "--no-definitely-typed",
      "--exclude-entrypoints",
      "register",
      "ioredis/register",
      "setup",
      "jest",
      "vitest",
      "jest/upstash",
      "vitest/upstash",
      "real-redis",
      "register/jest-preset",
      "jest/jest-preset",
      "jest/upstash/jest-preset",
    ],
    ["tsc", ...strict, "--typeRoots", path.join(tools, "@types")],
  ]) {
    const run = await runProgram(path.join(tools, ".bin", tool), words, { folder });
    assert.equal(run.code, 0, `${tool}: ${run.stdout}${run.stderr}`);
  }
  const client = readFileSync(path.join(folder, "node_modules/zerohop/dist/client.cjs"), "utf8");
  assert.doesNotMatch(client, /engine\.cjs|src\/(server|commands)\//);
}

const JEST =
  'await (entry.default ?? entry)(); console.log(process.env.REDIS_URL.startsWith("redis://"))';
const VITEST = 'console.log(process.env.REDIS_URL.startsWith("redis://"))';
const PRESET = "console.log((entry.default ?? entry).setupFiles.length === 1)";
/** For each entry of `exports`, a program that prints "true" if the entry works. */
const USES: Readonly<Record<string, string>> = {
  ".": 'console.log(entry.open().incr("n") === 1)',
  "./client": 'console.log(typeof entry.ClusterClient.connect === "function")',
  "./testing": 'console.log(typeof entry.startServer === "function")',
  "./ioredis": 'console.log((await new entry.Redis().incr("n")) === 1)',
  "./ioredis/register":
    'console.log((await new (await import("ioredis")).Redis("x.invalid:1").incr("n")) === 1)',
  "./register": `const redis = new (await import("ioredis")).Redis(1);
    console.log((await redis.incr("n")) === 1); redis.disconnect()`,
  "./setup": VITEST,
  "./jest": JEST,
  "./jest/upstash": JEST,
  "./vitest": VITEST,
  "./vitest/upstash": VITEST,
  "./vitest/plugin": 'console.log(entry.zerohop().name === "zerohop")',
  "./real-redis": "console.log(process.env.REDIS_URL === undefined)",
  "./register/jest-preset": PRESET,
  "./jest/jest-preset": PRESET,
  "./jest/upstash/jest-preset": PRESET,
};

/** Loads every entry of `exports` by `import`, `require` and `--import`. */
async function loadEntries(folder: string): Promise<void> {
  const { exports } = createRequire(path.join(folder, "any.js"))("zerohop/package.json");
  assert.deepEqual(Object.keys(exports).sort(), [...Object.keys(USES), "./package.json"].sort());
  for (const [entry, use] of Object.entries(USES)) {
    const name = path.posix.join("zerohop", entry);
    const imported = `import * as entry from "${name}"; ${use}`;
    const required = `const entry = require("${name}"); (async () => { ${use} })()`;
    const ways = {
      import: ["--input-type=module", "-e", imported],
      "--import": ["--import", name, "--input-type=module", "-e", use === VITEST ? use : imported],
      require: ["-e", required],
    };
    for (const [way, words] of Object.entries(ways)) {
      const { stderr, stdout } = await runProgram(process.execPath, words, { folder });
      // These modules await their server, and Node cannot `require` a module that awaits.
      if (use === VITEST && way === "require") assert.match(stderr, /ERR_REQUIRE_ASYNC_MODULE/);
      else assert.equal(`${stderr}${stdout}`, "true\n", `${name} by ${way}`);
    }
  }
}

test("packed, installed without a registry, and run", needsOurs(), async () => {
  const tarball = await packedTarball();
  const folder = temporaryFolder();
  writeFileSync(path.join(folder, "package.json"), '{ "private": true }');
  await npm(folder, "install", tarball);
  const modules = path.join(folder, "node_modules");
  assert.deepEqual(
    readdirSync(modules).filter((name) => !name.startsWith(".")),
    ["zerohop"],
  );
  const own = path.join(modules, "zerohop");
  assert.deepEqual(deadLinks(own), []);
  const sizes = readdirSync(own, { recursive: true, encoding: "utf8" })
    .map((name) => statSync(path.join(own, name)))
    .map((stats) => (stats.isFile() ? stats.size : 0));
  const unpacked = sizes.reduce((sum, size) => sum + size);
  assert.ok(unpacked <= 7_000_000, `${unpacked} bytes unpacked`);
  for (const name of readdirSync(path.join(own, "dist")).filter((one) => one.endsWith(".cjs")))
    assert.match(readFileSync(path.join(own, "dist", name), "utf8"), /^"use strict";/, name);
  assert.match(readFileSync(path.join(own, "dist", "engine.licenses.txt"), "utf8"), /^porter2 /m);
  assert.match(readFileSync(path.join(own, "dist", "client.licenses.txt"), "utf8"), /^lru-cache /m);
  const licenses = readFileSync(path.join(own, "dist", "admin.licenses.txt"), "utf8");
  assert.match(licenses, /^prom-client \d+\.\d+\.\d+$/m);

  await withExecutable(path.join(own, "dist", "main.js"), async () => {
    const server = await startZeroHop({ "admin-port": "auto", threads: 2, "shard-owners": 2 });
    const client = await server.connect();
    assert.equal(textOf((await client.call("PING")).reply), "PONG");
    const page = await fetch(`http://${server.listeners.get("admin")}/metrics`);
    assert.ok(parseExposition(await page.text(), false).size > 50);
    const script = await fetch(`http://${server.listeners.get("admin")}/console/page.js`);
    assert.match(await script.text(), /What happened/);
    await server.stop();
  });
  const program = 'import { open } from "zerohop"; console.log(open().incr("n"));';
  const embedded = await runProgram(process.execPath, ["--input-type=module", "-e", program], {
    folder,
  });
  assert.equal(`${embedded.stdout}${embedded.stderr}`, "1\n");
  assert.ok(existsSync(path.join(own, "dist", "types", "entries", "index.d.ts")));

  const lacking = await runProgram(process.execPath, ["-r", "zerohop/ioredis", "-e", ""], {
    folder,
  });
  assert.match(lacking.stderr, /needs ioredis 5 or 6/);
  symlinkSync(path.join(repositoryRoot, "node_modules/ioredis"), path.join(modules, "ioredis"));
  await loadEntries(folder);
  await checkFace(folder, tarball);

  const version = await runProgram(path.join(modules, ".bin", "zerohop"), ["--version"]);
  assert.match(version.stdout, /^ZeroHop server v=\d+\.\d+\.\d+ redis=8\.8\.\d+ node=/);
  removeFolder(folder);
});
