/**
 * FAILOVER without a quorum, on the primary. The primary pauses writes. Once a replica has caught
 * up, this server follows that replica and sends `PSYNC … FAILOVER`, which promotes the replica. If
 * the promotion fails, this server becomes the primary again.
 */

import { verify } from "../base/assert.ts";
import type { FailoverOrder, FailoverState } from "../commands/core/hosts/replication.ts";
import { failoverRefusal, isAt } from "../commands/server/failover.ts";
import type { Endpoint } from "../env/network.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import type { Topic } from "../server/threads/control/rpc.ts";
import type { Primary } from "./primary.ts";
import { NO_LIMIT } from "./progress.ts";
import type { Replica } from "./replica.ts";

/** A null order aborts. The answer is an error, or null. */
export const FAIL_OVER: Topic<FailoverOrder | null, string | null> = { name: "fail-over" };

export type SwitchoverHost = {
  /** Calls back with the offset after all finished writes. */
  offset(found: (offset: number) => void): void;
  readonly primary: Primary;
  follow(endpoint: Endpoint): void;
  lead(): void;
};

const NEXT_STATES: Readonly<Record<FailoverState, readonly FailoverState[]>> = {
  "no-failover": ["waiting-for-sync"],
  "waiting-for-sync": ["failover-in-progress", "no-failover"],
  "failover-in-progress": ["no-failover"],
};

type Attempt = { readonly order: FailoverOrder; offset: number };

export class Switchover {
  private readonly parts: JournalDeps;
  private readonly host: SwitchoverHost;
  private attempt: Attempt | null = null;

  constructor(parts: JournalDeps, host: SwitchoverHost) {
    this.parts = parts;
    this.host = host;
  }

  /** The next PSYNC must promote the server that it goes to. */
  get isPromoting(): boolean {
    return (
      this.attempt !== null && this.parts.context.replication.failover === "failover-in-progress"
    );
  }

  take(order: FailoverOrder | null): string | null {
    const refusal = failoverRefusal(this.parts.context.replication, order);
    if (refusal !== null) return refusal;
    if (order === null) this.abort("Failover manually aborted");
    else this.begin(order);
    return null;
  }

  /** Finds a replica that qualifies as the target and has every write. */
  private levelReplica({ offset, order: { to } }: Attempt): Replica | undefined {
    const { onlineReplicas, progress } = this.host.primary;
    return onlineReplicas.find(
      (one) =>
        progress.offsetOf(one) >= offset &&
        (to === null ? one.options.port !== 0 : isAt(one.shown, to)),
    );
  }

  private awaitTarget(attempt: Attempt): void {
    let level: Replica | undefined;
    const isOver = (): boolean => {
      level = this.levelReplica(attempt);
      return level !== undefined || this.attempt !== attempt;
    };
    this.host.primary.progress.when(isOver, attempt.order.timeoutMs || NO_LIMIT, () =>
      this.parts.soon(() => this.attempt === attempt && this.decide(attempt.order, level)),
    );
  }

  private decide({ isForced, to }: FailoverOrder, level: Replica | undefined): void {
    if (level !== undefined) this.promote({ host: level.address, port: level.options.port });
    else if (!isForced) this.abort("Replica never caught up before timeout");
    else {
      this.parts.context.log(
        "notice",
        `FAILOVER to ${this.target} time out exceeded, failing over.`,
      );
      this.promote(to!);
    }
  }

  /** The target has answered PSYNC, or cannot be reached. */
  answered(isAccepted: boolean): void {
    if (!this.isPromoting) return;
    if (isAccepted) this.show("no-failover");
    else this.abort("Failover target rejected psync request");
  }

  private begin(order: FailoverOrder): void {
    const { afterInFlightWrites, context } = this.parts;
    const attempt = { order, offset: Number.POSITIVE_INFINITY };
    this.attempt = attempt;
    context.log("notice", `FAILOVER requested to ${this.target}.`);
    this.show("waiting-for-sync");
    const found = (offset: number): void => {
      attempt.offset = offset;
      this.host.primary.askAll();
    };
    this.awaitTarget(attempt);
    afterInFlightWrites(() => this.host.offset(found));
  }

  private get target(): string {
    const { to } = this.attempt!.order;
    return to === null ? "any replica" : `${to.host}:${to.port}`;
  }

  private promote(endpoint: Endpoint): void {
    this.parts.context.log("notice", `Failing over to ${endpoint.host}:${endpoint.port}.`);
    this.show("failover-in-progress");
    this.host.follow(endpoint);
  }

  private abort(why: string): void {
    this.parts.context.log("notice", `FAILOVER to ${this.target} aborted: ${why}`);
    if (this.isPromoting) this.host.lead();
    this.show("no-failover");
  }

  private show(failover: FailoverState): void {
    const before = this.parts.context.replication.failover;
    verify(
      () => NEXT_STATES[before].includes(failover),
      `FAILOVER goes from ${before} to ${failover}`,
    );
    if (failover === "no-failover") this.attempt = null;
    this.parts.settings.changeReplication({ failover });
  }
}
