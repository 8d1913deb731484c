/**
 * Sorted sets in both encodings against Maps: the same seeded commands with the thresholds at their
 * least, as Redis has them, at their most, and changing between commands; with allocations refused,
 * too.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Random, seeded } from "../../../test/support/random.ts";
import {
  itemsOf,
  parseReply,
  type Reply,
  textOf,
  textsOf,
} from "../../../test/support/resp-parser.ts";
import { formatDouble } from "../../base/double.ts";
import { checkHeap } from "../../keyspace/check/heap-check.ts";
import { defaultThresholds, type Thresholds } from "../../keyspace/values/thresholds.ts";
import { OOM } from "../../protocol/errors.ts";
import { COMMANDS } from "../all.ts";
import { freeGarbage } from "../generic/test-keys.ts";
import { error, integer, NIL, OK, TestStore } from "../test-store.ts";
import {
  betweenIndices,
  betweenNames,
  betweenScores,
  inOrder,
  limited,
  type Pair,
  type ScoreMap,
} from "./test-model.ts";

const KEYS = 5;
const NO_MEMORY = error(OOM);

const ODD_MEMBERS: readonly string[] = [
  ..."0 -1 127 128 -4096 32768 2147483648 9223372036854775807 9223372036854775808 -0 007".split(
    " ",
  ),
  ...["", "\0", "\xff", "a\0b"],
  ...[1, 63, 64, 65, 255, 256, 4095, 4096, 65_527, 65_536, 65_537].map((n) => "x".repeat(n)),
];
const ODD_SCORES: readonly number[] = [
  ...[Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, 5e-324, 0.1, -1e300, 3.0000000000000004],
  ...[2 ** 53, 2 ** 53 + 2, 2 ** 62, -(2 ** 62), 2 ** 63, 2 ** 64, -(2 ** 70), 4095, 4096, 32768],
];

function shown(pairs: readonly Pair[]): string[] {
  return pairs.flatMap(([name, score]) => {
    const text = name.length < 99 ? name : `${name.slice(0, 20)}... ${name.length}`;
    return [text, formatDouble(score)];
  });
}

type Weighed = { set: ScoreMap; weight: number };

/** `step` runs a random command and throws if the reply is not the model's. */
class SortedSetModel {
  readonly t: TestStore = new TestStore({ commands: COMMANDS, shards: 4 });
  private readonly sets: Map<string, ScoreMap> = new Map();
  private readonly random: Random;
  private readonly steps: readonly (() => void)[] = [
    ...Array.from({ length: 4 }, () => () => this.add()),
    () => this.increment(),
    () => this.remove(),
    () => this.removeRange(),
    () => this.ask(),
    () => this.range(),
    () => this.names(),
    () => this.pop(),
    () => this.copy(),
    () => this.combine(),
    () => this.combine(),
    () => this.store(),
    () => this.draw(),
    () => this.scan(),
    () => this.compare(this.key()),
  ];

  constructor(random: Random) {
    this.random = random;
  }

  step(): void {
    this.random.pick(this.steps)();
  }

  check(): void {
    const { store } = this.t;
    for (let i = 0; i < KEYS; i++) this.compare(`key:${i}`);
    assert.deepEqual(checkHeap(store.databases), []);
    freeGarbage(store);
    this.t.check();
  }

  private key(): string {
    return `key:${this.random.below(KEYS)}`;
  }

  private member(): string {
    const { random } = this;
    if (random.chance(0.05)) return random.pick(ODD_MEMBERS);
    return random.chance(0.5) ? String(random.below(300) - 100) : `member:${random.below(200)}`;
  }

  private score(): number {
    const { random } = this;
    if (random.chance(0.05)) return random.pick(ODD_SCORES);
    if (random.chance(0.2)) return random.below(1e6) / random.pick([3, 1000]);
    return random.below(20) - 10;
  }

  /** A few, or so many that a small set becomes a large one. */
  private pairs(): Pair[] {
    const { random } = this;
    const most = random.chance(0.05) ? 400 : 6;
    return Array.from({ length: 1 + random.below(most) }, () => [this.member(), this.score()]);
  }

  private setOf(key: string): ScoreMap {
    return new Map(this.sets.get(key));
  }

  private put(key: string, set: ScoreMap): void {
    if (set.size === 0) this.sets.delete(key);
    else this.sets.set(key, set);
  }

  private texts(...words: string[]): string[] {
    return textsOf(parseReply(Buffer.from(this.t.callBytes(...words))));
  }

  private actual(...words: string[]): string[] {
    const texts = this.texts(...words);
    return shown(
      Array.from({ length: texts.length / 2 }, (_, i): Pair => {
        const text = texts[2 * i + 1]!.replace("inf", "Infinity");
        return [texts[2 * i]!, Number(text)];
      }),
    );
  }

