/** The README's programs in a new project, after an install with each tool's default settings. */
import assert from "node:assert/strict";
import { copyFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Folder } from "../folder/support.ts";
import { packedTarball } from "../support/build.ts";
import { needsLong, repositoryRoot } from "../support/environment.ts";
import { checkReadmeOutputs, readmePrograms } from "../support/readme.ts";
import { runProgram } from "../support/servers.ts";

const NPM = ["install", "--no-audit", "--no-fund"];
/** The package of each tool, and its words that install. Git takes the last commit. */
const INSTALLS = [
  ["npm@12", ["npm", ...NPM], "the tarball"],
  ["pnpm@12", ["pnpm", "add"], "the tarball"],
  ["yarn@1", ["yarn", "add"], "the tarball"],
  ["@yarnpkg/cli-dist@4", ["yarn", "add"], "the tarball"],
  ["bun@1", ["bun", "add"], "the tarball"],
  ["npm@11", ["npm", ...NPM], "a git URL"],
] as const;

async function tarball(folder: string): Promise<string> {
  // Yarn 1 would take a file of the same name from its cache.
  const name = `${path.basename(folder)}.tgz`;
  copyFileSync(await packedTarball(), path.join(folder, name));
  return `./${name}`;
}

for (const [tool, words, source] of INSTALLS) {
  test(`${tool} installs it from ${source}`, needsLong(), async (t) => {
    const { root: folder } = new Folder(t, ".data/redis");
    const environment: NodeJS.ProcessEnv = {};
    const run = async (program: string, ...rest: string[]): Promise<string> => {
      const ran = await runProgram(program, rest, { environment, folder, limitMs: 600_000 });
      assert.equal(ran.code, 0, `${program} ${rest.join(" ")}: ${ran.stdout}${ran.stderr}`);
      return Buffer.from(ran.stdout, "latin1").toString();
    };
    const withTool = (...rest: string[]) => run("npx", "--yes", "--package", tool, "--", ...rest);
    // Yarn has a registry of its own, and the machine may reach only npm's.
    const registry = (await run("npm", "config", "get", "registry")).trim();
    // Yarn 4 makes no node_modules: it runs programs with a loader, which the server does not get.
    const hasLoader = tool.startsWith("@yarnpkg/");
    environment[hasLoader ? "YARN_NPM_REGISTRY_SERVER" : "YARN_REGISTRY"] = registry;
    writeFileSync(path.join(folder, "package.json"), '{ "private": true, "type": "module" }');
    const from = source === "a git URL" ? `git+file://${repositoryRoot}` : await tarball(folder);
    await withTool(...words, hasLoader ? `zerohop@${from}` : from, "ioredis");
    const printed: string[] = [];
    for (const program of readmePrograms()) {
      writeFileSync(path.join(folder, "example.js"), program);
      printed.push(
        await (hasLoader
          ? withTool("yarn", "node", "example.js")
          : run(process.execPath, "example.js")),
      );
    }
    checkReadmeOutputs(printed);
    const zerohop = (...rest: string[]) =>
      hasLoader
        ? withTool("yarn", "zerohop", ...rest)
        : run(path.join(folder, "node_modules/.bin/zerohop"), ...rest);
    assert.match(await zerohop("--version"), /^ZeroHop server/);
    await zerohop("restart", "--dir", ".data/redis");
    assert.equal(await zerohop("cli", "--dir", ".data/redis", "get", "visits"), "1\n");
  });
}
