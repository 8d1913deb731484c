/** The consumer groups of a stream, and their pending entries. */
import type { Peers } from "../client/peers.ts";
import { bytesOf, itemsOf, mapOf, numberOf, stringOf } from "../client/reply-values.ts";
import type { PendingPage, StreamGroup } from "./picture.ts";
import { shownLine } from "./shown-text.ts";

const PAGE = 100;

export async function streamGroups(
  peers: Peers,
  address: string,
  key: Buffer,
): Promise<StreamGroup[]> {
  const groups = itemsOf(await peers.call(address, "XINFO", "GROUPS", key));
  return groups.map(mapOf).map((info) => ({
    id: bytesOf(info.get("name")).toString("base64"),
    name: shownLine(bytesOf(info.get("name"))),
    consumers: numberOf(info.get("consumers")),
    pending: numberOf(info.get("pending")),
    lastDelivered: stringOf(info.get("last-delivered-id")),
    lag: info.get("lag")?.mark === ":" ? numberOf(info.get("lag")) : null,
  }));
}

/** The cursor is the id of the last entry so far. */
export async function pendingPage(
  peers: Peers,
  address: string,
  key: Buffer,
  group: Buffer,
  cursor: string,
): Promise<PendingPage> {
  const reply = await peers.call(address, "XPENDING", key, group, `(${cursor}`, "+", PAGE);
  const entries = itemsOf(reply)
    .map(itemsOf)
    .map(([id, consumer, idle, deliveries]) => ({
      id: stringOf(id),
      consumer: shownLine(bytesOf(consumer)),
      idleMs: numberOf(idle),
      deliveries: numberOf(deliveries),
    }));
  return { entries, next: entries.length < PAGE ? null : entries.at(-1)!.id };
}
