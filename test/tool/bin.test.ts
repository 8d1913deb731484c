/** The executable by itself, without the bundles that it loads. */
import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { test } from "node:test";
import { executable } from "../support/build.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram } from "../support/servers.ts";

test("help and version load nothing, and an old Node gets one line", async (t) => {
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  copyFileSync(await executable(), `${folder}/main.mjs`);
  const node = (...words: string[]) => runProgram(process.execPath, words, { folder });
  assert.match((await node("main.mjs", "--help")).stdout, /zerohop console \[ADDRESS\]/);
  assert.match((await node("main.mjs", "-v")).stdout, /^ZeroHop server v=/);
  const older = "Object.defineProperty(process.versions, 'node', { value: '26.9.1' })";
  const old = await node("-e", `${older}; import('./main.mjs')`);
  assert.deepEqual(
    [old.code, old.stderr],
    [1, `zerohop needs Node 26.15 or later; this is ${process.version}\n`],
  );
  for (const runtime of ["bun", "deno"]) {
    const other = `${older}; process.versions.${runtime} = "1"; process.argv.push("", "-v")`;
    assert.match((await node("-e", `${other}; import('./main.mjs')`)).stdout, /^ZeroHop server/);
  }
});
