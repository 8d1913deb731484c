/**
 * Random commands on the entries of streams against arrays: blocks of all sizes, texts up to some
 * over 64 KiB, with every few allocations refused. After a refusal nothing has changed.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong } from "../../../test/support/environment.ts";
import { type Random, seeded } from "../../../test/support/random.ts";
import { checkHeap } from "../../keyspace/check/heap-check.ts";
import { OOM } from "../../protocol/errors.ts";
import { COMMANDS } from "../all.ts";
import { freeGarbage } from "../generic/test-keys.ts";
import { bulk, error, integer, TestStore } from "../test-store.ts";
import { array, entryReply, idText, ModelStream } from "./test-model.ts";

const KEYS = ["a", "b", "c"];
const OUT_OF_MEMORY = error(OOM);
const STEPS = isLong ? 100_000 : 1200;

const TEXTS: Record<string, (random: Random) => string> = {
  "short texts": (random) => random.pick(["", "1", "-70000", "x", "y".repeat(random.below(70))]),
  "texts of all lengths": (random) => "x".repeat(random.pick([0, 1, 63, 64, 300, 4095, 4096])),
  "very long texts": (random) =>
    random.pick(["x", "y"]).repeat(random.pick([1, 30, 30, 30, 60_000, 65_536, 65_537, 70_000])),
};

class Run {
  readonly t: TestStore = new TestStore({ commands: COMMANDS, shards: 4 });
  private readonly streams: Map<string, ModelStream> = new Map();
  private readonly random: Random;
  private readonly text: () => string;
  private readonly steps: readonly (() => void)[] = [
    ...Array.from({ length: 8 }, () => () => this.add()),
    () => this.delete(),
    () => this.trim(),
    () => this.range(),
    () => this.read(),
    () => this.copy(),
  ];

  constructor(random: Random, text: (random: Random) => string) {
    this.random = random;
    this.text = () => text(random);
  }

  change(): void {
    const { random, t } = this;
    const { thresholds } = t.store;
    t.heap.refuseEvery = random.chance(0.5) ? 0 : 2 + random.below(20);
    t.plainArguments = random.chance(0.3);
    thresholds.streamBytes = random.pick([4096, 4096, 0, 1, 300, 1_000_000]);
    thresholds.streamEntries = random.pick([100, 100, 0, 1, 5]);
  }

  step(): void {
    this.random.pick(this.steps)();
  }

  check(): void {
    for (const key of KEYS) {
      const stream = this.stream(key);
      const replies = stream.entries.map(entryReply);
      assert.equal(this.t.call("XRANGE", key, "-", "+"), array(replies));
      assert.equal(this.t.call("XREVRANGE", key, "+", "-"), array(replies.reverse()));
      assert.equal(this.t.call("XLEN", key), integer(replies.length));
    }
    assert.deepEqual(checkHeap(this.t.store.databases), []);
    freeGarbage(this.t.store);
    this.t.check();
  }

  private stream(key: string): ModelStream {
    return this.streams.get(key) ?? new ModelStream();
  }

  /** One that is there, or between two. */
  private id(stream: ModelStream): bigint {
    const { random } = this;
    if (stream.entries.length === 0 || random.chance(0.1)) return BigInt(random.below(3)) << 64n;
    return random.pick(stream.entries).id + BigInt(random.below(3) - 1);
  }

  private add(): void {
    const { random, t } = this;
    const key = random.pick(KEYS);
    const stream = this.stream(key).copy();
    const id = stream.lastId + random.pick([1n, 1n, 2n, 1n << 64n, (1n << 64n) + 5n, 1n << 100n]);
    const count = random.pick([1, 2, 2, 2, 20]);
    const names = random.chance(0.8) ? ["field"] : [this.text()];
    const fields = Array.from({ length: count }, (_, i) => [`${names[0]}${i}`, this.text()]).flat();
    stream.add(id, fields);
    const length = random.below(300);
    const isTrimming = random.chance(0.1);
    if (isTrimming) stream.entries = stream.entries.slice(-length || stream.entries.length);
    const options = isTrimming ? ["MAXLEN", String(length)] : [];
    const reply = t.call("XADD", key, ...options, idText(id), ...fields);
    if (reply === OUT_OF_MEMORY) {
      assert.ok(t.heap.refusals > 0);
      return;
    }
    assert.equal(reply, bulk(idText(id)));
    this.streams.set(key, stream);
  }

  private delete(): void {
    const key = this.random.pick(KEYS);
    const stream = this.stream(key);
    const ids = Array.from({ length: 1 + this.random.below(20) }, () => this.id(stream));
    const deleted = ids.filter((id) => stream.delete(id)).length;
    assert.equal(this.t.call("XDEL", key, ...ids.map(idText)), integer(deleted));
  }

  private trim(): void {
    const { random, t } = this;
    const key = random.pick(KEYS);
    const stream = this.stream(key);
    const before = stream.entries.length;
    if (random.chance(0.5)) {
      const least = this.id(stream);
      stream.entries = stream.entries.filter(({ id }) => id >= least);
      const removed = integer(before - stream.entries.length);
      assert.equal(t.call("XTRIM", key, "MINID", idText(least)), removed);
      return;
    }
    const length = random.below(300);
    const removed = Number(t.call("XTRIM", key, "MAXLEN", "~", String(length)).slice(1, -2));
    assert.ok(removed <= Math.max(before - length, 0));
    stream.entries = stream.entries.slice(removed);
  }

  private range(): void {
    const { random, t } = this;
    const key = random.pick(KEYS);
    const stream = this.stream(key);
    const [from, to] = [this.id(stream), this.id(stream)];
    const count = 1 + random.below(20);
    const found = stream.between(from, to).map(entryReply);
    const options = ["COUNT", String(count)];
    const up = t.call("XRANGE", key, idText(from), idText(to), ...options);
    assert.equal(up, array(found.slice(0, count)));
    const down = t.call("XREVRANGE", key, idText(to), idText(from), ...options);
    assert.equal(down, array(found.reverse().slice(0, count)));
  }

  private read(): void {
    const found = KEYS.map((key) => {
      const after = this.id(this.stream(key));
      const entries = this.stream(key)
        .between(after + 1n, 2n ** 128n)
        .slice(0, 5);
      return { key, after, entries };
    });
    const ids = found.map(({ after }) => idText(after));
    const streams = found.filter(({ entries }) => entries.length > 0);
    const replies = streams.map(({ key, entries }) =>
      array([bulk(key), array(entries.map(entryReply))]),
    );
    const reply = this.t.call("XREAD", "COUNT", "5", "STREAMS", ...KEYS, ...ids);
    assert.equal(reply, streams.length === 0 ? "*-1\r\n" : array(replies));
  }

  private copy(): void {
    const [from = "", to = ""] = this.random.shuffled(KEYS);
    const reply = this.t.call("COPY", from, to, "REPLACE");
    if (reply === integer(1)) this.streams.set(to, this.stream(from).copy());
    else assert.ok(reply === integer(0) || this.t.heap.refusals > 0);
  }
}

for (const [name, text] of Object.entries(TEXTS)) {
  test(`streams do what arrays do: ${name}`, () => {
    seeded(81, (random) => {
      const run = new Run(random, text);
      for (let n = 0; n < STEPS; n++) {
        if (n % 200 === 0) run.change();
        run.step();
        if (n % 100 === 0) run.check();
      }
      run.check();
    });
  });
}
