/** A job is one process of node:test in one setting: a test file, a part of one, or several. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { SAMPLES } from "../../sim/worlds/samples.ts";
import { pagesOfKit, pagesWithCode } from "../../test/docs/pages.ts";
import { releasedParts } from "../../test/docs/released-pages.ts";
import { repositoryRoot } from "../../test/support/environment.ts";
import { filesBelow } from "../files.ts";
import type { SettingName } from "./settings.ts";

export type Job = {
  /** Unique, and the key of its recorded duration. */
  readonly name: string;
  /** For several files, the name of their group, which starts with their folder. */
  readonly file: string;
  readonly files: readonly string[];
  /** Empty for the whole file. The test reads it through `ownParts`. */
  readonly part: string;
  readonly setting: SettingName;
};

const FOLDERS: readonly string[] = ["test", "src", "sim", "bench", "scripts"];

export const WORLDS_FILE = "sim/worlds/worlds.test.ts";

const PARTS: Readonly<Record<string, () => readonly string[]>> = {
  [WORLDS_FILE]: () => Object.keys(SAMPLES),
  "test/docs/blocks.test.ts": pagesWithCode,
  "test/docs/busy-thread.test.ts": pagesOfKit,
  "test/docs/releases.test.ts": releasedParts,
};

/** The list comes from the sources, so the compiled form of a deleted test never runs. */
export function testFiles(): string[] {
  const files = FOLDERS.flatMap((folder) => filesBelow(repositoryRoot, folder));
  return files.filter((file) => file.endsWith(".test.ts"));
}

export function sourceOf(file: string): string {
  return readFileSync(join(repositoryRoot, file), "utf8");
}

function startsServers(file: string): boolean {
  return /support\/servers\.ts"/.test(sourceOf(file));
}

/** Most of their cases are scripted, and the random ones are short. */
const QUICK_THOUGH_RANDOM: readonly string[] = [
  "src/keyspace/check/heap-check.test.ts",
  "src/quorum/election.test.ts",
  "src/server/threads/scaling/scaler.test.ts",
];

/** Smoke tests, and the unit tests that neither start a server nor run on random input. */
export function isQuick(file: string): boolean {
  if (file.endsWith("/smoke.test.ts") || QUICK_THOUGH_RANDOM.includes(file)) return true;
  if (!file.startsWith("src/") || startsServers(file)) return false;
  return !/support\/random\.ts"/.test(sourceOf(file));
}

/** Whether `ZEROHOP_TEST_SEED` changes what the file tries. */
export function isRandom(file: string): boolean {
  return /\b(?:testSeeds?|seeded|withSeed)\(/.test(sourceOf(file));
}

/** Whether `ZEROHOP_LONG` changes what the file runs. */
export function hasLongForm(file: string): boolean {
  return /^import \{[^}]*\b(?:isLong|needsLong)\b[^}]*\} from ".*\/environment\.ts"/m.test(
    sourceOf(file),
  );
}

export function startsWithAny(path: string, prefixes: readonly string[]): boolean {
  return prefixes.some((prefix) => path.startsWith(prefix));
}

/**
 * Loading and compiling the engine is most of the time of a unit test or a story, so those of a
 * folder share a process. A test that starts servers, or watches a module load, has its own.
 */
function groupOf(file: string): string {
  const folder = /^(?:src\/[^/]+|sim\/(?:stories|nodes|step)|scripts)\//.exec(file)?.[0];
  if (folder === undefined || startsServers(file)) return file;
  if (/await import\(|moduleLoadList/.test(sourceOf(file))) return file;
  // On a slow machine, one process would not get through all stories within a job's limit.
  if (folder === "sim/stories/") return `${folder} ${file < `${folder}p` ? "a-o" : "p-z"}`;
  return file.startsWith("src/") && !isQuick(file) ? `${folder} seeded` : folder;
}

function jobOf(file: string, files: readonly string[], part: string, setting: SettingName): Job {
  const name = [file, part && `[${part}]`, setting !== "default" && `(${setting})`]
    .filter(Boolean)
    .join(" ");
  return { name, file, files, part, setting };
}

export function jobsOf(files: readonly string[], setting: SettingName): Job[] {
  const groups = new Map<string, string[]>();
  for (const file of files) {
    // Long forms take gigabytes, which a shared process would keep.
    const key = setting === "long" ? file : groupOf(file);
    groups.set(key, [...(groups.get(key) ?? []), file]);
  }
  return [...groups].flatMap(([key, own]) =>
    (PARTS[key]?.() ?? [""]).map((part) =>
      jobOf(own.length > 1 ? key : own[0]!, own, part, setting),
    ),
  );
}
