/**
 * Pings every node on a connection of its own, so that a silent one is noticed while a round still
 * waits for it. The same connections check the login of each request.
 */
import { ConnectionError } from "../../client/client-errors.ts";
import type { Peers } from "../../client/peers.ts";
import { realTime, unixMs, within } from "../../env/real-time.ts";
import { CLIENT_NAME } from "../own-clients.ts";

export const PULSE_MS = 250;
/** A node is pinged this long after its last answer, and is silent after that long without one. */
const PAUSE_MS = 500;
const SILENT_MS = 1500;
/** After this time, the next node is asked about a login too. */
const HEDGE_MS = 400;

type Beat = {
  isWaiting: boolean;
  answeredMs: number;
  /** The first ping without an answer. Its wait counts pulses, so our own stalls add nothing. */
  owed: { waitedMs: number; readonly unixMs: number } | null;
  failure: Error | null;
};

export class Pulse {
  readonly #peers: Peers;
  readonly #beats = new Map<string, Beat>();
  /** Only a new connection shows whether a certificate still logs in. */
  #needsNewConnection = false;

  constructor(peers: Peers) {
    this.#peers = peers;
  }

  /** Call it every `PULSE_MS`. */
  tick(addresses: readonly string[]): void {
    for (const address of this.#beats.keys())
      if (!addresses.includes(address)) this.#beats.delete(address);
    for (const address of addresses) {
      const first = { isWaiting: false, answeredMs: -Infinity, owed: null, failure: null };
      const beat = this.#beats.getOrInsert(address, first);
      if (beat.owed !== null) beat.owed.waitedMs += PULSE_MS;
      if (!beat.isWaiting && realTime.nowMs() - beat.answeredMs >= PAUSE_MS)
        void this.#ping(address, beat);
    }
  }

  async #ping(address: string, beat: Beat): Promise<void> {
    beat.isWaiting = true;
    beat.owed ??= { waitedMs: 0, unixMs: unixMs() };
    beat.failure = await this.#peers.ask(address, "PING").then(
      () => null,
      (error) => (error instanceof ConnectionError ? error : null),
    );
    if (beat.failure === null) beat.owed = null;
    beat.answeredMs = realTime.nowMs();
    beat.isWaiting = false;
  }

  /** The Unix time since which a node has been silent, if that is at least `ms` ago. */
  silentSince(address: string, ms: number = SILENT_MS): number | null {
    const owed = this.#beats.get(address)?.owed;
    return owed && owed.waitedMs >= ms ? owed.unixMs : null;
  }

  /** The error for a node that has been silent for `ms`. */
  failureOf(address: string, ms: number): Error | null {
    if (this.silentSince(address, ms) === null) return null;
    const silence = new ConnectionError("LOST", `${address}: No reply within ${ms} ms`);
    return this.#beats.get(address)!.failure ?? silence;
  }

  /** Whether the first of these nodes that answers still takes the login. */
  async acceptsLogin(addresses: readonly string[]): Promise<boolean> {
    if (this.#needsNewConnection) return false;
    const isSilent = (address: string): number => Number(this.silentSince(address) !== null);
    const asked: Promise<boolean>[] = [];
    for (const address of addresses.toSorted((a, b) => isSilent(a) - isSilent(b))) {
      asked.push(this.#logsIn(address));
      const answer = await within(HEDGE_MS, Promise.any(asked)).catch(() => null);
      if (answer !== null) return answer;
    }
    return Promise.any(asked).catch(() => false);
  }

  async #logsIn(address: string): Promise<boolean> {
    const { username, password = "" } = this.#peers.access;
    if (username || password)
      return (await this.#peers.ask(address, "AUTH", username || "default", password)).mark === "+";
    // A failed AUTH would be logged as an attack. RESET logs out, and HELLO then needs a login.
    const replies = await this.#peers.send(address, [
      ["RESET"],
      ["HELLO", 2, "SETNAME", CLIENT_NAME],
    ]);
    if (replies.every(({ mark }) => mark !== "-")) return true;
    this.#needsNewConnection = true;
    this.#peers.distrust(address);
    return false;
  }

  stop(): void {
    this.#peers.close();
  }
}
