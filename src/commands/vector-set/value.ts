/**
 * A vector set has its names in a table and a tree, like a sorted set whose scores are all 0. Each
 * name points to a node of the HNSW graph, which is one block of words:
 *
 *   0  the last search that visited it    4  norm, f32
 *   1  range, f32                         5  level, and above 8 bits the extra room for links
 *   2  the element with its name          6  ID, f64
 *   3  block of its attributes, or 0      8  the vector, padded to 8 bytes
 *
 * Then, for each layer up to its level: the number of links, room for their nodes, and room for
 * their distances as f32. Every link exists in both directions.
 */
import type { ViewedRange } from "../../base/byte-range.ts";
import { copyLong } from "../../base/bytes.ts";
import type { StoreContext } from "../../keyspace/context.ts";
import { addElement, beginElements, removeElement } from "../../keyspace/values/elements.ts";
import {
  headAt,
  makeValue,
  settleValue,
  setValueWord,
  V_COUNT,
  V_OWN,
  V_OWN_2,
  V_TABLE,
  V_TREE,
  valueWord,
} from "../../keyspace/values/large-value.ts";
import { VECTOR_SET_LINKS_MAX } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import { GROUP, POINTER_BYTES, VECTOR_SET } from "../../structures/record.ts";
import { type Encoded, QUANTIZATIONS, type Quantization } from "./encoding.ts";

export const ENTRY: number = V_OWN;
export const SEARCHES: number = V_OWN_2;
const DIMENSIONS = 8;
const QUANTIZATION = 9;
const LINKS = 10;
const INPUT_DIMENSIONS = 11;
export const PROJECTION = 12;
export const WITH_ATTRIBUTES = 13;
const LAST_ID = 14;
const HEAD_UNITS = 8;

export const VISIT = 0;
export const RANGE = 1;
export const ELEMENT = 2;
export const ATTRIBUTES = 3;
const NORM = 4;
const LEVEL = 5;
const ID = 6;
export const VECTOR = 8;

export const LEVEL_MAX = 16;
/** The most links of a node in one layer. */
export const ROOM_MAX: number = 5 * VECTOR_SET_LINKS_MAX;

export type Shape = {
  readonly dimensions: number;
  readonly quantization: Quantization;
  /** M: the most links of a node in each upper layer. The lowest has twice as many. */
  readonly links: number;
  /** Of the vectors that REDUCE projects; 0 without a projection. */
  readonly inputDimensions: number;
};

/** A block with a length and so many bytes; 0 when memory runs out. */
export function makeBytes(heap: Heap, shard: number, length: number): number {
  const block = heap.alloc(shard, (4 + length + 7) >>> 3);
  if (block !== 0) setValueWord(heap, block, 0, length);
  return block;
}

function blockWithText(heap: Heap, shard: number, text: ViewedRange): number {
  const length = text.end - text.start;
  const staged = heap.staged.takeCounted(text, 4, 4 + length);
  const block = staged || makeBytes(heap, shard, length);
  if (staged !== 0) setValueWord(heap, block, 0, length);
  else if (block !== 0) copyInto(bytesIn(heap, block), text);
  return block;
}

export function bytesIn(heap: Heap, block: number): ViewedRange {
  const chunk = block >>> CHUNK_SHIFT;
  const start = ((block & UNIT_MASK) << 3) + 4;
  const end = start + valueWord(heap, block, 0);
  return { source: heap.u8[chunk]!, view: heap.view[chunk]!, start, end };
}

export function copyInto(to: ViewedRange, { source, start, end }: ViewedRange): void {
  copyLong(to.source, to.start, source, start, end - start);
}

/** One command's view of a vector set. */
export class VectorSet implements Shape {
  readonly store: StoreContext;
  readonly heap: Heap;
  readonly shard: number;
  readonly head: number;
  readonly dimensions: number;
  readonly quantization: Quantization;
  readonly links: number;
  readonly inputDimensions: number;
  readonly vectorBytes: number;
  readonly #firstLayer: number;

