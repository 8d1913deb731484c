/**
 * Sets in every encoding against a Map of Sets: the same seeded commands with the thresholds at
 * their least, as Redis has them, at their most, and changing between commands; with allocations
 * refused, too.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import {
  itemsOf,
  parseReply,
  type Reply,
  textOf,
  textsOf,
} from "../../../test/support/resp-parser.ts";
import type { Random } from "../../base/random.ts";
import { checkHeap } from "../../keyspace/check/heap-check.ts";
import { freeGarbageSlice, hasGarbage, type ShardLocks } from "../../keyspace/flush.ts";
import { defaultThresholds, type Thresholds } from "../../keyspace/values/thresholds.ts";
import { OOM } from "../../protocol/errors.ts";
import { COMMANDS } from "../all.ts";
import { error, integer, OK, TestStore } from "../test-store.ts";

const KEYS = 5;
const NO_LOCKS: ShardLocks = {
  tryShard(_shard, run) {
    run();
    return true;
  },
};
const NO_MEMORY = error(OOM);

/** Integers at every edge of width, what only looks like one, and text of lengths that matter. */
const ODD_MEMBERS: readonly string[] = [
  "0",
  "-1",
  "127",
  "128",
  "-4096",
  "4095",
  "32767",
  "32768",
  "-32768",
  "-32769",
  "2147483647",
  "2147483648",
  "-2147483648",
  "-2147483649",
  "9007199254740993",
  "9223372036854775807",
  "-9223372036854775808",
  "9223372036854775808",
  "-0",
  "007",
  "+1",
  " 1",
  "1.0",
  "",
  ...[1, 63, 64, 65, 255, 256, 4095, 4096, 65_527, 65_536, 65_537].map((n) => "x".repeat(n)),
];

/** Sorted, and long members cut, or they would fill the screen when a comparison fails. */
function shown(members: Iterable<string>): string[] {
  return [...members].map((m) => (m.length < 99 ? m : `${m.slice(0, 20)}... ${m.length}`)).sort();
}

