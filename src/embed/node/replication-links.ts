/**
 * Keeps a handle's links to its replicas and sources going while the application stays away from
 * the event loop, and winds them down when it closes.
 */
import type { Link } from "../../env/env.ts";
import type { PolledOutput } from "../../env/sockets/buffers/polled-output.ts";
import type { OwnedWorld } from "../../node/owned-world.ts";
import { DRAIN } from "../../replication/drain.ts";
import { ALL_APPLIED } from "../../replication/replication-manager.ts";
import { blockingBarrier } from "../../server/dispatch/barrier.ts";
import { CLOSING } from "../../server/dispatch/gate.ts";
import type { CallHost } from "../call-host.ts";

/** Bounds the wait for a stream that cannot be applied, as during a pause. */
const CATCH_UP_MS = 10_000;
const IS_CLOSING = "CLOSED The store is closing, and its replicas would not get this write";

export class ReplicationLinks {
  /** The links to replicas and to the followers of scopes. */
  readonly streams: { readonly link: Link; readonly output: PolledOutput }[] = [];
  private readonly handle: CallHost;
  private readonly life: OwnedWorld;

  constructor(handle: CallHost, life: OwnedWorld) {
    this.handle = handle;
    this.life = life;
  }

  sendBacklogs(): void {
    for (const { output } of this.streams) output.poll();
  }

  /** Reads replicas' input. Otherwise they time out, or never get the stream after a snapshot. */
  hearReplicas(): void {
    for (const { link } of this.streams) link.deliverNow?.();
  }

  /** Applies what has reached the sockets of a follower: its source may be gone by now. */
  catchUp(): void {
    const { handle } = this;
    const { context, journal } = handle.server;
    if (handle.row > 0 || (context.groups === null && context.replication.primary === null)) return;
    let isOver = false;
    if (!handle.guarded(() => journal.ask(ALL_APPLIED, null, () => (isOver = true)))) return;
    const { clock } = context.store;
    const endMs = clock.monotonicMs() + CATCH_UP_MS;
    handle.hurry(() => {
      if (!isOver) for (const link of this.life.links) link.deliverNow?.();
      return isOver || clock.monotonicMs() > endMs;
    });
  }

  /** Before the links of replicas end: refuses new writes, and waits for those under way. */
  stopReplicatedWrites(): void {
    const { context, dispatcher, settings } = this.handle.server;
    if (this.handle.row > 0) return;
    context.controlLog.take();
    const { replication, groups, store } = context;
    const isFollowed = replication.primary === null && replication.replicas.length > 0;
    if (groups === null && !isFollowed) return;
    settings.setReason(CLOSING, true, IS_CLOSING);
    blockingBarrier(store, dispatcher.locks).afterInFlightWrites(() => {});
  }

  /**
   * Called once the journal has ended. By then, LOG_FAILS is set if other handles must not write.
   */
  endClosing(): void {
    const { context, settings } = this.handle.server;
    if ((context.gate.reasons & CLOSING) !== 0) settings.setReason(CLOSING, false);
  }

  /** Gives replicas `shutdown-timeout` to get all that was written, as a server's shutdown does. */
  awaitReplicas(): Promise<unknown> {
    const { context, journal } = this.handle.server;
    const waitMs = context.config.number("shutdown-timeout") * 1000;
    return new Promise((resolve) => {
      const ask = (): void => journal.ask(DRAIN, waitMs, resolve);
      if (this.handle.row > 0 || !this.handle.guarded(ask)) resolve(null);
    });
  }
}
