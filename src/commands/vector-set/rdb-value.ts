/**
 * Vector sets in files, with their graph, in Redis's format. The fields are
 *
 *   dimensions, count, quantization + 256 * M, flags; with a projection, its columns and matrix
 *   for each element: name, attributes if any has them, vector, and a counted list of numbers
 *
 * That list is: ID; level + 2^24 * version; for each layer the number of links, the room for them,
 * their IDs and, from version 1, the longest as distance and number; then range and norm. Such
 * pairs are the high and low half of one number, and a float is its bits.
 */
import { int64 } from "../../base/int64.ts";
import { type Database, SAVED } from "../../keyspace/database.ts";
import { settleValue } from "../../keyspace/values/large-value.ts";
import {
  LOAD_BAD,
  LOAD_NO_MEMORY,
  LOADED,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/values/loaded-value.ts";
import {
  VECTOR_SET_DIMENSIONS_MAX,
  VECTOR_SET_LINKS_MAX,
  VECTOR_SET_PROJECTION_MAX,
} from "../../limits.ts";
import { FIELD_END, readModuleId, writeModuleId } from "../../rdb/module-value.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { type RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import { VECTOR_SET } from "../../structures/record.ts";
import { FlatBytes } from "../core/flat-value.ts";
import { type FieldReader, FieldWriter, readFields } from "../core/module-type.ts";
import { Distances } from "./distance.ts";
import { QUANTIZATIONS } from "./encoding.ts";
import { Layer } from "./links.ts";
import {
  bytesIn,
  copyInto,
  ENTRY,
  LEVEL_MAX,
  PROJECTION,
  ROOM_MAX,
  VectorSet,
  WITH_ATTRIBUTES,
} from "./value.ts";
import { LINKS_DEFAULT, LINKS_MIN } from "./write.ts";

export const VECTOR_SET_NAME = "vectorset";

const HAS_PROJECTION = 1;
const HAS_ATTRIBUTES = 2;
const NODE_VERSION: number = 2 ** 24;
/** Far more than a server hands out, and far from where a double stops counting. */
const ID_MAX: number = 2 ** 52;
const STEP_ELEMENTS = 64;

const floats = new Float32Array(2);
const floatBits = new Int32Array(floats.buffer);

export function saveVectorSet(db: Database, p: number, to: RdbWriter, from: number): number {
  const set = new VectorSet(db.store, 0, db.blockOf(p));
  const fields = new FieldWriter(to);
  const hasAttributes = set.get(WITH_ATTRIBUTES) > 0;
  if (from === 0) {
    const { count, dimensions, inputDimensions, links, quantization } = set;
    const flags = (inputDimensions > 0 ? HAS_PROJECTION : 0) | (hasAttributes ? HAS_ATTRIBUTES : 0);
    writeModuleId(to, VECTOR_SET_NAME, 0);
    fields.unsigned(dimensions, count, QUANTIZATIONS.indexOf(quantization) + 256 * links, flags);
    if (inputDimensions > 0) {
      fields.unsigned(inputDimensions);
      fields.range(bytesIn(set.heap, set.get(PROJECTION)));
    }
  }
  const end = Math.min(set.count, from + STEP_ELEMENTS);
  const stop = to.length + STEP_BYTES;
  for (let rank = from; rank < end; rank++) {
    if (to.length >= stop) return rank;
    saveNode(set, set.nodeAt(rank), hasAttributes, fields);
  }
  if (end < set.count) return end;
  to.count(FIELD_END);
  return SAVED;
}

function saveNode(set: VectorSet, node: number, hasAttributes: boolean, to: FieldWriter): void {
  const { bytes, norm, range } = set.vectorOf(node);
  to.range(set.nameOf(node));
  if (hasAttributes) to.range(set.attributesOf(node) ?? new FlatBytes());
  to.range(FlatBytes.of(bytes));
  const layers = Array.from({ length: set.levelOf(node) + 1 }, (_, n) => new Layer(set, n));
  const numbers = layers.reduce((sum, layer) => sum + 3 + layer.countOf(node), 3);
  to.unsigned(numbers, set.idOf(node), set.levelOf(node) + NODE_VERSION);
  for (const layer of layers) {
    const links = layer.linksOf(node);
    to.unsigned(links.length, set.roomOf(node, layer.number));
    for (const link of links) to.unsigned(set.idOf(link.node));
    floats[0] = links[layer.longestOf(node)]?.distance ?? 0;
    to.halves(floatBits[0]!, layer.longestOf(node));
  }
  floats.set([range, norm]);
  to.halves(floatBits[0]!, floatBits[1]!);
}

type Loading = { readonly hasAttributes: boolean; readonly nodesById: Map<number, number> };

function loadHead(db: Database, shard: number, from: FieldReader, into: LoadedValue): number {
  const dimensions = from.unsigned(1);
  const count = from.unsigned(1);
  const config = from.unsigned(0, 2 ** 31 - 1);
  const flags = from.unsigned(0, HAS_PROJECTION | HAS_ATTRIBUTES);
  const inputDimensions = flags & HAS_PROJECTION ? from.unsigned(1) : 0;
  const [quantization, links] = [QUANTIZATIONS[config & 0xff], config >> 8 || LINKS_DEFAULT];
  from.check(quantization !== undefined && links >= LINKS_MIN && links <= VECTOR_SET_LINKS_MAX);
  from.checkLimit(
    dimensions <= VECTOR_SET_DIMENSIONS_MAX,
    `${VECTOR_SET_DIMENSIONS_MAX} dimensions`,
  );
  const entries = dimensions * inputDimensions;
  from.checkLimit(
    entries <= VECTOR_SET_PROJECTION_MAX,
    `${VECTOR_SET_PROJECTION_MAX} entries for a projection`,
  );
  const matrix = entries === 0 ? null : FlatBytes.of(from.bytes(4 * entries));
  const shape = { dimensions, inputDimensions, links, quantization: quantization! };
  const set = VectorSet.create(db.store, shard, shape);
  if (set === null) return LOAD_NO_MEMORY;
  if (matrix !== null) copyInto(bytesIn(set.heap, set.get(PROJECTION)), matrix);
  into.kind = VECTOR_SET;
  into.block = set.head;
  into.left = count;
  into.own = {
    hasAttributes: (flags & HAS_ATTRIBUTES) !== 0,
    nodesById: new Map(),
  } satisfies Loading;
  return LOADED;
}

/** Until all nodes are there, the two words of a link are the halves of the other node's ID. */
function loadNode(
  set: VectorSet,
  from: FieldReader,
  { hasAttributes, nodesById }: Loading,
): number {
  const name = from.element(set.heap);
  const attributes = hasAttributes ? from.element(set.heap) : null;
  const bytes = from.bytes(set.vectorBytes);
  const numbers = from.unsigned();
  const id = from.unsigned(0, ID_MAX);
  const levelAndVersion = from.unsigned(0, NODE_VERSION + LEVEL_MAX);
  const [level, version] = [
    levelAndVersion % NODE_VERSION,
    Number(levelAndVersion >= NODE_VERSION),
  ];
  from.check(level <= LEVEL_MAX);
  const layers = Array.from({ length: level + 1 }, (_, layer) => {
    const length = from.unsigned(0, layer === 0 ? ROOM_MAX : ROOM_MAX - set.links);
    from.unsigned(length);
    const ids = Array.from({ length }, () => from.unsigned(0, ID_MAX));
    if (version > 0) from.halves();
    return ids;
  });
  from.halves();
  floatBits.set([int64.hi, int64.lo]);
  from.check(numbers === layers.reduce((sum, { length }) => sum + 2 + version + length, 3));
  from.check(!nodesById.has(id) && set.find(name) === 0);
  const extra = layers.map(({ length }, layer) => length - (layer === 0 ? 2 : 1) * set.links);
  const node = set.add(
    level,
    id,
    extra.reduce((a, b) => Math.max(a, b), 0),
  );
  if (node === 0 || !set.setAttributes(node, attributes)) return LOAD_NO_MEMORY;
  set.setVector(node, { bytes, range: floats[0]!, norm: floats[1]! });
  nodesById.set(id, node);
  for (const [number, ids] of layers.entries()) {
    const layer = new Layer(set, number);
    for (const [n, other] of ids.entries()) {
      layer.append(node, other | 0, 0);
      set.set(layer.distanceWord(node, n), other / 2 ** 32, node);
    }
  }
  if (set.get(ENTRY) === 0 || level > set.levelOf(set.get(ENTRY))) set.set(ENTRY, node);
  return LOADED;
}

/** False unless every link leads to another node of its layer, once, and back. */
function resolveLinks(set: VectorSet, nodesById: ReadonlyMap<number, number>): boolean {
  const layers = Array.from({ length: LEVEL_MAX + 1 }, (_, n) => new Layer(set, n));
  const distances = new Distances(set);
  const everyLink = (holds: (layer: Layer, node: number, n: number) => boolean): boolean => {
    for (const node of nodesById.values()) {
      distances.fromNode(node);
      for (const layer of layers.slice(0, set.levelOf(node) + 1))
        for (let n = 0; n < layer.countOf(node); n++) if (!holds(layer, node, n)) return false;
    }
    return true;
  };
  const resolve = (layer: Layer, node: number, n: number): boolean => {
    const [low, high] = [layer.nodeWord(node, n), layer.distanceWord(node, n)];
    const other = nodesById.get(set.get(high, node) * 2 ** 32 + (set.get(low, node) >>> 0));
    if (other === undefined || other === node || set.levelOf(other) < layer.number) return false;
    set.set(low, other, node);
    set.setFloat(high, distances.to(other), node);
    return true;
  };
  const isMutual = (layer: Layer, node: number, n: number): boolean => {
    const other = set.get(layer.nodeWord(node, n), node);
    return layer.find(node, other) === n && layer.find(other, node) >= 0;
  };
  return everyLink(resolve) && everyLink(isMutual);
}

export function loadVectorSet(
  db: Database,
  shard: number,
  _type: number,
  from: RdbReader,
  into: LoadedValue,
): number {
  if (into.kind === 0) {
    readModuleId(from);
    const outcome = readFields(from, into, (fields) => loadHead(db, shard, fields, into));
    if (outcome !== LOADED) return outcome;
    into.next = from.at;
  }
  const set = new VectorSet(db.store, shard, into.block);
  const loading = into.own as Loading;
  for (; into.left > 0; into.left--) {
    const before = set.heap.balance;
    const outcome = readFields(from, into, (fields) => loadNode(set, fields, loading));
    settleValue(set.heap, set.head, before);
    if (outcome !== LOADED) return outcome;
    into.next = from.at;
  }
  if (from.count() !== FIELD_END) return loadFailure(from);
  into.next = from.at;
  return resolveLinks(set, loading.nodesById) ? LOADED : LOAD_BAD;
}
