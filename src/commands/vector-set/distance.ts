/** Cosine distances between one vector and the nodes of a set, from 0 to 2. */
import { BLOCK_BYTES, instanceFor, type KernelInstance } from "../../kernels/instance.ts";
import type { RowKernel } from "../../kernels/kernel-set.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import { BITS, BYTES, type Encoded, type Quantization } from "./encoding.ts";
import { RANGE, VECTOR, type VectorSet } from "./value.ts";

const { fround } = Math;
const FARTHEST = 2;
const NO_CHUNK = -1;

export function scoreOf(distance: number): number {
  return 1 - distance / 2;
}

export class Distances {
  readonly #set: VectorSet;
  readonly #quantization: Quantization;
  readonly #bytes: number;
  /** The vector is a node's, or else `#outside`. */
  #node = 0;
  #outside: Uint8Array | null = null;
  #scale = 0;
  /** The chunk that `#kernels` reach, and where they find the vector. */
  #chunk: number = NO_CHUNK;
  #u8!: Uint8Array;
  #view!: DataView;
  #kernels!: KernelInstance;
  #kernel!: RowKernel;
  #vectorAt = 0;

  constructor(set: VectorSet) {
    this.#set = set;
    this.#quantization = set.quantization;
    this.#bytes = set.vectorBytes;
  }

  from({ bytes, range }: Encoded): void {
    this.#node = 0;
    this.#outside = bytes;
    this.#scale = fround(range / 127);
    this.#chunk = NO_CHUNK;
  }

  fromNode(node: number): void {
    this.#node = node;
    this.#outside = null;
    this.#scale = fround(this.#set.getFloat(RANGE, node) / 127);
    const isInPlace = this.#chunk === node >>> CHUNK_SHIFT && !this.#kernels.isWorkspace;
    if (isInPlace) this.#vectorAt = vectorAt(node);
    else this.#chunk = NO_CHUNK;
  }

  to(node: number): number {
    if (this.#bytes > BLOCK_BYTES) return distanceOf(this.#productInBlocks(node));
    const chunk = node >>> CHUNK_SHIFT;
    if (chunk !== this.#chunk) this.#enter(chunk);
    const kernels = this.#kernels;
    const start = vectorAt(node);
    const at = kernels.isWorkspace ? kernels.input(this.#u8, start, this.#bytes) : start;
    this.#kernel(kernels.resultsAt, this.#vectorAt, this.#bytes, at, 1, 0);
    let result = kernels.floats[0]!;
    if (this.#quantization === BYTES) {
      const range = this.#view.getFloat32(start + 4 * (RANGE - VECTOR), true);
      result = fround(result * fround(this.#scale * fround(range / 127)));
    } else if (this.#quantization === BITS) {
      return fround((2 * result) / this.#set.dimensions);
    }
    return distanceOf(result);
  }

  /** For vectors that exceed the input of a kernel. Only those of floats can. */
  #productInBlocks(node: number): number {
    const u8 = this.#set.heap.u8[node >>> CHUNK_SHIFT]!;
    const kernels = instanceFor(u8);
    this.#outside ??= this.#set.vectorOf(this.#node).bytes;
    let product = 0;
    for (let start = 0; start < this.#bytes; start += BLOCK_BYTES) {
      const block = this.#outside.subarray(start, start + BLOCK_BYTES);
      const at = kernels.input(u8, vectorAt(node) + start, block.length);
      kernels.run.dotFloats(kernels.resultsAt, kernels.constant(block), block.length, at, 1, 0);
      product = fround(product + kernels.floats[0]!);
    }
    return product;
  }

  #enter(chunk: number): void {
    const set = this.#set;
    this.#u8 = set.heap.u8[chunk]!;
    this.#view = set.heap.view[chunk]!;
    const kernels = instanceFor(this.#u8);
    this.#chunk = chunk;
    this.#kernels = kernels;
    this.#kernel = kernels.run[set.quantization.measure];
    if (this.#node !== 0 && this.#node >>> CHUNK_SHIFT === chunk && !kernels.isWorkspace) {
      this.#vectorAt = vectorAt(this.#node);
      return;
    }
    this.#outside ??= set.vectorOf(this.#node).bytes;
    this.#vectorAt = kernels.constant(this.#outside);
  }
}

function vectorAt(node: number): number {
  return ((node & UNIT_MASK) << 3) + 4 * VECTOR;
}

/** A vector with an infinity or a NaN is far from all. */
function distanceOf(product: number): number {
  return product >= 1 ? 0 : product > -1 ? fround(1 - product) : FARTHEST;
}
