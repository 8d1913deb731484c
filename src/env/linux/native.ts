/** The functions of the C library and of libuv that the server needs, through `node:ffi`. */
import { getSystemErrorName } from "node:util";
import { withoutWarnings } from "../runtime.ts";
import { HAS_LAYOUTS, KERNEL } from "./layouts.ts";

type Pointer = bigint | ArrayBufferView;
export type Signature = { return: string; arguments: string[] };

type Ffi = {
  dlopen<T = Functions>(path: null, signatures: Record<string, Signature>): { functions: T };
  toArrayBuffer(address: bigint, bytes: number, copy: false): ArrayBuffer;
  getRawPointer(view: ArrayBufferView): bigint;
  getCurrentEventLoop(): bigint;
};

type Functions = {
  syscall(call: number, a: number, b: bigint, c: bigint, d: number, e: bigint): number;
  mmap(at: bigint, bytes: bigint, access: number, flags: number, fd: number, from: bigint): bigint;
  munmap(at: bigint, bytes: bigint): number;
  madvise(at: bigint, bytes: bigint, advice: number): number;
  getpagesize(): number;
  close(fd: number): number;
  poll(fds: Pointer, count: bigint, timeoutMs: number): number;
  shutdown(fd: number, how: number): number;
  socketpair(domain: number, type: number, protocol: number, fds: Pointer): number;
  setsockopt(fd: number, level: number, name: number, value: Pointer, bytes: number): number;
  __errno_location(): bigint;
  uv_backend_fd(loop: bigint): number;
  uv_backend_timeout(loop: bigint): number;
  uv_update_time(loop: bigint): void;
  /** Only the low 32 bits. */
  uv_now(loop: bigint): number;
};

type Malloc = { malloc_trim(keptBytes: bigint): number };

export const INT = "int32";
const LONG = "int64";
/** Also for counts that are never negative, since Node checks a pointer faster than an int64. */
export const POINTER = "pointer";
/**
 * A pointer, declared as one to a function. Node then passes the arguments through shared memory,
 * which for three or more of them is cheaper than its usual way.
 */
export const HOT_POINTER = "function";

export function signature(result: string, ...types: string[]): Signature {
  return { return: result, arguments: types };
}

/** Node calls a function directly only if it has at most six arguments. */
const SIGNATURES: Record<keyof Functions, Signature> = {
  syscall: signature(INT, INT, INT, POINTER, POINTER, INT, POINTER),
  mmap: signature(LONG, LONG, LONG, INT, INT, INT, LONG),
  munmap: signature(INT, LONG, LONG),
  madvise: signature(INT, LONG, LONG, INT),
  getpagesize: signature(INT),
  close: signature(INT, INT),
  poll: signature(INT, POINTER, POINTER, INT),
  shutdown: signature(INT, INT, INT),
  socketpair: signature(INT, INT, INT, INT, POINTER),
  setsockopt: signature(INT, INT, INT, INT, POINTER, INT),
  __errno_location: signature(POINTER),
  uv_backend_fd: signature(INT, POINTER),
  uv_backend_timeout: signature(INT, POINTER),
  uv_update_time: signature("void", POINTER),
  uv_now: signature(INT, POINTER),
};

export type Mapping = {
  readonly address: bigint;
  readonly bytes: number;
  readonly buffer: ArrayBuffer;
};

export class SystemCallError extends Error {
  readonly errno: number;

  constructor(call: string, errno: number) {
    super(`${call} failed with ${errno > 0 ? getSystemErrorName(-errno) : "no error code"}`);
    this.errno = errno;
  }
}

let loaded: Native | null = null;

/** One for each thread, since `errno` and the event loop belong to a thread. */
export class Native {
  readonly c: Functions;
  readonly loop: bigint;
  private readonly ffi: Ffi;
  private malloc: Malloc | null = null;
  private readonly errnoCell: Int32Array;
  /** A `struct pollfd`. */
  private readonly polled: Int32Array = new Int32Array(new ArrayBuffer(8));
  private readonly polledAddress: bigint;

