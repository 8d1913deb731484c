import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { repositoryRoot } from "../test/support/environment.ts";
import * as differences from "./generate-differences-docs.ts";
import * as errors from "./generate-errors-docs.ts";
import * as options from "./generate-options-docs.ts";
import * as otherNames from "./generate-other-names-docs.ts";
import * as tool from "./generate-tool-docs.ts";

for (const { PAGE, render } of [differences, errors, options, otherNames, tool]) {
  test(`${PAGE} is what its source says`, () => {
    assert.equal(readFileSync(`${repositoryRoot}/${PAGE}`, "utf8"), render());
  });
}
