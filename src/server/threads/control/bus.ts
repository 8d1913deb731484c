/**
 * One thread's end of the channel that carries the control log and new chunks to all threads, in a
 * single order. The sender posts a message, then raises a word in shared memory. Any thread that
 * sees the word can take the message at once, without its event loop.
 */
import type { ChunkMessage } from "../../../memory/pool.ts";
import type { ControlEntry } from "./control-entry.ts";

export type BusMessage =
  | { to: "chunks"; message: ChunkMessage }
  | { to: "control"; entry: ControlEntry }
  /** Tells a new worker to discard earlier control entries: it gets their result as a snapshot. */
  | { to: "joiner"; worker: number };

/** A broadcast channel that can be read without waiting. */
export type Channel = {
  post(message: BusMessage): void;
  /** Next message from another thread, or null. */
  take(): BusMessage | null;
};

export class Bus {
  private readonly channel: Channel;
  private readonly chunks: ChunkMessage[] = [];
  private readonly control: ControlEntry[] = [];

  private readonly worker: number;

  constructor(channel: Channel, worker = -1) {
    this.channel = channel;
    this.worker = worker;
  }

  postChunk(message: ChunkMessage): void {
    this.channel.post({ to: "chunks", message });
  }

  postControl(entry: ControlEntry): void {
    this.channel.post({ to: "control", entry });
  }

  /** Takes a message that arrived as an event. */
  accept(message: BusMessage): void {
    if (message.to === "chunks") this.chunks.push(message.message);
    else if (message.to === "control") this.control.push(message.entry);
    else if (message.worker === this.worker) this.control.length = 0;
  }

  /** Takes all messages that have arrived. */
  drain(): void {
    for (;;) {
      const message = this.channel.take();
      if (message === null) return;
      this.accept(message);
    }
  }

  nextChunk(): ChunkMessage | null {
    this.drain();
    return this.chunks.shift() ?? null;
  }

  takeControl(): ControlEntry[] {
    this.drain();
    return this.control.splice(0);
  }

  /** Drops the unread messages. */
  clear(): void {
    this.chunks.length = 0;
    this.control.length = 0;
  }
}
