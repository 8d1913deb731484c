import assert from "node:assert/strict";
import { test } from "node:test";
import { type ReleaseState, releaseStep, repositoryUrl } from "./release-plan.ts";

const ready: ReleaseState = {
  isDryRun: false,
  version: "1.1.0",
  listed: { version: "1.1.0" },
  tags: ["v1.0.0"],
  changelog: "# Changelog\n\n## 1.1.0\n\n## 1.0.0\n",
  isClean: true,
  findings: 0,
};
const kindOf = (change: Partial<ReleaseState>) => releaseStep({ ...ready, ...change }).kind;

test("a version is released once, when it is added to the list", () => {
  assert.equal(kindOf({}), "release");
  assert.equal(kindOf({ tags: ["v1.1.0"] }), "skip");
  assert.equal(kindOf({ listed: { version: "1.0.0" } }), "skip");
  assert.equal(kindOf({ listed: { version: "0.9.0", commit: "abc1234" } }), "skip");
});

test("a release needs the same version, a changelog and a clean checkout", () => {
  assert.equal(kindOf({ listed: { version: "1.2.0" } }), "refuse");
  assert.equal(kindOf({ changelog: "## 1.1.0-rc\n" }), "refuse");
  assert.equal(kindOf({ isClean: false }), "refuse");
});

test("an open finding of a search blocks a release, and its dry run", () => {
  assert.equal(kindOf({ findings: 1 }), "refuse");
  assert.equal(kindOf({ findings: 1, isDryRun: true }), "refuse");
});

test("a dry run tries a version that is not listed yet", () => {
  assert.equal(kindOf({ isDryRun: true, listed: { version: "1.0.0" }, isClean: false }), "release");
});

test("the package names the repository of the workflow that publishes it", () => {
  const env = { GITHUB_SERVER_URL: "https://example.com", GITHUB_REPOSITORY: "owner/name" };
  assert.equal(repositoryUrl(env), "git+https://example.com/owner/name.git");
  assert.equal(repositoryUrl({}), null);
});
