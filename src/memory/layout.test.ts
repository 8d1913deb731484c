import assert from "node:assert/strict";
import { test } from "node:test";
import * as layout from "./layout.ts";

for (const prefix of ["H_", "S_"]) {
  test(`no two ${prefix} names stand for one word`, () => {
    const names = new Map<unknown, string>();
    for (const [name, word] of Object.entries(layout)) {
      if (!name.startsWith(prefix)) continue;
      assert.equal(names.get(word), undefined, name);
      names.set(word, name);
    }
  });
}
