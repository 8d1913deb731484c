/** The lab's command line, and its shorter experiments with small sizes. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { needsLong, needsPosix, repositoryRoot } from "../support/environment.ts";
import { runProgram } from "../support/servers.ts";
import { assertRows, besideRedis, NEEDED, rowsOf, runLab } from "./lab.ts";

test("routing: only the client that ignores the map is redirected", NEEDED, async () => {
  const ran = await besideRedis("routing");
  assertRows(ran, 3, 3, 2);
  for (const [, way, , , redirects] of rowsOf(ran, /^(ZeroHop|Redis \S+) {2}/))
    assert.equal(Number(redirects) > 0.3, /ignoring/.test(way!), `${way}: ${redirects}`);
});

test("slots: both products give the same replies", NEEDED, async () => {
  const steps = rowsOf(await besideRedis("slots"), /^[AB] {2}/);
  assert.ok(steps.length > 20);
  for (const [, command, ours, theirs] of steps) assert.equal(ours, theirs, command);
});

test("skew: each node leads in one column", NEEDED, async () => {
  const ran = await besideRedis("skew");
  assertRows(ran, 3, 3, 2);
  const rows = rowsOf(ran, / ZeroHop {2}/);
  const leaders = [4, 5, 6].map((column) => {
    const figures = rows.map((row) => Number(row[column]!.replaceAll(",", "")));
    return figures.indexOf(Math.max(...figures));
  });
  assert.deepEqual(leaders, [0, 1, 2]);
});

test("a wrong word is refused, with the names of the experiments", async () => {
  for (const word of ["move", "--entry", "--small=yes"]) {
    const { code, stderr } = await runLab([word]);
    assert.equal(code, 2);
    assert.match(stderr, /^lab: cannot use .*\n(.*\n)* {2}moves /);
  }
});

test("npm run lab needs only Node", { ...needsLong(), ...needsPosix("sh") }, async () => {
  const built = await runProgram("npm", ["run", "prelab"], { folder: repositoryRoot });
  assert.equal(built.code, 0, built.stderr);
  const ran = await runProgram(
    process.execPath,
    [join(repositoryRoot, "build/lab/main.js"), "--small"],
    { environment: { PATH: "", ZEROHOP_IO: "auto" }, limitMs: 600_000 },
  );
  assert.equal(ran.code, 0, ran.stdout + ran.stderr);
  assert.match(ran.stdout, /^Node v.*\nThere is no redis-server on the PATH/);
  assert.equal(ran.stdout.match(/^-+ {2}-/gm)?.length, 5);
});
