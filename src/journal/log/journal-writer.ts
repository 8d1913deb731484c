/**
 * A thread's end of the journal: turns its commands' changes into entries. Everything here runs
 * under the locks of the changed keys, so entries are in the same order as the changes.
 *
 *   a command      its request, or the commands that its handler has written instead
 *   several        MULTI, the commands, EXEC; a SELECT wherever the database changes
 *   expired,       logged before the command that triggered the removal: inside the transaction
 *   evicted        if it has already changed something, otherwise at once as a separate entry
 */

import type { Args } from "../../base/args.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import type { Command } from "../../commands/core/command.ts";
import { FLAG_READONLY, FLAG_WRITE } from "../../commands/core/flags.ts";
import type { CommandTable } from "../../commands/core/table.ts";
import { type CommandWriter, type Effects, NO_COMMAND } from "../../keyspace/effects.ts";
import type { Store } from "../../keyspace/store.ts";
import { BIG_ARGUMENT_BYTES } from "../../limits.ts";
import { RequestText } from "../../protocol/request-text.ts";
import type { AcrossScopes } from "./across-scopes.ts";
import { requestNames } from "./request-names.ts";
import { ASIDE, COUNT_BYTES, GROUP, OWN, PIECE_BYTES, type RingWriter, SELECTS } from "./ring.ts";

export const MULTI: Uint8Array = latin1Bytes("*1\r\n$5\r\nMULTI\r\n");
const EXEC: Uint8Array = latin1Bytes("*1\r\n$4\r\nEXEC\r\n");
/** Room for MULTI in front of the commands, which begin at a multiple of 8. */
const COMMANDS_AT = 16;
const NOT_KNOWN = -2;
/** The maximum RESP framing overhead of an argument. */
const WORD_BYTES = 16;

/** The text of an entry that holds a single command. */
class AsideText extends RequestText {
  private readonly whole: () => void;

  constructor(whole: () => void) {
    super();
    this.whole = whole;
  }

  protected override ended(): void {
    this.whole();
  }
}

export type WriterHost = {
  /** See `SyncGuard`. */
  readonly guard: { readonly isOn: boolean; readonly dropsMessages: boolean };
  /** Wakes the thread that reads the ring. */
  wake(): void;
  /** An entry did not fit in the ring. The host must call `RingWriter.flush` until it fits. */
  isFull(): void;
  /** The command under way keeps the lock of this slot's shard until it ends. */
  holds(slot: number): boolean;
  /** With `isOwnOnly`: a command of the primary's stream has run, and still has its locks. */
  applied(): void;
  /** With `isOwnOnly`: a client's FLUSHDB has run. FLUSHALL notifies persistence directly. */
  flushed(): void;
};

/** The size of a bulk string of fewer than 100 bytes. */
function bulkBytesOf(length: number): number {
  return length + (length > 9 ? 7 : 6);
}

export class JournalWriter implements Effects {
  isMuted = false;
  /** On a writable replica: log only its own clients' changes, and only to the file. */
  isOwnOnly = false;
  /** Logs commands that carry data between scopes. Null unless this member has scopes. */
  across: AcrossScopes | null = null;
  readonly ring: RingWriter;
  private readonly store: Store;
  private readonly host: WriterHost;
  /** Each command's name in the journal, by command id. */
  private readonly names: readonly Uint8Array[];
  private readonly commandList: readonly Command[];
  private readonly entry: RequestText;
  /**
   * The earlier commands of a long transaction, moved out of `entry`. The first part begins with
   * the room for MULTI.
   */
  private parts: Uint8Array[] = [];
  private readonly aside: AsideText = new AsideText(() => this.sendAside());
  /** The database and slot of `aside`. */
  private asideDatabase = 0;
  private asideSlot = 0;
  /** `store.changes` after the last command that `commit` has seen. */
  private seen: number;
  /** The number of commands in `entry`, and how many of them precede the running command. */
  private commands = 0;
  private before = 0;
  /** How many of the commands publish a message. */
  private messages = 0;
  private mark = COMMANDS_AT;
  /** The current database, first database and slot of `entry`. */
  private database = 0;
  private first = 0;
  private slot = NOT_KNOWN;
  private isOpen = false;

