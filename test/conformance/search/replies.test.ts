import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { startZeroHop } from "../../support/servers.ts";
import { RECORDING, transcriptOf } from "./transcript.ts";

test("search replies as recorded from Redis", async (t) => {
  const server = await startZeroHop({ threads: 1 });
  t.after(() => server.stop());
  const ours = await transcriptOf(await server.connect());
  const theirs = readFileSync(RECORDING, "utf8").trimEnd().split("\n");
  assert.equal(ours.length, theirs.length);
  const differences = ours.flatMap((line, i) =>
    line === theirs[i] ? [] : `\nours  ${line}\nRedis ${theirs[i]}`,
  );
  assert.equal(differences.length, 0, differences.join(""));
});
