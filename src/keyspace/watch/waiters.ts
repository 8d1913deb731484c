/**
 * Clients blocked on a key: a queue on the key's row (watched-keys.ts), first come first served
 * across threads. A waiter is a block of the heap. It points to its request, so that the thread
 * that changes the key can run the request:
 *
 *   i32 next | i32 row of the client | i32 thread | i32 protocol | f64 id of the client
 *   i32 command | i32 1 if the client tracks the keys | i32 request | i32 ticket of the wait
 *
 * A client's waiters share one request. The waiters may be in different shards, so the reference
 * count is atomic:
 *
 *   i32 references | i32 arguments | i32 first key | i32 keys
 *   i32 end of each argument | the arguments
 *
 * Only the client's row says whether it still waits (see `ClientTable.claim`). A thread that finds
 * a waiter of a departed client drops it. Everything runs under the shard's lock.
 */
import type { Args } from "../../base/args.ts";
import { copyLong } from "../../base/bytes.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, S_AWAITED_KEYS, UNIT_MASK } from "../../memory/layout.ts";
import { KeyCopies } from "./key-copies.ts";
import { I_FIRST, I_LAST, type Interest } from "./watched-keys.ts";

const NEXT = 0;
const ROW = 1;
const THREAD = 2;
const PROTO = 3;
const ID = 4;
const COMMAND = 6;
const TRACKS = 7;
const REQUEST = 8;
const TICKET = 9;
const WAITER_UNITS = 5;

const REFERENCES = 0;
const COUNT = 1;
const FIRST_KEY = 2;
const KEYS = 3;
const ENDS = 4;

/** A blocked client. `ticket` tells this wait apart from the client's other waits. */
export type WaitingClient = {
  readonly id: number;
  readonly row: number;
  readonly thread: number;
  readonly proto: number;
  readonly ticket: number;
  /** The request is a read whose keys the client tracks. */
  readonly tracks: boolean;
};

/** A changed key that a client waits for. The key is argument 1. */
export type ReadyKey = { readonly database: number; readonly args: Args };

export class Waiters {
  readonly keys: KeyCopies = new KeyCopies();
  private readonly heap: Heap;
  private readonly interest: Interest;

  constructor(heap: Heap, interest: Interest) {
    this.heap = heap;
    this.interest = interest;
  }

  private word(p: number, word: number): number {
    return this.heap.i32[p >>> CHUNK_SHIFT]![((p & UNIT_MASK) << 1) + word]!;
  }

  private setWord(p: number, word: number, value: number): void {
    this.heap.i32[p >>> CHUNK_SHIFT]![((p & UNIT_MASK) << 1) + word] = value;
  }

  /** Copies a request for `add`; the caller holds one reference. 0 when memory is out. */
  storeRequest(shard: number, args: Args, firstKey: number, keys: number): number {
    const { heap } = this;
    let bytes = 0;
    for (let i = 0; i < args.count; i++) bytes += args.length(i);
    const header = (ENDS + args.count) * 4;
    const request = heap.alloc(shard, Math.ceil((header + bytes) / 8));
    if (request === 0) return 0;
    this.setWord(request, REFERENCES, 1);
    this.setWord(request, COUNT, args.count);
    this.setWord(request, FIRST_KEY, firstKey);
    this.setWord(request, KEYS, keys);
    const start = (request & UNIT_MASK) << 3;
    const to = heap.u8[request >>> CHUNK_SHIFT]!;
    let at = start + header;
    for (let i = 0; i < args.count; i++) {
      copyLong(to, at, args.source(i), args.start[i]!, args.length(i));
      at += args.length(i);
      this.setWord(request, ENDS + i, at - start);
    }
    return request;
  }

  /**
   * Drops a reference to a request, and frees the request with the last one. The caller may hold
   * the lock of any shard.
   */
  releaseRequest(shard: number, request: number): void {
    if (this.addReferences(request, -1) === 0) this.heap.free(shard, request);
  }

  /** Returns the new count. */
  private addReferences(request: number, change: number): number {
    const words = this.heap.i32[request >>> CHUNK_SHIFT]!;
    return Atomics.add(words, ((request & UNIT_MASK) << 1) + REFERENCES, change) + change;
  }

