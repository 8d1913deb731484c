import assert from "node:assert/strict";
import { test } from "node:test";
import { COMMANDS } from "../../commands/all.ts";
import { TestStore } from "../../commands/test-store.ts";
import { writeFinalSize } from "../../rdb/final-size.ts";
import { payloadOf } from "../../rdb/payload.ts";
import { RdbWriter } from "../../rdb/writer.ts";

const SET = 2;

/** Restores a set of so many numbers, checks it, and returns its bytes. */
function restored(members: number, appendix: (to: RdbWriter) => void): number {
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  const to = new RdbWriter();
  to.count(members);
  for (let n = 0; n < members; n++) to.integer(0, n);
  appendix(to);
  assert.equal(
    t.call("RESTORE", "k", "0", payloadOf(SET, to.bytes.slice(0, to.length))),
    "+OK\r\n",
  );
  t.check();
  const bytes = Number(t.call("MEMORY", "USAGE", "k").slice(1));
  assert.match(t.call("SRANDMEMBER", "k"), /^\$\d/);
  const all = Array.from({ length: members }, (_, n) => String(n));
  assert.equal(t.call("SREM", "k", ...all), `:${members}\r\n`);
  t.check();
  return bytes;
}

test("a final size makes room for the elements to come, within a limit", () => {
  assert.ok(restored(1000, (to) => writeFinalSize(to, 100_000)) > 5 * 100_000);
  assert.ok(restored(1000, (to) => writeFinalSize(to, 2 ** 50)) < 12e6);
});

test("a small value, a smaller size and any other appendix change nothing", () => {
  const small = restored(10, () => {});
  assert.equal(
    restored(10, (to) => writeFinalSize(to, 100_000)),
    small,
  );
  const others: ((to: RdbWriter) => void)[] = [
    (to) => writeFinalSize(to, 1),
    (to) => to.count(100_000),
    (to) => {
      writeFinalSize(to, 100_000);
      to.byte(0);
    },
    (to) => {
      writeFinalSize(to, 100_000);
      to.length--;
    },
  ];
  for (const appendix of others) assert.ok(restored(1000, appendix) < 50_000);
});
