/** Elements against a Map: names and values of all lengths and kinds, with and without expiry. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Random, seeded } from "../../test/support/random.ts";
import { latin1, latin1Bytes } from "../base/bytes.ts";
import type { PoolHost } from "../memory/pool.ts";
import { MIB, newControl, poolHosts, RefusingHeap } from "../memory/test-heap.ts";
import { Elements, makePending, PENDING_DELIVERIES } from "./element.ts";
import { FIELD, GROUP, MEMBER, PENDING, SCORED } from "./record.ts";
import { NO_EXPIRY, Segments } from "./segment.ts";
import { eachRecord } from "./table-walks.ts";

const KINDS = [MEMBER, FIELD, SCORED, GROUP];
const NAME_LENGTHS = [0, 1, 5, 14, 255, 256, 3000];
const VALUE_LENGTHS = [0, 1, 7, 100, 65_535, 65_536];

type Model = { kind: number; value: string; score: number; expiry: number };

class ElementModel {
  readonly heap: RefusingHeap;
  readonly elements: Elements;
  readonly cells = new Int32Array(3);
  readonly model: Map<string, Model> = new Map();

  constructor() {
    const [host] = poolHosts(1) as [PoolHost];
    this.heap = new RefusingHeap(newControl(1, 64 * MIB), host, true);
    this.elements = new Elements(this.heap, new Segments(this.heap));
  }

  find(name: string): number {
    const bytes = latin1Bytes(`<${name}>`);
    return this.elements.find(
      this.cells[1]!,
      bytes,
      new DataView(bytes.buffer),
      1,
      1 + name.length,
    );
  }

  /** What an element says of itself is what the model has. */
  check(name: string): void {
    const { elements } = this;
    const p = this.find(name);
    const { kind, value, score, expiry } = this.model.get(name)!;
    assert.equal(elements.kindOf(p), kind);
    const start = elements.nameAt(p);
    assert.equal(latin1(elements.bytesOf(p), start, start + elements.nameLength(p)), name);
    assert.equal(elements.expiryOf(p), expiry);
    if (kind === SCORED) assert.equal(elements.scoreOf(p), score);
    if (kind === FIELD) {
      const at = elements.valueAt(p);
      assert.equal(latin1(elements.bytesOf(p), at, at + elements.valueLength(p)), value);
    } else if (kind === GROUP) {
      assert.equal(elements.pointerOf(p), value.length * 7);
    }
  }

  fill(p: number, { kind, value, score }: Model): void {
    const { elements } = this;
    if (kind === SCORED) elements.setScore(p, score);
    if (kind === FIELD) elements.bytesOf(p).set(latin1Bytes(value), elements.valueAt(p));
    if (kind === GROUP) elements.setPointer(p, value.length * 7);
  }
}

function randomModel(random: Random, kind: number): Model {
  const length = random.chance(0.1) ? random.pick(VALUE_LENGTHS) : random.below(20);
  return {
    kind,
    value: String.fromCharCode(97 + random.below(26)).repeat(length),
    score: random.float(),
    expiry: random.chance(0.7) || kind === SCORED ? 0 : 1 + random.below(1e9),
  };
}

function lengthOf({ kind, value }: Model): number {
  if (kind === MEMBER || kind === SCORED) return 0;
  return kind === GROUP ? 4 : value.length;
}

/** Adds an element with this name or changes the one that is there. */
function put(state: ElementModel, random: Random, name: string): void {
  const { elements, heap, cells, model } = state;
  const found = state.find(name);
  const known = model.get(name);
  assert.equal(found !== 0, known !== undefined);
  const kind = known?.kind ?? random.pick(KINDS);
  const after = randomModel(random, kind);
  heap.refuseEvery = random.chance(0.3) ? 2 : 0;
  const seconds = after.expiry === 0 ? NO_EXPIRY : after.expiry;
  const p =
    found === 0
      ? elements.add(0, cells, 1, kind, lengthOf(after), after.expiry, seconds)
      : elements.change(0, found, kind, lengthOf(after), after.expiry);
  if (p === 0) return;
  if (found !== 0) {
    elements.table.expiryChanged(cells, 1, known!.expiry !== 0, seconds);
    if (kind === FIELD) {
      const kept = known!.value.slice(0, after.value.length);
      const at = elements.valueAt(p);
      assert.equal(latin1(elements.bytesOf(p), at, at + kept.length), kept);
    }
  }
  state.fill(p, after);
  model.set(name, after);
}

test("elements are found, changed and removed as in a map", () => {
  seeded(51, (random) => {
    const state = new ElementModel();
    const { elements, cells, model, heap } = state;
    const names = Array.from({ length: 400 }, (_, i) => {
      const text = `${i}:`;
      return text + "n".repeat(Math.max(0, random.pick(NAME_LENGTHS) - text.length));
    });
    for (let step = 0; step < 6000; step++) {
      const name = random.pick(names);
      if (model.has(name) && random.chance(0.3)) {
        elements.remove(0, cells, 1, state.find(name));
        model.delete(name);
      } else {
        put(state, random, name);
      }
      if (model.has(name)) state.check(name);
      else assert.equal(state.find(name), 0);
    }
    for (const name of model.keys()) state.check(name);
    const root = cells[1]!;
    assert.equal(elements.table.count(root), model.size);
    const expiring = [...model.values()].filter(({ expiry }) => expiry !== 0);
    assert.equal(elements.table.expires(root), expiring.length);
    const all: number[] = [];
    eachRecord(elements.table, root, (p) => all.push(p));
    for (const p of all) {
      elements.findAgain(cells[1]!, p);
      elements.remove(0, cells, 1, p);
    }
    assert.equal(cells[1], 0);
    assert.equal(heap.usedUnits(), 0);
  });
});

test("a pending entry has its kind", () => {
  const { heap, elements } = new ElementModel();
  const p = makePending(heap, 0);
  assert.equal(elements.kindOf(p), PENDING);
  assert.ok(heap.blockUnits(p) * 2 > PENDING_DELIVERIES);
  heap.refuseEvery = 1;
  assert.equal(makePending(heap, 0), 0);
});

test("names are ordered by their bytes, then by their lengths", () => {
  seeded(52, (random) => {
    const state = new ElementModel();
    const names = new Set<string>();
    while (names.size < 300) {
      const length = random.below(12);
      names.add(Array.from({ length }, () => random.pick(["a", "b", "\0", "\xff"])).join(""));
    }
    const pointers = new Map<number, string>();
    for (const name of names) {
      state.find(name);
      pointers.set(state.elements.add(0, state.cells, 1, MEMBER, 0), name);
    }
    const sorted = [...pointers.keys()].sort((p, q) => state.elements.compareNames(p, q));
    const expected = [...names].sort((a, b) => (a < b ? -1 : 1));
    assert.deepEqual(
      sorted.map((p) => pointers.get(p)),
      expected,
    );
    assert.equal(state.elements.compareNames(sorted[0]!, sorted[0]!), 0);
  });
});
