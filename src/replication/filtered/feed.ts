/** The source's end of a filtered replica: a copy of its keys, then their changes. */

import { latin1Bytes } from "../../base/bytes.ts";
import { movingIndexes } from "../../commands/search/spanning/definition-upkeep.ts";
import type { Done } from "../../env/files/disk.ts";
import type { Journal } from "../../journal/log/journal.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import type { LogReader } from "../../journal/log/stream-log.ts";
import { SnapshotJob } from "../../journal/snapshot/snapshot-job.ts";
import { Rebuilder } from "../../protocol/rebuild.ts";
import { requestBytes } from "../../protocol/request.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { encodeIndexes } from "../../search/definitions/index-catalog.ts";
import { OutputWatch } from "../../server/session/output-limit.ts";
import type { StreamClient } from "../../server/session/stream-client.ts";
import { UNSENT_MOST } from "../file-transfer.ts";
import { isCommon } from "../history.ts";
import type { Downstream, Progress } from "../progress.ts";
import { SendBuffers } from "../send-buffers.ts";
import {
  choiceOf,
  type Filter,
  namesOf,
  type Position,
  type Subscription,
  takesKeyless,
} from "./filter.ts";
import { Sieve } from "./sieve.ts";

/** Bytes of the snapshot, or of the log, that make one frame: well under a millisecond of work. */
const FRAME_BYTES = 1 << 15;
/**
 * The limit on log bytes sifted in one turn, so that a replica far behind does not stall clients.
 */
const TURN_BYTES = 1 << 20;
/** A writer that has grown beyond this is not kept for the next frame. */
const REUSED_BYTES_MAX = 1 << 20;
const HEARTBEAT_MS = 1000;
const NO_BYTES = new Uint8Array(0);

export type FeedSource = {
  readonly progress: Progress;
  /** Starts the journal if needed, and restarts the backlog's TTL. */
  keepBacklog(): Journal;
  /** A shutdown has ended its wait for replicas. */
  readonly hasGivenUpSyncs: boolean;
};

export class Feed implements LogReader, Downstream {
  offset = 0;
  readonly mustHaveAll = true;
  readonly maySpill = true;
  readonly name: string;
  readonly filter: Filter;
  private readonly parts: JournalDeps;
  private readonly source: FeedSource;
  private readonly journal: Journal;
  private readonly client: StreamClient;
  private readonly hasIndexes: boolean;
  private readonly takesMessages: boolean;
  private readonly takenNames: Set<string> | null;
  private readonly watch: OutputWatch = new OutputWatch();
  private state: "copying" | "streaming" | "closed" = "copying";
  /** Null until the position of the copy in the log is known. */
  private sieve: Sieve | null = null;
  private whenDrained: (() => void) | null = null;
  private buffers: SendBuffers = new SendBuffers();
  private siftedBytes = 0;
  /** The log offset known to be sent. Catches up with `offset` when the link is idle. */
  private sentOffset = 0;
  /** The replica is sent +CURRENT once it has been sent the log up to this offset. */
  private currentAt: number = Number.POSITIVE_INFINITY;
  heardMs: number;
  private saidMs = 0;

  constructor(parts: JournalDeps, source: FeedSource, client: StreamClient, wanted: Subscription) {
    this.parts = parts;
    this.source = source;
    this.journal = source.keepBacklog();
    this.client = client;
    this.name = wanted.name;
    this.filter = wanted.filter;
    this.hasIndexes = wanted.hasIndexes === true;
    this.takesMessages = wanted.takesMessages === true;
    this.takenNames = wanted.takenNames === undefined ? null : new Set(wanted.takenNames);
    this.heardMs = parts.context.store.clock.monotonicMs();
    source.progress.add(this);
  }

  get isStreaming(): boolean {
    return this.state === "streaming";
  }

  get kind(): "scope" | "slots" {
    return this.filter.kind === "prefixes" ? "scope" : "slots";
  }

  /** A shutdown waits for the copy of a scope, but abandons a slot migration immediately. */
  private get isCopyGivenUp(): boolean {
    return this.kind === "scope" ? this.source.hasGivenUpSyncs : this.parts.context.isFrozen;
  }