  constructor(store: StoreContext, shard: number, head: number) {
    this.store = store;
    this.heap = store.heap;
    this.shard = shard;
    this.head = head;
    this.dimensions = this.get(DIMENSIONS);
    this.quantization = QUANTIZATIONS[this.get(QUANTIZATION)]!;
    this.links = this.get(LINKS);
    this.inputDimensions = this.get(INPUT_DIMENSIONS);
    this.vectorBytes = this.quantization.bytesFor(this.dimensions);
    this.#firstLayer = VECTOR + 2 * Math.ceil(this.vectorBytes / 8);
  }

  /** An empty set without a key, whose projection is not written yet; null without memory. */
  static create(store: StoreContext, shard: number, shape: Shape): VectorSet | null {
    const { heap } = store;
    const head = makeValue(heap, shard, VECTOR_SET, HEAD_UNITS);
    if (head === 0) return null;
    const before = heap.balance;
    const matrixBytes = 4 * shape.dimensions * shape.inputDimensions;
    const matrix = matrixBytes === 0 ? 0 : makeBytes(heap, shard, matrixBytes);
    if ((matrix === 0 && matrixBytes > 0) || !beginElements(store, shard, head, 1)) {
      if (matrix !== 0) heap.free(shard, matrix);
      heap.free(shard, head);
      return null;
    }
    settleValue(heap, head, before);
    setValueWord(heap, head, PROJECTION, matrix);
    setValueWord(heap, head, DIMENSIONS, shape.dimensions);
    setValueWord(heap, head, QUANTIZATION, QUANTIZATIONS.indexOf(shape.quantization));
    setValueWord(heap, head, LINKS, shape.links);
    setValueWord(heap, head, INPUT_DIMENSIONS, shape.inputDimensions);
    return new VectorSet(store, shard, head);
  }

  /** A word of the head, or of a node. */
  get(word: number, block: number = this.head): number {
    return valueWord(this.heap, block, word);
  }

  set(word: number, value: number, block: number = this.head): void {
    setValueWord(this.heap, block, word, value);
  }

  getFloat(word: number, node: number): number {
    return this.heap.view[node >>> CHUNK_SHIFT]!.getFloat32(4 * (headAt(node) + word), true);
  }

  setFloat(word: number, value: number, node: number): void {
    this.heap.view[node >>> CHUNK_SHIFT]!.setFloat32(4 * (headAt(node) + word), value, true);
  }

