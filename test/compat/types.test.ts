/** Each typed program compiles with the declarations of its release, and with today's. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { repositoryRoot } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { needsHistory, revisionOf } from "../support/releases.ts";
import { runProgram } from "../support/servers.ts";
import { EXCUSED, HEAD, PROGRAMS } from "./typed-programs.ts";

const MODULES = path.join(repositoryRoot, "node_modules");
const SOURCES = ["src", "package.json", "tsconfig.json", "tsconfig.types.json"];
const FLAGS = "--strict --declaration --skipLibCheck --module nodenext --lib esnext --outDir out";

type Files = Record<string, string>;

async function compile(folder: string, ...words: string[]): Promise<string> {
  const compiler = path.join(MODULES, "typescript/bin/tsc");
  const options = { folder, limitMs: 300_000 };
  const { stderr, stdout } = await runProgram(process.execPath, [compiler, ...words], options);
  return stdout + stderr;
}

/** Returns the compiler's errors, with the declarations of a release or else today's. */
async function errorsOf(t: TestContext, files: Files, version?: string): Promise<string> {
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  // The compiler emits nothing for sources within node_modules.
  const own = path.join(folder, "package");
  for (const name of ["package", "node_modules"]) mkdirSync(path.join(folder, name));
  symlinkSync(path.join(MODULES, "@types"), path.join(folder, "node_modules/@types"), "junction");
  if (version === undefined)
    for (const name of SOURCES)
      cpSync(path.join(repositoryRoot, name), path.join(own, name), { recursive: true });
  else {
    const words = ["archive", `--output=${own}/sources.tar`, revisionOf(version), ...SOURCES];
    execFileSync("git", words, { cwd: repositoryRoot });
    execFileSync("tar", ["xf", "sources.tar"], { cwd: own });
  }
  assert.equal(await compile(own, "-p", "tsconfig.types.json", "--noCheck"), "");
  writeFileSync(path.join(own, "dist/types/package.json"), '{ "type": "commonjs" }');
  renameSync(own, path.join(folder, "node_modules/zerohop"));
  for (const [name, text] of Object.entries(files))
    writeFileSync(path.join(folder, `${name}.mts`), HEAD + text);
  return compile(folder, ...FLAGS.split(" "), ...Object.keys(files).map((name) => `${name}.mts`));
}

function excused(which: 0 | 1): Files {
  return Object.fromEntries(Object.entries(EXCUSED).map(([name, both]) => [name, both[which]]));
}

for (const [version, programs] of Object.entries(PROGRAMS))
  test(`the programs of ${version} compile with that release`, needsHistory(), async (t) => {
    const files = { ...programs, ...excused(version === "0.8.0" ? 0 : 1) };
    assert.equal(await errorsOf(t, files, version), "");
  });

test("all of them compile today, the excused ones with their remedies", async (t) => {
  assert.equal(await errorsOf(t, Object.assign(excused(1), ...Object.values(PROGRAMS))), "");
});
