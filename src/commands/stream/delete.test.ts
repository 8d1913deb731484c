import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordedStore } from "../test-recorder.ts";

/** Entries 1 to 4. The group g has 1 to 3 pending, and h has read them and has 1 pending. */
function stream(): (line: string) => [reply: string, journal: string] {
  const t = new RecordedStore();
  const run = (line: string): [string, string] => {
    const reply = t
      .call(...line.split(" "))
      .trim()
      .replaceAll("\r\n", " ");
    t.check();
    return [
      reply,
      t
        .takeTold()
        .map((words) => words.join(" "))
        .join(", "),
    ];
  };
  for (let i = 1; i <= 4; i++) run(`XADD s ${i} a b`);
  for (const group of ["g", "h"]) {
    run(`XGROUP CREATE s ${group} 0`);
    run(`XREADGROUP GROUP ${group} c COUNT 3 STREAMS s >`);
  }
  run("XACK s h 2 3");
  return run;
}

test("XDELEX by policy", () => {
  const run = stream();
  assert.deepEqual(run("XDELEX s ACKED IDS 2 3 4"), ["*2 :2 :2", ""]);
  assert.deepEqual(run("XDELEX s IDS 2 3 9"), ["*2 :1 :-1", "XDEL s 3-0"]);
  assert.deepEqual(run("XDELEX s DELREF IDS 1 2"), ["*1 :1", "XACK s g 2-0, XDEL s 2-0"]);
  assert.match(run("XDELEX s IDS 2 1 x")[0], /^-ERR Invalid stream ID/);
  assert.match(run("XDELEX s IDS 3 1 2")[0], /^-ERR The `numids`/);
  assert.equal(run("XLEN s")[0], ":2");
});

test("XACKDEL deletes only what was pending in its group", () => {
  assert.deepEqual(stream()("XACKDEL s g ACKED IDS 3 1 2 4"), [
    "*3 :2 :1 :-1",
    "XACK s g 1-0, XACK s g 2-0, XDEL s 2-0",
  ]);
});

test("trimming with ACKED passes over what a group needs", () => {
  const run = stream();
  run("XACK s g 1 2");
  assert.deepEqual(run("XTRIM s MAXLEN 0 ACKED"), [":1", "XDEL s 2-0, XTRIM s MAXLEN = 3"]);
  assert.equal(run("XADD s DELREF MAXLEN 1 5 a b")[0], "$3 5-0");
  assert.match(run("XPENDING s g")[0], /^\*4 :0 /);
});
