/** The earlier releases, which `releases.json` lists. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import path from "node:path";
import { VERSION } from "../../src/version.ts";
import { isCi, repositoryRoot } from "./environment.ts";

export type Release = { readonly version: string; readonly commit?: string };

export const LISTED_RELEASES: readonly Release[] = JSON.parse(
  readFileSync(path.join(repositoryRoot, "releases.json"), "utf8"),
) as readonly Release[];

/** The name of a release in git. Those before the first tag are listed with their commit. */
export function revisionOf(version: string): string {
  const release = LISTED_RELEASES.find((each) => each.version === version);
  assert.ok(release !== undefined, `releases.json does not list ${version}`);
  return release.commit ?? `v${version}`;
}

export const RELEASES: readonly string[] = LISTED_RELEASES.filter(
  ({ version }) => version !== VERSION,
).map(({ version }) => revisionOf(version));
/** The first release had no clusters. */
export const RELEASES_WITH_CLUSTERS: readonly string[] = RELEASES.slice(1);

function git(...words: string[]): string {
  return execFileSync("git", words, { cwd: repositoryRoot, encoding: "utf8" });
}

function hasHistory(): boolean {
  return spawnSync("git", ["cat-file", "-e", RELEASES[0]!], { cwd: repositoryRoot }).status === 0;
}

/** Options for a test that reads an earlier release. */
export function needsHistory(): { skip?: string } {
  return isCi || hasHistory() ? {} : { skip: "needs the whole git history" };
}

/** The README and the guides of each release that have code, as `release:path`. */
export function releasedPages(): string[] {
  if (needsHistory().skip !== undefined) return [];
  const found = git(
    "grep",
    "-lE",
    "^ *```(sh|js|ts)",
    ...RELEASES,
    "--",
    "README.md",
    "docs/guide",
  );
  return found.trim().split("\n");
}

export function releasedText(page: string): string {
  return git("show", page);
}

/** The version that the release of a page calls itself. */
export function statedVersion(page: string): string {
  const manifest = git("show", page.replace(/:.*/, ":package.json"));
  return (JSON.parse(manifest) as { version: string }).version;
}
