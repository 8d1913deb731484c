import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { repositoryRoot } from "../test/support/environment.ts";
import { FILE, render } from "./generate-arities.ts";

test("the arities match the signatures", () => {
  assert.equal(readFileSync(`${repositoryRoot}/${FILE}`, "utf8"), render(), "run npm run docs");
});
