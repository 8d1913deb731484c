/**
 * One connection to a primary: the handshake, the snapshot, then the stream. Received data goes to
 * the host. A connection that is lost or stopped is never reused.
 */

import { latin1, latin1Bytes } from "../base/bytes.ts";
import type { Link, LinkHandler } from "../env/env.ts";
import type { OutputFile } from "../env/files/disk.ts";
import { requestBytes } from "../protocol/request.ts";
import { BATCH_BYTES } from "./batched-reads.ts";
import { type Agreement, Handshake, type Introduction } from "./handshake.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";

const LF = 10;
/** The longest line is a member's report, with the addresses of all members. */
const LINE_MOST = 16384;
const NEWLINE: Uint8Array = latin1Bytes("\n");

export type UpstreamHost = {
  /** Something was received. */
  heard(): void;
  agreed(how: Agreement): void;
  /** Returns a file for the snapshot, or an error. `size` is -1 if unknown. */
  openFile(size: number): OutputFile | string;
  received(bytes: number): void;
  /** The whole snapshot is in the file. `stream` may be called before this. */
  snapshot(): void;
  /** `bytes` are valid only during the call. */
  stream(bytes: Uint8Array, start: number, end: number): void;
  lost(reason: string): void;
};

export class Upstream implements LinkHandler {
  readonly link: Link;
  private readonly host: UpstreamHost;
  private readonly handshake: Handshake;
  private line = "";
  private batch: Uint8Array | null = null;
  private receiver: SnapshotReceiver | null = null;
  private stage: "handshake" | "announced" | "snapshot" | "stream" | "over" = "handshake";

  constructor(link: Link, about: Introduction, host: UpstreamHost) {
    this.link = link;
    this.host = host;
    this.handshake = new Handshake(about);
    this.send(this.handshake.begin());
  }

  private send(bytes: Uint8Array): void {
    if (!this.isOver) this.link.write(bytes, 0, bytes.length);
  }

  onData(chunk: Uint8Array, length: number): void {
    if (this.stage === "over") return;
    this.host.heard();
    let at = 0;
    while (at < length && !this.isOver) {
      if (this.stage === "stream") {
        this.host.stream(chunk, at, length);
        return;
      }
      if (this.stage === "snapshot") at = this.takeSnapshot(this.receiver!, chunk, at, length);
      else at = this.takeLine(chunk, at, length);
    }
  }

  get isOver(): boolean {
    return this.stage === "over";
  }

  private takeSnapshot(
    receiver: SnapshotReceiver,
    chunk: Uint8Array,
    start: number,
    end: number,
  ): number {
    const at = receiver.take(chunk, start, end);
    if (receiver.isComplete && !this.isOver) this.stage = "stream";
    return at;
  }

  private takeLine(chunk: Uint8Array, start: number, end: number): number {
    const found = chunk.subarray(start, end).indexOf(LF);
    const at = found < 0 ? end : start + found;
    this.line += latin1(chunk, start, at);
    if (this.line.length > LINE_MOST) this.fail("a line that is too long");
    if (found < 0) return end;
    const line = this.line.replace(/\r$/, "");
    this.line = "";
    // An empty line is the primary's keepalive.
    if (line !== "") this.answer(line);
    return at + 1;
  }

  private answer(line: string): void {
    if (this.stage === "announced") {
      this.beginSnapshot(line);
      return;
    }
    const next = this.handshake.answer(line);
    if (next === null) return;
    if (next instanceof Uint8Array) {
      this.send(next);
      return;
    }
    if (next.kind === "failed") {
      this.fail(next.reason);
      return;
    }
    this.stage = next.kind === "full" ? "announced" : "stream";
    this.host.agreed(next);
  }

  private beginSnapshot(line: string): void {
    const { host, link } = this;
    if (!/^\$(?:[1-9]\d*|EOF:.{40})$/.test(line)) {
      this.fail(`Bad protocol from MASTER, the first byte is not '$': ${line}`);
      return;
    }
    const file = host.openFile(line.startsWith("$EOF") ? -1 : Number(line.slice(1)));
    if (typeof file === "string") {
      this.fail(`Opening the temp file needed for MASTER <-> REPLICA synchronization: ${file}`);
      return;
    }
    const receiver = new SnapshotReceiver(line.slice(1), file, {
      pause: (isOn) => (isOn ? link.pause() : link.resume()),
      received: (bytes) => host.received(bytes),
      done: (error) => {
        if (error === null) host.snapshot();
        else this.fail(`Write error writing the snapshot of the master: ${error}`);
      },
    });
    this.receiver = receiver;
    this.stage = "snapshot";
  }

  /** Reports the applied offset, and the offset synced to disk (-1 if nothing is persisted). */
  acknowledge(applied: number, synced: number, wantsHeartbeats: boolean): void {
    const words = ["REPLCONF", "ACK", String(applied)];
    if (synced >= 0) words.push("FACK", String(synced));
    if (wantsHeartbeats) words.push("zerohop-heartbeat", "yes");
    if (this.stage === "stream") this.send(requestBytes(words));
  }

  /** Sends the primary a keepalive while the snapshot loads. */
  showLife(): void {
    this.send(NEWLINE);
  }

  pause(isOn: boolean): void {
    if (this.isOver) return;
    if (isOn) this.link.pause();
    else this.link.resume();
  }

  /** Reads and delivers the socket's buffered bytes, even while paused. False if there are none. */
  readNow(): boolean {
    this.batch ??= new Uint8Array(BATCH_BYTES);
    const length = this.isOver ? 0 : (this.link.readNow?.(this.batch) ?? 0);
    if (length > 0) this.onData(this.batch, length);
    return length > 0;
  }

  fail(reason: string): void {
    if (this.isOver) return;
    this.stop();
    this.host.lost(reason);
  }

  stop(): void {
    if (this.isOver) return;
    this.stage = "over";
    this.receiver?.stop();
    this.link.destroy();
  }

  onDrain(): void {}

  onEnd(): void {
    this.fail("Connection with master lost.");
  }

  onClose(): void {
    this.fail("Connection with master lost.");
  }
}
