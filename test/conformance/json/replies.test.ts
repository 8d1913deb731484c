/** The JSON commands against the recorded replies, documents, events and payloads of Redis. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { COMMANDS } from "../../../src/commands/all.ts";
import { OK, TestStore } from "../../../src/commands/test-store.ts";
import { DIFFERENCES } from "./differences.ts";
import { CASES, type Case, DUMPED } from "./inputs.ts";
import { type Dumped, type Observed, PAYLOADS, REPLIES, readLines } from "./recording.ts";

const t = new TestStore({ commands: COMMANDS, shards: 4 });

function observe({ call, setup }: Case): Observed {
  const begin = (proto: 2 | 3): void => {
    t.reply.proto = proto;
    for (const words of [["DEL", "k", "none"], ...setup]) t.call(...words);
    t.takeEvents();
  };
  begin(3);
  const resp3 = t.call(...call);
  begin(2);
  const before = t.call("JSON.GET", "k");
  const resp2 = t.call(...call);
  const after = t.call("JSON.GET", "k");
  return [call.join(" "), resp2, resp3, after === before ? null : after, t.takeEvents()];
}

/** Syntax errors of paths are in our own words, and Redis answers several paths in random order. */
function comparable([call, resp2, resp3, ...effects]: Observed): unknown[] {
  const replies = [resp2, resp3 ?? resp2].map((reply) =>
    reply
      .replace(/^(-Error occurred at position) .*/, "$1")
      .replace(/^\{("[$.].*)\}$/m, (_, members) =>
        members
          .split(/,(?="[$.])/)
          .sort()
          .join(),
      ),
  );
  return [call, ...replies, ...effects];
}

test("replies, documents and events are Redis's, except for the listed differences", () => {
  const recorded = readLines<Observed>(REPLIES);
  assert.equal(recorded.length, CASES.length);
  const unused = new Set(DIFFERENCES.keys());
  const unexplained: string[] = [];
  for (const [i, one] of CASES.entries()) {
    const ours = observe(one);
    if (isDeepStrictEqual(comparable(ours), comparable(recorded[i]!))) continue;
    const [call, reply, , after] = ours;
    if (DIFFERENCES.get(call) === (reply === OK ? after : reply)) unused.delete(call);
    else unexplained.push(`ours  ${JSON.stringify(ours)}\nRedis ${JSON.stringify(recorded[i])}`);
  }
  assert.ok(unexplained.length === 0, `\n${unexplained.join("\n")}`);
  assert.deepEqual([...unused], []);
  t.check();
});

test("the CBOR payloads of Redis 8.8 are restored to the text that it prints", () => {
  const recorded = readLines<Dumped>(PAYLOADS);
  assert.equal(recorded.length, DUMPED.length);
  for (const [payload, reply] of recorded) {
    assert.equal(t.call("RESTORE", "k", "0", atob(payload), "REPLACE"), OK, reply);
    assert.equal(t.call("JSON.GET", "k"), reply);
  }
});
