/**
 * What the rules in this folder guarantee. An operator's FORCE or TAKEOVER, and slots that move,
 * take epochs without an election; all else holds whatever fails.
 *
 * Epochs
 * - E1. A node's current epoch never falls (`view.ts`), and is at least that of its last vote and
 *   that of its own claim.
 * - E2. No node hears of a claim, or of a candidacy, before its epoch is on disk.
 * - E3. A primary whose latest epoch went unheard compares copies before it serves again.
 *
 * Slots
 * - S1. A shard claims a slot only after its owner's shard has released it, and under a higher
 *   epoch than that release (`View.setOwner`). Only an operator overrides that.
 *
 * Votes
 * - V1. A voter votes once in an epoch, even across a restart: its vote is on disk before it is
 *   sent.
 * - V2. A replica wins only with the votes of a majority in its epoch. So an epoch has one winner.
 * - V3. A voter helps to replace only a primary that has failed, crashed or yielded, unless the
 *   failover is manual. Then the primary's writes are paused while the replica stands.
 *
 * Leases
 * - L1. A primary's lease ends one node timeout after it sent pings that a majority answered.
 * - L2. An answer does not count if its voter may elect a replica of that primary, or may have.
 * - L3. So a slot has one writer at a time.
 *
 * The functions below check what one node can see, in tests and in the simulator. What takes
 * several nodes is checked by `test-checks.ts`, `sim/nodes/votes.ts` and `sim/nodes/survival.ts`.
 */
import { verify } from "../../base/assert.ts";
import { type Header, MESSAGE_FORCEACK, NODE_FAIL, type PacketKind } from "../bus/packet.ts";
import type { ClusterNode } from "./node.ts";
import type { View } from "./view.ts";

/** After each step. */
export function verifyView({ currentEpoch, isOk, lastVoteEpoch, myself, recovery }: View): void {
  verify(() => lastVoteEpoch <= currentEpoch, "E1: a vote is ahead of the current epoch");
  verify(
    () => !myself.isVoter || myself.configEpoch <= currentEpoch,
    "E1: a claim is ahead of the current epoch",
  );
  verify(
    () => !(isOk && myself.isVoter) || recovery === "done",
    "E3: a primary serves while it compares copies",
  );
}

/** For each message that this node sends. */
export function verifyMessage({ savedEpochs }: View, kind: PacketKind, header: Header): void {
  const { configEpoch, currentEpoch, replicaOf, slots } = header;
  verify(
    () => replicaOf !== "" || configEpoch <= savedEpochs.claim || !slots.some(Boolean),
    "E2: a claim is sent before it is saved",
  );
  verify(
    () => kind !== "auth-req" || currentEpoch <= savedEpochs.current,
    "E2: a candidacy is sent before it is saved",
  );
  verify(
    () => kind !== "auth-ack" || currentEpoch <= savedEpochs.vote,
    "V1: a vote is sent before it is saved",
  );
}

/** When this node votes for a replica of `primary`. */
export function verifyVote(
  { myself, recovery }: View,
  primary: ClusterNode,
  request: Header,
): void {
  const isGone = primary === myself ? recovery === "yielding" : primary.is(NODE_FAIL);
  verify(
    () => isGone || primary.crashedMs !== 0 || (request.messageFlags & MESSAGE_FORCEACK) !== 0,
    "V3: a vote against a primary that works",
  );
}

/** When this node renews its lease. */
export function verifyLease({ myself, nodes, nowMs, quorum, settings }: View, endMs: number): void {
  const backs = (node: ClusterNode): boolean =>
    node === myself
      ? !node.mayBeReplaced
      : node.confirmedMs + settings.nodeTimeoutMs >= endMs &&
        !node.deniesLease &&
        !node.hasOpenVote;
  verify(
    () =>
      !myself.isVoter ||
      endMs <= nowMs ||
      nodes.all.filter((node) => node.isVoter && backs(node)).length >= quorum,
    "L1, L2: a lease rests on no majority",
  );
}