  begin(from: Position | null): void {
    if (this.state === "closed") return;
    this.journal.log.claim();
    const { start, end } = this.journal.log;
    if (this.parts.context.syncGuard.hasScopes) this.currentAt = end;
    const isKept = from !== null && from.offset >= start && from.offset <= end;
    if (isKept && isCommon(this.parts.context.replication, from.id, from.offset)) {
      this.readFrom(from.offset, from.database);
      this.stream();
    } else {
      this.copy();
    }
  }

  private readFrom(offset: number, database: number): void {
    if (this.state === "closed") return;
    const { commands } = this.parts.context;
    const { filter, takesMessages } = this;
    this.sieve = new Sieve(commands, filter, offset, database, takesMessages);
    this.offset = offset;
    this.journal.log.add(this);
  }

  private stream(): void {
    if (this.state === "closed") return;
    this.state = "streaming";
    this.buffers = new SendBuffers();
    this.source.progress.pollSoon();
    this.sendChanges(NO_BYTES);
    this.journal.log.feed(this);
  }

  private copy(): void {
    const { filter, journal, parts } = this;
    const writer = new RdbWriter();
    writer.isCompressing = false;
    const rebuilder = new Rebuilder(undefined, parts.context.store.budget);
    rebuilder.joinsStrings = filter.kind === "slots";
    const flush = (done: Done): void => this.sendKeys(writer, rebuilder, 0, done);
    const end: Done = (error) => {
      if (error === null) journal.mark(() => this.stream());
      else this.fail(`its copy has failed: ${error}`);
    };
    journal.log.remove(this);
    this.sieve = null;
    const begun = (): void => {
      this.send("+COPY");
      this.addFunctions(rebuilder);
      this.addIndexes(rebuilder);
      journal.mark(() => {
        journal.merge.forgetDatabase();
        this.readFrom(journal.log.end, 0);
      });
    };
    const done: Done = (error) => (error === null ? flush(end) : end(error));
    const choice = choiceOf(filter);
    const isWanted = (): boolean => this.state !== "closed" && !this.isCopyGivenUp;
    new SnapshotJob(parts, {
      choice,
      isWanted,
      writer,
      pieceBytes: FRAME_BYTES,
      begun,
      flush,
      done,
    }).begin();
  }

  private addIndexes({ commands }: Rebuilder): void {
    const { filter } = this;
    const { cluster, services } = this.parts.context;
    const { contents, serial } = services.indexes.catalog;
    if (serial === 0 && !this.hasIndexes) return;
    const all =
      filter.kind === "slots" && cluster !== null
        ? movingIndexes(cluster, contents, filter.ranges)
        : contents.all;
    const slots = filter.kind === "slots" ? filter.ranges.flat().map(String) : [];
    if (slots.length > 0 || takesKeyless(filter))
      commands.raw(requestBytes(["FT._RESTORE", encodeIndexes(all), ...slots]));
  }

  private addFunctions({ commands }: Rebuilder): void {
    const { takenNames } = this;
    if (takesKeyless(this.filter)) commands.raw(requestBytes(["FUNCTION", "FLUSH"]));
    else if (takenNames === null) return;
    for (const library of this.parts.context.services.functions.libraries()) {
      if (namesOf(library).some((name) => takenNames?.has(name))) continue;
      // A later copy over this link must not send the library again.
      for (const name of namesOf(library)) takenNames?.add(name);
      // No REPLACE: a client of the replica may have taken the name since.
      commands.raw(requestBytes(["FUNCTION", "LOAD", library.text]));
    }
  }

