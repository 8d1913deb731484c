/**
 * Loads a snapshot file, releasing all locks between pieces. All threads help with a large file.
 */

import { freeGarbageSlice, HELD_LOCKS, hasGarbage } from "../../keyspace/flush.ts";
import { H_SPANS_LIMIT } from "../../memory/layout.ts";
import { RdbFileReader } from "../../rdb/file.ts";
import type { Locked } from "../../server/dispatch/barrier.ts";
import type { SharedLoad } from "../../server/threads/control/control-entry.ts";
import { atOnce, type JournalDeps } from "../log/journal-deps.ts";
import { KeyDelay } from "../snapshot/key-delay.ts";
import { BatchLoader } from "./batch-loader.ts";
import type { FileConsumer } from "./file-feed.ts";
import { overdrawing } from "./lack-of-memory.ts";
import { QUEUE_BYTES } from "./load-queue.ts";
import type { RdbLoader } from "./rdb-loader.ts";

/** Below this size, one thread finishes before V8 has compiled the loader for the others. */
const SHARED_FROM_BYTES: number = 2 << 20;
/** The delay before a retry when other threads have locked the shards of all ready batches. */
const LOCKED_MS = 1;
/** Flushed records that are freed in one turn. */
const GARBAGE_SLICE = 4096;

function isLoadable(bytes: Uint8Array, view: DataView, length: number): boolean {
  const head = new RdbFileReader();
  head.open(bytes, view, 0, length);
  return head.next() !== "bad" && head.taken > 0;
}

export class RdbConsumer implements FileConsumer {
  readonly loader: RdbLoader;
  /** Bytes that are loaded. */
  taken = 0;
  /** Called once the file header has been read, if its RDB version is supported. */
  beforeKeys: ((goOn: () => void) => void) | null = null;
  /** Keep expired keys even if the store is not applying a log. */
  keepsExpired = false;
  private readonly locked: Locked;
  private readonly parts: JournalDeps;
  private readonly delay: KeyDelay;
  private mayShare: boolean;
  private batches: BatchLoader | null = null;
  /** The shared load, and how many threads ran when it was last announced. */
  private announced: { readonly load: SharedLoad; readonly threads: number } | null = null;

  constructor(parts: JournalDeps, loader: RdbLoader, locked: Locked) {
    this.loader = loader;
    this.locked = locked;
    this.parts = parts;
    this.delay = new KeyDelay(parts, "key-load-delay");
    this.mayShare = locked !== atOnce;
  }

  get isDone(): boolean {
    return this.loader.isDone;
  }

  get problem(): string {
    return this.loader.problem;
  }

  take(bytes: Uint8Array, view: DataView, length: number, next: (taken: number) => void): void {
    const { beforeKeys, loader } = this;
    const { files, store } = this.parts.context;
    if (beforeKeys !== null && this.problem === "" && isLoadable(bytes, view, length)) {
      this.beforeKeys = null;
      beforeKeys(() => this.take(bytes, view, length, next));
      return;
    }
    if (this.taken === 0 && this.awaitsGarbage(() => this.take(bytes, view, length, next))) return;
    const before = this.taken;
    const load = (): void => {
      if (this.keepsExpired) store.setApplying(true);
      overdrawing(store.heap.pool, () => {
        this.taken = before + loader.take(bytes, view, this.taken - before, length);
      });
      if (this.keepsExpired) store.setApplying(false);
    };
    const run = (): void => {
      const size = Math.max(this.taken, files.get("loading_bytes"));
      const hasHelpers = this.parts.hosting.helpers(this.parts.context) > 0;
      loader.stopsAtKey = this.mayShare && hasHelpers && size >= SHARED_FROM_BYTES;
      if (this.batches === null) this.locked(load, loaded);
      else this.loadShared(this.batches, load, loaded);
    };
    const loaded = (): void => {
      const mayPause = this.locked !== atOnce && this.problem === "";
      files.set("loaded_bytes", this.taken);
      if (loader.isWaiting) {
        this.share();
        run();
      } else if (!(mayPause && this.delay.pauses(loader.keys, loaded))) next(this.taken - before);
    };
    run();
  }

  /**
   * Frees some flushed keys if memory is limited, since the new keys need the room. Returns true if
   * more remain, and then calls `again` later.
   */
  private awaitsGarbage(again: () => void): boolean {
    const { after, context, locks, soon } = this.parts;
    const { config, store } = context;
    const isLimited = store.control[H_SPANS_LIMIT] !== 0 || config.maxmemory !== 0;
    if (!isLimited || this.problem !== "" || !hasGarbage(store)) return false;
    if (this.locked === atOnce) {
      while (freeGarbageSlice(store, HELD_LOCKS, GARBAGE_SLICE) > 0);
      return false;
    }
    if (freeGarbageSlice(store, locks, GARBAGE_SLICE) > 0) soon(again);
    else after(LOCKED_MS, again);
    return true;
  }

  private share(): void {
    const { context, locks } = this.parts;
    const { store } = context;
    this.mayShare = false;
    const buffer = store.heap.pool.makeBuffer(QUEUE_BYTES);
    if (buffer === null) return;
    const isStaged = this.loader.about.databases !== store.databases;
    const load = { buffer, isStaged, keepsExpired: this.keepsExpired || store.isApplying };
    this.batches = new BatchLoader(store, locks, load);
    this.loader.share(this.batches.queue, locks);
    this.announce(load);
  }

  private announce(load: SharedLoad): void {
    const { context, settings } = this.parts;
    const threads = context.loads.running;
    this.announced = { load, threads };
    settings.shareLoad(load, context.thread);
    context.log("verbose", `The load goes on in ${threads} threads`);
  }

  /** Queues more input before loading batches on this thread, to keep the other threads busy. */
  private loadShared(batches: BatchLoader, load: () => void, loaded: () => void): void {
    const { after, context, wake, soon } = this.parts;
    const again = (): void => this.loadShared(batches, load, loaded);
    const { running } = context.loads;
    if (running > this.announced!.threads) this.announce(this.announced!.load);
    load();
    for (let other = 0; other < running; other++) if (other !== context.thread) wake(other);
    if (!this.loader.isWaiting) loaded();
    else if (batches.turn()) soon(again);
    else after(LOCKED_MS, again);
  }

  ended(): string {
    this.locked(
      () => this.loader.release(),
      () => {},
    );
    return "it ends too early";
  }
}
