/** A job is one process of node:test in one setting: a test file, a part of one, or several. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { SAMPLES } from "../../sim/worlds/samples.ts";
import { pagesOfKit, pagesWithCode } from "../../test/docs/pages.ts";
import { distinctReleasedPages } from "../../test/docs/released-pages.ts";
import { repositoryRoot } from "../../test/support/environment.ts";
import { RELEASES_WITH_CLUSTERS } from "../../test/support/releases.ts";
import { filesBelow } from "../files.ts";
import { SETTINGS, type SettingName } from "./settings.ts";

export type Job = {
  /** Unique, and the key of its recorded duration. */
  readonly name: string;
  /** For several files, their folder. */
  readonly file: string;
  readonly files: readonly string[];
  /** Empty for the whole file. The test reads it through `ownParts`. */
  readonly part: string;
  readonly setting: SettingName;
  /** Whether the file is among those of a bare `npm test`. */
  readonly isQuick: boolean;
};

const FOLDERS: readonly string[] = ["test", "src", "sim", "bench", "scripts"];

const PARTS: Readonly<Record<string, () => readonly string[]>> = {
  "sim/worlds/fresh-seeds.test.ts": () => Object.keys(SAMPLES),
  "sim/worlds/worlds.test.ts": () => Object.keys(SAMPLES),
  "test/docs/blocks.test.ts": pagesWithCode,
  "test/docs/busy-thread.test.ts": pagesOfKit,
  "test/docs/releases.test.ts": distinctReleasedPages,
  "test/upgrade/rolling.test.ts": () => RELEASES_WITH_CLUSTERS,
};

/** The list comes from the sources, so the compiled form of a deleted test never runs. */
export function testFiles(): string[] {
  const files = FOLDERS.flatMap((folder) => filesBelow(repositoryRoot, folder));
  return files.filter((file) => file.endsWith(".test.ts"));
}

function sourceOf(file: string): string {
  return readFileSync(join(repositoryRoot, file), "utf8");
}

/** Smoke tests, and the unit tests that neither start a server nor run on random input. */
export function isQuick(file: string): boolean {
  if (file.endsWith("/smoke.test.ts")) return true;
  if (!file.startsWith("src/")) return false;
  return !/support\/(?:servers|random)\.ts"|"fast-check"/.test(sourceOf(file));
}

/** Tests that watch a module being loaded. */
function needsOwnProcess(file: string): boolean {
  return /await import\(|moduleLoadList/.test(sourceOf(file));
}

export function startsWithAny(path: string, prefixes: readonly string[]): boolean {
  return prefixes.some((prefix) => path.startsWith(prefix));
}

function jobOf(file: string, files: readonly string[], part: string, setting: SettingName): Job {
  const name = [file, part && `[${part}]`, setting !== "default" && `(${setting})`]
    .filter(Boolean)
    .join(" ");
  return { name, file, files, part, setting, isQuick: files.every(isQuick) };
}

/** The quick tests of a layer share a process, since loading the engine is most of their time. */
export function jobsOf(files: readonly string[], setting: SettingName): Job[] {
  const groups = new Map<string, string[]>();
  for (const file of files) {
    const layer = /^src\/[^/]+\//.exec(file)?.[0];
    const key = layer !== undefined && isQuick(file) && !needsOwnProcess(file) ? layer : file;
    groups.set(key, [...(groups.get(key) ?? []), file]);
  }
  return [...groups].flatMap(([key, own]) =>
    (PARTS[key]?.() ?? [""]).map((part) =>
      jobOf(own.length > 1 ? key : own[0]!, own, part, setting),
    ),
  );
}

/** Every file in every setting that names it. */
export function allJobs(isNightly: boolean = false): Job[] {
  const files = testFiles();
  return (Object.keys(SETTINGS) as SettingName[]).flatMap((setting) => {
    const { paths, except = [], hasQuickSet = false, isOnlyNightly = false } = SETTINGS[setting];
    if (isOnlyNightly && !isNightly) return [];
    for (const path of [...paths, ...except])
      if (!files.some((file) => file.startsWith(path))) throw new Error(`no test is at ${path}`);
    const own = files
      .filter((file) => startsWithAny(file, paths) || (hasQuickSet && isQuick(file)))
      .filter((file) => !startsWithAny(file, except));
    return jobsOf(own, setting);
  });
}
