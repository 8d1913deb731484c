import assert from "node:assert/strict";
import { test } from "node:test";
import { say } from "../replication/support.ts";
import { needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { start } from "./support.ts";

test("a log loads that was written under a higher proto-max-bulk-len", needsOurs(), async (t) => {
  const dir = temporaryFolder();
  const first = await start(dir, { appendonly: "yes", "proto-max-bulk-len": "600mb" });
  const writer = await first.connect();
  writer.timeoutMs = 60_000;
  assert.equal(await say(writer, "SETRANGE", "long", 540_000_000, "x"), ":540000001");
  assert.equal(await say(writer, "SETBIT", "long", 4_300_000_000, 1), ":0");
  await first.end("SIGKILL");
  const second = await start(dir, { appendonly: "yes" });
  t.after(() => second.stop().finally(() => removeFolder(dir)));
  const reader = await second.connect();
  assert.equal(await say(reader, "BITCOUNT", "long", 537_000_000, -1), ":5");
});
