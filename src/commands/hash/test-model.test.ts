/**
 * The hash commands and the engine under them against a naive model: seeded random commands on a
 * few hashes that are small, large and in between, with thresholds that change, fields that expire,
 * and memory refused now and then.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { latin1 } from "../../base/bytes.ts";
import type { CommandWriter, Effects } from "../../keyspace/effects.ts";
import { expireSlice } from "../../keyspace/expiry/expiry.ts";
import { OOM } from "../../protocol/errors.ts";
import { GENERIC_COMMANDS } from "../generic/all.ts";
import { bulk, error, integer, NIL, TestStore } from "../test-store.ts";
import { HASH_COMMANDS } from "./all.ts";
import { HashModel, type ModelField } from "./test-model.ts";

const SIZES = [0, 1, 5, 20, 63, 64, 65, 100, 4095, 4096, 65_535, 65_536, 65_537, 100_000];
const INTEGERS = ["0", "-1", "127", "128", "4095", "-4097", "8388607", "2147483648", "99999999999"];
const KEYS = ["a", "b", "c", "{long}".repeat(60)];

type Thresholds = { entries: number; value: number };

type Run = {
  seed: number;
  steps: number;
  fields: number;
  thresholds: readonly Thresholds[];
  /** Every n-th allocation is refused; 0: none. */
  refuseEvery: number;
  /** Sizes above this come once in a hundred steps. */
  usualBytes: number;
};

class Fuzz {
  readonly run: Run;
  readonly random: Random;
  readonly model = new HashModel();
  readonly t = new TestStore({ commands: [...HASH_COMMANDS, ...GENERIC_COMMANDS], shards: 4 });
  /** What the journal was told of the last command. */
  readonly told: string[][] = [];
  readonly names: string[];
  refusals = 0;

  constructor(run: Run) {
    this.run = run;
    this.random = new Random(run.seed);
    this.t.heap.refuseEvery = run.refuseEvery;
    this.t.store.effects = recorder(this.told);
    this.model.now = this.t.clock.unixMs;
    this.names = Array.from({ length: run.fields }, (_, i) => this.text(`${i}`));
  }

  text(start: string): string {
    const { random, run } = this;
    if (random.chance(0.5)) return start;
    let size = random.pick(SIZES);
    if (size > run.usualBytes && !random.chance(0.01)) size = random.below(30);
    return start.padEnd(size, "abcdefg");
  }

  value(): string {
    return this.random.chance(0.3) ? this.random.pick(INTEGERS) : this.text("v").slice(1);
  }

  /** Runs a command that the model answers with `expected`; true unless memory ran out. */
  expect(expected: string, ...words: string[]): boolean {
    this.told.length = 0;
    const got = this.t.call(...words);
    if (got === error(OOM)) {
      assert.ok(this.run.refuseEvery > 0, "memory ran out");
      this.refusals++;
      for (const told of this.told) this.apply(told);
      return false;
    }
    if (got !== expected) {
      const shown = words.map((word) => JSON.stringify(word.slice(0, 60)) + word.length);
      assert.fail(`${shown.join(" ")}: ${JSON.stringify(got.slice(0, 200))} of ${got.length}
not ${JSON.stringify(expected.slice(0, 200))} of ${expected.length}`);
    }
    return true;
  }

  /** Different names. */
  someNames(limit: number): string[] {
    const names = new Set<string>();
    for (let n = 1 + this.random.below(limit); n > 0; n--) names.add(this.random.pick(this.names));
    return [...names];
  }

  step(): void {
    const { random, model, t } = this;
    t.plainArguments = random.chance(0.2);
    const key = random.pick(KEYS);
    const name = random.pick(this.names);
    const field = model.field(key, name);
    switch (random.below(16)) {
      case 0:
        this.expect(field === undefined ? NIL : bulk(field.value), "HGET", key, name);
        break;
      case 1:
      case 2:
      case 3:
        this.set(key);
        break;
      case 4: {
        const value = this.value();
        const isNew = field === undefined;
        const isDone = this.expect(integer(isNew ? 1 : 0), "HSETNX", key, name, value);
        if (isDone && isNew) model.set(key, name, value, 0);
        break;
      }
      case 5: {
        const names = this.someNames(random.chance(0.1) ? 40 : 3);
        this.dropExpired(key, names);
        const removed = names.filter((one) => model.remove(key, one)).length;
        this.expect(integer(removed), "HDEL", key, ...names);
        break;
      }
      case 6: {
        const names = this.someNames(5);
        const values = names.map((one) => model.field(key, one)?.value);
        const shown = values.map((one) => (one === undefined ? NIL : bulk(one)));
        const isRemoving = random.chance(0.3);
        const words = isRemoving ? ["HGETDEL", key, "FIELDS", `${names.length}`] : ["HMGET", key];
        this.expect(`*${names.length}\r\n${shown.join("")}`, ...words, ...names);
        if (isRemoving) for (const one of names) model.remove(key, one);
        break;
      }
      case 7:
        this.expect(integer(field?.value.length ?? 0), "HSTRLEN", key, name);
        break;
      case 8:
        this.increment(key, name, field);
        break;
      case 9:
      case 10:
        this.expire(key);
        break;
      case 11:
        this.times(key);
        break;
      case 12:
        this.persist(key);
        break;
      case 13:
        this.setWithTime(key);
        break;
      case 14:
        this.list(key);
        break;
      default:
        t.advance(random.below(30));
        model.now = t.clock.unixMs;
        if (random.chance(0.3)) this.walk();
    }
  }

