/** The README only repeats figures. Each stands in the section of the manual that it links to. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../support/environment.ts";

function sectionsOf(page: string): Map<string, string> {
  const sections = readFileSync(path.join(repositoryRoot, page), "utf8").split(/^## /m);
  const anchorOf = (text: string): string =>
    text.split("\n", 1)[0]!.toLowerCase().replaceAll("'", "").replaceAll(" ", "-");
  return new Map(sections.map((text) => [anchorOf(text), text]));
}

test("each figure of the README is that of the performance page", () => {
  const sections = sectionsOf("docs/performance.md");
  const table = sectionsOf("README.md").get("figures-and-limits")!;
  const rows = [...table.matchAll(/^\| (.+) \| ([\d.]+).* \| ([\d.]+).* \|$/gm)];
  assert.ok(rows.length >= 10);
  let anchor = "";
  for (const [, label, ours, theirs] of rows) {
    // A row without a link continues the one above.
    anchor = /performance\.md#([\w-]+)/.exec(label!)?.[1] ?? anchor;
    // In a row of ratios, Redis has 1.
    const wanted = theirs === "1" ? [ours!] : [ours!, theirs!];
    const isThere = (line: string): boolean =>
      wanted.every((figure) => line.match(/\d+(?:\.\d+)?/g)?.includes(figure));
    assert.ok(sections.get(anchor)?.split("\n").some(isThere), `${label}: ${wanted}`);
  }
});
