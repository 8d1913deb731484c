import assert from "node:assert/strict";
import { test } from "node:test";
import { COMMANDS } from "../all.ts";
import { TestStore } from "../test-store.ts";

test("XREAD + finds nothing in a stream that never had an entry", () => {
  const t = new TestStore({ commands: COMMANDS });
  t.call("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM");
  assert.equal(t.call("XREAD", "STREAMS", "s", "+"), "*-1\r\n");
});
