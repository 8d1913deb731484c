/** The earlier releases, which `releases.json` lists. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import path from "node:path";
import { withBase } from "../../bench/gate-base.ts";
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

/** The release that today's build must upgrade from. A version is listed before it is tagged. */
export const LAST_RELEASE: string = LISTED_RELEASES.findLast(
  ({ commit, version }) => commit !== undefined || version !== VERSION,
)!.version;

const LAST_REVISION: string = revisionOf(LAST_RELEASE);

function git(...words: string[]): string {
  return execFileSync("git", words, { cwd: repositoryRoot, encoding: "utf8" });
}

function hasHistory(): boolean {
  return spawnSync("git", ["cat-file", "-e", LAST_REVISION], { cwd: repositoryRoot }).status === 0;
}

/** Options for a test that reads the last release. */
export function needsHistory(): { skip?: string } {
  return isCi || hasHistory() ? {} : { skip: "needs the whole git history" };
}

/** The pages of the last release's manual that have code. */
export function releasedPages(): string[] {
  if (needsHistory().skip !== undefined) return [];
  const found = git("grep", "-lE", "^ *```(sh|js|ts)", LAST_REVISION, "--", "README.md", "docs");
  return found.trim().replaceAll(`${LAST_REVISION}:`, "").split("\n");
}

export function releasedText(page: string): string {
  return git("show", `${LAST_REVISION}:${page}`);
}

export function withLastRelease<T>(use: (entry: string) => Promise<T>): Promise<T> {
  return withRelease(LAST_RELEASE, use);
}

/** Builds a release, and hands `use` its `dist/main.js`. */
export function withRelease<T>(version: string, use: (entry: string) => Promise<T>): Promise<T> {
  return withBase(repositoryRoot, revisionOf(version), (base) =>
    base.kind === "none" ? assert.fail(base.reason) : use(base.entry),
  );
}
