/**
 * WATCH. Each watch has a connection to itself until its EXEC, so no other call can end it. Its
 * transaction is sent on that connection or not at all: on any other it would run unchecked.
 */

import { AS_TEXT, type Reading } from "../../api/reply-decoder.ts";
import { realTime } from "../../env/real-time.ts";
import { ConnectionError, closedError, ReplyError } from "../client-errors.ts";
import type { CommandInfo } from "../command-info.ts";
import type { Connection, Word } from "../connection.ts";
import { BackOff } from "./back-off.ts";
import { Call, type Errand, type Target } from "./call.ts";
import { slotOf } from "./directory.ts";
import type { Oversight } from "./oversight.ts";
import type { Router } from "./router.ts";

/** Refusals at most this far apart count against one time limit. */
const REFUSAL_GAP_MS = 2000;

/** A connection that belongs to one caller, because it holds that caller's state. */
type Pinned = { readonly connection: Connection; readonly target: Target };

/** Borrows a connection for each attempt, and resolves with the one on which it succeeds. */
class PinningCall extends Call {
  protected override sendApart(): void {
    this.router.peers.borrow(this.target.address).then(
      (connection) => this.use(connection),
      (error: Error) => this.failed(error),
    );
  }

  override failed(error: Error): void {
    this.connection?.close();
    super.failed(error);
  }

  protected override succeed(): void {
    if (this.isOver) this.connection!.dismiss();
    super.succeed({ connection: this.connection, target: this.target });
  }
}

/** Makes one attempt. It resolves with a refusal after which another call would try again. */
class PinnedCall extends Call {
  readonly #isAbandoned: () => boolean;

  constructor(router: Router, errand: Errand, reading: Reading, { connection, target }: Pinned) {
    super(router, { ...errand, awaits: "turn" }, reading, target);
    this.connection = connection;
    this.#isAbandoned = () => router.directory.hasAbandoned(target.address);
  }

  /** It waits where the other calls of its keys do, but keeps its target. */
  override aim(): string {
    return this.router.primaryFor(this.errand, false).address;
  }

  protected override sendApart(): void {
    const connection = this.connection!;
    if (this.#isAbandoned()) connection.dismiss();
    if (this.router.peers.isClosed) this.refuse(closedError());
    else if (connection.isOpen) this.use(connection);
    else this.succeed(null);
  }

  override failed(error: Error): void {
    const { errand, router, target } = this;
    const mayRetry =
      router.redirect(errand, error, target) !== null ||
      router.mayRetry(errand.isRead, error, target);
    if (mayRetry && error instanceof ReplyError) this.succeed(error);
    else if (error instanceof ConnectionError && error.code === "UNREACHABLE") this.succeed(null);
    else this.refuse(error);
  }
}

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

  /** Watched slots are read at their primaries: a replica or the cache may lag behind the watch. */
  covers(keys: readonly Word[]): boolean {
    if (this.#open.size === 0) return false;
    const slots = keys.map(slotOf);
    for (const watch of this.#open)
      if (slots.some((slot) => watch.slots.includes(slot))) return true;
    return false;
  }

  async begin(
    keys: readonly Word[],
    commands: CommandInfo,
    oversight: Oversight | undefined,
  ): Promise<OpenWatch> {
    const slots = keys.map(slotOf);
    const errand: Errand = {
      requests: [["WATCH", ...keys]],
      slot: slots[0]!,
      key: keys[0],
      isRead: true,
      commands,
      awaits: "turn",
      oversight,
    };
    const router = this.#router;
    const call = new PinningCall(router, errand, AS_TEXT, router.primaryFor(errand, false));
    const watch = { keys, slots, pinned: (await call.start()) as Pinned };
    this.#open.add(watch);
    const abort = (): boolean => {
      this.end(watch);
      return false;
    };
    if (oversight?.signal?.aborted) abort();
    else oversight?.add({ abort });
    return watch;
  }

  /** Ends the watch with a transaction. Returns its replies, or null if it certainly did not run. */
  async exec(watch: OpenWatch, errand: Errand, reading: Reading): Promise<unknown> {
    if (!this.#open.delete(watch))
      throw new ReplyError("ERR This watch has ended: call watch() again");
    const { peers } = this.#router;
    const { connection } = watch.pinned;
    const call = new PinnedCall(this.#router, errand, reading, watch.pinned);
    const reply = await call.start().catch((error: unknown) => {
      if (errand.oversight?.signal?.aborted) connection.dismiss();
      else connection.close();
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
    return reply;
  }

  async #pauseAfter(refusal: ReplyError, slot: number): Promise<void> {
    const last = this.#refusals.get(slot);
    const isRecent = last !== undefined && realTime.nowMs() - last.lastMs < REFUSAL_GAP_MS;
    const backOff = isRecent ? last.backOff : new BackOff(this.#router.timeoutMs);
    this.#refusals.set(slot, { backOff, lastMs: realTime.nowMs() });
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
