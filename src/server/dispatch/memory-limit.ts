/**
 * How much memory keys and requests may still take. All threads share the counters.
 *
 *   in use     bytes in blocks of the heap without the roots of databases: INFO used_memory
 *   received   bytes of unfinished requests, excluding their heap blocks
 *   reserved   bytes that large requests in progress may still allocate
 *   room       maxmemory - in use - received - reserved
 */
import type { Config } from "../../config/config.ts";
import { evictionLimit, limitBesideFree } from "../../config/heap-limit.ts";
import type { Store } from "../../keyspace/store.ts";
import { usedBytes } from "../../keyspace/tables/roots.ts";
import { CHUNKS_MAX, SPAN_BYTES, UNIT_BYTES } from "../../limits.ts";
import { H_RESERVED_UNITS, H_SPANS_LIMIT, H_SPANS_USED } from "../../memory/layout.ts";

export class MemoryLimit {
  /**
   * The limit in bytes, or Infinity. Eviction may start lower (`evictionStart`), but with nothing
   * to evict, commands are refused only above this limit.
   */
  maxmemory: number = Number.POSITIVE_INFINITY;
  evicts = false;
  /** The policy may evict any key, so the data is a cache. */
  evictsAnyKey = false;
  /** The heap's maximum size; infinite if keys may not be evicted to stay within it. */
  heapBytes: number = Number.POSITIVE_INFINITY;
  private readonly store: Store;
  private readonly control: Int32Array;
  private readonly receivedBytes: () => number;

  constructor(store: Store, receivedBytes: () => number) {
    this.store = store;
    this.control = store.control;
    this.receivedBytes = receivedBytes;
  }

  configure(config: Config): void {
    const ofChunks = CHUNKS_MAX * config.memoryChunk;
    const heapBytes = Math.min(this.control[H_SPANS_LIMIT]! * SPAN_BYTES || ofChunks, ofChunks);
    this.maxmemory = config.maxmemory || Number.POSITIVE_INFINITY;
    this.evicts = config.maxmemory > 0 && config.maxmemoryPolicy !== "noeviction";
    this.evictsAnyKey = this.evicts && config.maxmemoryPolicy.startsWith("allkeys-");
    this.heapBytes = this.evicts ? heapBytes : Number.POSITIVE_INFINITY;
  }

  get isSet(): boolean {
    return this.maxmemory !== Number.POSITIVE_INFINITY;
  }

  /** Where eviction begins: at most `maxmemory`. */
  get evictionStart(): number {
    const free = this.heapBytes - this.control[H_SPANS_USED]! * SPAN_BYTES;
    return Math.min(this.maxmemory, limitBesideFree(Math.max(free, 0)));
  }

  /** Where eviction would begin in a heap without gaps. */
  get evictionStartMax(): number {
    return evictionLimit(this.maxmemory, this.heapBytes);
  }

  taken(): number {
    return usedBytes(this.store.heap) + this.receivedBytes();
  }

  room(): number {
    if (!this.isSet) return this.maxmemory;
    const reserved = Atomics.load(this.control, H_RESERVED_UNITS) * UNIT_BYTES;
    return this.evictionStart - this.taken() - reserved;
  }
}
