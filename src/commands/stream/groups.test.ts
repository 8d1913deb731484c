/**
 * Random commands of consumers against Maps, with every few allocations refused. Without memory a
 * consumer gets fewer entries, or an error and none; the others lose nothing.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong } from "../../../test/support/environment.ts";
import { type Random, seeded } from "../../../test/support/random.ts";
import { itemsOf, parseReply, textOf } from "../../../test/support/resp-parser.ts";
import { checkHeap } from "../../keyspace/check/heap-check.ts";
import { OOM } from "../../protocol/errors.ts";
import { COMMANDS } from "../all.ts";
import { freeGarbage } from "../generic/test-keys.ts";
import { error, integer, OK, TestStore } from "../test-store.ts";

const OUT_OF_MEMORY = error(OOM);
const ALL = String(2 ** 31);
const GROUPS = ["g", "h"];
const CONSUMERS = ["c", "d", "e"];

/** Pending entries by ID: whose they are and how often they were delivered. */
type Pending = Map<string, { consumer: string; deliveries: number }>;

const timeOf = (id: string): number => Number.parseInt(id, 10);

class Run {
  readonly t: TestStore = new TestStore({ commands: COMMANDS, shards: 4 });
  /** IDs of the entries of the stream s. */
  private readonly entries: Set<string> = new Set();
  private added = 0;
  private readonly groups: Map<string, { next: number; pending: Pending }> = new Map();
  private readonly random: Random;
  private readonly steps: readonly (() => void)[] = [
    () => this.add(),
    () => this.add(),
    () => this.delete(),
    () => this.read(),
    () => this.read(),
    () => this.readAgain(),
    () => this.acknowledge(),
    () => this.claim(),
    () => this.claimOld(),
    () => this.deleteConsumer(),
    () => this.replaceGroup(),
    () => this.copy(),
  ];

  constructor(random: Random) {
    this.random = random;
    for (const group of GROUPS) {
      assert.equal(this.t.call("XGROUP", "CREATE", "s", group, "0", "MKSTREAM"), OK);
      this.groups.set(group, { next: 1, pending: new Map() });
    }
  }

  step(): void {
    const { heap } = this.t;
    heap.refuseEvery = this.random.chance(0.3) ? 1 + this.random.below(12) : 0;
    this.random.pick(this.steps)();
    heap.refuseEvery = 0;
  }

  check(): void {
    const { t } = this;
    for (const [group, { pending }] of this.groups) {
      const found = this.items("XPENDING", "s", group, "-", "+", ALL).map((item) => {
        const [id, consumer, , deliveries] = itemsOf(item).map(textOf);
        return [id, consumer, Number(deliveries)];
      });
      const expected = [...pending].map(([id, { consumer, deliveries }]) => {
        return [id, consumer, deliveries] as const;
      });
      expected.sort(([a], [b]) => timeOf(a) - timeOf(b));
      assert.deepEqual(found, expected, group);
      for (const consumer of CONSUMERS) {
        const own = this.items("XPENDING", "s", group, "-", "+", ALL, consumer);
        assert.equal(own.length, expected.filter(([, owner]) => owner === consumer).length);
      }
    }
    assert.deepEqual(checkHeap(t.store.databases), []);
    freeGarbage(t.store);
    t.check();
  }

  private items(...words: string[]): ReturnType<typeof itemsOf> {
    const reply = parseReply(Buffer.from(this.t.callBytes(...words)));
    return "items" in reply && reply.items === null ? [] : itemsOf(reply);
  }

  /** IDs that a consumer is answered with; null when memory is out. */
  private ids(...words: string[]): string[] | null {
    const bytes = Buffer.from(this.t.callBytes(...words));
    if (bytes.toString("latin1") === OUT_OF_MEMORY) {
      assert.ok(this.t.heap.refusals > 0);
      return null;
    }
    const reply = parseReply(bytes);
    if (!("items" in reply) || reply.items === null) return [];
    const entries = words[0] === "XREADGROUP" ? itemsOf(itemsOf(reply.items[0]!)[1]!) : reply.items;
    return entries.map((entry) => textOf("items" in entry ? itemsOf(entry)[0]! : entry));
  }

  private some(ids: readonly string[]): string[] {
    const count = 1 + this.random.below(10);
    return [...new Set(Array.from({ length: count }, () => this.random.pick(ids)))];
  }

  private add(): void {
    for (let n = this.random.below(40); n > 0; n--) {
      const id = `${this.added + 1}-0`;
      if (this.t.call("XADD", "s", id, "f", "v") === OUT_OF_MEMORY) return;
      this.entries.add(id);
      this.added++;
    }
  }

  private delete(): void {
    if (this.entries.size === 0) return;
    const ids = this.some([...this.entries]);
    assert.equal(this.t.call("XDEL", "s", ...ids), integer(ids.length));
    for (const id of ids) this.entries.delete(id);
  }

  private pick(): { group: string; consumer: string; next: number; pending: Pending } {
    const group = this.random.pick(GROUPS);
    return { group, consumer: this.random.pick(CONSUMERS), ...this.groups.get(group)! };
  }

