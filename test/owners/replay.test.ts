import assert from "node:assert/strict";
import { test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { startOwners } from "../support/owners.ts";
import { show } from "../support/resp-parser.ts";

test("a replay is not held to the rules of an owner's port", needsOurs(), async (t) => {
  const options = { appendonly: "yes", "enable-debug-command": "yes", threads: 1 };
  const owners = await startOwners(2, options);
  t.after(() => owners.server.end("SIGKILL"));
  const [plain, owner] = [await owners.server.connect(), await owners.connect(0)];
  for (const line of ["SET a 1", "MOVE a 2", "SWAPDB 1 2"]) await plain.call(...line.split(" "));
  assert.equal(show((await owner.call("DEBUG", "LOADAOF")).reply), "+OK");
  await plain.call("SELECT", 1);
  assert.equal(show((await plain.call("GET", "a")).reply), '$"1"');
});
