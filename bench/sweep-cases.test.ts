import assert from "node:assert/strict";
import { test } from "node:test";
import { serverCommands } from "../src/commands/all.ts";
import { FLAG_ADMIN, FLAG_MODULE } from "../src/commands/core/flags.ts";
import { CASES } from "./sweep-cases.ts";

/** These need other servers, change the connection for good, or serve operators only. */
const NOT_SWEPT =
  /^(?:[ps]?(?:un)?subscribe|migrate|restore-(?:asking|pieces|rename|strings)|trimslots|auth|quit|flushall|acl|config|latency|slowlog|commandlog|hotkeys|module|lolwut|repl|events)$/;

test("the sweep calls every command that applications use", () => {
  const called = new Set(CASES.flat().map(([name]) => name!.toLowerCase()));
  const missing = serverCommands()
    .top.filter(({ flagBits, spec }) => !(flagBits & FLAG_ADMIN) && spec.group !== "cluster")
    // The sweep's peer has no modules; their commands have rows of their own.
    .filter(({ flagBits }) => !(flagBits & FLAG_MODULE))
    .map(({ name }) => name)
    .filter((name) => !called.has(name) && !NOT_SWEPT.test(name));
  assert.deepEqual(missing, [], `add a call in bench/sweep-cases.ts for ${missing}`);
});
