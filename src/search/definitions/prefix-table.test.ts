import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { PrefixTable } from "./prefix-table.ts";

test("the table lists each index that has a prefix of the key, once", () => {
  seeded(1, (random) => {
    const some = <T>(limit: number, make: () => T): T[] =>
      Array.from({ length: random.below(limit) }, make);
    const text = (limit: number): string =>
      some(limit, () => random.pick([..."\0ab\xff"])).join("");
    for (let round = 0; round < 100; round++) {
      const indexes = some(40, () => ({ definition: { prefixes: some(4, () => text(5)) } }));
      const table = new PrefixTable(indexes);
      for (const key of some(50, () => text(7))) {
        const found: number[] = [];
        for (let at = table.find(latin1Bytes(`a${key}b`), 1, 1 + key.length); at; at = at.parent)
          found.push(...at.indexes.map((index) => indexes.indexOf(index)));
        const wanted = indexes.flatMap(({ definition }, n) =>
          definition.prefixes.some((prefix) => key.startsWith(prefix)) ? [n] : [],
        );
        assert.deepEqual(
          found.sort((a, b) => a - b),
          wanted,
        );
      }
    }
  });
});
