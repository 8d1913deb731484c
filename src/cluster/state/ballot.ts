/**
 * This node as a voter. It votes once in an epoch, for a replica whose primary has failed, and not
 * for one that has less of the data than a sibling, or the primary, that it can reach.
 *
 * After a crash a replica asks before the primary counts as failed. That vote needs this node's own
 * proof of the crash, so the request waits for it.
 */
import { assert } from "../../base/assert.ts";
import { SLOTS } from "../../limits.ts";
import { type Header, MESSAGE_CRASH, MESSAGE_FORCEACK, NODE_FAIL } from "../bus/packet.ts";
import type { ShardSync } from "../sync/shard-sync.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ConfigFile } from "./config-file.ts";
import { REFUSAL_TEXT, stopObjection } from "./final-rank.ts";
import { verifyVote } from "./invariants.ts";
import { type ClusterNode, hasBit, VOTE_TIMEOUTS } from "./node.ts";
import type { View } from "./view.ts";

/** A candidate asks again rather than win with older votes. Meanwhile its primary stays failed. */
export const VOTE_FRESH_MS = 1000;
/** How long a request waits for proof of the crash. */
const PROOF_MS = 2000;

type Request = { readonly header: Header; readonly atMs: number };

export class Ballot {
  readonly #view: View;
  readonly #busSender: BusSender;
  readonly #file: ConfigFile;
  readonly #sync: ShardSync | null;
  readonly #unproven = new WeakMap<ClusterNode, Request>();

  constructor(view: View, busSender: BusSender, file: ConfigFile, sync: ShardSync | null) {
    this.#sync = sync;
    this.#view = view;
    this.#busSender = busSender;
    this.#file = file;
  }

  /** Handles a vote request. The vote is sent only after it is saved. */
  asked(candidate: ClusterNode, header: Header): void {
    const view = this.#view;
    assert(candidate !== view.myself, "a node asks for its own vote");
    if (!view.myself.isVoter) return;
    const refusal = this.#refusal(candidate, header);
    if (refusal !== null) {
      view.host.log(
        "notice",
        `No vote for ${candidate.id} in epoch ${header.currentEpoch}: ${refusal}`,
      );
      return;
    }
    this.#busSender.tellMissedSlots(candidate, header);
    const epoch = view.currentEpoch;
    assert(epoch > view.lastVoteEpoch, "a node votes twice in an epoch");
    assert(epoch <= header.currentEpoch, "a node votes in an epoch that was not asked for");
    view.lastVoteEpoch = epoch;
    const primary = candidate.primary!;
    verifyVote(view, primary, header);
    primary.vote = { candidate, epoch, atMs: view.nowMs, isOverdue: false };
    // With a record, a winner's claim counts for nothing until it has a term.
    if (view.syncRecordOf(primary) === null) primary.openVotes.set(candidate, primary.vote);
    this.#file.persist((error) => {
      if (error !== null) return;
      view.host.log("notice", `This node votes for ${candidate.id} in epoch ${epoch}`);
      this.#sync?.tellRecords(candidate);
      // The current epoch may have changed since, so name the one that the vote is for.
      this.#busSender.answer(candidate, { kind: "auth-ack" }, { currentEpoch: epoch });
    });
  }

  /** This node has found proof that a primary has crashed. */
  proven(primary: ClusterNode): void {
    assert(primary.crashedMs !== 0, "a crash without a time");
    for (const candidate of primary.replicas) {
      const request = this.#unproven.get(candidate);
      this.#unproven.delete(candidate);
      // A primary that has answered since may have taken writes that the candidate lacks.
      if (request === undefined || primary.confirmedMs >= request.atMs) continue;
      if (this.#view.nowMs - request.atMs < PROOF_MS) this.asked(candidate, request.header);
    }
  }

  #refusal(candidate: ClusterNode, header: Header): string | null {
    const { currentEpoch, lastVoteEpoch, nowMs, settings } = this.#view;
    const { primary } = candidate;
    if (header.currentEpoch < currentEpoch) return `the epoch is ${currentEpoch}`;
    if (lastVoteEpoch >= currentEpoch) return "this node has voted in it";
    if (this.#view.isDoubted && primary !== this.#view.myself)
      return "this node may have been replaced itself";
    if (!candidate.isReplica || primary === null) return "it is no replica of a known primary";
    const isForced = (header.messageFlags & MESSAGE_FORCEACK) !== 0;
    const objection = isForced ? null : this.#objection(candidate, primary, header);
    if (objection !== null) return objection;
    const { vote } = primary;
    const sinceMs = nowMs - (vote?.atMs ?? Number.NEGATIVE_INFINITY);
    if (vote?.candidate !== candidate && sinceMs < settings.nodeTimeoutMs * VOTE_TIMEOUTS) {
      return `this node has voted for a replica of that primary ${Math.round(sinceMs)} ms ago`;
    }
    return this.#newerOwner(candidate, header);
  }

  /** Why a replica that no operator has chosen must not replace its primary. */
  #objection(candidate: ClusterNode, primary: ClusterNode, header: Header): string | null {
    const { myself, nowMs, recovery } = this.#view;
    const hasFailed = primary === myself ? recovery === "yielding" : primary.is(NODE_FAIL);
    if (!hasFailed && (header.messageFlags & MESSAGE_CRASH) === 0) return "its primary works";
    if (!hasFailed && primary.crashedMs === 0) {
      const kept = { ...header, slots: header.slots.slice() };
      this.#unproven.set(candidate, { header: kept, atMs: nowMs });
      this.#busSender.ask(primary);
      return "this node has no proof yet that its primary has crashed";
    }
    const record = this.#view.syncRecordOf(primary);
    if (record !== null) {
      const isHolder = [record.primary, ...record.members].includes(candidate.id);
      return isHolder ? null : "it is not one of the synchronous replicas";
    }
    const objection = primary === myself ? null : stopObjection(this.#view, primary, header);
    if (objection !== null) {
      this.#busSender.answer(candidate, { kind: "module", text: REFUSAL_TEXT });
      return objection;
    }
    const { nodeTimeoutMs } = this.#view.settings;
    const isBack = primary.crashedMs === 0 && nowMs - primary.confirmedMs < nodeTimeoutMs;
    const compare = this.#view.rankOrder(primary);
    const isBehind = compare(primary === myself ? this.#view.rank : primary, header) > 0;
    if (
      isBehind &&
      (primary === myself || (isBack && primary.isZeroHop && primary.confirmedMs > 0))
    )
      return "its primary answers, and has more of the data";
    const better = primary.replicas.find(
      (one) => one !== candidate && one.willStand && compare(one, header) > 0,
    );
    return better === undefined ? null : `replica ${better.id} has more of the data`;
  }

  #newerOwner(candidate: ClusterNode, header: Header): string | null {
    const { myself, slots } = this.#view;
    for (let slot = 0; slot < SLOTS; slot++) {
      const owner = hasBit(header.slots, slot) ? slots.ownerOf(slot) : null;
      // The other end of a move may claim the slot, and the move cannot end without its successor.
      const peer = slots.migrating.get(slot) ?? slots.awaited.get(slot);
      if (owner === myself && slots.isFree(slot) && peer?.shardId !== candidate.shardId)
        return `this node has released slot ${slot}`;
      if (owner === null || slots.isFree(slot)) continue;
      if (owner.configEpoch > header.configEpoch) {
        // Its failed primary cannot correct it, and no sibling with less data gets a vote.
        this.#busSender.correct(candidate, owner);
        return `slot ${slot} has an owner of epoch ${owner.configEpoch}`;
      }
    }
    return null;
  }
}
