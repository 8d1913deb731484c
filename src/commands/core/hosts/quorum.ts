/** What commands ask of the quorum member on the main thread. */
import type { FailoverOrder } from "./replication.ts";

export type MoveOrder = {
  readonly kind: "move";
  readonly prefix: string;
  readonly from: string;
  readonly to: string;
  /** 0 for no limit. */
  readonly timeoutMs: number;
  readonly isAsync: boolean;
};

/** "sentinel-ports" is "sentinels" with the ports of `sentinel-port`. */
/** "address" is like "primary", but has no answer while no primary is known. */
export type SentinelTopic = "address" | "primary" | "replicas" | "sentinels" | "sentinel-ports";

export type QuorumOrder =
  | MoveOrder
  | { readonly kind: "members" }
  | { readonly kind: "moves" }
  /**
   * Answered with one map for each. A query for the primary announces a Sentinel client. A null
   * group stands for all that have a name.
   */
  | { readonly kind: "sentinel"; readonly about: SentinelTopic; readonly group: number | null }
  /** SENTINEL FAILOVER, on any member. */
  | { readonly kind: "sentinel-failover" }
  | { readonly kind: "abort"; readonly prefix: string }
  | { readonly kind: "forget"; readonly prefix: string }
  /** A null order aborts. */
  | { readonly kind: "failover"; readonly order: FailoverOrder | null };

/** A map in a reply. */
export type Shown = Readonly<Record<string, string | number>>;

/** Null is +OK. */
export type QuorumAnswer =
  | { readonly error: string }
  | { readonly text: string }
  | { readonly maps: readonly Shown[] }
  | null;

export type QuorumHost = { ask(order: QuorumOrder, done: (answer: QuorumAnswer) => void): void };