  #double(word: number, block: number): number {
    return this.heap.view[block >>> CHUNK_SHIFT]!.getFloat64(4 * (headAt(block) + word), true);
  }

  #setDouble(word: number, value: number, block: number): void {
    this.heap.view[block >>> CHUNK_SHIFT]!.setFloat64(4 * (headAt(block) + word), value, true);
  }

  get count(): number {
    return this.get(V_COUNT);
  }

  get lastId(): number {
    return this.#double(LAST_ID, this.head);
  }

  idOf(node: number): number {
    return this.#double(ID, node);
  }

  levelOf(node: number): number {
    return this.get(LEVEL, node) & 0xff;
  }

  /** Redis lets some nodes have more links than M says, and they keep that room here. */
  extraRoomOf(node: number): number {
    return this.get(LEVEL, node) >>> 8;
  }

  roomOf(node: number, layer: number): number {
    return (layer === 0 ? 2 * this.links : this.links) + this.extraRoomOf(node);
  }

  /** The word with a layer's number of links. */
  layerAt(node: number, layer: number): number {
    return layer === 0 ? this.#firstLayer : this.#upperLayerAt(layer, this.extraRoomOf(node));
  }

  #upperLayerAt(layer: number, extraRoom: number): number {
    return this.#firstLayer + 2 * this.links + layer * (1 + 2 * (this.links + extraRoom));
  }

  /** The node with this name, or 0. */
  find({ source, view, start, end }: ViewedRange): number {
    const { elements } = this.store;
    const element = elements.find(this.get(V_TABLE), source, view, start, end);
    return element === 0 ? 0 : elements.pointerOf(element);
  }

  /** In the order of the names. */
  nodeAt(rank: number): number {
    const { elements } = this.store;
    const { scoreTree } = this.store.ordered;
    scoreTree.seek(this.get(V_TREE), rank);
    return elements.pointerOf(scoreTree.item());
  }

  /** `visit` must not use the tree. */
  eachNode(visit: (node: number) => void): void {
    const { elements } = this.store;
    const { scoreTree } = this.store.ordered;
    for (let element = scoreTree.first(this.get(V_TREE)); element !== 0; element = scoreTree.next())
      visit(elements.pointerOf(element));
  }

  nameOf(node: number): ViewedRange {
    const name = bytesIn(this.heap, node);
    this.store.elements.readName(this.get(ELEMENT, node), name);
    return name;
  }

  attributesOf(node: number): ViewedRange | null {
    const block = this.get(ATTRIBUTES, node);
    return block === 0 ? null : bytesIn(this.heap, block);
  }

  /** A copy. */
  vectorOf(node: number): Encoded {
    const start = 4 * (headAt(node) + VECTOR);
    const bytes = this.heap.u8[node >>> CHUNK_SHIFT]!.slice(start, start + this.vectorBytes);
    return { bytes, norm: this.getFloat(NORM, node), range: this.getFloat(RANGE, node) };
  }

  setVector(node: number, { bytes, norm, range }: Encoded): void {
    this.heap.u8[node >>> CHUNK_SHIFT]!.set(bytes, 4 * (headAt(node) + VECTOR));
    this.setFloat(NORM, norm, node);
    this.setFloat(RANGE, range, node);
  }

  /** An empty text removes them. False when memory runs out, and nothing has changed. */
  setAttributes(node: number, text: ViewedRange | null): boolean {
    const { heap, shard } = this;
    const length = text === null ? 0 : text.end - text.start;
    const block = length === 0 ? 0 : blockWithText(heap, shard, text!);
    if (block === 0 && length > 0) return false;
    const old = this.get(ATTRIBUTES, node);
    if (old !== 0) heap.free(shard, old);
    this.set(ATTRIBUTES, block, node);
    this.set(WITH_ATTRIBUTES, this.get(WITH_ATTRIBUTES) + Number(block !== 0) - Number(old !== 0));
    return true;
  }

  /** Adds a node without links for the name that `find` has just missed; 0 without memory. */
  add(level: number, id: number, extraRoom: number): number {
    const { head, heap, shard, store } = this;
    const node = heap.alloc(shard, (this.#upperLayerAt(level + 1, extraRoom) + 1) >>> 1);
    if (node === 0) return 0;
    const element = addElement(store, shard, head, GROUP, POINTER_BYTES);
    const root =
      element === 0 ? 0 : store.ordered.scoreTree.insert(shard, this.get(V_TREE), 0, element);
    if (root === 0) {
      if (element !== 0) removeElement(store, shard, head, element);
      heap.free(shard, node);
      return 0;
    }
    this.set(V_TREE, root);
    store.elements.setPointer(element, node);
    heap.i32[node >>> CHUNK_SHIFT]!.fill(0, headAt(node), headAt(node) + VECTOR);
    this.set(ELEMENT, element, node);
    this.set(LEVEL, level | (extraRoom << 8), node);
    this.#setDouble(ID, id, node);
    this.#setDouble(LAST_ID, Math.max(id, this.lastId), head);
    for (let layer = 0; layer <= level; layer++) this.set(this.layerAt(node, layer), 0, node);
    return node;
  }

  /** Frees a node without links. */
  remove(node: number): void {
    const { head, shard, store } = this;
    const element = this.get(ELEMENT, node);
    this.setAttributes(node, null);
    this.heap.free(shard, node);
    store.ordered.scoreTree.find(this.get(V_TREE), 0, element);
    this.set(V_TREE, store.ordered.scoreTree.remove(shard, this.get(V_TREE)));
    store.elements.findAgain(this.get(V_TABLE), element);
    removeElement(store, shard, head, element);
  }
}