/** `step` runs a random command and throws if the reply is not the model's. */
class SetModel {
  readonly t: TestStore = new TestStore({ commands: COMMANDS, shards: 4 });
  private readonly sets: Map<string, Set<string>> = new Map();
  private readonly random: Random;
  private readonly steps: readonly (() => void)[] = [
    () => this.add(),
    () => this.add(),
    () => this.add(),
    () => this.remove(),
    () => this.remove(),
    () => this.move(),
    () => this.ask(),
    () => this.copy(),
    () => this.draw(),
    () => this.pop(),
    () => this.combine(),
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
    while (hasGarbage(store)) freeGarbageSlice(store, NO_LOCKS, 1 + this.random.below(200));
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

  /** A few, or so many that a small set becomes a large one. */
  private members(): string[] {
    const { random } = this;
    const most = random.chance(0.05) ? 400 : 6;
    return Array.from({ length: 1 + random.below(most) }, () => this.member());
  }

  private setOf(key: string): Set<string> {
    return new Set(this.sets.get(key));
  }

  private put(key: string, set: Set<string>): void {
    if (set.size === 0) this.sets.delete(key);
    else this.sets.set(key, set);
  }

  private texts(...words: string[]): string[] {
    return textsOf(parseReply(Buffer.from(this.t.callBytes(...words))));
  }

  private compare(key: string): void {
    const expected = this.setOf(key);
    assert.equal(this.t.call("SCARD", key), integer(expected.size));
    assert.deepEqual(shown(this.texts("SMEMBERS", key)), shown(expected));
  }

  /** When memory runs out those in front of the first that needed some are added. */
  private add(): void {
    const key = this.key();
    const words = this.members();
    const set = this.setOf(key);
    const before = set.size;
    const reply = this.t.call("SADD", key, ...words);
    const size = reply === NO_MEMORY ? this.texts("SMEMBERS", key).length : Number.NaN;
    for (const word of words) if (set.size !== size) set.add(word);
    this.put(key, set);
    if (reply !== NO_MEMORY) assert.equal(reply, integer(set.size - before));
  }

  private remove(): void {
    const key = this.key();
    const words = this.members();
    const set = this.setOf(key);
    const before = set.size;
    for (const word of words) set.delete(word);
    this.put(key, set);
    assert.equal(this.t.call("SREM", key, ...words), integer(before - set.size));
  }

  private move(): void {
    const from = this.key();
    const to = this.key();
    const member = this.member();
    const set = this.setOf(from);
    const reply = this.t.call("SMOVE", from, to, member);
    if (reply === NO_MEMORY) return;
    assert.equal(reply, integer(set.delete(member) ? 1 : 0));
    if (reply === integer(0)) return;
    this.put(from, set);
    this.put(to, this.setOf(to).add(member));
  }

  private ask(): void {
    const key = this.key();
    const words = this.members();
    const set = this.setOf(key);
    const expected = words.map((word) => integer(set.has(word) ? 1 : 0));
    assert.equal(this.t.call("SISMEMBER", key, words[0]!), expected[0]);
    assert.equal(
      this.t.call("SMISMEMBER", key, ...words),
      `*${words.length}\r\n${expected.join("")}`,
    );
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

  private draw(): void {
    const key = this.key();
    const set = this.setOf(key);
    const count = this.random.below(set.size + 3) - 2;
    const drawn = this.texts("SRANDMEMBER", key, String(count));
    const mayRepeat = count < 0 && set.size > 0;
    assert.equal(drawn.length, mayRepeat ? -count : Math.min(set.size, Math.max(count, 0)));
    if (count > 0) assert.equal(new Set(drawn).size, drawn.length);
    for (const member of drawn) assert.ok(set.has(member));
  }

  private pop(): void {
    const key = this.key();
    const set = this.setOf(key);
    const count = this.random.below(this.random.chance(0.3) ? set.size + 2 : 5);
    const popped = this.texts("SPOP", key, String(count));
    assert.equal(popped.length, Math.min(set.size, count));
    for (const member of popped) assert.ok(set.delete(member));
    this.put(key, set);
  }

  /** A union, intersection or difference, answered or stored. */
  private combine(): void {
    const { random } = this;
    const keys = Array.from({ length: 1 + random.below(4) }, () => this.key());
    const [first, ...rest] = keys.map((key) => this.setOf(key)) as [Set<string>, ...Set<string>[]];
    const [name, members] = random.pick([
      ["SUNION", [first, ...rest].flatMap((set) => [...set])],
      ["SINTER", [...first].filter((member) => rest.every((set) => set.has(member)))],
      ["SDIFF", [...first].filter((member) => !rest.some((set) => set.has(member)))],
    ] as const);
    const expected = new Set(members);
    if (random.chance(0.5)) {
      assert.deepEqual(shown(this.texts(name, ...keys)), shown(expected));
      return;
    }
    const to = this.key();
    const reply = this.t.call(`${name}STORE`, to, ...keys);
    if (reply === NO_MEMORY) return;
    assert.equal(reply, integer(expected.size));
    this.put(to, expected);
  }

  private scan(): void {
    const key = this.key();
    const found: string[] = [];
    let cursor = "0";
    do {
      const page = parseReply(Buffer.from(this.t.callBytes("SSCAN", key, cursor, "COUNT", "7")));
      const [next, members] = itemsOf(page) as [Reply, Reply];
      cursor = textOf(next);
      found.push(...textsOf(members));
    } while (cursor !== "0");
    assert.deepEqual(shown(found), shown(this.setOf(key)));
  }
}

type Limits = Partial<Thresholds>;

const LEAST: Limits = { setIntsetEntries: 0, setEntries: 0, setValue: 0 };
const SOME: Limits = { setIntsetEntries: 7, setEntries: 11, setValue: 3 };
const MOST: Limits = { setIntsetEntries: 1e9, setEntries: 1e9, setValue: 1e9 };
const ALL: readonly Limits[] = [LEAST, SOME, defaultThresholds(), MOST];

const ROUNDS = 30;
const STEPS = 100;

function run(seed: number, limits: (random: Random) => Limits, isShort: boolean): void {
  seeded(seed, (random) => {
    const model = new SetModel(random);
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

test("sets that are large from the first member", () => run(301, () => LEAST, false));
test("sets with the usual thresholds", () => run(302, () => defaultThresholds(), false));
test("sets that stay small as long as they can", () => run(303, () => MOST, false));
test("sets whose thresholds change", () => run(304, (random) => random.pick(ALL), false));
test("sets without memory now and then", () => run(305, (random) => random.pick(ALL), true));
