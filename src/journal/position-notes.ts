/**
 * Records the position of the data in the files of a cluster or quorum member, so that elections
 * can rank the data after any kind of restart. The append-only file holds the position in
 * annotations, which Redis skips:
 *
 *   #ZH-LOG <offset> [<id> <place>]       the next command is at this offset of the log
 *   #ZH-FROZEN <offset>                   precedes a #ZH-LOG; until a further #ZH-LOG, the data
 *                                           ranks as of this offset, however the log grows
 *   #ZH-GEN [<shard> <epoch> <ms> <history>]  the generation of a cluster node's data
 *   #ZH-SEAT <key> <generation> <extent>  the group's keys are of this generation; the extent is
 *       <offset>                            as of this offset of another member's log, or later
 *       log [<generation> <offset>]         as of this log; from that offset on, of that generation
 *       torn                                part of a copy
 *       gone                                there is no such election group any more
 *   #ZH-OWN                               up to the next #ZH-LOG, commands are not part of the log
 *   #ZH-FLUSHED                           a client has flushed this replica; it holds until a
 *                                           #ZH-LOG without an id, as after a promotion
 *   #ZH-WRITE <end> <offset> <generation>  at a shutdown: while the log ends at <end>, its last
 *                                           write has this rank (`replication/last-write.ts`)
 *   #ZH-ALONE                             a standalone server wrote the commands that follow
 *
 * A member's file has every byte of its log, so the loader finds the end offset by counting bytes.
 * A snapshot has the same lines in an auxiliary field. The offset ranks data and never resumes a
 * stream, since another program may have appended to the file.
 */
import { latin1Bytes } from "../base/bytes.ts";
import { sha256Hex } from "../env/sha256.ts";
import type { ThreadContext } from "../server/context.ts";

export const NOTES_AUX_FIELD = "zerohop-position";
/**
 * The notes in a snapshot of a node that has never had a log. Offset 0 is safe: any replica must
 * have synced after this snapshot, so its data is at least as recent.
 */
export const FIRST_NOTES = "#ZH-LOG 0\r\n";
export const ALONE_LINE = "#ZH-ALONE\r\n";
export const OWN_LINE = "#ZH-OWN\r\n";
const FLUSHED_LINE = "#ZH-FLUSHED\r\n";

/** The primary that the data was last replicated from: its history, and the key of its address. */
export type Source = { readonly id: string; readonly endpoint: string };

/** See `replication/generation.ts`. */
export type Generation = {
  readonly shard: number;
  readonly epoch: number;
  readonly ms: number;
  readonly history: number;
};

/** A quorum's generation is one number; a cluster's is its epoch, time and history. */
export type WriteRank = { readonly generation: readonly number[]; readonly offset: number };
export type SavedWrite = WriteRank & { readonly end: number };

export type GroupNote = {
  readonly generation: number;
  readonly extent: number | "log" | "torn";
  readonly next?: { readonly generation: number; readonly offset: number };
};

type KeyedNote = readonly [key: string, note: GroupNote | null];

type Journal = {
  readonly log: { readonly end: number };
  readonly file: { note(text: string): void } | null;
  readonly flushedNote: string;
  /** See `ReplicationStatus.rankedOffset`; -1 if the rank is not frozen. */
  readonly frozenOffset: number;
  mark(run: () => void): void;
};

const LOG_LINE = /^#ZH-LOG (\d+)(?: (\w+) (\w+))?\r\n$/;
const FROZEN_LINE = /^#ZH-FROZEN (\d+)\r\n$/;
const GENERATION_LINE = /^#ZH-GEN(?: (\d+) (\d+) (\d+) (\d+))?\r\n$/;
const WRITE_LINE = /^#ZH-WRITE (\d+) (\d+) ([\d ]+)\r\n$/;
const GROUP_LINE = /^#ZH-SEAT (\w+) (\d+) (\d+|log|torn|gone)(?: (\d+) (\d+))?\r\n$/;

/** Hashes a prefix or address, which may exceed Redis's length limit for annotations. */
export function keyOf(text: string): string {
  return sha256Hex(latin1Bytes(text)).slice(0, 16);
}

function logLine({ frozenOffset, log }: Journal, source: Source | null): string {
  const frozen = frozenOffset < 0 ? "" : `#ZH-FROZEN ${frozenOffset}\r\n`;
  return `${frozen}#ZH-LOG ${log.end}${source === null ? "" : ` ${source.id} ${source.endpoint}`}\r\n`;
}

