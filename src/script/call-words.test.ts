import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Random } from "../base/random.ts";
import type { LuaValue } from "../lua/table.ts";
import { LuaTable } from "../lua/table.ts";
import { CallSite, CallWords } from "./call-words.ts";

const ANYWHERE = new CallSite([]);

function filled(words: CallWords, values: readonly LuaValue[], site = ANYWHERE): string[] {
  assert.equal(words.fill(values, site), undefined);
  return Array.from({ length: words.args.count }, (_, i) => words.args.text(i));
}

describe("CallWords", () => {
  it("makes arguments of strings and numbers", () => {
    const values = ["SET", "a\0\xff", "", 0, -0, 3, 1.5, 0.1, 1e15, 2 ** 53, 10000000000001, 1e-7];
    assert.deepEqual(filled(new CallWords(), values), [
      ...["SET", "a\0\xff", "", "0", "0", "3", "1.5", "0.1"],
      ...["1000000000000000", "9007199254740992", "10000000000001", "1e-7"],
    ]);
  });

  it("refuses other values, and none at all", () => {
    const words = new CallWords();
    const problem = "Lua redis lib command arguments must be strings or integers";
    for (const value of [undefined, true, new LuaTable()]) {
      assert.equal(words.fill(["GET", value], new CallSite([true, true])), problem);
    }
    assert.match(words.fill([], ANYWHERE) ?? "", /^Please specify at least one argument/);
  });

  it("never confuses the words, commands or keys that it remembers; seed 1", () => {
    const random = new Random(1);
    const [words, request] = [new CallWords(), new CallWords()];
    // Equal lengths and endings share an entry of the cache.
    const pool = [0, 1, 2, 3, 9, 124, 125, 126, 3000].flatMap((length) =>
      ["a", "b", "\xff"].flatMap((byte) => [byte.repeat(length), `${byte.repeat(length)}key`]),
    );
    const anyWord = (): string => pool[random.below(pool.length)]!;
    const sites = Array.from({ length: 8 }, () => {
      const constants = Array.from({ length: 4 }, () => (random.below(2) ? anyWord() : null));
      return { constants, site: new CallSite(constants.map((word) => word !== null)) };
    });
    let recalled = 0;
    for (let round = 0; round < 1000; round++) {
      const given = filled(request, [anyWord(), anyWord()]);
      assert.deepEqual([words.textOf(request.args, 0), words.textOf(request.args, 1)], given);
      const { constants, site } = sites[random.below(sites.length)]!;
      const values = [...constants.map((word) => word ?? anyWord()), ...given];
      assert.deepEqual(filled(words, values, site), values);
      const { args } = words;
      const place = pool.indexOf(values[1]!);
      assert.equal(args.named ?? values[0], values[0]);
      if (args.isPlaced) assert.deepEqual([args.slot[1], args.hash[1]], [place, -place | 0]);
      recalled += Number(args.isPlaced);
      [args.named, args.isPlaced, args.slot[1], args.hash[1]] = [values[0], true, place, -place];
      words.remember(site);
      words.shrink();
    }
    assert.ok(recalled > 0);
  });

  it("grows for a large call and shrinks behind it", () => {
    const words = new CallWords();
    const values = Array.from({ length: 3000 }, (_, i) => `${i}`.repeat(20));
    assert.deepEqual(filled(words, values), values);
    assert.ok(words.args.buffer.length > 1 << 17);
    words.shrink();
    assert.equal(words.args.buffer.length, 32768);
    assert.deepEqual(filled(words, ["PING"]), ["PING"]);
  });
});
