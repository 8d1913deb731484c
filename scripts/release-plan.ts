/** Decides whether a checkout is to be released. */
import type { Release } from "../test/support/releases.ts";
import { FINDINGS_PATH } from "./tests/findings.ts";

export type ReleaseState = {
  readonly isDryRun: boolean;
  /** Of package.json. */
  readonly version: string;
  /** The last entry of releases.json. */
  readonly listed: Release;
  readonly tags: readonly string[];
  readonly changelog: string;
  readonly isClean: boolean;
  /** Failing seeds of a search that nobody has explained. */
  readonly findings: number;
};

export type ReleaseStep = { readonly kind: "release" | "skip" | "refuse"; readonly text: string };

export function releaseStep(state: ReleaseState): ReleaseStep {
  const { changelog, findings, isClean, isDryRun, listed, tags, version } = state;
  const refuse = (text: string): ReleaseStep => ({ kind: "refuse", text });
  if (!isDryRun) {
    if (listed.commit !== undefined || tags.includes(`v${listed.version}`))
      return { kind: "skip", text: `${listed.version} is released already.` };
    if (listed.version !== version)
      return refuse(`releases.json ends with ${listed.version}, but package.json has ${version}.`);
    if (!isClean) return refuse("The checkout has changes that are not committed.");
  }
  if (findings > 0) return refuse(`Open findings in ${FINDINGS_PATH}: ${findings}.`);
  if (!changelog.split(/\r?\n/).includes(`## ${version}`))
    return refuse(`CHANGELOG.md has no section for ${version}.`);
  const text = isDryRun ? `${version} is ready to release.` : `${version} is published and tagged.`;
  return { kind: "release", text };
}

/** Trusted publishing needs the workflow's repository in package.json. Null outside a workflow. */
export function repositoryUrl(env: NodeJS.ProcessEnv): string | null {
  const { GITHUB_REPOSITORY: name, GITHUB_SERVER_URL: server } = env;
  return name && server ? `git+${server}/${name}.git` : null;
}