  private read(): void {
    const { group, consumer, next, pending } = this.pick();
    const count = this.random.below(60);
    const isNew = (id: string): boolean => timeOf(id) >= next;
    const expected = [...this.entries].filter(isNew).slice(0, count || this.entries.size);
    const words = ["GROUP", group, consumer, "COUNT", String(count), "STREAMS", "s", ">"];
    const ids = this.ids("XREADGROUP", ...words) ?? [];
    if (ids.length < expected.length) assert.ok(this.t.heap.refusals > 0);
    assert.deepEqual(ids, expected.slice(0, ids.length));
    for (const id of ids) pending.set(id, { consumer, deliveries: 1 });
    const last = ids.at(-1);
    if (last !== undefined) this.groups.get(group)!.next = timeOf(last) + 1;
  }

  private readAgain(): void {
    const { group, consumer, pending } = this.pick();
    const ids = this.ids("XREADGROUP", "GROUP", group, consumer, "STREAMS", "s", "0");
    if (ids === null) return;
    const own = [...pending].filter(([, one]) => one.consumer === consumer).map(([id]) => id);
    assert.deepEqual(new Set(ids), new Set(own));
    for (const id of ids) if (this.entries.has(id)) pending.get(id)!.deliveries++;
  }

  private acknowledge(): void {
    const { group, pending } = this.pick();
    if (pending.size === 0) return;
    const ids = this.some([...pending.keys()]);
    assert.equal(this.t.call("XACK", "s", group, ...ids, "0-1"), integer(ids.length));
    for (const id of ids) pending.delete(id);
  }

  /** Notes what a consumer got of some pending entries; those that were deleted are gone. */
  private take(pending: Pending, tried: readonly string[], got: string[], consumer: string): void {
    for (const id of got) {
      pending.set(id, { consumer, deliveries: pending.get(id)!.deliveries + 1 });
    }
    for (const id of tried) if (!this.entries.has(id)) pending.delete(id);
  }

  private claim(): void {
    const { group, consumer, pending } = this.pick();
    if (pending.size === 0) return;
    const ids = this.some([...pending.keys()]);
    const got = this.ids("XCLAIM", "s", group, consumer, "0", ...ids);
    const there = ids.filter((id) => this.entries.has(id));
    if (got !== null && got.length === there.length) {
      assert.deepEqual(got, there);
      this.take(pending, ids, got, consumer);
      return;
    }
    assert.ok(this.t.heap.refusals > 0);
    // What came after the entry for which there was no memory has not been looked at.
    const tried = ids.slice(0, ids.indexOf(there[got?.length ?? 0]!));
    const isMade = got !== null || tried.length > 0;
    if (isMade && this.hasConsumer(group, consumer)) this.take(pending, tried, got ?? [], consumer);
  }

  private hasConsumer(group: string, consumer: string): boolean {
    const found = this.items("XINFO", "CONSUMERS", "s", group);
    return found.some((one) => textOf(itemsOf(one)[1]!) === consumer);
  }

  private claimOld(): void {
    const { heap } = this.t;
    const { group, consumer, pending } = this.pick();
    heap.refuseEvery = 0;
    const words = ["s", group, consumer, "0", "-", "COUNT", "7", "JUSTID"];
    const [, got = [], gone = []] = this.items("XAUTOCLAIM", ...words).map((item) =>
      "items" in item ? itemsOf(item).map(textOf) : [],
    );
    for (const id of got) pending.set(id, { ...pending.get(id)!, consumer });
    for (const id of gone) {
      assert.ok(!this.entries.has(id));
      assert.ok(pending.delete(id));
    }
  }

  private deleteConsumer(): void {
    const { group, consumer, pending } = this.pick();
    const own = [...pending].filter(([, one]) => one.consumer === consumer);
    const reply = this.t.call("XGROUP", "DELCONSUMER", "s", group, consumer);
    assert.equal(reply, integer(own.length));
    for (const [id] of own) pending.delete(id);
  }

  private replaceGroup(): void {
    if (this.random.chance(0.7)) return;
    const { group } = this.pick();
    this.t.heap.refuseEvery = 0;
    assert.equal(this.t.call("XGROUP", "DESTROY", "s", group), integer(1));
    assert.equal(this.t.call("XGROUP", "CREATE", "s", group, "0"), OK);
    this.groups.set(group, { next: 1, pending: new Map() });
  }

  /** Makes a copy, or one by way of a payload, the stream. */
  private copy(): void {
    const { t } = this;
    const isPayload = this.random.chance(0.5);
    const dump = t.callBytes("DUMP", "s");
    const payload = dump.slice(dump.indexOf(10) + 1, -2);
    const reply = isPayload
      ? t.call("RESTORE", "copy", "0", payload, "REPLACE")
      : t.call("COPY", "s", "copy", "REPLACE");
    if (reply !== OUT_OF_MEMORY) {
      assert.equal(reply, isPayload ? OK : integer(1));
      t.heap.refuseEvery = 0;
      t.call("RENAME", "copy", "s");
    }
  }
}

test("consumers get every entry once, and lose none", () => {
  seeded(82, (random) => {
    const run = new Run(random);
    for (let n = 1; n <= (isLong ? 50_000 : 2000); n++) {
      run.step();
      if (n % 100 === 0) run.check();
    }
  });
});
