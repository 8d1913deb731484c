/** The README's cluster in a new project, after each way to install. Git takes the last commit. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { wholePackage } from "../support/build.ts";
import { needsLong, repositoryRoot } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram } from "../support/servers.ts";

const INSTALLERS = {
  npm: ["npm", "install", "--no-audit", "--no-fund"],
  pnpm: ["npx", "--yes", "pnpm@10", "add"],
};
const GIT_URL = `git+file://${repositoryRoot}`;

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

for (const [name, install] of Object.entries(INSTALLERS)) {
  for (const source of ["the tarball", "a git URL"]) {
    test(`${name} installs it from ${source}`, needsLong(), async (t) => {
      const folder = temporaryFolder();
      t.after(() => removeFolder(folder));
      const commit = (await run(repositoryRoot, ["git", "rev-parse", "HEAD"])).trim();
      const pnpm = { onlyBuiltDependencies: [`zerohop@${GIT_URL}#${commit}`] };
      const manifest = { private: true, type: "module", pnpm };
      writeFileSync(path.join(folder, "package.json"), JSON.stringify(manifest));
      const from = source === "a git URL" ? GIT_URL : await tarball(folder);
      await run(folder, [...install, from, "ioredis"]);
      const readme = readFileSync(path.join(repositoryRoot, "README.md"), "utf8");
      writeFileSync(path.join(folder, "order.js"), /```js\n(.*?)```/s.exec(readme)![1]!);
      assert.equal(await run(folder, [process.execPath, "order.js"]), "paid\n");
      const program = path.join(folder, "node_modules/.bin/zerohop");
      assert.match(await run(folder, [program, "--version"]), /^ZeroHop server/);
    });
  }
}
