import assert from "node:assert/strict";
import { test } from "node:test";
import { needs } from "../support/environment.ts";
import { startReference } from "../support/servers.ts";
import { readCases, scriptFiles } from "./script-file.ts";
import { Shower, showByRedis } from "./show.ts";

for (const name of scriptFiles()) {
  test(`${name} gives the recorded answers`, () => {
    const shower = new Shower();
    const wrong: string[] = [];
    for (const { script, answer, line } of readCases(name)) {
      const ours = shower.show(script);
      if (ours !== answer) wrong.push(`${name}:${line}\n${script}\n  is ${ours}\n not ${answer}`);
    }
    assert.deepEqual(wrong, []);
  });
}

test("the recorded answers are those of Redis 8.8", needs("redis-8"), async () => {
  const server = await startReference();
  const client = await server.connect();
  const wrong: string[] = [];
  for (const name of scriptFiles()) {
    for (const { script, answer, line, isOurs } of readCases(name)) {
      const theirs = await showByRedis(client, script);
      // An answer that is marked as ours must differ, or the mark has lost its reason.
      if ((theirs === answer) === isOurs) wrong.push(`${name}:${line}\n${script}\n  ${theirs}`);
    }
  }
  await server.stop();
  assert.deepEqual(wrong, []);
});
