import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { expectMark } from "../sim/stories/expect-mark.ts";
import * as counters from "../src/base/mark.ts";
import { upToDateBundle } from "../test/support/build.ts";
import { repositoryRoot } from "../test/support/environment.ts";
import { filesBelow } from "./files.ts";
import { checkMarks, marksOf, withoutMarks } from "./marks.ts";

const sourceOf = (...lines: string[]): string =>
  ['import { mark } from "../base/mark.ts";', ...lines].join("\n");

test("a mark goes with its condition, and the next statement stays unconditional", () => {
  const lines = [
    'if (a(b)) mark("x");',
    "if (c)",
    '  mark("y");',
    "for (;;)",
    '  mark("z");',
    "d();",
  ];
  assert.equal(withoutMarks(sourceOf(...lines)), "\n;\n;\nfor (;;)\n;\nd();");
  assert.throws(() => withoutMarks(sourceOf('a && mark("x");')), /write a mark as/);
  assert.throws(() => withoutMarks(sourceOf("mark(name);")), /write a mark as/);
});

test("a mark that no story expects is reported, and so is a name that is used twice", () => {
  const sources = new Map([
    ["src/a.ts", sourceOf('mark("x");', 'mark("y");', 'mark("x");')],
    ["sim/stories/a.test.ts", 'expectMark(t, "x");'],
    ["sim/stories/helper.ts", 'expectMark(t, "y");'],
  ]);
  assert.deepEqual(checkMarks(sources), [
    'src/a.ts:3: no story expects "y": call expectMark',
    'src/a.ts:4: another mark is named "x": rename one',
  ]);
});

test("a story fails unless it reaches the mark after it has begun to expect it", () => {
  const hooks: (() => void)[] = [];
  counters.mark("example");
  expectMark({ after: (hook) => void hooks.push(hook as () => void) }, "example");
  assert.throws(hooks[0]!, /has not reached "example"/);
  counters.mark("example");
  hooks[0]!();
});

test("no bundle has a mark", async () => {
  const dist = dirname(await upToDateBundle());
  const paths = filesBelow(repositoryRoot, "src").filter((path) => path.endsWith(".ts"));
  const read = (path: string): string => readFileSync(join(repositoryRoot, path), "utf8");
  const names = marksOf(new Map(paths.map((path) => [path, read(path)]))).map(([name]) => name);
  assert(names.length > 0);
  const bundles = readdirSync(dist).filter((name) => /\.c?js$/.test(name));
  assert(bundles.includes("engine.cjs"));
  for (const path of bundles) {
    const text = readFileSync(join(dist, path), "utf8");
    for (const name of [...names, "timesMarked"]) assert(!text.includes(name), `${path}: ${name}`);
  }
});
