/** WebAssembly, where the runtime has it and the address space has room for its memories. */
import { isSafeToAllocate } from "./memory-grant.ts";
import { addressSpaceLeft } from "./process/process-limits.ts";
import { isNode } from "./runtime.ts";

/** A shared `WebAssembly.Memory`. It passes between threads like its buffer. */
export type WasmMemory = { readonly buffer: SharedArrayBuffer };

declare const WebAssembly: {
  Memory: new (size: {
    initial: number;
    maximum: number;
    shared: true;
  }) => WasmMemory & { grow(pages: number): number };
  Module: new (binary: Uint8Array) => object;
  Instance: new (module: object, imports: object) => { exports: unknown };
};

const PAGE_BYTES = 65536;
/**
 * V8 reserves up to 10 GiB of addresses for a memory, and some Arm kernels give a process 512 GiB.
 * A thread that opens many stores must leave room for the application.
 */
const MEMORIES_MAX = 32;
/** Those 10 GiB, and room for plain buffers afterwards. */
const MEMORY_ADDRESS_BYTES = 16 * 2 ** 30;

/** glibc gives huge pages only to what `malloc` allocates, as it does a plain buffer. */
function wantsHugePages(bytes: number): boolean {
  return bytes >= 2 << 20 && /malloc\.hugetlb=[1-9]/.test(process.env["GLIBC_TUNABLES"] ?? "");
}

let memories = 0;
const collected = new FinalizationRegistry<null>(() => memories--);

/** Null under `ulimit -v` or `--jitless`, on other runtimes, and when the system refuses. */
export function makeWasmMemory(bytes: number): WasmMemory | null {
  if (!isNode || typeof WebAssembly === "undefined" || wantsHugePages(bytes)) return null;
  if (memories === MEMORIES_MAX || Number.isFinite(addressSpaceLeft())) return null;
  if (!isSafeToAllocate(bytes, MEMORY_ADDRESS_BYTES)) return null;
  const pages = Math.ceil(bytes / PAGE_BYTES);
  try {
    // Node counts the initial size as external memory, and runs a full collection for a chunk.
    const memory = new WebAssembly.Memory({ initial: 0, maximum: pages, shared: true });
    collected.register(memory, null);
    memories++;
    memory.grow(pages);
    return memory;
  } catch (error) {
    if ((error as Error).name === "RangeError") return null;
    throw error;
  }
}

/** Gives the exports of a new instance on a memory. */
export type Instantiate = (memory: WasmMemory) => unknown;

/** Null if the processor lacks an instruction, or the context forbids compiling. */
export function compileWasm(binary: Uint8Array): Instantiate | null {
  try {
    const module = new WebAssembly.Module(binary);
    return (memory) => new WebAssembly.Instance(module, { env: { memory } }).exports;
  } catch (error) {
    if ((error as Error).name === "CompileError") return null;
    throw error;
  }
}
