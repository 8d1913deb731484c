/** Vectors are compared as float32, whatever type they arrive in. For COSINE they have length 1. */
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

/** Null if the size is wrong, or an element is not finite. */
export function vectorOfBlob(shape: VectorShape, blob: string): Float32Array | null {
  if (blob.length !== blobBytes(shape)) return null;
  const { buffer } = latin1Bytes(blob);
  if (shape.type === "FLOAT32") return prepared(shape, new Float32Array(buffer));
  const { bytes, read } = ELEMENT_TYPES[shape.type]!;
  const view = new DataView(buffer);
  return prepared(
    shape,
    new Float32Array(shape.dimensions).map((_, i) => read(view, i * bytes)),
  );
}

export function vectorOfList(shape: VectorShape, list: readonly unknown[]): Float32Array | null {
  const isElement = shape.type.endsWith("INT8") ? Number.isInteger : Number.isFinite;
  const fits = list.length === shape.dimensions && list.every(isElement);
  return fits ? prepared(shape, new Float32Array(list as number[])) : null;
}

function prepared({ metric }: VectorShape, vector: Float32Array): Float32Array | null {
  const length = Math.sqrt(dot(vector, vector));
  if (!Number.isFinite(length)) return null;
  if (metric === "COSINE" && length > 0)
    for (let i = 0; i < vector.length; i++) vector[i]! /= length;
  return vector;
}

export function dot(a: Float32Array, b: Float32Array): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += a[i]! * b[i]!;
  return sum;
}

/** As in Redis: L2 is squared, and the others are 1 minus the product. */
export function vectorDistance(
  { metric }: VectorShape,
  query: Uint8Array,
  source: Uint8Array,
  at: number,
): number {
  if (metric === "L2") return measureRows("squaredDistances", query, source, at, 1, 0)[0]!;
  return Math.fround(1 - measureRows("dotFloats", query, source, at, 1, 0)[0]!);
}
