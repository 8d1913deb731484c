/** One link to a source: the handshake, then frames (filter.ts, scope-protocol.ts). */
import { latin1 } from "../../base/bytes.ts";
import type { Link, LinkHandler } from "../../env/env.ts";
import { REPLY_BYTES_MAX } from "../../limits.ts";
import { requestBytes } from "../../protocol/request.ts";
import { BATCH_BYTES } from "../batched-reads.ts";
import type { Position } from "./filter.ts";
import { type Notice, parseNotice } from "./scope-protocol.ts";

const LF = 10;
/** Room for the tickets of all scopes. */
const LINE_BYTES_MAX = 2048;
const SLAB_BYTES = 1 << 14;
const NO_BYTES: Uint8Array = new Uint8Array(0);
/** The buffer of a larger frame is used once. */
const REUSED_BYTES_MAX = 1 << 18;

export type Frame = { readonly commands: Uint8Array } & (
  | { readonly kind: "copy" }
  | { readonly kind: "part"; readonly keys: number }
  | { readonly kind: "at"; readonly position: Position; readonly changes: string }
  | Notice
);

export type SourceEvents = {
  heard(bytes: number): void;
  frame(frame: Frame): void;
  /** Follows the last frame of each read. */
  read(): void;
  lost(reason: string): void;
};

export class SourceLink implements LinkHandler {
  private readonly link: Link;
  private readonly events: SourceEvents;
  /** The remaining handshake requests. Each is sent after the +OK for the one before. */
  private readonly requests: string[][];
  private line = "";
  private frame: Frame | null = null;
  private filled = 0;
  private batch: Uint8Array | null = null;
  /** The buffer that short frames share. */
  private slab: Uint8Array = NO_BYTES;
  private slabUsed = 0;
  /** The buffers of parts that have run. New ones for a whole copy would keep V8 collecting. */
  private readonly spares: ArrayBufferLike[] = [];
  private state: "handshake" | "reading" | "paused" | "closed" = "handshake";

  constructor(link: Link, requests: string[][], events: SourceEvents) {
    this.link = link;
    this.requests = requests;
    this.events = events;
    this.send(requests.shift()!);
  }

  private send(words: readonly string[]): void {
    const bytes = requestBytes(words);
    this.link.write(bytes, 0, bytes.length);
  }

  /** The source has accepted the subscription, and the link is not closed. */
  get isOpen(): boolean {
    return this.state === "reading" || this.state === "paused";
  }

  /** Sends a REPLCONF that has no reply, if the link is open. */
  tell(option: string, value: string): void {
    if (this.isOpen) this.send(["REPLCONF", option, value]);
  }

  pause(isOn: boolean): void {
    if (this.state !== (isOn ? "reading" : "paused")) return;
    this.state = isOn ? "paused" : "reading";
    if (isOn) this.link.pause();
    else this.link.resume();
  }

  readNow(): boolean {
    this.batch ??= new Uint8Array(BATCH_BYTES);
    const length = this.isOpen ? this.link.readNow!(this.batch) : 0;
    if (length > 0) this.onData(this.batch, length);
    return length > 0;
  }

  /** Takes back a frame that has run. Its bytes may change from now on. */
  recycle({ commands: { buffer }, kind }: Frame): void {
    if (kind !== "part") this.spares.length = 0;
    else if (buffer.byteLength <= REUSED_BYTES_MAX) this.spares.push(buffer);
  }

  onData(chunk: Uint8Array, length: number): void {
    this.events.heard(length);
    for (let at = 0; at < length && this.state !== "closed";) {
      if (this.frame === null) at += this.takeLine(chunk.subarray(at, length));
      const { frame } = this;
      if (frame === null) continue;
      const end = Math.min(length, at + frame.commands.length - this.filled);
      frame.commands.set(chunk.subarray(at, end), this.filled);
      this.filled += end - at;
      at = end;
      if (this.filled < frame.commands.length) break;
      this.frame = null;
      this.filled = 0;
      this.events.frame(frame);
    }
    this.events.read();
  }

  private takeLine(bytes: Uint8Array): number {
    const taken = bytes.indexOf(LF) + 1 || bytes.length;
    this.line += latin1(bytes, 0, taken);
    if (!this.line.endsWith("\n") && this.line.length <= LINE_BYTES_MAX) return taken;
    const line = this.line.slice(0, LINE_BYTES_MAX).trim();
    this.line = "";
    if (line === "+OK" && this.requests.length > 0) {
      this.send(this.requests.shift()!);
      return taken;
    }
    if (this.state === "handshake") this.state = "reading";
    this.frame = this.frameOf(line);
    if (this.frame === null && line !== "") this.fail(`the source answers ${line}`);
    return taken;
  }

  private frameOf(line: string): Frame | null {
    const [, bytes, id, offset, database, changes = "", partBytes, keys] =
      /^\+(?:AT (\d+) (\w+) (\d+) (\d+)(?: (\S+))?|PART (\d+) (\d+))$/.exec(line) ?? [];
    const length = Number(bytes ?? partBytes ?? 0);
    if (length > REPLY_BYTES_MAX) return null;
    if (id !== undefined) {
      const position = { id, offset: Number(offset), database: Number(database) };
      return { kind: "at", commands: this.cut(length), position, changes };
    }
    if (keys !== undefined)
      return { kind: "part", commands: bufferFor(length, this.spares.pop()), keys: Number(keys) };
    const notice = line === "+COPY" ? ({ kind: "copy" } as const) : parseNotice(line);
    return notice && { ...notice, commands: NO_BYTES };
  }

  /** An allocation for each short frame would cost more than its commands. */
  private cut(bytes: number): Uint8Array {
    if (bytes > SLAB_BYTES / 8) return new Uint8Array(bytes);
    if (bytes > this.slab.length - this.slabUsed)
      [this.slab, this.slabUsed] = [new Uint8Array(SLAB_BYTES), 0];
    this.slabUsed += bytes;
    return new Uint8Array(this.slab.buffer, this.slabUsed - bytes, bytes);
  }

  private fail(reason: string): void {
    if (this.state !== "closed") this.events.lost(reason);
  }

  close(): void {
    this.state = "closed";
    this.link.destroy();
  }

  onDrain(): void {}

  onEnd(): void {
    this.onClose();
  }

  onClose(): void {
    this.fail("the connection to the source was lost");
  }
}

/** A spare that is far too long is dropped, since a queue's limit counts only its frames' bytes. */
function bufferFor(bytes: number, spare: ArrayBufferLike | undefined): Uint8Array {
  const fits = spare !== undefined && bytes <= spare.byteLength && spare.byteLength <= 4 * bytes;
  return fits ? new Uint8Array(spare, 0, bytes) : new Uint8Array(bytes);
}