  private compare(key: string): void {
    const expected = this.setOf(key);
    assert.equal(this.t.call("ZCARD", key), integer(expected.size));
    assert.deepEqual(this.actual("ZRANGE", key, "0", "-1", "WITHSCORES"), shown(inOrder(expected)));
  }

  /** When memory runs out the members in front of the first that needed some are done. */
  private add(): void {
    const { random } = this;
    const key = this.key();
    const options = random.pick([[], [], [], ["NX"], ["XX"], ["GT"], ["LT"], ["XX", "GT"]]);
    const pairs = this.pairs();
    const set = this.setOf(key);
    const words = pairs.flatMap(([name, score]) => [formatDouble(score), name]);
    const reply = this.t.call("ZADD", key, ...options, "CH", ...words);
    const isFull = reply === NO_MEMORY;
    const actual = isFull ? this.actual("ZRANGE", key, "0", "-1", "WITHSCORES").join() : "";
    let changed = 0;
    for (const [name, score] of pairs) {
      if (isFull && shown(inOrder(set)).join() === actual) break;
      const old = set.get(name);
      if (old === undefined ? options.includes("XX") : options.includes("NX")) continue;
      if (old !== undefined && options.includes("GT") && score <= old) continue;
      if (old !== undefined && options.includes("LT") && score >= old) continue;
      if (old !== score) changed++;
      set.set(name, score);
    }
    this.put(key, set);
    if (!isFull) assert.equal(reply, integer(changed));
  }

  private increment(): void {
    const key = this.key();
    const name = this.member();
    const amount = this.score();
    const set = this.setOf(key);
    const score = (set.get(name) ?? 0) + amount;
    const reply = this.t.call("ZINCRBY", key, formatDouble(amount), name);
    if (reply === NO_MEMORY) return;
    if (Number.isNaN(score)) {
      assert.equal(reply, error("ERR resulting score is not a number (NaN)"));
      return;
    }
    assert.equal(reply.split("\r\n")[1], formatDouble(score));
    this.put(key, set.set(name, score));
  }

  private remove(): void {
    const key = this.key();
    const names = this.pairs().map(([name]) => name);
    const set = this.setOf(key);
    const removed = names.filter((name) => set.delete(name)).length;
    this.put(key, set);
    assert.equal(this.t.call("ZREM", key, ...names), integer(removed));
  }

  private drop(key: string, pairs: readonly Pair[]): void {
    const set = this.setOf(key);
    for (const [name] of pairs) set.delete(name);
    this.put(key, set);
  }

  private limit(): string {
    const { random } = this;
    const text = random.chance(0.1) ? random.pick(["-inf", "inf"]) : formatDouble(this.score());
    return random.chance(0.3) ? `(${text}` : text;
  }

  private index(): number {
    return this.random.below(40) - 15;
  }

  private removeRange(): void {
    const key = this.key();
    const pairs = inOrder(this.setOf(key));
    if (this.random.chance(0.5)) {
      const [first, last] = [this.index(), this.index()];
      const removed = betweenIndices(pairs, first, last);
      const reply = this.t.call("ZREMRANGEBYRANK", key, String(first), String(last));
      assert.equal(reply, integer(removed.length));
      this.drop(key, removed);
    } else {
      const min = this.limit();
      const max = this.random.chance(0.3) ? min.replace("(", "") : this.limit();
      const removed = betweenScores(pairs, min, max);
      assert.equal(this.t.call("ZREMRANGEBYSCORE", key, min, max), integer(removed.length));
      this.drop(key, removed);
    }
  }

  private ask(): void {
    const key = this.key();
    const name = this.member();
    const pairs = inOrder(this.setOf(key));
    const index = pairs.findIndex(([other]) => other === name);
    const score = index < 0 ? null : formatDouble(pairs[index]![1]);
    const scoreReply = score === null ? NIL : `$${score.length}\r\n${score}\r\n`;
    assert.equal(this.t.call("ZSCORE", key, name), scoreReply);
    assert.equal(this.t.call("ZMSCORE", key, name, name), `*2\r\n${scoreReply}${scoreReply}`);
    assert.equal(this.t.call("ZRANK", key, name), index < 0 ? NIL : integer(index));
    const down = pairs.length - 1 - index;
    assert.equal(this.t.call("ZREVRANK", key, name), index < 0 ? NIL : integer(down));
  }

