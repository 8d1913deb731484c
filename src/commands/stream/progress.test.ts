import assert from "node:assert/strict";
import { test } from "node:test";
import { COMMANDS } from "../all.ts";
import { TestStore } from "../test-store.ts";

/** The group's lag after each step, on a stream of six entries of which it has read one. */
function lags(...steps: string[]): (number | null)[] {
  const t = new TestStore({ commands: COMMANDS });
  const run = (line: string): string => t.call(...line.split(" "));
  for (let i = 1; i <= 6; i++) run(`XADD s ${i} a b`);
  run("XGROUP CREATE s g 0");
  run("XREADGROUP GROUP g c COUNT 1 STREAMS s >");
  return steps.map((step) => {
    run(step);
    const lag = /lag\r\n:(-?\d+)/.exec(run("XINFO GROUPS s"))?.[1];
    return lag === undefined ? null : Number(lag);
  });
}

const READ = "XREADGROUP GROUP g c STREAMS s >";

test("lag does not count entries that were trimmed or deleted before they were read", () => {
  assert.deepEqual(lags("XTRIM s MAXLEN 2", READ, "XADD s 7 a b"), [2, 0, 1]);
  assert.deepEqual(lags("XDEL s 3", READ), [null, 0]);
  assert.deepEqual(lags("XTRIM s MAXLEN 0"), [0]);
});

test("a group has not read more entries than were added", () => {
  assert.deepEqual(lags("XGROUP SETID s g $ ENTRIESREAD 50", "XADD s 7 a b"), [0, 1]);
});