function generationLine(of: Generation | null): string {
  return `#ZH-GEN${of === null ? "" : ` ${of.shard} ${of.epoch} ${of.ms} ${of.history}`}\r\n`;
}

function groupLine(key: string, note: GroupNote | null): string {
  if (note === null) return `#ZH-SEAT ${key} 0 gone\r\n`;
  const { extent, generation, next } = note;
  const more = next === undefined ? "" : ` ${next.generation} ${next.offset}`;
  return `#ZH-SEAT ${key} ${generation} ${extent}${more}\r\n`;
}

export function writeLine({ end, generation, offset }: SavedWrite): string {
  return `#ZH-WRITE ${end} ${offset} ${generation.join(" ")}\r\n`;
}

function parseWrite(line: string): SavedWrite | null {
  const [, end, offset, generation] = WRITE_LINE.exec(line) ?? [];
  if (generation === undefined) return null;
  return {
    end: Number(end),
    offset: Number(offset),
    generation: generation.split(" ").map(Number),
  };
}

/** This server is a replica that one of its own clients has flushed. */
export function isFlushedReplica({ replication, replicationStatus }: ThreadContext): boolean {
  return replication.primary !== null && replicationStatus.get("was_flushed") !== 0;
}

export function flushedNote(context: ThreadContext): string {
  return isFlushedReplica(context) ? FLUSHED_LINE : "";
}

/** True if the data comes from the elected owner of some election group. */
export function hasElectedData(notes: string): boolean {
  const reader = new NoteReader();
  reader.readAuxField(notes);
  return [...reader.groups.values()].some((note) => (note.next ?? note).generation > 0);
}

