/** The examples of the last release's manual keep working, after the changelog's upgrade steps. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ownParts, repositoryRoot } from "../support/environment.ts";
import { LAST_RELEASE, needsHistory, releasedText } from "../support/releases.ts";
import { testPage } from "./page-tests.ts";
import { releasedBlocks, releasedParts, STEPS_PART } from "./released-pages.ts";
import { UPGRADE_STEPS } from "./upgrade-steps.ts";

for (const part of ownParts(releasedParts())) {
  if (part !== STEPS_PART) testPage(`${part} of ${LAST_RELEASE}`, releasedBlocks(part));
  else
    test("each upgrade step fits its page, and the changelog gives it", needsHistory(), () => {
      const changelog = readFileSync(join(repositoryRoot, "CHANGELOG.md"), "utf8");
      const end = changelog.indexOf(`\n## ${LAST_RELEASE}\n`);
      assert.notEqual(end, -1);
      for (const { change, from, page } of UPGRADE_STEPS) {
        assert.ok(releasedText(page).includes(from), `${page} does not have "${from}"`);
        assert.ok(changelog.slice(0, end).includes(change), `the changelog lacks "${change}"`);
      }
    });
}
