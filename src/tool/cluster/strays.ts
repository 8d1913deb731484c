/** Stray keys: those that a primary has in slots of another. No client can reach them. */
import { slotsText } from "../../base/slot-ranges.ts";
import { ConnectionError, ReplyError } from "../../client/client-errors.ts";
import {
  figure,
  keyCount,
  livePrimaries,
  type Member,
  type View,
} from "../../client/cluster-view.ts";
import type { Peers } from "../../client/peers.ts";
import { itemsOf, mapOf, numberOf } from "../../client/reply-values.ts";
import { realTime } from "../../env/real-time.ts";
import { SLOTS } from "../../limits.ts";
import { counted, sum } from "../wording.ts";
import { arrivingSlots } from "./atomic-moves.ts";
import { isStalled, openSlots } from "./findings.ts";
import { type Context, currentView } from "./job.ts";
import type { Finding } from "./plan.ts";
import { countKeys } from "./slot-loads.ts";

export type Stray = { readonly slot: number; readonly keys: number };
type StrayFilter = (nodeId: string, slot: number) => boolean;

/** A node that drops the keys of slots that it has lost gets on with it within this time. */
const SECOND_POLL_MS = 1000;

/** True if the node's own slots account for all its keys. False also if it does not tell. */
async function addsUp(peers: Peers, node: Member): Promise<boolean> {
  // In a transaction, so that no write comes between the two counts.
  const replies = await peers.send(node.address, [
    ["MULTI"],
    ["DBSIZE"],
    ["CLUSTER", "SLOT-STATS", "SLOTSRANGE", 0, SLOTS - 1],
    ["EXEC"],
  ]);
  const [all, rows] = itemsOf(replies.at(-1));
  const own = sum(itemsOf(rows), (row) => numberOf(mapOf(itemsOf(row)[1]).get("key-count")));
  return all?.mark === ":" && numberOf(all) === own;
}

/** Leaves out the slots that have no owner, are disputed, or are half moved. */
export async function straysOf(peers: Peers, view: View, node: Member): Promise<Stray[]> {
  if (keyCount(node) === 0 || (await addsUp(peers, node))) return [];
  const unsettled = new Set([...view.disputes, ...openSlots(view)].flatMap(({ slots }) => slots));
  const foreign = [...view.owners.keys()].filter(
    (slot) => (view.owners[slot] ?? node) !== node && !unsettled.has(slot),
  );
  const counts = await countKeys(peers, node, foreign);
  return foreign.map((slot, i) => ({ slot, keys: counts[i]! })).filter(({ keys }) => keys > 0);
}

/** The strays that no move explains; none if the node does not let this user find out. */
async function unexplained(peers: Peers, view: View, node: Member): Promise<Stray[]> {
  // With `min-sync-replicas`, a primary keeps the keys of lost slots until it serves.
  if (figure(node, "min_sync_replicas") > 0 && node.info["sync_state"] !== "ok") return [];
  if (isStalled(node)) return [];
  try {
    const strays = await straysOf(peers, view, node);
    const arriving = new Set(strays.length > 0 ? await arrivingSlots(peers, node) : []);
    return strays.filter(({ slot }) => !arriving.has(slot));
  } catch (error) {
    if (error instanceof ReplyError || error instanceof ConnectionError) return [];
    throw error;
  }
}

async function findingOf(
  peers: Peers,
  view: View,
  node: Member,
  filter: StrayFilter,
): Promise<Finding | null> {
  const strays = (await unexplained(peers, view, node)).filter(({ slot }) => filter(node.id, slot));
  if (strays.length === 0) return null;
  const slots = strays.map(({ slot }) => slot);
  const keys = sum(strays, (stray) => stray.keys);
  return {
    level: "problem",
    what: `${node.name} has ${counted(keys, "key")} in ${counted(slots.length, "slot")} that it does not own (${slotsText(slots, 4)}).`,
    why: "Clients cannot reach them.",
    mend: ["fix", view.seed],
  };
}

async function poll(peers: Peers, view: View, filter: StrayFilter): Promise<Finding[]> {
  const all = await Promise.all(
    livePrimaries(view).map((node) => findingOf(peers, view, node, filter)),
  );
  return all.filter((finding) => finding !== null);
}

/**
 * What two looks agree on. One would also find the keys that a node is dropping, and those of a
 * slot that has moved since the view was read.
 */
export async function strayFindings(
  context: Context,
  view: View,
  filter: StrayFilter = () => true,
): Promise<Finding[]> {
  const { peers } = context;
  const first = await poll(peers, view, filter);
  if (first.length === 0) return [];
  await realTime.sleep(SECOND_POLL_MS);
  const second = await poll(peers, await currentView(context), filter);
  return second.filter(({ what }) => first.some((finding) => finding.what === what));
}