  /** Sends the keys that the writer holds from byte `start` on, one frame a turn. */
  private sendKeys(writer: RdbWriter, rebuilder: Rebuilder, start: number, done: Done): void {
    if (this.state === "closed" || writer.isFull) {
      done(writer.isFull ? "there is no memory for a value" : "the replica is gone");
      return;
    }
    const { commands } = rebuilder;
    const end = rebuilder.hasMore ? start : Math.min(writer.length, start + 2 * FRAME_BYTES);
    rebuilder.push(writer.bytes.subarray(start, end));
    this.send(
      `+PART ${commands.length} ${rebuilder.keys}`,
      commands.bytes.subarray(0, commands.length),
    );
    commands.clear();
    const next = (): void => {
      if (end < writer.length || rebuilder.hasMore) {
        this.sendKeys(writer, rebuilder, end, done);
        return;
      }
      if (writer.bytes.length > REUSED_BYTES_MAX) writer.clear();
      else writer.skip();
      done(null);
    };
    if (this.client.outputBytes < UNSENT_MOST) this.parts.soon(next);
    else this.whenDrained = next;
  }

  private sendChanges(commands: Uint8Array): void {
    const { database, offset } = this.sieve!;
    const { id } = this.parts.context.replication;
    const messages = this.sieve!.takeMessages();
    if (messages !== null) this.send(`+MESSAGES ${messages.length}`, messages);
    this.send(`+AT ${commands.length} ${id} ${offset} ${database}`, commands);
    if (offset < this.currentAt) return;
    this.currentAt = Number.POSITIVE_INFINITY;
    this.send("+CURRENT");
  }

  private send(line: string, commands: Uint8Array = NO_BYTES): void {
    this.buffers.send([this.client], line.length + 2 + commands.length, (frame) => {
      frame.set(latin1Bytes(`${line}\r\n`));
      frame.set(commands, line.length + 2);
    });
  }

  take(source: Uint8Array, start: number, end: number): number {
    const isBusy = this.client.outputBytes >= UNSENT_MOST || this.siftedBytes >= TURN_BYTES;
    if (this.state !== "streaming" || isBusy) return 0;
    const { context, soon } = this.parts;
    const sieve = this.sieve!;
    const before = sieve.offset;
    const bytes = Math.min(end - start, FRAME_BYTES);
    const commands = sieve.sift(source.subarray(start, start + bytes));
    if (sieve.offset > before) this.sendChanges(commands);
    this.siftedBytes += bytes;
    if (this.siftedBytes >= TURN_BYTES) soon(() => this.nextTurn());
    if (sieve.obstacle !== "" && this.state === "streaming") {
      context.log("notice", `Filtered replica ${this.name} needs a new copy: ${sieve.obstacle}`);
      this.state = "copying";
      soon(() => this.begin(null));
    }
    return bytes;
  }

  private nextTurn(): void {
    this.siftedBytes = 0;
    this.sendMore();
  }

  private sendMore(): void {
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

  heard(offset: number): void {
    this.source.progress.acknowledge(this, offset);
    this.heardMs = this.parts.context.store.clock.monotonicMs();
  }

  drained(): void {
    if (this.whenDrained !== null) this.parts.soon(this.whenDrained);
    this.whenDrained = null;
    this.sendMore();
  }

  tick(): void {
    const { config, store } = this.parts.context;
    const nowMs = store.clock.monotonicMs();
    const lacking = this.sieve === null ? 0 : this.journal.log.end - this.offset;
    if (nowMs - this.heardMs > config.number("repl-timeout") * 1000) {
      this.fail("it is silent");
    } else if (this.watch.isOver(config.replicaLimit, lacking, store.clock.unixMs)) {
      this.fail("it lags by more than client-output-buffer-limit allows a replica");
    } else if (this.whenDrained !== null && this.isCopyGivenUp) {
      this.fail("its copy holds up the shutdown");
    } else if (nowMs - this.saidMs >= HEARTBEAT_MS) {
      this.saidMs = nowMs;
      this.send("");
    }
  }

  private fail(reason: string): void {
    if (this.state === "closed") return;
    this.parts.context.log("warning", `Closing filtered replica ${this.name}: ${reason}`);
    this.close();
  }

  close(): void {
    if (this.state === "closed") return;
    this.state = "closed";
    this.source.progress.remove(this);
    this.journal.log.remove(this);
    this.client.destroy();
    // Wake a snapshot job that waits for the link to drain, so that it sees the close.
    this.drained();
  }
}
