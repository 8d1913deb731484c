/** The source's end of a filtered replica: a copy of its keys and, for slots, their changes. */

import { movingIndexes } from "../../commands/search/spanning/definition-upkeep.ts";
import type { Done } from "../../env/files/disk.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { SnapshotJob } from "../../journal/snapshot/snapshot-job.ts";
import { Rebuilder } from "../../protocol/rebuild.ts";
import { requestBytes } from "../../protocol/request.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { encodeIndexes } from "../../search/definitions/index-catalog.ts";
import type { StreamClient } from "../../server/session/stream-client.ts";
import { UNSENT_MOST } from "../file-transfer.ts";
import type { Downstream } from "../progress.ts";
import { Feed, type FeedSource } from "./feed.ts";
import {
  choiceOf,
  type Filter,
  namesOf,
  type Position,
  type Subscription,
  takesKeyless,
} from "./filter.ts";
import { type Place, Sieve, slotSelection } from "./sieve.ts";

/** Shorter buffers are kept for the next frame, since new ones would keep V8 collecting. */
const REUSED_BYTES_MAX = 1 << 20;
/** With smaller parts or shorter turns, passing them on would cost as much as their keys. */
const PART_BYTES = 1 << 16;
/** Parts grow from this size, so that the receiver begins while this code is still slow. */
const FIRST_PART_BYTES = 1 << 12;
const TURN_MS_MIN = 0.5;

export class CopyFeed extends Feed implements Downstream {
  private readonly filter: Filter;
  private readonly hasIndexes: boolean;
  private readonly takenNames: Set<string> | null;
  private whenDrained: (() => void) | null = null;

  constructor(parts: JournalDeps, source: FeedSource, client: StreamClient, wanted: Subscription) {
    super(parts, source, client, wanted.name);
    this.filter = wanted.filter;
    this.hasIndexes = wanted.hasIndexes === true;
    this.takenNames = wanted.takenNames === undefined ? null : new Set(wanted.takenNames);
    source.progress.add(this);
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
    if (this.kind === "slots" && from !== null && this.isKept(from)) {
      this.readFrom(from);
      this.stream();
    } else {
      this.copy();
    }
  }

  private readFrom(place: Place): void {
    if (this.state === "closed") return;
    const { filter, parts } = this;
    this.keepLogFrom(place.offset);
    if (filter.kind === "slots")
      this.sieve = new Sieve(parts.context.commands, slotSelection(filter), place, this);
  }

  private endCopy(): void {
    if (this.state === "closed") return;
    this.freeBuffers();
    if (this.kind === "slots") this.stream();
    else this.sendAt({ offset: this.offset, database: 0 });
  }

  private stream(): void {
    this.state = "streaming";
    this.sendAt(this.sieve!);
    this.journal.log.feed(this);
  }

  private copy(): void {
    const { filter, journal, parts } = this;
    const writer = new RdbWriter();
    writer.isCompressing = false;
    const rebuilder = new Rebuilder(undefined, parts.context.store.budget);
    writer.elements = rebuilder;
    rebuilder.joinsStrings = filter.kind === "slots";
    let partBytes = FIRST_PART_BYTES;
    const flush = (done: Done): void => {
      partBytes = Math.min(2 * partBytes, PART_BYTES);
      this.sendKeys(writer, rebuilder, 0, done);
    };
    const end: Done = (error) => {
      if (error === null) journal.mark(() => this.endCopy());
      else this.fail(`its copy has failed: ${error}`);
    };
    this.stopReading();
    const begun = (): void => {
      this.send("+COPY");
      this.addFunctions(rebuilder);
      this.addIndexes(rebuilder);
      journal.mark(() => {
        journal.merge.forgetDatabase();
        this.readFrom({ offset: journal.log.end, database: 0 });
      });
    };
    const done: Done = (error) => (error === null ? flush(end) : end(error));
    const choice = choiceOf(filter);
    const isWanted = (): boolean => this.state !== "closed" && !this.isCopyGivenUp;
    new SnapshotJob(parts, {
      choice,
      isWanted,
      writer,
      strings: rebuilder,
      get pieceBytes() {
        return partBytes;
      },
      turnMsMin: TURN_MS_MIN,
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
    const end = rebuilder.hasMore ? start : Math.min(writer.length, start + 2 * PART_BYTES);
    rebuilder.push(writer.bytes.subarray(start, end));
    this.send(
      `+PART ${commands.length} ${rebuilder.keys}`,
      commands.bytes.subarray(0, commands.length),
    );
    if (commands.bytes.length > REUSED_BYTES_MAX) commands.clear();
    else commands.truncate(0);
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

  sifted(commands: Uint8Array): void {
    this.sendAt(this.sieve!, commands);
  }

  protected obstructed(): void {
    this.state = "waiting";
    this.parts.soon(() => this.begin(null));
  }

  override drained(): void {
    if (this.whenDrained !== null) this.parts.soon(this.whenDrained);
    this.whenDrained = null;
    super.drained();
  }

  override tick(): void {
    if (this.whenDrained !== null && this.isCopyGivenUp)
      this.fail("its copy holds up the shutdown");
    else super.tick();
  }

  protected closed(): void {
    this.source.progress.remove(this);
    // Wake a snapshot job that waits for the link to drain, so that it sees the close.
    this.drained();
  }
}
