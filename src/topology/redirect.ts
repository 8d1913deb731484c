/**
 * Decides what becomes of a request by the slot of its keys: served here, or MOVED, or CLUSTERDOWN.
 *
 * The dispatcher asks before it takes the locks and again under them, because a slot may change
 * hands in between. So a redirect may come from a row that is changing; a request is never served
 * by one.
 */
import { SLOT_STABLE, TARGET_BITS, type Viewer } from "./slot-map.ts";

/** State and node of a row, as `>>> TARGET_BITS` leaves them, for a stable slot of node 0. */
const STABLE_AT_0: number = SLOT_STABLE << 15;

/** The topology of a mode: shard owners, or a Redis Cluster. */
export type Router = {
  readonly slots: Int32Array;
  /** False while the cluster is down. */
  readonly isUp: boolean;
  /** For a slot that is not simply served here: the error, or null to serve it after all. */
  explain(viewer: Viewer, slot: number, row: number, routing: number): string | null;
};

/** The error that answers a request for this slot, or null to serve it. */
export function redirectOf(
  router: Router,
  viewer: Viewer,
  slot: number,
  routing: number,
): string | null {
  const row = router.slots[slot]!;
  if (row >>> TARGET_BITS === (STABLE_AT_0 | viewer.node) && router.isUp) return null;
  return viewer.node < 0 ? null : router.explain(viewer, slot, row, routing);
}