  private range(): void {
    const { random } = this;
    const key = this.key();
    const isDown = random.chance(0.5);
    const pairs = inOrder(this.setOf(key));
    const turn = isDown ? ["REV"] : [];
    if (random.chance(0.5)) {
      const [first, last] = [this.index(), this.index()];
      const expected = betweenIndices(isDown ? pairs.toReversed() : pairs, first, last);
      const words = ["ZRANGE", key, String(first), String(last), ...turn, "WITHSCORES"];
      assert.deepEqual(this.actual(...words), shown(expected));
      return;
    }
    const [min, max] = [this.limit(), this.limit()];
    const between = betweenScores(pairs, min, max);
    assert.equal(this.t.call("ZCOUNT", key, min, max), integer(between.length));
    const [offset, count] = [random.below(6) - 1, random.below(9) - 1];
    const expected = limited(isDown ? between.toReversed() : between, offset, count);
    const bounds = isDown ? [max, min] : [min, max];
    const words = ["ZRANGE", key, ...bounds, "BYSCORE", ...turn, "WITHSCORES", "LIMIT"];
    assert.deepEqual(this.actual(...words, String(offset), String(count)), shown(expected));
  }

  /** Ranges by name, in a sorted set of its own with equal scores. */
  private names(): void {
    const { random, t } = this;
    const score = formatDouble(this.score());
    const set: ScoreMap = new Map(this.pairs().map(([name]) => [name, 0]));
    t.call("DEL", "names");
    const reply = t.call("ZADD", "names", ...[...set.keys()].flatMap((name) => [score, name]));
    if (reply === NO_MEMORY) return;
    const limit = (): string =>
      random.chance(0.2) ? random.pick(["-", "+"]) : random.pick(["[", "("]) + this.member();
    const [min, max] = [limit(), limit()];
    const expected = betweenNames(inOrder(set), min, max).map(([name]) => name);
    assert.equal(t.call("ZLEXCOUNT", "names", min, max), integer(expected.length));
    assert.deepEqual(this.texts("ZRANGEBYLEX", "names", min, max), expected);
    assert.deepEqual(this.texts("ZREVRANGEBYLEX", "names", max, min), expected.toReversed());
    assert.equal(t.call("ZREMRANGEBYLEX", "names", min, max), integer(expected.length));
    assert.equal(t.call("ZCARD", "names"), integer(set.size - expected.length));
  }

  private pop(): void {
    const key = this.key();
    const pairs = inOrder(this.setOf(key));
    const count = this.random.below(this.random.chance(0.1) ? pairs.length + 2 : 5);
    const isMin = this.random.chance(0.5);
    const popped = (isMin ? pairs : pairs.toReversed()).slice(0, count);
    const name = isMin ? "ZPOPMIN" : "ZPOPMAX";
    assert.deepEqual(this.actual(name, key, String(count)), shown(popped));
    this.drop(key, popped);
  }

  private copy(): void {
    const from = this.key();
    const to = this.key();
    const set = this.setOf(from);
    if (this.random.chance(0.5)) {
      if (this.t.call("COPY", from, to, "REPLACE") === integer(1)) this.put(to, set);
    } else if (this.t.call("RENAME", from, to) === OK && from !== to) {
      this.sets.delete(from);
      this.put(to, set);
    }
  }

  /** A union, intersection or difference of sorted sets and a set, answered or stored. */
  private combine(): void {
    const { random, t } = this;
    const members = new Set(this.pairs().map(([name]) => name));
    t.call("DEL", "set");
    if (t.call("SADD", "set", ...members) === NO_MEMORY) return;
    const keys = Array.from({ length: 1 + random.below(4) }, () =>
      random.chance(0.2) ? "set" : this.key(),
    );
    const weights = random.chance(0.5) ? keys.map(() => random.pick([1, 2, 0.1])) : [];
    const sources = keys.map((key, i): Weighed => {
      const set = key === "set" ? new Map([...members].map((one) => [one, 1])) : this.setOf(key);
      return { set, weight: weights[i] ?? 1 };
    });
    const name = random.pick(["ZUNION", "ZINTER", "ZDIFF"]);
    const aggregate = random.pick(["SUM", "MIN", "MAX"]);
    const expected = combined(name, sources, aggregate);
    const words = [String(keys.length), ...keys];
    if (name !== "ZDIFF") words.push("AGGREGATE", aggregate);
    if (name !== "ZDIFF" && weights.length > 0) words.push("WEIGHTS", ...weights.map(String));
    if (random.chance(0.5)) {
      assert.deepEqual(this.actual(name, ...words, "WITHSCORES"), shown(inOrder(expected)));
      if (name !== "ZINTER") return;
      const limit = random.below(9);
      const count = limit === 0 ? expected.size : Math.min(expected.size, limit);
      const reply = t.call("ZINTERCARD", String(keys.length), ...keys, "LIMIT", String(limit));
      assert.equal(reply, integer(count));
    } else {
      const to = this.key();
      const reply = t.call(`${name}STORE`, to, ...words);
      if (reply === NO_MEMORY) return;
      assert.equal(reply, integer(expected.size));
      this.put(to, expected);
    }
  }

