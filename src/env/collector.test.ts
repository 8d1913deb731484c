import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

const SYSTEM = new URL(import.meta.url.replace("collector.test", "system"));
const PROGRAM = `
  import { cachedDataVersionTag } from "node:v8";
  import { runInNewContext } from "node:vm";
  const { collectGarbage } = await import(${JSON.stringify(SYSTEM)});
  const [tag, garbage] = [cachedDataVersionTag(), new WeakRef({})];
  await new Promise(setImmediate);
  collectGarbage();
  console.log(runInNewContext("typeof gc"), tag === cachedDataVersionTag(), garbage.deref());
`;

for (const [flags, type] of [
  [[], "undefined"],
  [["--expose-gc"], "function"],
] as const) {
  test(`a collection leaves V8's flags as they were: gc stays ${type}`, () => {
    const words = [...flags, "--input-type=module", "--eval", PROGRAM];
    const options = { encoding: "utf8", env: { ...process.env, NODE_OPTIONS: "" } } as const;
    assert.equal(execFileSync(process.execPath, words, options).trim(), `${type} true undefined`);
  });
}
