/** One connection of a filtered replica to its source: the handshake, then frames (filter.ts). */
import { latin1 } from "../../base/bytes.ts";
import type { Link, LinkHandler } from "../../env/env.ts";
import { REPLY_BYTES_MAX } from "../../limits.ts";
import { requestBytes } from "../../protocol/request.ts";
import type { Position } from "./filter.ts";

const LF = 10;
const LINE_BYTES_MAX = 1024;
/** The buffer of a larger frame is used once. */
const REUSED_BYTES_MAX = 1 << 18;

export type Frame = { readonly commands: Uint8Array } & (
  | { readonly kind: "copy" }
  | { readonly kind: "current" }
  | { readonly kind: "messages" }
  | { readonly kind: "part"; readonly keys: number }
  | { readonly kind: "at"; readonly position: Position; readonly messages?: Uint8Array }
);

export type SourceEvents = {
  heard(bytes: number): void;
  frame(frame: Frame): void;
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
  /** They wait for their +AT, so that a broken link brings both or neither. */
  private messages: Uint8Array | null = null;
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

  acknowledge(offset: number): void {
    if (this.state !== "handshake") this.send(["REPLCONF", "ACK", String(offset)]);
  }

  pause(isOn: boolean): void {
    if (this.state !== (isOn ? "reading" : "paused")) return;
    this.state = isOn ? "paused" : "reading";
    if (isOn) this.link.pause();
    else this.link.resume();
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
      if (this.filled < frame.commands.length) return;
      this.frame = null;
      this.filled = 0;
      this.pass(frame);
    }
  }

  private pass(frame: Frame): void {
    const { messages } = this;
    this.messages = frame.kind === "messages" ? frame.commands : null;
    if (frame.kind === "at" && messages !== null) this.events.frame({ ...frame, messages });
    else if (frame.kind !== "messages") this.events.frame(frame);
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
    this.frame = frameOf(line, this.spares);
    if (this.frame === null && line !== "") this.fail(`the source answers ${line}`);
    return taken;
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

function frameOf(line: string, spares: ArrayBufferLike[]): Frame | null {
  if (!/^\+(?:COPY|CURRENT|PART \d+ \d+|MESSAGES \d+|AT \d+ \w+ \d+ \d+)$/.test(line)) return null;
  const [word, bytes = "0", third = "", offset, database] = line.split(" ");
  if (Number(bytes) > REPLY_BYTES_MAX) return null;
  const commands = bufferFor(Number(bytes), word === "+PART" ? spares.pop() : undefined);
  if (word === "+COPY") return { kind: "copy", commands };
  if (word === "+CURRENT") return { kind: "current", commands };
  if (word === "+MESSAGES") return { kind: "messages", commands };
  if (word === "+PART") return { kind: "part", commands, keys: Number(third) };
  const position = { id: third, offset: Number(offset), database: Number(database) };
  return { kind: "at", commands, position };
}