  constructor(store: Store, ring: RingWriter, commands: CommandTable, host: WriterHost) {
    this.store = store;
    this.entry = new RequestText(store.budget, BIG_ARGUMENT_BYTES);
    this.ring = ring;
    this.names = requestNames(commands);
    this.commandList = commands.list;
    this.host = host;
    this.seen = store.changes;
    this.clear();
  }

  /**
   * True if a writable replica is running a command of its primary's stream. False while it serves
   * a blocked client that such a command woke.
   */
  private get isOfPrimary(): boolean {
    return this.isOwnOnly && this.store.isApplying && !this.store.isServing;
  }

  get isSettled(): boolean {
    return this.commands === this.before && this.seen === this.store.changes;
  }

  /** Resumes logging, ignoring the changes made so far. */
  resume(): void {
    this.seen = this.store.changes;
  }

  private clear(): void {
    this.entry.clear();
    this.entry.length = COMMANDS_AT;
    this.mark = COMMANDS_AT;
    this.commands = 0;
    this.before = 0;
    this.messages = 0;
    this.slot = NOT_KNOWN;
  }

  command(name: string, words: number): CommandWriter {
    this.commands++;
    this.entry.begin(words);
    this.entry.text(name);
    return this.entry;
  }

  expired(database: number, slot: number, name: string, words: number): CommandWriter {
    this.asideDatabase = database;
    this.asideSlot = slot;
    this.aside.begin(words);
    this.aside.text(name);
    return this.aside;
  }

  removed(database: number, slot: number, source: Uint8Array, start: number, end: number): void {
    this.expired(database, slot, "DEL", 2).word(source, start, end);
  }

  private sendAside(): void {
    const { aside } = this;
    if (this.before > 0 && this.host.holds(this.asideSlot)) this.insertAside();
    else this.send(aside, 0, this.asideDatabase, this.asideSlot, 0);
    aside.clear();
  }

  /**
   * Puts `aside` after the transaction's earlier commands, and before the running command's words.
   */
  private insertAside(): void {
    const { aside, entry, mark } = this;
    const paste = entry.cut(mark);
    const { missing } = entry;
    const begun = this.commands - this.before;
    entry.raw(aside.bytes.subarray(0, aside.length));
    this.commands = this.before + 1;
    this.added(this.asideDatabase, this.asideSlot);
    paste();
    entry.missing = missing;
    this.commands += begun;
  }

  private send(text: RequestText, start: number, db: number, slot: number, flags: number): void {
    const { bytes, length, view } = text;
    if (this.isOfPrimary) return;
    const kind = this.isOwnOnly ? OWN : flags;
    if (this.ring.append(bytes, view, start, length, db, kind)) this.host.wake();
    this.sent(slot, flags);
  }

  /**
   * Sends the request straight from its buffer, which saves a copy. Returns false unless the
   * request alone is the whole entry.
   */
  private sendVerbatim(command: number, db: number, slot: number, args: Args): boolean {
    if (this.isOpen || this.commands !== 0 || this.isOwnOnly || this.across !== null) return false;
    const { buffer, count, view } = args;
    if (args.verbatim !== "all" || count > 9) return false;
    const name = this.names[command]!;
    const start = args.end[0]! + 2 - name.length - COUNT_BYTES;
    const end = args.end[count - 1]! + 2;
    if (name.length !== bulkBytesOf(args.length(0)) || end - start > PIECE_BYTES) return false;
    if (this.ring.appendRequest(buffer, view, start, end, db, name)) this.host.wake();
    this.sent(slot, 0);
    return true;
  }

  private sent(slot: number, flags: number): void {
    if (this.host.guard.isOn && (flags & ASIDE) === 0) this.ring.noteChange(slot);
    if (this.ring.isWaiting) this.host.isFull();
  }

  commit(command: number, selected: number, slot: number, args: Args): void {
    const { store } = this;
    if (this.isOfPrimary) {
      this.seen = store.changes;
      this.forget();
      this.host.applied();
      return;
    }
    const flags = command === NO_COMMAND ? 0 : this.commandList[command]!.flagBits;
    if (store.changes === this.seen) {
      if (this.commands !== this.before) this.forget();
      // The reply to a no-op write may still reveal another client's uncommitted change.
      if ((flags & FLAG_WRITE) !== 0) store.needsCommit = true;
      return;
    }
    // A read changes only a cache, as in PFCOUNT, so its reply needs no commit.
    if ((flags & FLAG_READONLY) === 0) store.needsCommit = true;
    this.seen = store.changes;
    if (this.isMuted) {
      this.forget();
      return;
    }
    if (this.isOwnOnly && this.commandList[command]?.name === "flushdb") this.host.flushed();
    if (this.sendVerbatim(command, selected, slot, args)) return;
    const database = this.across?.concerns(command, args)
      ? this.propagateValues(this.across, command, selected, args)
      : selected;
    if (this.commands === this.before) this.request(command, args);
    this.added(database, slot);
  }