  /** Null if `node:ffi` is turned off. Throws if that is denied, or is not as we know it. */
  static load(): Native | null {
    if (loaded !== null) return loaded;
    const ffi = withoutWarnings(() => process.getBuiltinModule("node:ffi")) as Ffi | undefined;
    loaded = ffi === undefined ? null : new Native(ffi);
    return loaded;
  }

  private constructor(ffi: Ffi) {
    this.ffi = ffi;
    this.c = ffi.dlopen(null, SIGNATURES).functions;
    this.loop = ffi.getCurrentEventLoop();
    this.polledAddress = this.addressOf(this.polled);
    this.errnoCell = new Int32Array(ffi.toArrayBuffer(this.c.__errno_location(), 4, false));
  }

  /** Further functions of the C library, for a caller that most processes do not have. */
  open<T>(signatures: Record<keyof T & string, Signature>): T {
    return this.ffi.dlopen<T>(null, signatures).functions;
  }

  /** Memory that the kernel has mapped. It must not be used once that has ended. */
  memoryAt(address: bigint, bytes: number): ArrayBuffer {
    return this.ffi.toArrayBuffer(address, bytes, false);
  }

  get errno(): number {
    return this.errnoCell[0]!;
  }

  /** Returns a call's result, or throws its error. */
  check(call: string, result: number): number {
    if (result < 0) throw new SystemCallError(call, this.errno);
    return result;
  }

  /** The view must lie outside of V8's heap, and stay alive while the address is in use. */
  addressOf(view: ArrayBufferView): bigint {
    return this.ffi.getRawPointer(view);
  }

  /** Maps a part of a descriptor, or fresh memory for -1. */
  map(bytes: number, descriptor = -1, offset = 0): Mapping {
    const access = KERNEL.PROT_READ | KERNEL.PROT_WRITE;
    const flags = descriptor < 0 ? KERNEL.MAP_PRIVATE | KERNEL.MAP_ANONYMOUS : KERNEL.MAP_SHARED;
    const address = this.c.mmap(0n, BigInt(bytes), access, flags, descriptor, BigInt(offset));
    if (address === -1n) throw new SystemCallError("mmap", this.errno);
    return { address, bytes, buffer: this.ffi.toArrayBuffer(address, bytes, false) };
  }

  /** No view of the buffer may be used afterwards. */
  unmap({ address, bytes }: Mapping): void {
    this.c.munmap(address, BigInt(bytes));
  }

  /** True if a descriptor has none of the `events`, and no end or error to read. */
  isQuiet(descriptor: number, events: number = KERNEL.POLLIN): boolean {
    this.polled[0] = descriptor;
    this.polled[1] = events;
    return this.c.poll(this.polledAddress, 1n, 0) === 0;
  }

  /** Does nothing unless the C library is glibc. */
  trimMalloc(): void {
    try {
      this.malloc ??= this.open<Malloc>({ malloc_trim: signature(INT, LONG) });
    } catch {
      return;
    }
    this.malloc.malloc_trim(0n);
  }

  /** Whether the system would grant this much fresh memory. */
  mayMap(bytes: number): boolean {
    const access = KERNEL.PROT_READ | KERNEL.PROT_WRITE;
    const flags = KERNEL.MAP_PRIVATE | KERNEL.MAP_ANONYMOUS;
    const address = this.c.mmap(0n, BigInt(bytes), access, flags, -1, 0n);
    if (address === -1n) return false;
    this.c.munmap(address, BigInt(bytes));
    return true;
  }
}

let available: Native | null | undefined;

function tryToLoad(): Native | null {
  try {
    return HAS_LAYOUTS ? Native.load() : null;
  } catch {
    // `node:ffi` is denied, or has changed.
    return null;
  }
}

/** For callers that can do without. */
export function systemCalls(): Native | null {
  if (available === undefined) available = tryToLoad();
  return available;
}
