/**
 * Where kernels run. A kernel sees one memory, so each thread has an instance for each chunk of the
 * heap that is a WebAssembly memory, and runs it in place. Any other bytes are first copied to the
 * thread's workspace, a block at a time. Instances are made at their first use.
 *
 *   chunk      | heap | scratch of thread 0 | scratch of thread 1 | ...
 *   workspace  | input | scratch |
 *   scratch    | results | operand |        each part is one block
 *
 * Each WebAssembly memory costs 10 GiB of addresses, so the test kit uses plain buffers. Where
 * WebAssembly is refused, as under `ulimit -v`, `scalar.ts` gives the same bits.
 */
import { assert } from "../base/assert.ts";
import { copyLong } from "../base/bytes.ts";
import {
  compileWasm,
  type Instantiate,
  makeWasmMemory,
  type WasmMemory,
} from "../env/webassembly.ts";
import { THREADS_MAX } from "../limits.ts";
import { KERNELS_BASE64 } from "./binary.ts";
import type { KernelSet } from "./kernel-set.ts";
import { scalarKernels } from "./scalar.ts";

/** The most input of one call. V8 switches to optimized code only between calls. */
export const BLOCK_BYTES: number = 128 * 1024;
const SCRATCH_BYTES = 2 * BLOCK_BYTES;
/** What a WebAssembly memory needs after the bytes of its chunk. Untouched pages take no RAM. */
export const CHUNK_SCRATCH_BYTES: number = (THREADS_MAX + 1) * SCRATCH_BYTES;

export class KernelInstance {
  readonly run: KernelSet;
  readonly u8: Uint8Array;
  /** Offset of a block that any caller may overwrite. */
  readonly resultsAt: number;
  /** Views of that block. */
  readonly floats: Float32Array;
  readonly words: Int32Array;
  readonly longs: BigUint64Array;
  /** Its inputs are copies. */
  readonly isWorkspace: boolean;
  private operand: Uint8Array | null = null;

  constructor(run: KernelSet, buffer: ArrayBufferLike, scratchAt: number, isWorkspace: boolean) {
    assert(scratchAt + SCRATCH_BYTES <= buffer.byteLength, "the thread has no scratch space");
    this.run = run;
    this.u8 = new Uint8Array(buffer);
    this.resultsAt = scratchAt;
    this.floats = new Float32Array(buffer, scratchAt, BLOCK_BYTES / 4);
    this.words = new Int32Array(buffer, scratchAt, BLOCK_BYTES / 4);
    this.longs = new BigUint64Array(buffer, scratchAt, BLOCK_BYTES / 8);
    this.isWorkspace = isWorkspace;
  }

  /** The offset at which kernels find up to a block of `source`, until the next call. */
  input(source: Uint8Array, start: number, bytes: number): number {
    assert(bytes <= BLOCK_BYTES, "the input of a kernel exceeds a block");
    if (!this.isWorkspace) return start;
    copyLong(this.u8, 0, source, start, bytes);
    return 0;
  }

  /** The offset of a copy of `bytes`, which must never change: the last copy is reused. */
  constant(bytes: Uint8Array): number {
    const at = this.resultsAt + BLOCK_BYTES;
    if (bytes !== this.operand) {
      assert(bytes.length <= BLOCK_BYTES, "the operand of a kernel exceeds a block");
      copyLong(this.u8, at, bytes, 0, bytes.length);
      this.operand = bytes;
    }
    return at;
  }
}

let instantiate: Instantiate | null | undefined;

/** Null where the kernels cannot be compiled. */
export function wasmKernels(memory: WasmMemory): KernelSet | null {
  if (instantiate === undefined) instantiate = compileWasm(Buffer.from(KERNELS_BASE64, "base64"));
  return instantiate === null ? null : { ...(instantiate(memory) as KernelSet) };
}

let ownWorkspace: KernelInstance | null = null;

export function workspace(): KernelInstance {
  if (ownWorkspace !== null) return ownWorkspace;
  const memory = makeWasmMemory(BLOCK_BYTES + SCRATCH_BYTES);
  const buffer = memory?.buffer ?? new ArrayBuffer(BLOCK_BYTES + SCRATCH_BYTES);
  const run = (memory && wasmKernels(memory)) ?? scalarKernels(buffer);
  ownWorkspace = new KernelInstance(run, buffer, BLOCK_BYTES, true);
  return ownWorkspace;
}

type Chunk = { memory: WasmMemory; thread: number; instance: KernelInstance | null };

const chunks = new WeakMap<Uint8Array, Chunk>();

/** Lets kernels run in place on `view`, which is a thread's view of the heap in `memory`. */
export function attachChunk(view: Uint8Array, memory: WasmMemory, thread: number): void {
  chunks.set(view, { memory, thread, instance: null });
}

/** The instance that reaches `source` with the least copying. */
export function instanceFor(source: Uint8Array): KernelInstance {
  const chunk = chunks.get(source);
  if (chunk === undefined) return workspace();
  if (chunk.instance === null) {
    const { memory, thread } = chunk;
    assert(thread >= 0, "the thread has no scratch space");
    const run = wasmKernels(memory) ?? scalarKernels(memory.buffer);
    const scratchAt = source.length + thread * SCRATCH_BYTES;
    chunk.instance = new KernelInstance(run, memory.buffer, scratchAt, false);
  }
  return chunk.instance;
}

/** Null unless WebAssembly runs in place on `source`. */
export function inPlaceInstance(source: Uint8Array): KernelInstance | null {
  if ((chunks.get(source)?.thread ?? -1) < 0) return null;
  const instance = instanceFor(source);
  return instance.run.prefetchTables === undefined ? null : instance;
}
