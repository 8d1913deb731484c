/**
 * A primary that shuts down with its data on disk announces its final rank. Until it is back, no
 * copy with less replaces it, unless an operator forces that. Each node saves the rank, and both
 * the candidate and the voters apply it.
 *
 * A voter that was down meanwhile cannot tell a shutdown from a crash. It refuses a candidate that
 * was shut down itself and has had no link since, because the primary may have written on. A rank
 * that the voter has saved does not rule that out, since it may be that of an earlier shutdown.
 *
 * The announcement is the module message `FINAL_TEXT`, whose header carries the rank. A candidate
 * that was down has missed it, so a voter that refuses answers with `REFUSAL_TEXT`, which serves
 * only to tell the operator. Redis and earlier releases ignore both.
 */
import { type Header, MESSAGE_LOADING, MESSAGE_RESTARTED } from "../bus/packet.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ClusterNode } from "./node.ts";
import type { ReportedRank } from "./reported-rank.ts";
import type { View } from "./view.ts";

const FINAL_TEXT = "final";
export const REFUSAL_TEXT = "last-writes";

/** Called after this node's last write. */
export function announceFinalRank({ myself, nodes, shardPeers }: View, sender: BusSender): void {
  if (!myself.isVoter || shardPeers.length === 0) return;
  for (const node of nodes.all) sender.answer(node, { kind: "module", text: FINAL_TEXT });
}

export function noteFinalRank(view: View, sender: ClusterNode, header: Header, text: string): void {
  const { generation, offset } = header;
  if (text !== FINAL_TEXT || generation === null || sender.says(MESSAGE_LOADING)) return;
  sender.finalRank = { generation, offset };
  view.changed();
}

/** For every message. A final rank holds until its node reports another one. */
export function noteEnding(view: View, sender: ClusterNode, header: Header): void {
  if (sender.says(MESSAGE_LOADING)) return;
  sender.hasReportedRank = true;
  const { finalRank } = sender;
  if (finalRank === null) return;
  const isSame = String(finalRank.generation) === String(header.generation);
  if (isSame && finalRank.offset === header.offset) return;
  sender.finalRank = null;
  view.changed();
}

export function lacksFinalWrites(view: View, primary: ClusterNode, copy: ReportedRank): boolean {
  const { finalRank } = primary;
  return finalRank !== null && view.rankOrder(primary)(copy, finalRank) < 0;
}

/** Why a voter must not let the sender of this request replace a primary; null if it may. */
export function stopObjection(view: View, primary: ClusterNode, request: Header): string | null {
  if (lacksFinalWrites(view, primary, request))
    return "its primary was shut down with writes that it lacks";
  return !primary.hasReportedRank && (request.messageFlags & MESSAGE_RESTARTED) !== 0
    ? "it has restarted, and its primary may have been shut down with later writes"
    : null;
}
