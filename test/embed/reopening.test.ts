import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { executable } from "../support/build.ts";
import { runProgram } from "../support/servers.ts";

/** In a process of its own, since the stores stay reachable under the test runner. */
const PROGRAM = `const { open } = require(process.argv[1]);
  async function sizesOf(cycles) {
    const sizes = [];
    for (let n = 0; n < cycles; n++) {
      await open().close();
      sizes.push(process.memoryUsage().arrayBuffers);
    }
    return sizes;
  }
  sizesOf(160).then((sizes) => {
    const oneStore = Math.max(...sizes.slice(1).map((size, n) => size - sizes[n]));
    console.log(String(Math.max(...sizes) / oneStore));
  });`;

test("closed stores are released although the event loop never turns", async () => {
  const entry = path.join(path.dirname(await executable()), "index.cjs");
  const { stderr, stdout } = await runProgram(process.execPath, ["-e", PROGRAM, entry]);
  // The peak, in stores. Every 16th causes a collection, which frees them in the background.
  assert.ok(Number.parseFloat(stdout) < 20, stdout + stderr);
});
