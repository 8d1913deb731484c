/** What a node of a cluster says of itself, for those who cannot wait for a reply. */
import { NODE_MYSELF } from "../cluster/bus/packet.ts";
import { lastSaved, logOf } from "../cluster/nodes-file.ts";
import { parseNodesConf, type SavedNode } from "../cluster/state/nodes-conf.ts";
import type { Runner } from "./runner.ts";

/** Its line of its nodes.conf. A claim is there before it is announced; a loss may come later. */
export function ownLine(runner: Runner): SavedNode | undefined {
  return savedNodes(runner).find(({ flags }) => flags & NODE_MYSELF);
}

export function savedNodes(runner: Runner): readonly SavedNode[] {
  // In this order, a file that is replaced meanwhile is newer than the log.
  const log = runner.readFile(logOf(runner.nodesFile));
  const { changes, text } = lastSaved(runner.readFile(runner.nodesFile), log);
  const saved = parseNodesConf(text, false, changes);
  return typeof saved === "string" ? [] : saved.nodes;
}
