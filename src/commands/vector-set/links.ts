/** The links of a node in one layer of the graph. Changing them never needs memory. */
import { headAt } from "../../keyspace/values/large-value.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import type { Neighbor } from "./search.ts";
import type { VectorSet } from "./value.ts";

const SEARCHED_FOR_ROOM = 256;

export class Layer {
  readonly #set: VectorSet;
  readonly number: number;

  constructor(set: VectorSet, number: number) {
    this.#set = set;
    this.number = number;
  }

  countOf(node: number): number {
    return this.#set.get(this.#set.layerAt(node, this.number), node);
  }

  freeRoomOf(node: number): number {
    return this.#set.roomOf(node, this.number) - this.countOf(node);
  }

  /** The words of link `n`. */
  nodeWord(node: number, n: number): number {
    return this.#set.layerAt(node, this.number) + 1 + n;
  }

  distanceWord(node: number, n: number): number {
    return this.nodeWord(node, n) + this.#set.roomOf(node, this.number);
  }

  linkOf(node: number, n: number): Neighbor {
    return {
      node: this.#set.get(this.nodeWord(node, n), node),
      distance: this.#set.getFloat(this.distanceWord(node, n), node),
    };
  }

  linksOf(node: number): Neighbor[] {
    return Array.from({ length: this.countOf(node) }, (_, n) => this.linkOf(node, n));
  }

  /** The number of the link to `other`, or -1. */
  find(node: number, other: number): number {
    const words = this.#set.heap.i32[node >>> CHUNK_SHIFT]!;
    const first = headAt(node) + this.nodeWord(node, 0);
    let n = this.countOf(node) - 1;
    while (n >= 0 && words[first + n] !== other) n--;
    return n;
  }

  haveCommonNeighbor(a: number, b: number): boolean {
    const words = this.#set.heap.i32[a >>> CHUNK_SHIFT]!;
    const first = headAt(a) + this.nodeWord(a, 0);
    for (let n = this.countOf(a) - 1; n >= 0; n--)
      if (this.find(b, words[first + n]!) >= 0) return true;
    return false;
  }

  /** The node itself or the one fewest links away that has room; 0 if none is close. */
  withRoomNear(node: number): number {
    const seen = new Set([node]);
    for (const one of seen) {
      if (this.freeRoomOf(one) > 0) return one;
      if (seen.size < SEARCHED_FOR_ROOM) for (const link of this.linksOf(one)) seen.add(link.node);
    }
    return 0;
  }

  /** The number of the longest link, or 0 if there is none. */
  longestOf(node: number): number {
    const set = this.#set;
    const first = this.distanceWord(node, 0);
    let longest = 0;
    for (let n = this.countOf(node) - 1; n > 0; n--)
      if (set.getFloat(first + n, node) > set.getFloat(first + longest, node)) longest = n;
    return longest;
  }

  /** Both nodes have room, and are not linked yet. */
  link(a: number, b: number, distance: number): void {
    this.append(a, b, distance);
    this.append(b, a, distance);
  }

  unlink(a: number, b: number): void {
    this.#drop(a, b);
    this.#drop(b, a);
  }

  /** One direction of a link. */
  append(node: number, other: number, distance: number): void {
    const count = this.countOf(node);
    this.#put(node, count, other, distance);
    this.#set.set(this.nodeWord(node, -1), count + 1, node);
  }

  #drop(node: number, other: number): void {
    const last = this.countOf(node) - 1;
    const moved = this.linkOf(node, last);
    this.#put(node, this.find(node, other), moved.node, moved.distance);
    this.#set.set(this.nodeWord(node, -1), last, node);
  }

  #put(node: number, n: number, other: number, distance: number): void {
    this.#set.set(this.nodeWord(node, n), other, node);
    this.#set.setFloat(this.distanceWord(node, n), distance, node);
  }
}
