/**
 * One handle's end of the store's channel. It carries the same messages as between a server's
 * threads, and a joining handle's requests for state. Messages of each kind keep their order.
 */
import type { ThreadChannel } from "../env/channel.ts";
import { Bus, type BusMessage } from "../server/threads/control/bus.ts";
import type { StoreState } from "./handle.ts";

export type StoreMessage =
  | BusMessage
  /** A joining handle lacks chunks or settings. It also sets H_WANTED. */
  | { to: "wanted" }
  | { to: "state"; state: StoreState };

export class StoreBus {
  /** Chunks and the control log. */
  readonly common: Bus;
  private readonly channel: ThreadChannel<StoreMessage>;
  /** The states that other handles have sent while this one joins; null afterwards. */
  private states: StoreState[] | null = [];

  constructor(channel: ThreadChannel<StoreMessage>) {
    this.channel = channel;
    this.common = new Bus({
      post: (message) => channel.post(message),
      take: () => this.takeCommon(),
    });
  }

  post(message: StoreMessage): void {
    this.channel.post(message);
  }

  accept(message: StoreMessage): void {
    if (message.to === "chunks" || message.to === "control") this.common.accept(message);
    else if (message.to === "state") this.acceptState(message.state);
  }

  private acceptState(state: StoreState): void {
    if (this.states === null) return;
    for (const chunk of state.chunks.chunks) this.common.accept({ to: "chunks", message: chunk });
    this.states.push(state);
  }

  /** The next message for `common`. */
  private takeCommon(): BusMessage | null {
    for (;;) {
      const message = this.channel.take();
      if (message === null || message.to === "chunks" || message.to === "control") return message;
      this.accept(message);
    }
  }

  /** Returns the states received since the last call. */
  takeStates(): StoreState[] {
    this.common.drain();
    return this.states?.splice(0) ?? [];
  }

  /** Stops collecting states: later ones answer other handles' requests. */
  joined(): void {
    this.states = null;
  }

  close(): void {
    this.channel.close();
    this.common.clear();
    this.states = null;
  }
}