/** The same notes, as of another offset of the log. */
export function notesAt(notes: string, offset: number): string {
  return notes.replace(/(?<=#ZH-LOG )\d+/, String(offset));
}

/** Finds the position of the files that are being loaded. */
export class NoteReader {
  /** Null if the files record no offset. */
  offset: number | null = null;
  /** The offset from #ZH-FROZEN, which elections use in place of `offset`. Null without one. */
  frozenOffset: number | null = null;
  source: Source | null = null;
  generation: Generation | null = null;
  lastWrite: SavedWrite | null = null;
  readonly groups: Map<string, GroupNote> = new Map();
  /** Bytes of the current file up to the end of its last position note. */
  notedBytes = 0;
  /** A client flushed this replica, so the files lack keys that their position implies. */
  isFlushed = false;
  private countedBytes = 0;
  /** The frozen offset that applies to the next #ZH-LOG. */
  private nextFrozenOffset: number | null = null;
  private isInOwnWrites = false;
  /** The offset at which a standalone server began to write (#ZH-ALONE). A #ZH-LOG resets it. */
  private aloneAt: number | null = null;

  /** The files end with writes that are part of no member's history. */
  get hasForeignWrites(): boolean {
    return this.aloneAt !== null && this.offset! > this.aloneAt;
  }

  /**
   * Counts all writes of a standalone server as one byte. That is less than any command, so in an
   * election they can only break a tie.
   */
  discountForeignWrites(): void {
    this.offset = this.aloneAt! + 1;
    if (this.frozenOffset !== null) this.frozenOffset++;
    this.source = null;
  }

  /** Makes the files rank like those of a node that has never synced. */
  discountAll(): void {
    this.offset = this.hasForeignWrites ? 1 : 0;
    this.frozenOffset = null;
    this.aloneAt = 0;
    this.source = null;
    this.generation = null;
    for (const key of this.groups.keys()) this.groups.set(key, { generation: 0, extent: 0 });
  }

  /** Takes the auxiliary field of a snapshot. */
  readAuxField(text: string): void {
    for (const line of text.split(/(?<=\n)/)) this.parse(line);
  }

  /** Reads an annotation that ends `end` bytes into the current file's commands. */
  readLine(line: string, end: number): void {
    this.countTo(end - line.length);
    this.countedBytes = end;
    if (this.parse(line)) this.notedBytes = end;
  }

  /** Ends the current file, which held `bytes` of complete commands and annotations. */
  endFile(bytes: number): void {
    this.countTo(bytes);
    this.countedBytes = 0;
    this.notedBytes = 0;
  }

  private countTo(bytes: number): void {
    if (this.offset !== null && !this.isInOwnWrites)
      this.offset += Math.max(0, bytes - this.countedBytes);
  }

  private parse(line: string): boolean {
    const { nextFrozenOffset } = this;
    const [, frozen] = FROZEN_LINE.exec(line) ?? [];
    this.nextFrozenOffset = frozen === undefined ? null : Number(frozen);
    const [, offset, id, endpoint = ""] = LOG_LINE.exec(line) ?? [];
    if (offset !== undefined) {
      this.offset = Number(offset);
      this.frozenOffset = nextFrozenOffset;
      this.aloneAt = null;
      this.isInOwnWrites = false;
      this.isFlushed &&= id !== undefined;
      this.source = id === undefined ? null : { id, endpoint };
      return true;
    }
    const parts = GENERATION_LINE.exec(line);
    if (parts !== null) {
      const [shard = 0, epoch = 0, ms = 0, history = 0] = parts.slice(1).map(Number);
      this.generation = parts[1] === undefined ? null : { shard, epoch, ms, history };
      return true;
    }
    this.lastWrite = parseWrite(line) ?? this.lastWrite;
    if (line === FLUSHED_LINE) this.isFlushed = true;
    if (line === OWN_LINE || line === ALONE_LINE) this.isInOwnWrites = line === OWN_LINE;
    if (line === ALONE_LINE) this.aloneAt ??= this.offset;
    const [, key, generation, extent, next, nextOffset] = GROUP_LINE.exec(line) ?? [];
    if (key === undefined) return line === FLUSHED_LINE;
    if (extent === "gone") {
      this.groups.delete(key);
      return true;
    }
    this.groups.set(key, {
      generation: Number(generation),
      extent: extent === "log" || extent === "torn" ? extent : Number(extent),
      ...(next !== undefined && { next: { generation: Number(next), offset: Number(nextOffset) } }),
    });
    return true;
  }
}

/** Writes the notes. Each note takes effect after the changes that preceded it. */
export class PositionNotes {
  private readonly journal: Journal;
  private readonly groups: Map<string, GroupNote>;
  private readonly publish: (text: string) => void;
  private source: Source | null;
  private generation: Generation | null;
  private isUnpublished = false;
  /** Null outside `gather`. */
  private gathered: KeyedNote[] | null = null;

  /**
   * `publish` receives `position` on each change. If only an election group's offset changed, the
   * call waits for the next tick.
   */
  constructor(journal: Journal, restored: NoteReader, publish: (text: string) => void) {
    this.journal = journal;
    this.publish = publish;
    this.groups = new Map(restored.groups);
    this.source = restored.source;
    this.generation = restored.generation;
    publish(this.position);
  }

  /** All notes, as of the end of the log. */
  get text(): string {
    return this.position + this.journal.flushedNote;
  }

  private get position(): string {
    const groups = [...this.groups].map(([key, note]) => groupLine(key, note));
    const generation = this.generation === null ? "" : generationLine(this.generation);
    return logLine(this.journal, this.source) + generation + groups.join("");
  }

  noteSource(source: Source | null): void {
    const { journal } = this;
    journal.mark(() => {
      this.source = source;
      journal.file?.note(logLine(journal, source));
      this.publish(this.position);
    });
  }

  noteGeneration(generation: Generation | null): void {
    const { journal } = this;
    journal.mark(() => {
      this.generation = generation;
      journal.file?.note(generationLine(generation));
      this.publish(this.position);
    });
  }

  noteGroup(key: string, note: GroupNote | null): void {
    if (this.gathered === null) this.noteGroups([[key, note]]);
    else this.gathered.push([key, note]);
  }

  /** The notes on groups that `run` makes reach the file in one write. It must change no keys. */
  gather(run: () => void): void {
    const notes: KeyedNote[] = [];
    this.gathered = notes;
    run();
    this.gathered = null;
    this.noteGroups(notes);
  }

  private noteGroups(notes: readonly KeyedNote[]): void {
    const { groups, journal } = this;
    journal.mark(() => {
      let isUrgent = false;
      for (const [key, note] of notes) {
        const before = groups.get(key);
        if (note === null) groups.delete(key);
        else groups.set(key, note);
        const hasOffsets = typeof before?.extent === "number" && typeof note?.extent === "number";
        isUrgent ||= !hasOffsets || before.generation !== note.generation;
      }
      journal.file?.note(notes.map(([key, note]) => groupLine(key, note)).join(""));
      if (isUrgent) this.publish(this.position);
      else this.isUnpublished = true;
    });
  }

  tick(): void {
    if (this.isUnpublished) this.publish(this.position);
    this.isUnpublished = false;
  }
}