  /** True if the last waiter in a row's queue belongs to this request. */
  endsWith(row: number, request: number): boolean {
    const last = this.interest.word(row, I_LAST);
    return last !== 0 && this.requestOf(last) === request;
  }

  /** Appends a client to a row's queue. False when memory runs out. */
  add(
    shard: number,
    row: number,
    client: WaitingClient,
    command: number,
    request: number,
  ): boolean {
    const { heap, interest } = this;
    const p = heap.alloc(shard, WAITER_UNITS);
    if (p === 0) return false;
    const start = (p & UNIT_MASK) << 3;
    this.setWord(p, NEXT, 0);
    this.setWord(p, ROW, client.row);
    this.setWord(p, THREAD, client.thread);
    this.setWord(p, PROTO, client.proto);
    heap.view[p >>> CHUNK_SHIFT]!.setFloat64(start + ID * 4, client.id, true);
    this.setWord(p, COMMAND, command);
    this.setWord(p, TRACKS, client.tracks ? 1 : 0);
    this.setWord(p, TICKET, client.ticket);
    this.setWord(p, REQUEST, request);
    this.addReferences(request, 1);
    const last = interest.word(row, I_LAST);
    if (last === 0) interest.count(shard, S_AWAITED_KEYS, 1);
    if (last === 0) interest.setWord(row, I_FIRST, p);
    else this.setWord(last, NEXT, p);
    interest.setWord(row, I_LAST, p);
    return true;
  }

  next(p: number): number {
    return this.word(p, NEXT);
  }

  idOf(p: number): number {
    const at = ((p & UNIT_MASK) << 3) + ID * 4;
    return this.heap.view[p >>> CHUNK_SHIFT]!.getFloat64(at, true);
  }

  ticketOf(p: number): number {
    return this.word(p, TICKET);
  }

  rowOf(p: number): number {
    return this.word(p, ROW);
  }

  threadOf(p: number): number {
    return this.word(p, THREAD);
  }

  protoOf(p: number): number {
    return this.word(p, PROTO);
  }

  commandOf(p: number): number {
    return this.word(p, COMMAND);
  }

  tracks(p: number): boolean {
    return this.word(p, TRACKS) === 1;
  }

  firstKeyOf(p: number): number {
    return this.word(this.requestOf(p), FIRST_KEY);
  }

  keysOf(p: number): number {
    return this.word(this.requestOf(p), KEYS);
  }

  requestOf(p: number): number {
    return this.word(p, REQUEST);
  }

  /** Points `args` at a waiter's request. They are valid until the waiter is removed. */
  load(waiter: number, args: Args): void {
    const { heap } = this;
    const p = this.requestOf(waiter);
    const start = (p & UNIT_MASK) << 3;
    const count = this.word(p, COUNT);
    args.reserve(count);
    args.count = count;
    args.buffer = heap.u8[p >>> CHUNK_SHIFT]!;
    args.view = heap.view[p >>> CHUNK_SHIFT]!;
    let at = start + (ENDS + count) * 4;
    for (let i = 0; i < count; i++) {
      args.start[i] = at;
      at = start + this.word(p, ENDS + i);
      args.end[i] = at;
    }
  }

  /** Removes a waiter from a row's queue. `before` is the waiter in front of it, or 0. */
  remove(shard: number, row: number, before: number, p: number): void {
    const { heap, interest } = this;
    const next = this.next(p);
    if (before === 0) interest.setWord(row, I_FIRST, next);
    else this.setWord(before, NEXT, next);
    if (next === 0) interest.setWord(row, I_LAST, before);
    if (before === 0 && next === 0) interest.count(shard, S_AWAITED_KEYS, -1);
    this.releaseRequest(shard, this.requestOf(p));
    heap.free(shard, p);
  }

  /** Takes a client out of a row's queue, if it is still there. */
  removeOf(shard: number, row: number, client: WaitingClient): void {
    let before = 0;
    let p = this.interest.word(row, I_FIRST);
    for (; p !== 0 && !this.isOf(p, client); p = this.next(p)) before = p;
    if (p !== 0) this.remove(shard, row, before, p);
  }

  private isOf(p: number, { id, ticket }: WaitingClient): boolean {
    return this.idOf(p) === id && this.ticketOf(p) === ticket;
  }
}
