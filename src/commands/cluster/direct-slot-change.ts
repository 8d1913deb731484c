/**
 * Runs the usual CLUSTER SETSLOT commands of a reshard on this thread, while the main thread lends
 * it the log of nodes.conf: see `topology/slot-changes.ts`. Anything else, and so every error, is
 * left to the main thread.
 */
import { mark } from "../../base/mark.ts";
import { H_LISTENERS } from "../../memory/layout.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { SlotChange } from "../../topology/slot-changes.ts";
import {
  rowNode,
  rowState,
  SLOT_IMPORTING,
  SLOT_MIGRATING,
  SLOT_STABLE,
  slotRow,
} from "../../topology/slot-map.ts";
import type { ClusterAnswer, SlotOrder } from "../core/hosts/cluster.ts";
import type { Server, Session } from "../core/session.ts";

const OWN: number = slotRow(SLOT_STABLE, 0, 0);
const OK: ClusterAnswer = { kind: "status", text: "OK" };

/** Calls `run` with the slot's shard locked and the log at hand, unless either is unavailable. */
function withLoan(server: Server, slot: number, run: () => void): void {
  const { services, store } = server;
  services.shards.withShard(store.shardOf(slot), () =>
    services.cluster.slotChanges.use(() => services.cluster.isBehind() || run()),
  );
}

/** The slot's next row; null if the change is not a usual one. */
function nextRow(server: Server, { id, slot, verb }: SlotChange): number | null {
  const { cluster, services, store } = server;
  const { slotChanges } = services.cluster;
  const named = cluster!.nodes.find((node) => node.id === id);
  if (named?.primary !== -1 || server.config.number("min-sync-replicas") > 0) return null;
  const row = cluster!.slots[slot]!;
  const state = rowState(row);
  const isForeign = state === SLOT_STABLE && row !== OWN;
  if (named.index === 0)
    return verb === "node" && state === SLOT_IMPORTING && slotChanges.mayClaim ? OWN : null;
  if (verb === "migrating") return row === OWN ? slotRow(SLOT_MIGRATING, 0, named.index) : null;
  if (verb === "importing") {
    // A hidden slot has been here before, and may still have keys of that time.
    const mayOpen = isForeign && !store.hiddenSlots.has(slot);
    return mayOpen ? slotRow(SLOT_IMPORTING, rowNode(row), named.index) : null;
  }
  const given = slotRow(SLOT_STABLE, named.index, 0);
  if (state !== SLOT_MIGRATING || rowNode(row) !== 0) return isForeign ? given : null;
  const isEmpty = store.table.count(store.databases[0]!.tables.rootOf(slot)) === 0;
  // Subscribers to the slot's channels must hear at once that it has left.
  const hasListeners = store.control[H_LISTENERS] !== 0;
  return isEmpty && !hasListeners && slotChanges.takeGivable() ? given : null;
}

/** False if the main thread must be asked. `hold` puts the reply off. */
export function changeSlotDirectly(
  { server }: Session,
  order: SlotOrder,
  reply: Reply,
  hold: () => (answer: ClusterAnswer) => void,
): boolean {
  const { descriptors, slotChanges } = server.services.cluster;
  if (order.kind === "close-slot" || order.timeoutMs !== undefined) return false;
  if (descriptors === undefined || slotChanges.isRecalled) return false;
  const { id, slot } = order;
  const change = { slot, verb: order.kind === "open-slot" ? order.state : "node", id } as const;
  let finish = null as (() => void) | null;
  withLoan(server, slot, () => {
    const row = nextRow(server, change);
    if (row === null || !slotChanges.append(change, descriptors)) return;
    if (row === OWN) {
      const { descriptor, serial } = slotChanges;
      finish = () => {
        const done = hold();
        descriptors.syncInBackground(descriptor, (error) => {
          if (error === null && serveClaim(server, slot, serial)) done(OK);
          else server.services.cluster.ask(order, done);
        });
      };
    } else {
      server.cluster!.setRows(slot, slot + 1, row);
      finish = () => reply.ok();
    }
  });
  finish?.();
  return finish !== null;
}

/** For a claim that has reached the disk. False if the main thread has taken it over meanwhile. */
function serveClaim(server: Server, slot: number, serial: number): boolean {
  const cluster = server.cluster!;
  let isServed = false;
  withLoan(server, slot, () => {
    const isOpen = rowState(cluster.slots[slot]!) === SLOT_IMPORTING;
    isServed = isOpen && server.services.cluster.slotChanges.serial === serial;
    if (isServed) cluster.setRows(slot, slot + 1, OWN);
  });
  if (isServed) mark("a serving thread claims an imported slot");
  return isServed;
}
