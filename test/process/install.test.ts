/** The README's programs in a new project, after an install with each tool's default settings. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { wholePackage } from "../support/build.ts";
import { needsLong, repositoryRoot } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram } from "../support/servers.ts";

const NPM = ["install", "--no-audit", "--no-fund"];
/** Git takes the last commit. */
const INSTALLS = [
  ["npm@12", NPM, "the tarball"],
  ["pnpm@12", ["add"], "the tarball"],
  ["npm@11", NPM, "a git URL"],
] as const;

async function run(folder: string, [program = "", ...words]: readonly string[]): Promise<string> {
  const { code, stderr, stdout } = await runProgram(program, words, { folder, limitMs: 600_000 });
  assert.equal(code, 0, `${program} ${words.join(" ")}: ${stdout}${stderr}`);
  return stdout;
}

async function tarball(folder: string): Promise<string> {
  await wholePackage();
  const pack = ["npm", "pack", "--silent", "--ignore-scripts", "--pack-destination", folder];
  return `./${(await run(repositoryRoot, pack)).trim()}`;
}

for (const [tool, words, source] of INSTALLS) {
  test(`${tool} installs it from ${source}`, needsLong(), async (t) => {
    const folder = temporaryFolder();
    t.after(() => removeFolder(folder));
    writeFileSync(path.join(folder, "package.json"), '{ "private": true, "type": "module" }');
    const from = source === "a git URL" ? `git+file://${repositoryRoot}` : await tarball(folder);
    await run(folder, ["npx", "--yes", tool, ...words, from, "ioredis"]);
    const readme = readFileSync(path.join(repositoryRoot, "README.md"), "utf8");
    const printed: string[] = [];
    for (const [, program = ""] of readme.matchAll(/```js\n(.*?)```/gs)) {
      writeFileSync(path.join(folder, "example.js"), program);
      printed.push(await run(folder, [process.execPath, "example.js"]));
    }
    assert.deepEqual(printed, ["42\n", "paid\n", ""]);
    const program = path.join(folder, "node_modules/.bin/zerohop");
    assert.match(await run(folder, [program, "--version"]), /^ZeroHop server/);
  });
}
