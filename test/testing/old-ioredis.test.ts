/** Projects with an early version of ioredis, imitated by an edited copy of the current one. */
import assert from "node:assert/strict";
import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { copyPackage } from "../support/build.ts";
import { repositoryRoot } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram } from "../support/servers.ts";

const folder = temporaryFolder();
const MODULES = path.join(repositoryRoot, "node_modules");
const copy = path.join(folder, "node_modules/ioredis");

before(async () => {
  await copyPackage(path.join(folder, "node_modules/zerohop"));
  const original = path.join(MODULES, "ioredis");
  const filter = (file: string) => file !== path.join(original, "node_modules");
  cpSync(original, copy, { recursive: true, filter });
  symlinkSync(MODULES, path.join(copy, "node_modules"));
});

after(() => removeFolder(folder));

function edit(file: string, pattern: RegExp, replacement: string): void {
  const text = readFileSync(path.join(copy, file), "utf8");
  assert.match(text, pattern);
  writeFileSync(path.join(copy, file), text.replace(pattern, replacement));
}

async function run(): Promise<string> {
  const source = `import Default, { Redis } from "zerohop/ioredis";
    console.log(Default === Redis, await new Redis().incr("n"));`;
  const words = ["--input-type=module", "-e", source];
  const { stderr, stdout } = await runProgram(process.execPath, words, { folder });
  return stdout + stderr;
}

test("the drop-in works without the named export Redis, as before ioredis 5.2.5", async () => {
  edit("built/index.js", /^Object\.defineProperty\(exports, "Redis",.*$/m, "");
  assert.equal(await run(), "true 1\n");
});

test("npm accepts any ioredis beside the package, and the drop-in refuses version 4", async () => {
  const manifest = JSON.parse(readFileSync(path.join(repositoryRoot, "package.json"), "utf8"));
  assert.deepEqual(manifest.peerDependencies, { ioredis: "*" });
  edit("package.json", /"version": ".*"/, '"version": "4.28.5"');
  assert.match(await run(), /needs ioredis 5 or 6, and the project has 4\.28\.5/);
});
