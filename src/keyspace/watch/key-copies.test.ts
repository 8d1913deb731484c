import assert from "node:assert/strict";
import { test } from "node:test";
import { argsOf } from "../../base/test-args.ts";
import { KeyCopies } from "./key-copies.ts";

test("keys with one hash keep their own bytes, also after the request is overwritten", () => {
  const copies = new KeyCopies();
  const keys = ["a", "b", "a", "ab", "", "a"];
  const kept = keys.map((key) => {
    const args = argsOf("BLPOP", key);
    const copy = copies.of(args, 1);
    args.buffer.fill(0);
    return copy;
  });
  assert.deepEqual(
    kept.map((copy) => copy.text(1)),
    keys,
  );
});

test("a short key is copied once, and a long one is not retained", () => {
  const copies = new KeyCopies();
  const copy = (length: number) => copies.of(argsOf("BLPOP", "k".repeat(length)), 1);
  assert.equal(copy(128), copy(128));
  assert.notEqual(copy(129), copy(129));
});
