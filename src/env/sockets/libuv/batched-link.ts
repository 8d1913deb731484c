/**
 * A client's link on libuv, plain or with TLS, that takes part in its thread's `Batch`.
 *
 * `pending` does not count writes that wait in the batch. They are flushed before any other use of
 * the socket.
 */
import { type Link, type LinkHandler, NO_PART } from "../../env.ts";
import { type InputHost, InputQueue } from "../buffers/input-queue.ts";
import { readMemory } from "../buffers/read-buffer.ts";
import type { StartableLink } from "../portable/net-link.ts";
import type { Batch, BatchMember } from "./batch.ts";
import type { AcceptedHandle, SocketLink } from "./socket-link.ts";

/** Wraps the link `below`. The creator must install this object as the handler of `below`. */
export class BatchedLink<Below extends Link> implements Link, LinkHandler, BatchMember, InputHost {
  readonly remote: string;
  readonly local: string;
  readonly descriptor: number;
  readonly isSecure?: true;
  handler: LinkHandler | null = null;
  protected readonly below: Below;
  protected readonly input: InputQueue = new InputQueue(this);
  /** True during `onData`. Later input must not overtake the current chunk. */
  protected isDelivering = false;
  /** Null once the link has left the batch. */
  private batch: Batch | null;
  private limitsReads = false;

  constructor(below: Below, batch: Batch) {
    this.below = below;
    this.batch = batch;
    this.remote = below.remote;
    this.local = below.local;
    this.descriptor = below.descriptor;
    if (below.isSecure) this.isSecure = true;
  }

  onData(chunk: Uint8Array, length: number): void {
    if (this.batch === null) this.receive(chunk, length);
    else this.batch.read(this, chunk, length);
    // Deliver this read now, so that the handler can pause the link before the next read.
    if (this.limitsReads) this.batch?.run();
  }

  onDrain(): void {
    this.handler?.onDrain();
  }

  onEnd(): void {
    this.batch?.run();
    this.input.end(() => this.handler?.onEnd());
  }

  onClosing(): void {
    this.handler?.onClosing?.();
  }

  onClose(): void {
    this.batch?.run();
    this.batch?.forget(this);
    this.input.close();
    this.handler?.onClose();
  }

  receive(chunk: Uint8Array, length: number): void {
    this.input.push(chunk, length);
  }

  previewRead(start: number, end: number, isFirst: boolean): number {
    return this.handler?.preview?.(readMemory, start, end, isFirst) ?? NO_PART;
  }

  receivePart(start: number, end: number, part: number): void {
    if (!this.input.isFlowing) {
      this.input.keep(readMemory.slice(start, end));
      return;
    }
    this.isDelivering = true;
    this.handler!.onPart!(readMemory, start, end, part);
    this.isDelivering = false;
  }

  transmit(source: Uint8Array, start: number, end: number): boolean {
    return this.below.write(source, start, end);
  }

  deliver(chunk: Uint8Array, length: number): void {
    this.isDelivering = true;
    this.handler?.onData(chunk, length);
    this.isDelivering = false;
  }

  pauseSource(): void {
    this.below.pause();
  }

  resumeSource(): void {
    this.below.resume();
  }

  /** Moves this link's reads from the batch to `input`. */
  protected withdrawReads(): void {
    const { batch } = this;
    if (batch === null) return;
    for (let read = batch.withdraw(this); read !== null; read = batch.withdraw(this))
      this.input.keep(read);
  }

  protected flush(): void {
    this.batch?.flush();
  }

  stopBatching(): void {
    this.withdrawReads();
    this.flush();
    this.batch?.forget(this);
    this.batch = null;
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    if (start === end) return true;
    const { batch, below } = this;
    return batch === null ? below.write(source, start, end) : batch.write(this, source, start, end);
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.flush();
    this.below.writeShared(chunk, done);
  }

  pending(): number {
    return this.below.pending();
  }

  unsent(): number {
    return this.below.unsent();
  }

  inTransit(): number {
    return this.below.inTransit?.() ?? 0;
  }

  keptInput(): number {
    return this.input.bytes + (this.below.keptInput?.() ?? 0);
  }

  carryStream(): void {
    this.below.carryStream?.();
  }

  limitReads(isOn: boolean): void {
    this.limitsReads = isOn;
    this.below.limitReads?.(isOn);
  }

  peerName(): string | undefined {
    return this.below.peerName?.();
  }

  pause(): void {
    this.input.pause();
  }

  resume(): void {
    this.input.resume();
  }

  giveAway(): AcceptedHandle | string {
    this.flush();
    return this.below.giveAway!();
  }

  end(): void {
    this.stopBatching();
    this.below.end();
  }

  destroy(): void {
    this.input.close();
    this.stopBatching();
    this.below.destroy();
  }
}

/**
 * A batched link without TLS. It can also be read outside the event loop, lend its descriptor, and
 * move to another thread.
 */
export class BatchedSocketLink extends BatchedLink<SocketLink> implements StartableLink {
  constructor(below: SocketLink, batch: Batch) {
    super(below, batch);
    below.handler = this;
    this.pause();
  }

  start(): void {
    this.resume();
  }

  readToEnd(): void {
    this.stopBatching();
    this.below.readToEnd();
  }

  readNow(into: Uint8Array): number {
    if (this.isDelivering) return 0;
    this.withdrawReads();
    return this.input.bytes > 0 ? this.input.read(into) : this.below.readNow(into);
  }

  deliverNow(): void {
    this.stopBatching();
    if (this.isDelivering) return;
    this.input.drain();
    this.below.deliverNow();
  }

  writeNow(source: Uint8Array, start: number, end: number): number {
    this.flush();
    return this.below.writeNow(source, start, end);
  }

  lend(recall: () => void): number {
    this.stopBatching();
    return this.below.lend(recall);
  }

  detach(): readonly Uint8Array[] | null {
    this.flush();
    if (this.isDelivering || this.below.detach() === null) return null;
    this.pause();
    this.withdrawReads();
    return this.input.takeAll();
  }

  override giveAway(): AcceptedHandle | string {
    this.pause();
    return super.giveAway();
  }
}
