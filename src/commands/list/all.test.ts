/**
 * Random list commands against arrays of strings: lists of all sizes, elements up to some over
 * 64 KiB, with every few allocations refused. After a refusal nothing has changed.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong } from "../../../test/support/environment.ts";
import { type Random, seeded } from "../../../test/support/random.ts";
import { OOM } from "../../protocol/errors.ts";
import { GENERIC_COMMANDS } from "../generic/all.ts";
import { freeGarbage } from "../generic/test-keys.ts";
import { error, integer, OK, TestStore } from "../test-store.ts";
import { LIST_COMMANDS } from "./all.ts";
import { ListModel } from "./test-model.ts";

const KEYS = ["a", "b", "c"];
const OUT_OF_MEMORY = error(OOM);

/** What the elements of a run are: few different ones, so that searches find some. */
const ELEMENTS: Record<string, (random: Random) => string> = {
  numbers: (random) => String(random.below(20) - 10),
  "short texts": (random) => "x".repeat(random.below(20)),
  "texts of all lengths": (random) => {
    const length = random.pick([0, 1, 62, 63, 64, 300, 500, 520, 700, 1500, 2100, 4095, 4096]);
    return random.pick(["x", "y"]).repeat(length);
  },
  "very long texts": (random) =>
    random.pick(["x", "y"]).repeat(random.pick([1, 30, 30, 30, 60_000, 65_536, 65_537, 70_000])),
};

function randomCommand(random: Random, element: () => string, isGrowing: boolean): string[] {
  const index = (): string => String(random.pick([0, 1, -1, -2, random.below(2000) - 1000]));
  const many = (limit: number): string[] =>
    Array.from({ length: 1 + random.below(limit) }, element);
  const key = random.pick(KEYS);
  if (random.chance(isGrowing ? 0.5 : 0.1)) {
    return [random.pick(["LPUSH", "RPUSH"]), key, ...many(random.pick([1, 1, 5, 60]))];
  }
  const side = (): string => random.pick(["LEFT", "RIGHT"]);
  return random.pick<() => string[]>([
    () => [random.pick(["LPOP", "RPOP"]), key],
    () => [random.pick(["LPOP", "RPOP"]), key, String(random.below(isGrowing ? 5 : 100))],
    () => ["LRANGE", key, index(), index()],
    () => ["LTRIM", key, String(random.below(isGrowing ? 3 : 50)), String(-1 - random.below(3))],
    () => ["LLEN", key],
    () => ["LINDEX", key, index()],
    () => ["LSET", key, index(), element()],
    () => ["LINSERT", key, random.pick(["BEFORE", "AFTER"]), element(), element()],
    () => ["LREM", key, String(random.below(7) - 3), element()],
    () => {
      const rank = String(random.pick([1, 2, -1, -2, -3]));
      const [count, most] = [String(random.below(4)), String(random.below(50))];
      return ["LPOS", key, element(), "RANK", rank, "COUNT", count, "MAXLEN", most];
    },
    () => ["LMOVE", key, random.pick(KEYS), side(), side()],
    () => ["LMOVE", key, random.pick(KEYS), side(), side()],
    () => ["RENAME", key, random.pick(KEYS)],
  ])();
}

function call(model: ListModel, words: readonly string[]): string {
  const [name = "", key = "", ...rest] = words;
  return model.call(name, key, ...rest);
}

/** Copies a list by COPY, or by way of a payload. */
function copy(random: Random, store: TestStore, model: ListModel): void {
  const [from = "", to = ""] = random.shuffled(KEYS);
  const list = model.lists.get(from);
  if (list === undefined) return;
  let reply = "";
  if (random.chance(0.5)) {
    reply = store.call("COPY", from, to, "REPLACE");
  } else {
    const payload = store.call("DUMP", from);
    const bytes = payload.slice(payload.indexOf("\n") + 1, -2);
    reply = store.call("RESTORE", to, "0", bytes, "REPLACE");
  }
  if (reply !== OUT_OF_MEMORY) {
    assert.ok(reply === OK || reply === integer(1), reply);
    model.lists.set(to, [...list]);
  }
}

function compare(store: TestStore, model: ListModel): void {
  for (const key of KEYS) {
    const all = ["LRANGE", key, "0", "-1"];
    assert.equal(store.call(...all), call(model, all));
  }
}

for (const [name, elementOf] of Object.entries(ELEMENTS)) {
  test(`lists do what arrays do: ${name}`, () => {
    seeded(71, (random) => {
      const store = new TestStore({ commands: [...LIST_COMMANDS, ...GENERIC_COMMANDS], shards: 4 });
      const element = (): string => elementOf(random);
      let model = new ListModel();
      let isGrowing = true;
      for (let n = 0; n < (isLong ? 100_000 : 3000); n++) {
        if (n % 300 === 0) {
          isGrowing = random.chance(0.7);
          store.heap.refuseEvery = random.chance(0.5) ? 0 : 2 + random.below(20);
          store.plainArguments = random.chance(0.3);
          store.store.thresholds.listSize = random.pick([-2, -2, -1, -5, 0, 1, 5, 100]);
        }
        const words = randomCommand(random, element, isGrowing);
        const changed = model.copy();
        const expected = call(changed, words);
        const reply = store.call(...words);
        if (reply !== OUT_OF_MEMORY) {
          assert.equal(reply, expected, words.join(" ").slice(0, 100));
          model = changed;
        } else {
          assert.ok(store.heap.refusals > 0);
        }
        if (random.chance(0.02)) copy(random, store, model);
        if (n % 50 > 0) continue;
        compare(store, model);
        freeGarbage(store.store);
        store.check();
      }
      for (const key of KEYS) store.call("DEL", key);
    });
  });
}