  published(name: string, database: number, args: Args): void {
    if (this.isMuted || this.isOwnOnly || this.host.guard.dropsMessages) return;
    const words = this.command(name, args.count);
    for (let i = 1; i < args.count; i++) words.word(args.source(i), args.start[i]!, args.end[i]!);
    this.messages++;
    this.added(database, -1);
  }

  private added(database: number, slot: number): void {
    if (this.slot === NOT_KNOWN) {
      this.database = database;
      this.first = database;
      this.slot = slot;
    } else {
      if (slot !== this.slot) this.slot = -1;
      if (database !== this.database) this.select(database);
    }
    this.before = this.commands;
    this.mark = this.entry.length;
    if (!this.isOpen) this.close();
    else if (this.entry.isLong) {
      for (const part of this.entry.take()) this.parts.push(part);
      this.mark = 0;
    }
  }

  /**
   * Replaces the running command's words by the values that it wrote, and returns their database.
   * If memory runs out, the words stay, and the followers of both scopes need a new copy.
   */
  private propagateValues(
    across: AcrossScopes,
    command: number,
    selected: number,
    args: Args,
  ): number {
    const database = across.databaseOf(command, selected, args);
    return across.tell(database, args, () => this.forget()) ? database : selected;
  }

  /** Discards the text that the running command has added to the entry. */
  private forget(): void {
    this.entry.truncate(this.mark);
    this.commands = this.before;
  }

  /** Logs the request as sent, under the command's original name. */
  private request(command: number, args: Args): void {
    const { entry } = this;
    this.commands++;
    entry.begin(args.count);
    entry.named(this.names[command]!);
    if (args.verbatim !== "nothing") {
      entry.rest(args.buffer, args.view, args.end[0]! + 2, args.end[args.count - 1]! + 2);
      return;
    }
    // Reserve the space at once: growing step by step would leave an equal amount of garbage.
    let bytes = args.count * WORD_BYTES;
    for (let i = 1; i < args.count; i++)
      if (args.length(i) <= BIG_ARGUMENT_BYTES) bytes += args.length(i);
    entry.reserve(bytes);
    for (let i = 1; i < args.count; i++) {
      entry.put(args.source(i), args.viewOf(i), args.start[i]!, args.end[i]!);
    }
  }

  /** Puts a SELECT in front of the running command's text. */
  private select(database: number): void {
    const { entry, mark } = this;
    const paste = entry.cut(mark);
    entry.begin(2);
    entry.text("SELECT");
    entry.integer(database);
    paste();
    this.database = database;
  }

  open(): void {
    this.isOpen = true;
  }

  close(): void {
    this.isOpen = false;
    if (this.commands === 0) return;
    const { database, entry, first } = this;
    let start = COMMANDS_AT;
    if (this.commands > 1) {
      start -= MULTI.length;
      (this.parts[0] ?? entry.bytes).set(MULTI, start);
      entry.raw(EXEC);
    }
    const flags = (this.commands > 1 ? GROUP : 0) | (database === first ? 0 : SELECTS);
    const isAside = this.messages === this.commands && database === first;
    const kind = isAside ? flags | ASIDE : flags;
    if (this.parts.length > 0 || entry.isLong) this.handOver(start, kind);
    else this.send(entry, start, first, this.slot, kind);
    this.clear();
  }

  /** Sends `parts` and `entry` as one entry. The ring takes their buffers, which saves a copy. */
  private handOver(start: number, flags: number): void {
    const [head, ...rest] = [...this.parts, ...this.entry.take()];
    this.parts = [];
    if (this.isOfPrimary) return;
    const parts = [head!.subarray(start), ...rest];
    if (this.ring.adopt(parts, this.first, this.isOwnOnly ? OWN : flags)) this.host.wake();
    this.sent(this.slot, flags);
  }
}
