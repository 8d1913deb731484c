/** FLOAT64 vectors are kept as doubles, others as float32. For COSINE they have length 1. */
import { latin1Bytes } from "../../base/bytes.ts";
import { measureRows } from "../../kernels/measure-rows.ts";

export type VectorShape = {
  readonly algorithm: string;
  readonly type: string;
  readonly dimensions: number;
  readonly metric: string;
  /** EF_RUNTIME. */
  readonly effort: number;
  /** Parameters of a graph, which only FT.INFO uses. */
  readonly links: number;
  readonly construction: number;
  /** Likewise, those of its compression, by their names in FT.INFO. */
  readonly hints: Readonly<Record<string, string | number>>;
};

export type Vector = Float32Array | Float64Array;

type ElementType = { readonly bytes: number; read(view: DataView, at: number): number };

export const ELEMENT_TYPES: Readonly<Record<string, ElementType>> = {
  FLOAT32: { bytes: 4, read: (view, at) => view.getFloat32(at, true) },
  FLOAT64: { bytes: 8, read: (view, at) => view.getFloat64(at, true) },
  FLOAT16: { bytes: 2, read: (view, at) => shortFloat(view.getUint16(at, true), 10) },
  BFLOAT16: { bytes: 2, read: (view, at) => shortFloat(view.getUint16(at, true), 7) },
  INT8: { bytes: 1, read: (view, at) => view.getInt8(at) },
  UINT8: { bytes: 1, read: (view, at) => view.getUint8(at) },
};

function shortFloat(bits: number, fractionBits: number): number {
  const top = 0x7fff >> fractionBits;
  const exponent = (bits >> fractionBits) & top;
  if (exponent === top) return Number.NaN;
  const fraction = (bits & ((1 << fractionBits) - 1)) / (1 << fractionBits);
  const size = (exponent === 0 ? 2 * fraction : 1 + fraction) * 2 ** (exponent - (top >> 1));
  return bits & 0x8000 ? -size : size;
}

export function blobBytes({ dimensions, type }: VectorShape): number {
  return dimensions * ELEMENT_TYPES[type]!.bytes;
}

function arrayTypeOf({ type }: VectorShape): Float32ArrayConstructor | Float64ArrayConstructor {
  return type === "FLOAT64" ? Float64Array : Float32Array;
}

/** The size of a vector in an index. */
export function storedBytes(shape: VectorShape): number {
  return shape.dimensions * arrayTypeOf(shape).BYTES_PER_ELEMENT;
}

/** Null if the size is wrong. */
export function vectorOfBlob(shape: VectorShape, blob: string): Vector | null {
  if (blob.length !== blobBytes(shape)) return null;
  const buffer = latin1Bytes(blob).buffer as ArrayBuffer;
  if (blob.length === storedBytes(shape)) return prepared(shape, new (arrayTypeOf(shape))(buffer));
  const { bytes, read } = ELEMENT_TYPES[shape.type]!;
  const view = new DataView(buffer);
  return prepared(
    shape,
    new Float32Array(shape.dimensions).map((_, i) => read(view, i * bytes)),
  );
}

export function vectorOfList(shape: VectorShape, list: readonly unknown[]): Vector | null {
  const isElement = shape.type.endsWith("INT8") ? Number.isInteger : Number.isFinite;
  const fits = list.length === shape.dimensions && list.every(isElement);
  return fits ? prepared(shape, new (arrayTypeOf(shape))(list as number[])) : null;
}

/** False if an element is not finite. Such a vector has no distance from any other. */
export function isMeasurable(vector: Vector): boolean {
  return Number.isFinite(dot(vector, vector));
}

function prepared({ metric }: VectorShape, vector: Vector): Vector {
  const length = metric === "COSINE" ? Math.sqrt(dot(vector, vector)) : 0;
  if (length > 0) for (let i = 0; i < vector.length; i++) vector[i]! /= length;
  return vector;
}

export function dot(a: Vector, b: Vector): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += a[i]! * b[i]!;
  return sum;
}

/** Holds the doubles that were read last, since an index aligns a vector only to four bytes. */
let aligned = new Float64Array(0);

function doublesAt({ dimensions }: VectorShape, source: Uint8Array, at: number): Float64Array {
  if (aligned.length !== dimensions) aligned = new Float64Array(dimensions);
  new Uint8Array(aligned.buffer).set(source.subarray(at, at + aligned.byteLength));
  return aligned;
}

/** A stored vector as float32: a view of it, unless it has doubles. */
export function floatsOf(shape: VectorShape, source: Uint8Array, at: number): Float32Array {
  if (shape.type === "FLOAT64") return new Float32Array(doublesAt(shape, source, at));
  return new Float32Array(source.buffer, source.byteOffset + at, shape.dimensions);
}

function doubleDistance(shape: VectorShape, query: Float64Array, own: Float64Array): number {
  if (shape.metric !== "L2") return 1 - dot(query, own);
  let sum = 0;
  for (let i = 0; i < own.length; i++) sum += (query[i]! - own[i]!) * (query[i]! - own[i]!);
  return sum;
}

/** As in Redis: L2 is squared, and the others are 1 minus the product. */
export function vectorDistance(
  shape: VectorShape,
  query: Uint8Array,
  source: Uint8Array,
  at: number,
): number {
  if (shape.type === "FLOAT64")
    return doubleDistance(shape, new Float64Array(query.buffer), doublesAt(shape, source, at));
  if (shape.metric === "L2") return measureRows("squaredDistances", query, source, at, 1, 0)[0]!;
  return Math.fround(1 - measureRows("dotFloats", query, source, at, 1, 0)[0]!);
}
