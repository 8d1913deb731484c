import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordedStore } from "../test-recorder.ts";

function store(): [RecordedStore, (line: string) => string] {
  const t = new RecordedStore();
  const run = (line: string): string => {
    const reply = t.call(...line.split(" "));
    t.check();
    return reply.trim().replaceAll("\r\n", " ");
  };
  return [t, run];
}

test("an idempotent ID lasts for its duration, and later adds free it", () => {
  const [t, run] = store();
  const first = run("XADD s IDMP p a * f 1");
  const usage = (): number => Number(run("MEMORY USAGE s").slice(1));
  for (let n = 0; n < 50; n++) run(`XADD s MAXLEN 1 IDMP p${n} a * f 1`);
  t.advance(100_000);
  assert.equal(run("XADD s IDMP p a * f 1"), first);
  t.advance(1000);
  assert.match(run("XINFO STREAM s"), /iids-tracked :0 /);
  assert.notEqual(run("XADD s IDMP p a * f 1"), first);
  const before = usage();
  for (let n = 0; n < 50; n++) run("XADD s MAXLEN 1 * f 1");
  assert.ok(usage() < before / 2, `${usage()} of ${before}`);
  run("DEL s");
});

test("in a log the primary has decided what is a duplicate", () => {
  const [t, run] = store();
  t.store.setApplying(true);
  for (const id of ["5-0", "*", "5-0", "6-0"]) run(`XADD s IDMP p a ${id} f 1`);
  assert.equal(run("XLEN s"), ":2");
  assert.match(run("XINFO STREAM s"), /iids-added :2 \$15 iids-duplicates :2 /);
});