  /** Fields past their time may still be there: HSET and HDEL would count them. */
  dropExpired(key: string, names: readonly string[]): void {
    for (const name of names) this.expect(this.there(key, name), "HEXISTS", key, name);
  }

  there(key: string, name: string): string {
    return integer(this.model.field(key, name) === undefined ? 0 : 1);
  }

  set(key: string): void {
    const { model } = this;
    const names = this.someNames(this.random.chance(0.1) ? 60 : 3);
    this.dropExpired(key, names);
    const words = names.flatMap((name) => [name, this.value()]);
    const added = names.filter((name) => model.field(key, name) === undefined).length;
    if (this.expect(integer(added), "HSET", key, ...words)) this.apply(["HSET", key, ...words]);
  }

  /** What the journal is told, done to the model. */
  apply(words: readonly string[]): void {
    const { model } = this;
    const [command, key = "", ...rest] = words;
    if (command === "HSET") {
      for (let i = 0; i < rest.length; i += 2) model.set(key, rest[i]!, rest[i + 1]!, 0);
    } else if (command === "HDEL") {
      for (const name of rest) model.remove(key, name);
    } else if (command === "HPEXPIREAT") {
      for (const name of rest.slice(3)) model.setTime(key, name, Number(rest[0]));
    } else {
      assert.fail(`${command} was not done by halves`);
    }
  }

  increment(key: string, name: string, field: ModelField | undefined): void {
    const isNumber = /^(0|-?[1-9]\d{0,17})$/.test(field?.value ?? "0");
    const sum = String(BigInt(isNumber ? (field?.value ?? "0") : 0) + 7n);
    const expected = isNumber ? `:${sum}\r\n` : error("ERR hash value is not an integer");
    if (this.expect(expected, "HINCRBY", key, name, "7") && isNumber) {
      this.model.set(key, name, sum);
    }
  }

  expire(key: string): void {
    const { model, random } = this;
    const names = this.someNames(5);
    const ms = model.now + random.below(60) - 5;
    const condition = random.pick(["", "", "NX", "XX", "GT", "LT"]);
    this.dropExpired(key, names);
    const results = names.map((name) => {
      const field = model.field(key, name);
      if (field === undefined) return -2;
      if (!isMet(condition, field.ms, ms)) return 0;
      return ms <= model.now ? 2 : 1;
    });
    const words = ["HPEXPIREAT", key, `${ms}`, ...(condition === "" ? [] : [condition])];
    const shown = results.map((n) => integer(n)).join("");
    const expected = `*${names.length}\r\n${shown}`;
    if (!this.expect(expected, ...words, "FIELDS", `${names.length}`, ...names)) return;
    for (const [i, name] of names.entries()) {
      if (results[i] === 2) model.remove(key, name);
      if (results[i] === 1) model.setTime(key, name, ms);
    }
  }

  times(key: string): void {
    const names = this.someNames(6);
    const shown = names.map((name) => {
      const field = this.model.field(key, name);
      if (field === undefined) return integer(-2);
      return integer(field.ms === 0 ? -1 : field.ms - this.model.now);
    });
    const expected = `*${names.length}\r\n${shown.join("")}`;
    this.expect(expected, "HPTTL", key, "FIELDS", `${names.length}`, ...names);
  }

  persist(key: string): void {
    const { model } = this;
    const [name = ""] = this.someNames(1);
    const field = model.field(key, name);
    const result = field === undefined ? -2 : field.ms === 0 ? -1 : 1;
    const isDone = this.expect(`*1\r\n${integer(result)}`, "HPERSIST", key, "FIELDS", "1", name);
    if (isDone && result === 1) model.setTime(key, name, 0);
  }

  setWithTime(key: string): void {
    const { model, random } = this;
    const [name = ""] = this.someNames(1);
    const value = this.value();
    const ms = model.now + 1 + random.below(50);
    const keeps = random.chance(0.3);
    const words = keeps ? ["KEEPTTL"] : ["PXAT", `${ms}`];
    const condition = random.pick(["", "FNX", "FXX"]);
    if (condition !== "") words.push(condition);
    const isThere = model.field(key, name) !== undefined;
    const isSet = condition === "" || isThere === (condition === "FXX");
    const expected = integer(isSet ? 1 : 0);
    const isDone = this.expect(expected, "HSETEX", key, ...words, "FIELDS", "1", name, value);
    if (isDone && isSet) model.set(key, name, value, keeps ? undefined : ms);
  }

