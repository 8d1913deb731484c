/** Finds the nodes nearest to a vector: through the HNSW graph, or by a scan. */
import { headAt } from "../../keyspace/values/large-value.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import type { Distances } from "./distance.ts";
import { ENTRY, ROOM_MAX, SEARCHES, VECTOR, type VectorSet, VISIT } from "./value.ts";

export type Neighbor = { readonly node: number; readonly distance: number };

export type Wanted = {
  /** EF: how many of the nearest are kept. */
  readonly count: number;
  /** Other nodes are passed through, but not kept. */
  readonly accepts: ((node: number) => boolean) | null;
  /** The most nodes whose links are followed. */
  readonly effort: number;
};

const INITIAL_ROOM = 1024;
const LINE_WORDS = 16;
const READ_AHEAD_WORDS = 128;

/** A binary heap of nodes, with the lowest priority on top. */
class NodeQueue {
  size = 0;
  nodes: Int32Array = new Int32Array(INITIAL_ROOM);
  priorities: Float32Array = new Float32Array(INITIAL_ROOM);

  clear(): void {
    this.size = 0;
    if (this.nodes.length > 64 * INITIAL_ROOM) this.#resize(INITIAL_ROOM);
  }

  #resize(room: number): void {
    const { nodes, priorities, size } = this;
    this.nodes = new Int32Array(room);
    this.priorities = new Float32Array(room);
    this.nodes.set(nodes.subarray(0, size));
    this.priorities.set(priorities.subarray(0, size));
  }

  push(node: number, priority: number): void {
    if (this.size === this.nodes.length) this.#resize(2 * this.size);
    const { nodes, priorities } = this;
    let at = this.size++;
    for (; at > 0 && priorities[(at - 1) >> 1]! > priority; at = (at - 1) >> 1) {
      nodes[at] = nodes[(at - 1) >> 1]!;
      priorities[at] = priorities[(at - 1) >> 1]!;
    }
    nodes[at] = node;
    priorities[at] = priority;
  }

  pop(): number {
    const { nodes, priorities } = this;
    const top = nodes[0]!;
    const size = --this.size;
    const priority = priorities[size]!;
    let at = 0;
    for (let child = 1; child < size; at = child, child = 2 * at + 1) {
      if (child + 1 < size && priorities[child + 1]! < priorities[child]!) child++;
      if (priorities[child]! >= priority) break;
      nodes[at] = nodes[child]!;
      priorities[at] = priorities[child]!;
    }
    nodes[at] = nodes[size]!;
    priorities[at] = priority;
    return top;
  }
}

/** Nodes to go on from, the nearest on top; and those kept, the farthest on top. */
const open = new NodeQueue();
const kept = new NodeQueue();
/** The unvisited links of one node, and after them what keeps the compiler from dropping reads. */
const unvisited = new Int32Array(ROOM_MAX + 1);

/** False if enough nearer nodes are kept already. */
function offer(node: number, distance: number, { accepts, count }: Wanted): boolean {
  if (kept.size === count && distance >= -kept.priorities[0]!) return false;
  if (accepts !== null && !accepts(node)) return true;
  if (kept.size === count) kept.pop();
  kept.push(node, -distance);
  return true;
}

/** The nearest first. */
function takeKept(): Neighbor[] {
  const found: Neighbor[] = [];
  while (kept.size > 0) found.push({ distance: -kept.priorities[0]!, node: kept.pop() });
  kept.clear();
  return found.reverse();
}

export function scan(set: VectorSet, distances: Distances, wanted: Wanted): Neighbor[] {
  set.eachNode((node) => offer(node, distances.to(node), wanted));
  return takeKept();
}

/** A mark that no node has. Marks can be in the nodes, since a read locks the shard too. */
function newMark(set: VectorSet): number {
  const mark = (set.get(SEARCHES) + 1) | 0 || 1;
  if (mark === 1) set.eachNode((node) => set.set(VISIT, 0, node));
  set.set(SEARCHES, mark);
  return mark;
}

/**
 * Marks a node's unvisited neighbors, and counts them. It also reads each cache line of their
 * vectors, so that the misses overlap.
 */
function gatherUnvisited(set: VectorSet, node: number, layer: number, mark: number): number {
  const { i32 } = set.heap;
  const words = i32[node >>> CHUNK_SHIFT]!;
  const at = headAt(node) + set.layerAt(node, layer);
  let count = 0;
  for (let link = at + words[at]!; link > at; link--) {
    const other = words[link]!;
    const its = i32[other >>> CHUNK_SHIFT]!;
    unvisited[count] = other;
    count += Number(its[headAt(other) + VISIT] !== mark);
    its[headAt(other) + VISIT] = mark;
  }
  const end = VECTOR + Math.min(set.vectorBytes >> 2, READ_AHEAD_WORDS);
  let seen = 0;
  for (let n = 0; n < count; n++) {
    const its = i32[unvisited[n]! >>> CHUNK_SHIFT]!;
    const first = headAt(unvisited[n]!);
    for (let word = first + end - 1; word > first; word -= LINE_WORDS) seen ^= its[word]!;
  }
  unvisited[count] = seen;
  return count;
}

export function searchLayer(
  set: VectorSet,
  distances: Distances,
  start: number,
  layer: number,
  wanted: Wanted,
): Neighbor[] {
  const mark = newMark(set);
  const first = distances.to(start);
  set.set(VISIT, mark, start);
  offer(start, first, wanted);
  open.push(start, first);
  for (let steps = 0; open.size > 0 && steps < wanted.effort; steps++) {
    if (kept.size === wanted.count && open.priorities[0]! > -kept.priorities[0]!) break;
    const count = gatherUnvisited(set, open.pop(), layer, mark);
    for (let n = 0; n < count; n++) {
      const distance = distances.to(unvisited[n]!);
      if (offer(unvisited[n]!, distance, wanted)) open.push(unvisited[n]!, distance);
    }
  }
  open.clear();
  return takeKept();
}

const NEAREST: Wanted = { count: 1, accepts: null, effort: Infinity };

/** Walks down through the layers above `layer`, and returns the node to start from there. */
export function descend(set: VectorSet, distances: Distances, layer: number): number {
  let node = set.get(ENTRY);
  for (let above = set.levelOf(node); above > layer; above--)
    node = searchLayer(set, distances, node, above, NEAREST)[0]!.node;
  return node;
}
