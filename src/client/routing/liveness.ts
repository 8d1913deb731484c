/**
 * Tells a server that is gone from one that only holds a call back. A demoted primary is missing
 * from the slot map for a while, and then answers the writes that it has paused with MOVED.
 */
import type { Peers } from "../peers.ts";

export class Liveness {
  readonly #peers: Peers;
  readonly #probes = new Map<string, Promise<boolean>>();
  /** The stalled servers whose last probe has failed. */
  readonly #silent = new Set<string>();

  /** `peers` must be its own, so that no call is ahead of a probe. */
  constructor(peers: Peers) {
    this.#peers = peers;
  }

  /** Probes each of these, unless that is under way, and forgets all others. */
  watch(stalled: readonly string[]): void {
    for (const address of this.#silent)
      if (!stalled.includes(address)) this.#silent.delete(address);
    for (const address of stalled) void this.#probe(address);
  }

  async isGone(address: string): Promise<boolean> {
    return this.#silent.has(address) || !(await this.#probe(address));
  }

  #probe(address: string): Promise<boolean> {
    const end = (answers: boolean): boolean => {
      this.#peers.drop(address);
      this.#probes.delete(address);
      if (answers) this.#silent.delete(address);
      else this.#silent.add(address);
      return answers;
    };
    const probe =
      this.#probes.get(address) ??
      this.#peers.ask(address, "PING").then(
        () => end(true),
        () => end(false),
      );
    this.#probes.set(address, probe);
    return probe;
  }

  close(): void {
    this.#peers.close();
  }
}