  list(key: string): void {
    const shown = this.model.fields(key).map(({ name, value }) => bulk(name) + bulk(value));
    const encoding = this.t.call("OBJECT", "ENCODING", key);
    const got = this.t.call("HGETALL", key);
    const expected = `*${2 * shown.length}\r\n${shown.join("")}`;
    if (encoding.includes("listpack")) {
      assert.equal(got, expected);
      return;
    }
    assert.equal(got.length, expected.length);
    for (const one of shown) assert.ok(got.includes(one), one.slice(0, 50));
  }

  /** The whole content and every unit of memory; then come other thresholds. */
  compare({ entries, value }: Thresholds): void {
    const { t, model } = this;
    const { refuseEvery } = t.heap;
    t.heap.refuseEvery = 0;
    for (const key of KEYS) {
      this.dropExpired(key, this.names);
      this.list(key);
      this.expect(integer(model.fields(key).length), "HLEN", key);
    }
    t.check();
    t.heap.refuseEvery = refuseEvery;
    t.store.thresholds.hashEntries = entries;
    t.store.thresholds.hashValue = value;
  }

  removeAll(): void {
    this.t.heap.refuseEvery = 0;
    for (const key of KEYS) this.t.call("HDEL", key, ...this.names);
    this.t.check();
    assert.equal(this.t.db.tables.shardKeys(0), 0);
  }

  walk(): void {
    const { store } = this.t;
    for (let shard = 0; shard < 4; shard++) {
      store.shardTimes.enter(shard);
      for (let n = 0; n < 3; n++) expireSlice(store, shard, 1 + this.random.below(600));
    }
  }
}

function isMet(condition: string, before: number, ms: number): boolean {
  if (condition === "NX") return before === 0;
  if (condition === "XX") return before !== 0;
  if (condition === "GT") return before !== 0 && ms > before;
  return condition === "" || before === 0 || ms < before;
}

/** Writes the commands that the journal is told into a list, except those for expired fields. */
function recorder(told: string[][]): Effects {
  const writer = (name: string): CommandWriter => {
    const words = [name];
    told.push(words);
    return {
      word: (source, start, end) => words.push(latin1(source, start, end)),
      text: (word) => words.push(word),
      integer: (value) => words.push(String(value)),
    };
  };
  return {
    isMuted: false,
    isSettled: true,
    command: writer,
    expired(_database, _slot, name) {
      const { length } = told;
      const words = writer(name);
      told.length = length;
      return words;
    },
    removed: () => {},
    published: () => {},
    commit: () => {},
    open: () => {},
    close: () => {},
  };
}

function fuzz(run: Run): void {
  const f = new Fuzz(run);
  let step = 0;
  try {
    for (; step < run.steps; step++) {
      if (step % 500 === 0) f.compare(run.thresholds[(step / 500) % run.thresholds.length]!);
      f.step();
    }
    f.compare(run.thresholds[0]!);
    f.removeAll();
    if (run.refuseEvery > 0) assert.ok(f.refusals > 10);
  } catch (e) {
    console.error(`seed ${run.seed}, step ${step}; ${seedText(run.seed)}`);
    throw e;
  }
}

const seed = testSeed(20260802);
const DEFAULT = { entries: 512, value: 64 };
const run = {
  seed,
  steps: 6000,
  fields: 30,
  thresholds: [DEFAULT],
  refuseEvery: 0,
  usualBytes: 100,
};

test("small hashes agree with a model", () => {
  fuzz({ ...run, usualBytes: 20 });
});

test("large hashes agree with a model", () => {
  fuzz({ ...run, thresholds: [{ entries: 0, value: 64 }], fields: 400, usualBytes: 300 });
});

test("hashes agree with a model while the thresholds change", () => {
  const entries = [0, 3, 10, 512, 1e6];
  const thresholds = entries.map((n) => ({ entries: n, value: n * 7 }));
  fuzz({ ...run, thresholds, fields: 200 });
  fuzz({ ...run, thresholds: [{ entries: 1e6, value: 1e6 }], usualBytes: 1e9 });
});

for (const refuseEvery of [2, 3, 7]) {
  test(`every allocation number ${refuseEvery} being refused changes no field by halves`, () => {
    const thresholds = [DEFAULT, { entries: 20, value: 64 }, { entries: 0, value: 0 }];
    fuzz({ ...run, refuseEvery, thresholds });
    fuzz({ ...run, refuseEvery, thresholds, steps: 2000, fields: 500, usualBytes: 1e9 });
  });
}
