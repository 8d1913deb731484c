/**
 * A primary that shuts down with its data on disk announces its final rank, and the rank of its
 * last write. Until it is back, no copy without that write replaces it, unless an operator forces
 * that or sets `cluster-wait-for-last-writes no`. Each node saves the announcement, and both the
 * candidate and the voters apply it.
 *
 * A voter that was down meanwhile cannot tell a shutdown from a crash. It refuses a candidate that
 * was shut down itself and has had no link since, because the primary may have written on. The
 * exceptions are a primary whose last message was the announcement, or said that it keeps no data.
 * To write again, that primary needs a lease, and every majority that could elect a replica has a
 * voter that gave it, and so has heard a later message. A voter may be unable to save that news.
 * So it saves that a stop is the latest only when it shuts down itself, and gives that primary no
 * lease until it has removed the statement from its file.
 *
 * For the same reason, a majority can vouch that a replica has the last write. That replica stands
 * even if it has restarted, and so does not know the age of its data.
 *
 * Every message of an ended primary has `MESSAGE_ENDED`. Redis ignores all of this. A candidate
 * that was down has missed the announcement, so a voter that refuses answers with `REFUSAL_TEXT`,
 * which serves only to tell the operator.
 */
import { mark } from "../../base/mark.ts";
import {
  type Header,
  MESSAGE_ENDED,
  MESSAGE_LOADING,
  MESSAGE_RESTARTED,
  MESSAGE_VOLATILE,
} from "../bus/packet.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ClusterNode, Stop } from "./node.ts";
import type { ReportedRank } from "./reported-rank.ts";
import type { View } from "./view.ts";

const LAST_WRITE_TEXT = /^last-write (\d{1,16}) (\d{1,16}) (\d{1,16}) (\d{1,15})$/;
const VOUCH_TEXT = "has-last-write";
export const REFUSAL_TEXT = "last-writes";

/** Called after this node's last write. */
export function announceEnd(view: View, sender: BusSender): void {
  const { host, myself, nodes, shardPeers } = view;
  if (!myself.isVoter || shardPeers.length === 0) return;
  const { keepsData, lastWrite } = host.data!.ending!;
  if (!keepsData) {
    sender.announce();
    return;
  }
  const text =
    lastWrite === null
      ? "ended"
      : `last-write ${lastWrite.generation!.join(" ")} ${lastWrite.offset}`;
  // On both links, since an earlier message on either may arrive later, and would void it.
  for (const node of nodes.all) sender.tellTwice(node, { kind: "module", text });
}

/** For every message. An announcement holds until its node reports another rank. */
export function noteEnding(view: View, sender: ClusterNode, header: Header, text: string): void {
  const { generation, offset, replicaOf } = header;
  const isRanked = !sender.says(MESSAGE_LOADING);
  const isPrimary = replicaOf === "" && generation !== null;
  const isEnded = isPrimary && isRanked && sender.says(MESSAGE_ENDED);
  sender.isVolatile = isPrimary && sender.says(MESSAGE_VOLATILE);
  sender.hasReportedRank ||= isRanked;
  if (sender.vouchers.size > 0) sender.vouchers.clear();
  const before = sender.stop;
  if (before === null && !isEnded) return;
  const rank = { generation, offset };
  const isSame = !isRanked || JSON.stringify(before?.rank) === JSON.stringify(rank);
  const kept = isSame && !sender.isVolatile ? before : null;
  const lastWrite = parseLastWrite(text) ?? kept?.lastWrite ?? null;
  sender.stop = isEnded
    ? { rank, lastWrite, isLatest: true }
    : kept && { ...kept, isLatest: false };
  if (JSON.stringify(sender.stop) !== JSON.stringify(before)) view.changed();
}

function parseLastWrite(text: string): ReportedRank | null {
  const [epoch, ms, history, offset] = LAST_WRITE_TEXT.exec(text)?.slice(1).map(Number) ?? [];
  return offset === undefined ? null : { generation: [epoch!, ms!, history!], offset };
}

/** What a node heard before its restart proves nothing if another may have voted in its place. */
export function doubtSavedStops({ myself, nodes }: View): void {
  if (myself.isVoter) return;
  for (const node of nodes.all) {
    if (node.hasReportedRank) continue;
    node.isVolatile = false;
    if (node.stop?.isLatest) mark("a replica doubts the stops that it has saved");
    if (node.stop?.isLatest) node.stop = { ...node.stop, isLatest: false };
  }
}

function hasLastWrite(view: View, primary: ClusterNode, stop: Stop, copy: ReportedRank): boolean {
  const { lastWrite, rank } = stop;
  const compare = view.rankOrder(primary);
  if (compare(copy, rank) >= 0) return true;
  // A later generation may have begun without that write, and a Redis node reports none.
  const hasIt =
    lastWrite !== null && compare(copy, lastWrite) >= 0 && copy.offset >= lastWrite.offset;
  if (hasIt) mark("a copy that lacks no write may replace a stopped primary");
  return hasIt;
}

export function lacksFinalWrites(view: View, primary: ClusterNode, copy: ReportedRank): boolean {
  const { stop } = primary;
  if (stop === null || !view.settings.waitsForLastWrites) return false;
  return !hasLastWrite(view, primary, stop, copy);
}

/** Why a voter must not let the sender of this request replace a primary; null if it may. */
export function stopObjection(view: View, primary: ClusterNode, request: Header): string | null {
  if (lacksFinalWrites(view, primary, request))
    return "its primary was shut down with writes that it lacks";
  const hasRestarted = (request.messageFlags & MESSAGE_RESTARTED) !== 0;
  if (!hasRestarted || primary.hasReportedRank || !view.settings.waitsForLastWrites) return null;
  if (primary.isVolatile) mark("nobody waits for a primary that keeps no data");
  if (primary.stop?.isLatest) mark("a voter remembers a stop across its own restart");
  return primary.isVolatile || primary.stop?.isLatest
    ? null
    : "it has restarted, and its primary may have been shut down with later writes";
}

/** For each ping or pong: a voter tells a replica if it has its stopped primary's last write. */
export function vouch(view: View, sender: BusSender, replica: ClusterNode): void {
  const { primary } = replica;
  const stop = primary?.stop;
  if (!stop?.isLatest || stop.lastWrite === null || !view.myself.isVoter) return;
  const isRanked = replica.isZeroHop && !replica.says(MESSAGE_LOADING);
  if (isRanked && hasLastWrite(view, primary!, stop, replica))
    sender.answer(replica, { kind: "module", text: `${VOUCH_TEXT} ${primary!.id}` });
}

export function noteVouching({ myself, nowMs }: View, voter: ClusterNode, text: string): void {
  const { primary } = myself;
  if (primary !== null && text === `${VOUCH_TEXT} ${primary.id}`)
    primary.vouchers.set(voter, nowMs);
}
