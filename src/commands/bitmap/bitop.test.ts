import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import { latin1 } from "../../base/bytes.ts";
import { STRING_COMMANDS } from "../string/all.ts";
import { RecordedStore } from "../test-recorder.ts";
import { bulk, integer, TestStore } from "../test-store.ts";
import { BITMAP_COMMANDS } from "./all.ts";

const COMMANDS = [...STRING_COMMANDS, ...BITMAP_COMMANDS];
const OPERATIONS: Readonly<Record<string, (a: number, b: number, c: number) => number>> = {
  AND: (a, b, c) => a & b & c,
  OR: (a, b, c) => a | b | c,
  XOR: (a, b, c) => a ^ b ^ c,
  DIFF: (a, b, c) => a & ~(b | c),
  DIFF1: (a, b, c) => ~a & (b | c),
  ANDOR: (a, b, c) => a & (b | c),
  ONE: (a, b, c) => (a ^ b ^ c) & ~(a & b & c),
  NOT: (a) => ~a,
};

test("BITOP agrees with its definition for sources of unequal lengths, across blocks", () => {
  seeded(7, (random) => {
    const t = new TestStore({ commands: COMMANDS, shards: 1 });
    for (const lengths of [
      [13, 5, 0],
      [65_535, 65_537, 100],
      [140_001, 65_536, 131_075],
    ]) {
      const sources = lengths.map((length) => Uint8Array.from({ length }, () => random.below(256)));
      const [a, b, c] = sources as [Uint8Array, Uint8Array, Uint8Array];
      t.call("MSET", "a", a, "b", b, "c", c);
      for (const [name, operation] of Object.entries(OPERATIONS)) {
        const length = name === "NOT" ? a.length : Math.max(...lengths);
        const expected = new Uint8Array(length);
        for (let i = 0; i < length; i++) expected[i] = operation(a[i] ?? 0, b[i] ?? 0, c[i] ?? 0);
        const keys = name === "NOT" ? ["a"] : ["a", "b", "c"];
        assert.equal(t.call("BITOP", name, "to", ...keys), integer(length));
        assert.ok(t.call("GET", "to") === bulk(latin1(expected, 0, length)), `${name} ${lengths}`);
      }
    }
    t.check();
  });
});

test("a long result of a newer operation is propagated as older operations", () => {
  seeded(9, (random) => {
    const [primary, replica] = [new RecordedStore(), new TestStore({ commands: COMMANDS })];
    const values = [3, 140_001, 140_002].map((length) =>
      Uint8Array.from({ length }, () => random.below(256)),
    );
    const keys = ["a", "b", "c", "missing"];
    for (let round = 0; round < 200; round++) {
      const name = random.pick(["DIFF", "DIFF1", "ANDOR", "ONE"]);
      const to = random.pick(keys);
      const sources = Array.from({ length: random.between(2, 4) }, () => random.pick(keys));
      const call = ["BITOP", name, to, ...sources];
      for (const t of [primary, replica]) {
        t.call("MSET", "a", values[0]!, "b", values[1]!, "c", values[2]!);
        t.call("GETDEL", "missing");
      }
      primary.takeTold();
      if (primary.call(...call) === integer(0)) continue;
      const told = primary.takeTold();
      for (const words of told) {
        assert.match(words.slice(0, 2).join(" "), /^(SET |BITOP (AND|OR|XOR)$)/);
        replica.call(...words);
      }
      assert.ok(primary.call("MGET", ...keys) === replica.call("MGET", ...keys), call.join(" "));
      if (name !== "ONE" && to !== sources[0]) assert.ok(told.join().length < 200, call.join(" "));
    }
  });
});

test("BITCOUNT and BITPOS agree with a look at every bit", () => {
  seeded(8, (random) => {
    const t = new TestStore({ commands: COMMANDS, shards: 1 });
    for (const density of [0.0002, 0.5, 0.9998]) {
      const bits = Array.from({ length: 72_000 }, () => (random.chance(density) ? 1 : 0));
      const bytes = new Uint8Array(bits.length / 8);
      for (const [i, bit] of bits.entries()) bytes[i >> 3]! |= bit << (7 - (i & 7));
      t.call("SET", "k", bytes);
      for (let round = 0; round < 30; round++) {
        const from = random.below(bits.length);
        const to = from + random.below(bits.length - from);
        const part = bits.slice(from, to + 1);
        const range = [String(from), String(to), "BIT"];
        assert.equal(t.call("BITCOUNT", "k", ...range), integer(part.filter(Boolean).length));
        for (const bit of [0, 1] as const) {
          const at = part.indexOf(bit);
          assert.equal(
            t.call("BITPOS", "k", String(bit), ...range),
            integer(at < 0 ? -1 : from + at),
          );
        }
      }
    }
  });
});
