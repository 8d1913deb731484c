/**
 * Finds the executable under test. It is built when it is missing or older than the sources; test
 * files that run at the same time agree on one builder by a lock folder. The build leaves a bundle
 * alone that would not change, so its age says nothing: a stamp file has the time of the build.
 */

import { cpSync, mkdirSync, readdirSync, rmdirSync, statSync } from "node:fs";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { spawnSync } from "cross-spawn";
import { stampPath, writeStamp } from "../../scripts/build-stamp.ts";
import { VERSION } from "../../src/version.ts";
import { repositoryRoot } from "./environment.ts";

const BUILD_LIMIT_MS = 240_000;
const BUILD: readonly string[] = ["run", "--silent", "build"];
const PACKED: readonly string[] = ["src", "docs", "deploy", "README.md", "package.json"];

let checked: string | undefined;

export async function executable(): Promise<string> {
  const given = process.env["ZEROHOP_TEST_MAIN"];
  if (given !== undefined) return given;
  checked ??= await upToDateBundle();
  return checked;
}

/** Runs something for which another bundle is the executable under test. */
export async function withExecutable(main: string, run: () => Promise<void>): Promise<void> {
  const before = process.env["ZEROHOP_TEST_MAIN"];
  process.env["ZEROHOP_TEST_MAIN"] = main;
  try {
    await run();
  } finally {
    if (before === undefined) delete process.env["ZEROHOP_TEST_MAIN"];
    else process.env["ZEROHOP_TEST_MAIN"] = before;
  }
}

/** Copies the package under test, without its code cache. Returns the copy's executable. */
export async function copyPackage(folder: string): Promise<string> {
  const dist = path.join(folder, "dist");
  const filter = (file: string): boolean => ![".cache", "types"].includes(path.basename(file));
  cpSync(path.dirname(await executable()), dist, { recursive: true, filter });
  cpSync(path.join(repositoryRoot, "package.json"), path.join(folder, "package.json"));
  return path.join(dist, "main.js");
}

/** All that is published, the declarations included. */
export async function wholePackage(): Promise<void> {
  await upToDate("dist/types/entries/index.d.ts", "package", BUILD);
}

/** The path of the package's tarball, which is packed once for all tests. */
export async function packedTarball(): Promise<string> {
  await wholePackage();
  const pack = ["pack", "--silent", "--ignore-scripts", "--pack-destination", "build"];
  return upToDate(`build/zerohop-${VERSION}.tgz`, "tarball", pack, PACKED);
}

export async function upToDateBundle(): Promise<string> {
  return upToDate("dist/main.js", "bundles", [...BUILD, "--", "--bundles"]);
}

/** Makes sure that a file of the build is newer than the sources, and returns where it is. */
async function upToDate(
  file: string,
  kind: string,
  words: readonly string[],
  sources: readonly string[] = ["src"],
): Promise<string> {
  const made = path.join(repositoryRoot, file);
  const stamp = stampPath(repositoryRoot, kind);
  const lock = path.join(repositoryRoot, "build", ".test-build-lock");
  mkdirSync(path.dirname(lock), { recursive: true });
  const deadline = Date.now() + BUILD_LIMIT_MS;
  while (isStale(made, stamp, sources)) {
    if (tryLock(lock)) {
      try {
        if (isStale(made, stamp, sources)) build(kind, words);
      } finally {
        rmdirSync(lock);
      }
      return made;
    }
    if (Date.now() > deadline) throw new Error(`${lock} is held: remove it if no build is running`);
    await delay(100);
  }
  return made;
}

function build(kind: string, words: readonly string[]): void {
  const startedAt = new Date();
  const { error, status, stderr, stdout } = spawnSync("npm", words, { cwd: repositoryRoot });
  if (status !== 0)
    throw new Error(`npm ${words.join(" ")} failed:\n${stdout}\n${stderr}`, { cause: error });
  writeStamp(repositoryRoot, kind, startedAt);
}

function tryLock(lock: string): boolean {
  try {
    mkdirSync(lock);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  }
}

function isStale(made: string, stamp: string, sources: readonly string[]): boolean {
  const built = modifiedMs(stamp);
  if (modifiedMs(made) === undefined) return true;
  return (
    built === undefined ||
    sources.some((one) => built < newestSource(path.join(repositoryRoot, one)))
  );
}

function newestSource(source: string): number {
  if (statSync(source).isFile()) return modifiedMs(source)!;
  let newest = 0;
  for (const entry of readdirSync(source, { withFileTypes: true, recursive: true })) {
    if (!entry.isFile() || entry.name.endsWith(".test.ts")) continue;
    newest = Math.max(newest, modifiedMs(path.join(entry.parentPath, entry.name)) ?? 0);
  }
  return newest;
}

function modifiedMs(file: string): number | undefined {
  return statSync(file, { throwIfNoEntry: false })?.mtimeMs;
}
