import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { show } from "../../support/resp-parser.ts";
import { startZeroHop } from "../../support/servers.ts";
import {
  answered,
  KEYS,
  PAYLOADS,
  payloadsOf,
  READS,
  RECORDING,
  transcriptOf,
} from "./transcript.ts";

const recorded = readFileSync(RECORDING, "utf8").trimEnd().split("\n");

test("filters and sketches answer and dump as recorded from Redis", async (t) => {
  const server = await startZeroHop({ threads: 1 });
  t.after(() => server.stop());
  const client = await server.connect();
  const ours = await transcriptOf(client);
  const differences = ours.flatMap((line, i) =>
    line === recorded[i] ? [] : `\nours  ${line}\nRedis ${recorded[i]}`,
  );
  assert.equal(differences.length, 0, differences.join(""));
  assert.equal(ours.length, recorded.length);

  const own = await payloadsOf(client);
  const theirs: string[] = JSON.parse(readFileSync(PAYLOADS, "utf8"));
  await client.call("FLUSHALL");
  for (const [n, key] of KEYS.entries()) {
    const { reply } = await client.call("RESTORE", key, 0, Buffer.from(theirs[n]!, "base64"));
    assert.equal(show(reply), "+OK", key);
  }
  for (const [n, line] of READS.entries())
    assert.equal(await answered(client, line), recorded.at(n - READS.length));
  // These have every bit where Redis has it.
  const loaded = await payloadsOf(client);
  for (const key of ["cf", "wide", "cms"])
    assert.deepEqual(own[KEYS.indexOf(key)], loaded[KEYS.indexOf(key)], key);
});
