import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1Bytes } from "../base/bytes.ts";
import type { Roster } from "../config/roster.ts";
import type { Clock } from "../env/env.ts";
import { GroupMap } from "./group-map.ts";

test("every short key belongs to the scope whose prefix it has", () => {
  const letters = ["\0", "a", "b", "\xff"];
  const prefixes = ["", "b\xff", "aab", "\xff", "ab", "aa\0", "ba"];
  const keys = [""];
  for (const key of keys) if (key.length < 4) keys.push(...letters.map((one) => key + one));
  for (let count = 1; count <= prefixes.length; count++) {
    const some = prefixes.slice(0, count).sort();
    const roster = { groups: some.map((prefix) => ({ prefix })) } as unknown as Roster;
    const map = new GroupMap(roster, {} as Clock, {} as never);
    for (const key of keys) {
      const wanted = some.findLastIndex((prefix) => key.startsWith(prefix));
      assert.equal(map.groupOf(latin1Bytes(`a${key}ab`), 1, 1 + key.length), wanted, key);
    }
  }
});
