/** What the members of a quorum tell each other. */

import type { Origin, Position } from "../replication/groups/group-data.ts";
import type { Rank } from "../replication/rank.ts";
import type { LineageClaim } from "./lineage.ts";

export type { Position };

export const NO_ANSWER = -1;
/** The sender will stand in if it has the most data. */
export const WOULD_STAND_IN = -2;
/** A Sentinel client was sent to the receiver. */
export const SENTINEL_CLIENT = -3;
/**
 * The sender is loading its data, or a slow command holds up its stream. Its offset counts these
 * heartbeats since startup.
 */
export const LOADING = -4;
/** A client asks the receiver to hand over. */
export const SENTINEL_FAILOVER = -5;
/** An operator has given up the missing primary's data. */
export const LOSS_ACCEPTED = -6;

export type ElectionMessage =
  /** From all members except the primary: each heartbeat interval, and in answer to an ANNOUNCE. */
  | {
      readonly verb: "HB";
      readonly epoch: number;
      /** `sentMs` of the ANNOUNCE that this answers; else one of the negative constants. */
      readonly answers: number;
      readonly rank: Rank;
      /** May become the primary. */
      readonly isEligible: boolean;
    }
  /** The heartbeat of the primary of this epoch. `sentMs` is by its own clock. */
  | {
      readonly verb: "ANNOUNCE";
      readonly epoch: number;
      readonly sentMs: number;
      readonly rank: Rank;
      /** It asks for a short promise: see `promise.ts`. Missing in version 1 of the protocol. */
      readonly isShort?: boolean;
    }
  /** Would you vote for me in this epoch? Changes nothing. */
  | { readonly verb: "PREVOTE"; readonly epoch: number; readonly rank: Rank }
  /** I stand in this epoch. */
  | { readonly verb: "OFFER"; readonly epoch: number; readonly rank: Rank }
  /** To the target: I have given up the lease of this epoch, and wrote nothing after `position`. */
  | { readonly verb: "RESIGN"; readonly epoch: number; readonly position: Position }
  /** Like OFFER, but from the successor chosen by the previous epoch's primary. */
  | { readonly verb: "SUCCEED"; readonly epoch: number }
  /** A yes to PREVOTE, OFFER or SUCCEED. A member that refuses sends nothing. */
  | { readonly verb: "ACCEPT"; readonly epoch: number; readonly isTrial: boolean }
  /** Like ACCEPT, with `min-sync-replicas`, from a member that may have lost data. */
  | { readonly verb: "ASSENT"; readonly epoch: number; readonly isTrial: boolean };

/** The last MOVE-SCOPE of a scope. An empty writer stands for the configured one. */
export type Move = { readonly epoch: number; readonly writer: string; readonly from: string };

/** The progress of a hand-over's target. */
export type Progress = {
  readonly rank: Rank;
  readonly keys: number;
  readonly bytes: number;
  /** The target knows that it is the scope's writer. */
  readonly isWriter: boolean;
  /** It takes writes. */
  readonly isOpen: boolean;
};

export type GroupMessage =
  | ElectionMessage
  /** First on each link, and again when it changes. */
  | ({ readonly verb: "LINEAGE" } & LineageClaim)
  /** Follows each LINEAGE of a member that stays out: see `Lineage.staysOut`. */
  | { readonly verb: "OUTSIDE" }
  /** See `persistent-members.ts`. */
  | { readonly verb: "FILES"; readonly isPersistent: boolean }
  /** With each heartbeat of an owner whose data leads: follow me. */
  | ({ readonly verb: "ORIGIN" } & Origin)
  /** With each heartbeat, once a scope has moved. */
  | ({ readonly verb: "WRITER" } & Move)
  /** In place of a heartbeat's answer, and once unasked: I am shutting down. See `departure.ts`. */
  | {
      readonly verb: "LEAVE";
      readonly epoch: number;
      readonly answers: number;
      readonly rank: Rank;
    }
  /** Your answers to the heartbeats before this message do not count for my lease. */
  | { readonly verb: "RELEASE" }
  /**
   * From an owner whose writes have stopped: answer with KEPT once you have reached `position`. A
   * copy below `floor` must not replace it; that is `NOTHING` if its data will not come back.
   */
  | { readonly verb: "STOPPED"; readonly position: Position; readonly floor: Position }
  /** I have the writes up to there, or will not vote for a copy that lacks them. */
  | { readonly verb: "KEPT"; readonly position: Position }
  /** To the target of a hand-over: follow me, and answer with HAS. */
  | { readonly verb: "COPY" }
  | ({ readonly verb: "HAS" } & Progress)
  /** With each heartbeat of a member that has shard owners: see `topology/owner-sites.ts`. */
  | { readonly verb: "OWNERS"; readonly announced: string }
  /** Sent after the prefixes change (see scope-change.ts). `asks` requests the receiver's parts. */
  | { readonly verb: "EARLIER"; readonly parts: string; readonly asks: boolean };
