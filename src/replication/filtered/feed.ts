/** The source's end of a link that gets a part of the log: its pace, its limits and its end. */

import { writeLatin1 } from "../../base/bytes.ts";
import type { Journal } from "../../journal/log/journal.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import type { LogReader } from "../../journal/log/stream-log.ts";
import { OutputWatch } from "../../server/session/output-limit.ts";
import type { StreamClient } from "../../server/session/stream-client.ts";
import { UNSENT_MOST } from "../file-transfer.ts";
import { isCommon } from "../history.ts";
import type { Progress } from "../progress.ts";
import { SendBuffers } from "../send-buffers.ts";
import type { Position } from "./filter.ts";
import type { Changes, Place, Sieve, SieveOutput } from "./sieve.ts";

/** Bytes of the snapshot, or of the log, that make one frame: well under a millisecond of work. */
export const FRAME_BYTES: number = 1 << 15;
export const HEARTBEAT_MS = 1000;
export const NO_BYTES: Uint8Array = new Uint8Array(0);
/**
 * The limit on log bytes sifted in one turn, so that a replica far behind does not stall clients.
 */
const TURN_BYTES = 1 << 20;

export type FeedSource = {
  readonly progress: Progress;
  /** Starts the journal if needed, and restarts the backlog's TTL. */
  keepBacklog(): Journal;
  /** A shutdown has ended its wait for replicas. */
  readonly hasGivenUpSyncs: boolean;
};

export abstract class Feed implements LogReader, SieveOutput {
  offset = 0;
  readonly mustHaveAll = true;
  readonly maySpill = true;
  readonly hasCopied = true;
  readonly name: string;
  heardMs: number;
  protected readonly parts: JournalDeps;
  protected readonly source: FeedSource;
  protected readonly journal: Journal;
  protected readonly client: StreamClient;
  protected state: "waiting" | "streaming" | "closed" = "waiting";
  /** Not null while the feed is streaming. */
  protected sieve: Sieve | null = null;
  private readonly watch: OutputWatch = new OutputWatch();
  private buffers: SendBuffers = new SendBuffers();
  private siftedBytes = 0;
  /** The log offset known to be sent. Catches up with `offset` when the link is idle. */
  private sentOffset = 0;
  private saidMs = 0;

  constructor(parts: JournalDeps, source: FeedSource, client: StreamClient, name: string) {
    this.parts = parts;
    this.source = source;
    this.journal = source.keepBacklog();
    this.client = client;
    this.name = name;
    this.heardMs = this.nowMs;
  }

  abstract sifted(commands: Uint8Array, changes: Changes, from: number): void;
  /** The sieve has met a command that the replica cannot run. Called within the log's `feed`. */
  protected abstract obstructed(): void;
  protected abstract closed(): void;

  private get nowMs(): number {
    return this.parts.context.store.clock.monotonicMs();
  }

  protected get isFull(): boolean {
    return this.client.outputBytes >= UNSENT_MOST;
  }

  /** The log still has the changes after this position. */
  protected isKept({ id, offset }: Position): boolean {
    this.journal.log.claim();
    return this.journal.log.has(offset) && isCommon(this.parts.context.replication, id, offset);
  }

  protected keepLogFrom(offset: number): void {
    this.offset = offset;
    this.journal.log.add(this);
  }

  protected stopReading(): void {
    this.state = "waiting";
    this.sieve = null;
    this.journal.log.remove(this);
  }

  protected freeBuffers(): void {
    this.buffers = new SendBuffers();
  }

  protected sendAt(
    { database, offset }: Place,
    commands: Uint8Array = NO_BYTES,
    suffix = "",
  ): void {
    const { id } = this.parts.context.replication;
    this.send(`+AT ${commands.length} ${id} ${offset} ${database}${suffix}`, commands);
  }

  protected send(line: string, commands: Uint8Array = NO_BYTES): void {
    this.buffers.send([this.client], line.length + 2 + commands.length, (frame) => {
      frame.set(commands, writeLatin1(frame, 0, `${line}\r\n`));
    });
  }

  take(source: Uint8Array, start: number, end: number): number {
    if (this.state !== "streaming" || this.siftedBytes >= TURN_BYTES) return 0;
    const sieve = this.sieve!;
    // A command that has begun is read to its end, so that the sieve can be replaced.
    if (this.isFull && sieve.isWhole) return 0;
    const { context, soon } = this.parts;
    const bytes = sieve.sift(source.subarray(start, Math.min(end, start + FRAME_BYTES)));
    this.siftedBytes += bytes;
    if (this.siftedBytes >= TURN_BYTES) soon(() => this.nextTurn());
    if (sieve.obstacle !== "" && this.state === "streaming") {
      context.log("notice", `Filtered replica ${this.name} needs a new copy: ${sieve.obstacle}`);
      this.obstructed();
    }
    return bytes;
  }

  private nextTurn(): void {
    this.siftedBytes = 0;
    this.sendMore();
  }

  protected sendMore(): void {
    if (this.state !== "streaming") return;
    this.journal.log.feed(this);
    this.journal.commit();
  }

  /**
   * See `LogReader`. Bytes of frames do not map to log offsets, so while any are in transit,
   * everything after `sentOffset` counts as unsent.
   */
  unsentFrom(): number {
    if (this.state !== "streaming") return Number.POSITIVE_INFINITY;
    if (this.client.transitBytes > 0) return this.sentOffset;
    this.sentOffset = this.offset;
    return this.siftedBytes >= TURN_BYTES ? this.offset : Number.POSITIVE_INFINITY;
  }

  lost(): void {
    this.parts.soon(() => this.fail("its writes were in a temporary file that is lost"));
  }

  heard(): void {
    this.heardMs = this.nowMs;
  }

  drained(): void {
    this.sendMore();
  }

  tick(): void {
    const { config, store } = this.parts.context;
    const { log } = this.journal;
    const { nowMs } = this;
    const lacking = log.readers.has(this) ? log.end - this.offset : 0;
    if (nowMs - this.heardMs > config.number("repl-timeout") * 1000) {
      this.fail("it is silent");
    } else if (this.watch.isOver(config.replicaLimit, lacking, store.clock.unixMs)) {
      this.fail("it lags by more than client-output-buffer-limit allows a replica");
    } else if (nowMs - this.saidMs >= HEARTBEAT_MS) {
      this.saidMs = nowMs;
      this.send("");
    }
  }

  protected fail(reason: string): void {
    if (this.state === "closed") return;
    this.parts.context.log("warning", `Closing filtered replica ${this.name}: ${reason}`);
    this.close();
  }

  close(): void {
    if (this.state === "closed") return;
    this.state = "closed";
    this.journal.log.remove(this);
    this.client.destroy();
    this.closed();
  }
}
