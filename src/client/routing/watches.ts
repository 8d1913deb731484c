/**
 * WATCH. Each watch has a connection to itself until its EXEC, so no other call can end it. Its
 * transaction is sent on that connection or not at all: on any other it would run unchecked.
 */
import { nowMs } from "../../env/client-time.ts";
import { closedError, ReplyError } from "../client-errors.ts";
import type { Word } from "../connection.ts";
import { valueOf } from "../reply-values.ts";
import { BackOff } from "./back-off.ts";
import type { Errand, Pinned, Router } from "./router.ts";

/** Refusals at most this far apart count against one time limit. */
const REFUSAL_GAP_MS = 2000;

export type OpenWatch = {
  readonly keys: readonly Word[];
  readonly slots: readonly number[];
  readonly pinned: Pinned;
};

export class Watches {
  readonly #router: Router;
  readonly #open = new Set<OpenWatch>();
  /** By slot. Without them, a caller that retries on null would spin while writes are refused. */
  readonly #refusals = new Map<number, { backOff: BackOff; lastMs: number }>();

  constructor(router: Router) {
    this.#router = router;
  }

  /** Watched slots are read at their primaries: a replica's value may be older than the watch. */
  covers(slots: readonly number[]): boolean {
    for (const watch of this.#open)
      if (slots.some((slot) => watch.slots.includes(slot))) return true;
    return false;
  }

  async begin(keys: readonly Word[], slots: readonly number[]): Promise<OpenWatch> {
    const errand = { requests: [["WATCH", ...keys]], slot: slots[0]!, key: keys[0], isRead: true };
    const watch = { keys, slots, pinned: await this.#router.pin(errand) };
    this.#open.add(watch);
    return watch;
  }

  /** Ends the watch with a transaction. Returns its replies, or null if it certainly did not run. */
  async exec(watch: OpenWatch, errand: Errand): Promise<unknown> {
    if (!this.#open.delete(watch))
      throw new ReplyError("ERR This watch has ended: call watch() again");
    const { peers } = this.#router;
    const { connection, target } = watch.pinned;
    await peers.answered(target.address);
    if (peers.isClosed) throw closedError();
    if (!connection.isOpen) return null;
    const reply = await this.#router.runPinned(errand, watch.pinned).catch((error: unknown) => {
      connection.close();
      throw error;
    });
    const slot = watch.slots[0]!;
    if (reply instanceof ReplyError) {
      connection.close();
      await this.#pauseAfter(reply, slot);
      return null;
    }
    this.#refusals.delete(slot);
    peers.giveBack(connection);
    return valueOf(reply);
  }

  async #pauseAfter(refusal: ReplyError, slot: number): Promise<void> {
    const last = this.#refusals.get(slot);
    const isRecent = last !== undefined && nowMs() - last.lastMs < REFUSAL_GAP_MS;
    const backOff = isRecent ? last.backOff : new BackOff(this.#router.timeoutMs);
    this.#refusals.set(slot, { backOff, lastMs: nowMs() });
    await backOff.pause(refusal);
  }

  /** Ends the watch without a transaction. Does nothing if it has ended. */
  end(watch: OpenWatch): void {
    if (!this.#open.delete(watch)) return;
    const { peers, timeoutMs } = this.#router;
    const { connection } = watch.pinned;
    connection.request(["UNWATCH"], timeoutMs).then(
      ({ mark }) => (mark === "+" ? peers.giveBack(connection) : connection.close()),
      () => connection.close(),
    );
  }
}
