/** Extracts the commands that affect a filter's keys from this server's log. */
import { Args } from "../../base/args.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import type { Command } from "../../commands/core/command.ts";
import { KEY_RO, KeyList } from "../../commands/core/key-specs.ts";
import type { CommandTable } from "../../commands/core/table.ts";
import { isRelayed } from "../../commands/pubsub/relayed.ts";
import { KEYS_FLUSHED } from "../../commands/server/propagate-databases.ts";
import type { KeyChoice } from "../../keyspace/key-choice.ts";
import { requestBytes } from "../../protocol/request.ts";
import { RequestText } from "../../protocol/request-text.ts";
import { choiceOf, EVERYWHERE_NOTE, type Filter, FLUSHED_NOTE, takesKeyless } from "./filter.ts";

const CR = 13;
const ZERO = 48;
const STAR = 42;
const MULTI: Uint8Array = requestBytes(["MULTI"]);

export class Sieve {
  /** The offset up to which the log is sifted. It never lies within a transaction. */
  offset: number;
  database: number;
  /** Why sifting stopped at `offset`, such as a command that the replica cannot run; else "". */
  obstacle = "";
  private readonly commands: CommandTable;
  private readonly choice: KeyChoice;
  private readonly takesKeyless: boolean;
  private readonly isOfSlots: boolean;
  private readonly input: RequestText = new RequestText();
  private readonly output: RequestText = new RequestText();
  /** The body of the next +MESSAGES frame. Null if the replica takes none. */
  private readonly messages: RequestText | null;
  private readonly args: Args = new Args();
  private readonly keys: KeyList = new KeyList();
  /** Offset of the first byte of the input, and the index of the next one to read. */
  private inputOffset: number;
  private at = 0;
  /** The number of output bytes that stem from log entries before `offset`. */
  private wholeBytes = 0;
  private wholeMessageBytes = 0;
  private inputDatabase: number;
  private outputDatabase = -1;
  private transaction: "none" | "unsent" | "sent" = "none";

  constructor(
    commands: CommandTable,
    filter: Filter,
    offset: number,
    database: number,
    takesMessages = false,
  ) {
    this.commands = commands;
    this.choice = choiceOf(filter);
    this.takesKeyless = takesKeyless(filter);
    this.isOfSlots = filter.kind === "slots";
    this.messages = takesMessages ? new RequestText() : null;
    this.offset = offset;
    this.inputOffset = offset;
    this.database = database;
    this.inputDatabase = database;
  }

  /** Takes the next bytes of the log. Returns the commands between the old and the new `offset`. */
  sift(bytes: Uint8Array): Uint8Array {
    const { input, output } = this;
    input.raw(bytes);
    let start = 0;
    for (this.at = 0; this.readRequest(); start = this.at) {
      this.decide(start);
      if (this.obstacle !== "") break;
      if (this.transaction !== "none") continue;
      this.offset = this.inputOffset + this.at;
      this.database = this.inputDatabase;
      this.wholeBytes = output.length;
      this.wholeMessageBytes = this.messages?.length ?? 0;
    }
    input.dropFirst(start);
    this.inputOffset += start;
    const picked = output.bytes.slice(0, this.wholeBytes);
    output.dropFirst(this.wholeBytes);
    this.wholeBytes = 0;
    return picked;
  }

  /** Returns the messages before `offset` that no earlier call has returned, or null for none. */
  takeMessages(): Uint8Array | null {
    const { messages, wholeMessageBytes } = this;
    if (messages === null || wholeMessageBytes === 0) return null;
    const picked = messages.bytes.slice(0, wholeMessageBytes);
    messages.dropFirst(wholeMessageBytes);
    this.wholeMessageBytes = 0;
    return picked;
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
    const isFlushed = name === "ping" && args.count === 2 && args.is(1, KEYS_FLUSHED);
    if (command.hasKeys) this.decideByKeys(command, start);
    else if (isFlushed) this.output.raw(latin1Bytes(FLUSHED_NOTE));
    else if (name === "select") this.inputDatabase = args.integer(1) ?? 0;
    else if (name === "multi") this.transaction = "unsent";
    else if (name === "exec") {
      if (this.transaction === "sent") this.pass(start);
      this.transaction = "none";
    } else if (command.spec.writes === "all keys") this.decideOnDatabases(name, start);
    // A slot migration sends search indexes only with a full copy, so a search command forces a new
    // copy. FT._RESTORE is exempt: it concerns slots that this server imports.
    else if (this.isOfSlots && command.spec.group === "search" && name !== "ft._restore")
      this.obstacle = name;
    else this.decideOnKeyless(name, start);
  }

  private decideOnKeyless(name: string, start: number): void {
    const { args, at, input, messages } = this;
    if (messages === null || (name !== "publish" && name !== "spublish")) {
      if (this.takesKeyless && name !== "ping" && name !== "replconf") this.pass(start);
    } else if (!isRelayed(args)) {
      messages.raw(latin1Bytes(`${this.inputOffset + at} ${at - start}\r\n`));
      messages.raw(input.bytes.subarray(start, at));
    }
  }

  private decideOnDatabases(name: string, start: number): void {
    if (this.isOfSlots) {
      this.obstacle = name;
      return;
    }
    this.prepare();
    if (this.transaction === "none")
      this.output.raw(latin1Bytes(`${EVERYWHERE_NOTE}${this.offset}\r\n`));
    this.pass(start);
    if (name === "flushall") this.output.raw(latin1Bytes(FLUSHED_NOTE));
  }

  private decideByKeys(command: Command, start: number): void {
    const { keys } = this;
    keys.clear();
    command.keyPositions(this.args, keys);
    let chosen = 0;
    let isWritten = false;
    for (let k = 0; k < keys.count; k++) {
      if (!this.isChosen(keys.at[k]!)) continue;
      chosen++;
      isWritten ||= (keys.flags[k]! & KEY_RO) === 0;
    }
    if (!isWritten) return;
    if (chosen === keys.count) this.pass(start);
    else if (command.spec.writes === "each key") this.passPart(chosen, command.keyStep);
    else this.obstacle = `${command.name} with keys outside of the filter`;
  }

  private isChosen(i: number): boolean {
    const { args, choice } = this;
    const start = args.start[i]!;
    const end = args.end[i]!;
    return (
      choice.hasName(args.buffer, start, end) && choice.hasSlot(keySlot(args.buffer, start, end))
    );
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
    output.raw(requestBytes(["SELECT", String(this.inputDatabase)]));
  }

  private pass(start: number): void {
    this.prepare();
    this.output.raw(this.input.bytes.subarray(start, this.at));
  }

  private passPart(chosen: number, wordsPerKey: number): void {
    const { args, output } = this;
    const put = (i: number): void =>
      output.put(args.buffer, args.view, args.start[i]!, args.end[i]!);
    this.prepare();
    output.begin(1 + chosen * wordsPerKey);
    put(0);
    for (let i = 1; i < args.count; i += wordsPerKey) {
      if (this.isChosen(i)) for (let n = 0; n < wordsPerKey; n++) put(i + n);
    }
  }
}
