/**
 * Releases the last version of `releases.json`, unless it has a tag or is listed with its commit.
 * It packs, runs the README's programs on the installed tarball, publishes, and tags.
 *
 *   npm run release -- [--dry-run]
 *
 * A dry run does all but the upload and the tag, for the version of package.json, listed or not.
 * A run that has failed after the upload can be repeated.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { repositoryRoot } from "../test/support/environment.ts";
import { checkReadmeOutputs, readmePrograms } from "../test/support/readme.ts";
import { LISTED_RELEASES } from "../test/support/releases.ts";
import { type ReleaseState, releaseStep, repositoryUrl } from "./release-plan.ts";
import { readFindings } from "./tests/findings.ts";

const read = (path: string): string => readFileSync(join(repositoryRoot, path), "utf8");

function run(folder: string, program: string, ...words: string[]): string {
  console.log(`$ ${program} ${words.join(" ")}`);
  const stdio = ["ignore", "pipe", "inherit"] as const;
  return execFileSync(program, words, { cwd: folder, encoding: "utf8", stdio: [...stdio] });
}

/** Installs the tarball in a new project, as a user would. */
function tryTarball(folder: string, tarball: string, version: string): void {
  writeFileSync(join(folder, "package.json"), '{ "private": true, "type": "module" }');
  run(folder, "npm", "install", "--no-audit", "--no-fund", tarball, "ioredis");
  const zerohop = (...words: string[]): string =>
    run(folder, join(folder, "node_modules/.bin/zerohop"), ...words);
  if (!zerohop("--version").includes(` v=${version} `))
    throw new Error("the tarball has another version");
  try {
    const printed = readmePrograms().map((program, n) => {
      writeFileSync(join(folder, `example-${n + 1}.js`), program);
      return run(folder, process.execPath, `example-${n + 1}.js`);
    });
    checkReadmeOutputs(printed);
  } finally {
    // The last program leaves a folder's server, which would stay for a while.
    spawnSync(join(folder, "node_modules/.bin/zerohop"), ["stop", "--dir", ".data/redis"], {
      cwd: folder,
    });
  }
}

type Packed = { filename: string; id: string; integrity: string };

function pack(folder: string): Packed {
  const manifest = read("package.json");
  const repository = repositoryUrl(process.env);
  try {
    if (repository !== null)
      run(
        repositoryRoot,
        "npm",
        "pkg",
        "set",
        "repository.type=git",
        `repository.url=${repository}`,
      );
    const printed = run(repositoryRoot, "npm", "pack", "--json", "--pack-destination", folder);
    // The build's output comes first. Then npm 11 prints an array, and npm 12 an object by name.
    return Object.values<Packed>(JSON.parse(printed.slice(printed.search(/^[[{]/m))))[0]!;
  } finally {
    writeFileSync(join(repositoryRoot, "package.json"), manifest);
  }
}

/** Whether an earlier run has uploaded this very tarball. */
function isPublished(id: string, integrity: string): boolean {
  const found = spawnSync("npm", ["view", id, "dist.integrity"], { encoding: "utf8" });
  return found.stdout.trim() === integrity;
}

function release(version: string, isDryRun: boolean): void {
  const folder = mkdtempSync(join(tmpdir(), "zerohop-release-"));
  try {
    const { filename, id, integrity } = pack(folder);
    const tarball = join(folder, filename);
    tryTarball(folder, tarball, version);
    if (isDryRun) return;
    if (!isPublished(id, integrity)) run(repositoryRoot, "npm", "publish", tarball);
    run(repositoryRoot, "git", "push", "origin", `HEAD:refs/tags/v${version}`);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

const { values } = parseArgs({ options: { "dry-run": { type: "boolean" } } });
const state: ReleaseState = {
  isDryRun: values["dry-run"] === true,
  version: (JSON.parse(read("package.json")) as { version: string }).version,
  listed: LISTED_RELEASES.at(-1)!,
  tags: run(repositoryRoot, "git", "tag").split("\n"),
  changelog: read("CHANGELOG.md"),
  findings: readFindings().length,
  isClean: run(repositoryRoot, "git", "status", "--porcelain") === "",
};
const step = releaseStep(state);
if (step.kind === "release") release(state.version, state.isDryRun);
console.log(step.text);
if (step.kind === "refuse") process.exitCode = 1;
