/** Extracts the commands that affect some of the keys from a log. */
import { Args } from "../../base/args.ts";
import { keySlot } from "../../base/crc16.ts";
import type { Command } from "../../commands/core/command.ts";
import { KEY_RO, KeyList } from "../../commands/core/key-specs.ts";
import type { CommandTable } from "../../commands/core/table.ts";
import { isRelayed } from "../../commands/pubsub/relayed.ts";
import { KEYS_FLUSHED } from "../../commands/server/propagate-databases.ts";
import { requestBytes } from "../../protocol/request.ts";
import { RequestText } from "../../protocol/request-text.ts";
import { type GroupMap, PRIMARY_GROUP } from "../../topology/group-map.ts";
import { choiceOf, type Filter } from "./filter.ts";

const CR = 13;
const ZERO = 48;
const STAR = 42;
const MULTI: Uint8Array = requestBytes(["MULTI"]);

/** An offset between two entries of a log, and the database that is selected there. */
export type Place = { readonly offset: number; readonly database: number };

export type Selection = {
  /** The election groups whose keys are selected; null for slots. */
  readonly groups: readonly number[] | null;
  /** The source's own messages pass if they end after this offset. */
  readonly messagesFrom: number;
  /** The group of a selected key, which is 0 for slots; -1 for any other key. */
  groupOf(source: Uint8Array, start: number, end: number): number;
};

/** What some commands have changed. */
export type Changes = { readonly groups: readonly number[]; readonly hasFlushedAll: boolean };

export type SieveOutput = {
  /**
   * The sieve has advanced from the offset `from`. The commands begin with a SELECT if they need
   * one. The arguments are valid only during the call.
   */
  sifted(commands: Uint8Array, changes: Changes, from: number): void;
};

export function slotSelection(filter: Filter): Selection {
  const { hasSlot } = choiceOf(filter);
  return {
    groups: null,
    messagesFrom: Number.POSITIVE_INFINITY,
    groupOf: (source, start, end) => (hasSlot(keySlot(source, start, end)) ? 0 : -1),
  };
}

export function groupSelection(
  map: Pick<GroupMap, "groupOf" | "prefixes">,
  groups: readonly number[],
  messagesFrom: number,
): Selection {
  const selected = map.prefixes.map((_, group) => (groups.includes(group) ? group : -1));
  return {
    groups,
    messagesFrom,
    groupOf: (source, start, end) => selected[map.groupOf(source, start, end)]!,
  };
}

export class Sieve implements Place {
  /** The offset up to which the log is sifted. It never lies within a transaction. */
  offset = 0;
  database = 0;
  /** Why sifting stopped at `offset`, such as a command that the replica cannot run; else "". */
  obstacle = "";
  readonly selection: Selection;
  private readonly commands: CommandTable;
  private readonly target: SieveOutput;
  private readonly input: RequestText = new RequestText();
  private readonly output: RequestText = new RequestText();
  private readonly changes: { groups: number[]; hasFlushedAll: boolean } = {
    groups: [],
    hasFlushedAll: false,
  };
  private readonly args: Args = new Args();
  private readonly keys: KeyList = new KeyList();
  /** Offset of the first byte of the input, and the index of the next one to read. */
  private inputOffset = 0;
  private at = 0;
  private inputDatabase = 0;
  private outputDatabase = -1;
  private transaction: "none" | "unsent" | "sent" = "none";

  constructor(commands: CommandTable, selection: Selection, from: Place, target: SieveOutput) {
    this.commands = commands;
    this.selection = selection;
    this.target = target;
    this.moveTo(from);
  }

  /** The sieve holds no bytes of an incomplete command or transaction. */
  get isWhole(): boolean {
    return this.inputOffset + this.input.length === this.offset;
  }

  /** Continues at another place, and forgets any incomplete command or transaction. */
  moveTo({ database, offset }: Place): void {
    this.offset = offset;
    this.inputOffset = offset;
    this.database = database;
    this.inputDatabase = database;
    this.outputDatabase = -1;
    this.transaction = "none";
    this.input.clear();
    this.output.clear();
    this.changes.groups.length = 0;
    this.changes.hasFlushedAll = false;
  }

  /**
   * Takes the next bytes of the log, and returns how many. If they end any command or transaction,
   * it takes them only up to the last such end.
   */
  sift(bytes: Uint8Array): number {
    const { input, offset: from, output } = this;
    const bytesOffset = this.inputOffset + input.length;
    input.raw(bytes);
    let start = 0;
    let wholeBytes = 0;
    for (this.at = 0; this.readRequest(); start = this.at) {
      this.decide(start);
      if (this.obstacle !== "") break;
      if (this.transaction !== "none") continue;
      this.offset = this.inputOffset + this.at;
      this.database = this.inputDatabase;
      wholeBytes = output.length;
    }
    if (this.offset === from) {
      input.dropFirst(start);
      this.inputOffset += start;
      return bytes.length;
    }
    this.target.sifted(output.bytes.subarray(0, wholeBytes), this.changes, from);
    this.moveTo(this);
    return this.offset - bytesOffset;
  }