  private store(): void {
    const from = this.key();
    const to = this.key();
    const [first, last] = [this.index(), this.index()];
    const expected = betweenIndices(inOrder(this.setOf(from)).toReversed(), first, last);
    const reply = this.t.call("ZRANGESTORE", to, from, String(first), String(last), "REV");
    if (reply === NO_MEMORY) return;
    assert.equal(reply, integer(expected.length));
    this.put(to, new Map(expected));
  }

  private draw(): void {
    const key = this.key();
    const set = this.setOf(key);
    const count = this.random.below(set.size + 3) - 2;
    const drawn = this.texts("ZRANDMEMBER", key, String(count), "WITHSCORES");
    const mayRepeat = count < 0 && set.size > 0;
    assert.equal(drawn.length, 2 * (mayRepeat ? -count : Math.min(set.size, Math.max(count, 0))));
    const names = drawn.filter((_, i) => i % 2 === 0);
    if (count > 0) assert.equal(new Set(names).size, names.length);
    for (const [i, name] of names.entries()) {
      assert.equal(drawn[2 * i + 1], formatDouble(set.get(name)!));
    }
  }

  private scan(): void {
    const key = this.key();
    const found: ScoreMap = new Map();
    let cursor = "0";
    do {
      const page = parseReply(Buffer.from(this.t.callBytes("ZSCAN", key, cursor, "COUNT", "7")));
      const [next, members] = itemsOf(page) as [Reply, Reply];
      cursor = textOf(next);
      const texts = textsOf(members);
      for (let i = 0; i < texts.length; i += 2) {
        found.set(texts[i]!, Number(texts[i + 1]!.replace("inf", "Infinity")));
      }
    } while (cursor !== "0");
    assert.deepEqual(shown(inOrder(found)), shown(inOrder(this.setOf(key))));
  }
}

/** Sums depend on the order of the sources, which is by size. */
function combined(name: string, sources: readonly Weighed[], aggregate: string): ScoreMap {
  const orZero = (score: number): number => (Number.isNaN(score) ? 0 : score);
  const join = (a: number, b: number): number =>
    aggregate === "SUM" ? orZero(a + b) : aggregate === "MIN" ? Math.min(a, b) : Math.max(a, b);
  const [first, ...rest] = sources;
  if (name === "ZDIFF") {
    return new Map([...first!.set].filter(([one]) => !rest.some(({ set }) => set.has(one))));
  }
  const result: ScoreMap = new Map();
  for (const { set, weight } of sources.toSorted((a, b) => a.set.size - b.set.size)) {
    for (const [one, score] of set) {
      const old = result.get(one);
      const weighed = orZero(score * weight);
      result.set(one, old === undefined ? weighed : join(old, weighed));
    }
  }
  const isCommon = ([one]: Pair): boolean => sources.every(({ set }) => set.has(one));
  return name === "ZUNION" ? result : new Map([...result].filter(isCommon));
}

type Limits = Partial<Thresholds>;

const LEAST: Limits = { zsetEntries: 0, zsetValue: 0 };
const SOME: Limits = { zsetEntries: 11, zsetValue: 9 };
const MOST: Limits = { zsetEntries: 1e9, zsetValue: 1e9 };
const ALL: readonly Limits[] = [LEAST, SOME, defaultThresholds(), MOST];

const ROUNDS = 30;
const STEPS = 100;

function run(seed: number, limits: (random: Random) => Limits, isShort: boolean): void {
  seeded(seed, (random) => {
    const model = new SortedSetModel(random);
    const { heap, store } = model.t;
    for (let round = 0; round < ROUNDS; round++) {
      Object.assign(store.thresholds, limits(random));
      heap.refuseEvery = isShort ? 2 + random.below(9) : 0;
      for (let n = 0; n < STEPS; n++) model.step();
      heap.refuseEvery = 0;
      model.check();
    }
  });
}

test("sorted sets that are large from the first member", () => run(401, () => LEAST, false));
test("sorted sets with the usual thresholds", () => run(402, () => defaultThresholds(), false));
test("sorted sets that stay small as long as they can", () => run(403, () => MOST, false));
test("sorted sets whose thresholds change", () => run(404, (random) => random.pick(ALL), false));
test("sorted sets without memory now and then", () => {
  run(405, (random) => random.pick(ALL), true);
});