  /**
   * Parses the next request, or returns false if the input ends first. The log has only well-formed
   * requests, but they may be of any size.
   */
  private readRequest(): boolean {
    const { args, input } = this;
    if (this.at === input.length) return false;
    const isRequest = input.bytes[this.at] === STAR;
    const count = this.readLength();
    if (!isRequest || count === 0) this.obstacle = "an offset within a command";
    if (this.obstacle !== "" || count < 0) return false;
    for (let i = 0; i < count; i++) {
      const length = this.readLength();
      if (length < 0 || this.at + length + 2 > input.length) return false;
      args.reserve(i + 1);
      args.start[i] = this.at;
      args.end[i] = this.at + length;
      this.at += length + 2;
    }
    args.count = count;
    args.buffer = input.bytes;
    args.view = input.view;
    return true;
  }

  private readLength(): number {
    const { bytes, length } = this.input;
    let value = 0;
    for (let at = this.at + 1; at + 1 < length; at++) {
      if (bytes[at] === CR) {
        this.at = at + 2;
        return value;
      }
      value = value * 10 + bytes[at]! - ZERO;
    }
    return -1;
  }

  private decide(start: number): void {
    const { args } = this;
    const command = this.commands.logged(args);
    if (command === null || !command.takes(args.count)) return;
    const { name } = command;
    if (command.hasKeys) this.decideByKeys(command, start);
    else if (name === "select") this.inputDatabase = args.integer(1) ?? 0;
    else if (name === "multi") this.transaction = "unsent";
    else if (name === "exec") {
      if (this.transaction === "sent") this.pass(start);
      this.transaction = "none";
    } else if (this.selection.groups !== null) this.decideForGroups(command, start);
    // A slot migration sends search indexes only with a full copy, so a search command forces a new
    // copy. FT._RESTORE is exempt: it concerns slots that this server imports.
    else if (command.spec.group === "search" && name !== "ft._restore") this.obstacle = name;
    else if (command.spec.writes === "all keys") this.obstacle = name;
  }

  /** For a command without keys. */
  private decideForGroups({ name, spec }: Command, start: number): void {
    const { args, changes, selection } = this;
    const groups = selection.groups!;
    const isFlushNotice = name === "ping" && args.count === 2 && args.is(1, KEYS_FLUSHED);
    if (name === "publish" || name === "spublish") {
      if (this.inputOffset + this.at > selection.messagesFrom && !isRelayed(args)) this.pass(start);
    } else if (isFlushNotice || spec.writes === "all keys") {
      for (const group of groups) this.change(group);
      changes.hasFlushedAll ||= isFlushNotice || name === "flushall";
      if (!isFlushNotice) this.pass(start);
    } else if (name !== "ping" && name !== "replconf" && groups.includes(PRIMARY_GROUP)) {
      this.change(PRIMARY_GROUP);
      this.pass(start);
    }
  }

  private decideByKeys(command: Command, start: number): void {
    const { keys } = this;
    keys.clear();
    command.keyPositions(this.args, keys);
    let chosen = 0;
    let isWritten = false;
    for (let k = 0; k < keys.count; k++) {
      const group = this.groupOf(keys.at[k]!);
      if (group < 0) continue;
      chosen++;
      if ((keys.flags[k]! & KEY_RO) !== 0) continue;
      isWritten = true;
      this.change(group);
    }
    if (!isWritten) return;
    if (chosen === keys.count) this.pass(start);
    else if (command.spec.writes === "each key") this.passPart(chosen, command.keyStep);
    else this.obstacle = `${command.name} with keys outside of the filter`;
  }

  private groupOf(i: number): number {
    const { args } = this;
    return this.selection.groupOf(args.buffer, args.start[i]!, args.end[i]!);
  }

  private change(group: number): void {
    const { groups } = this.changes;
    if (!groups.includes(group)) groups.push(group);
  }

  /** Writes the MULTI and the SELECT that the next command needs. */
  private prepare(): void {
    const { output } = this;
    if (this.transaction === "unsent") {
      this.transaction = "sent";
      output.raw(MULTI);
    }
    if (this.outputDatabase === this.inputDatabase) return;
    this.outputDatabase = this.inputDatabase;
    output.begin(2);
    output.text("SELECT");
    output.integer(this.inputDatabase);
  }

  private pass(start: number): void {
    const { input, output } = this;
    this.prepare();
    output.rest(input.bytes, input.view, start, this.at);
  }

  private passPart(chosen: number, wordsPerKey: number): void {
    const { args, output } = this;
    const put = (i: number): void =>
      output.put(args.buffer, args.view, args.start[i]!, args.end[i]!);
    this.prepare();
    output.begin(1 + chosen * wordsPerKey);
    put(0);
    for (let i = 1; i < args.count; i += wordsPerKey) {
      if (this.groupOf(i) >= 0) for (let n = 0; n < wordsPerKey; n++) put(i + n);
    }
  }
}
