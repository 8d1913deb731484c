/**
 * The owner of each slot, and the slots that this node is migrating or importing. Changed slots are
 * recorded, so that the rows of `topology/slot-map.ts` can be updated.
 */
import { SLOTS } from "../../limits.ts";
import { type ClusterNode, setBit, slotsBeyond } from "./node.ts";

export type OwnedRange = readonly [first: number, last: number, owner: ClusterNode];

export type OpenSlot = readonly [slot: number, otherId: string];

export type OpenSlots = {
  readonly migrating: readonly OpenSlot[];
  readonly importing: readonly OpenSlot[];
  /** Those of `importing` that are served already: see `SlotTable.awaited`. */
  readonly awaited: readonly number[];
};

export class SlotTable {
  /** Slots that this node gives to another. */
  readonly migrating: Map<number, ClusterNode> = new Map();
  /** Slots that this node takes from another. */
  readonly importing: Map<number, ClusterNode> = new Map();
  /** Slots that this node serves without a claim, until their source releases them. */
  readonly awaited: Map<number, ClusterNode> = new Map();
  /** On a replica: slots that its primary gives to another node. */
  readonly leaving: Map<number, ClusterNode> = new Map();
  /** Slots that have changed since `takeChanged`; a slot may be listed twice. */
  #changed: number[] = [];
  readonly #owners: (ClusterNode | null)[] = new Array(SLOTS).fill(null);
  /**
   * 1 where a slot's owner differs from the previous slot's, and after the last slot. A Buffer's
   * `indexOf` is `memchr`, and much faster than a plain array's.
   */
  readonly #borders = Buffer.alloc(SLOTS + 1).fill(1, SLOTS);
  /** Slots that their owner does not claim. It keeps them until another node claims them. */
  readonly #unclaimed = new Set<number>();

  ownerOf(slot: number): ClusterNode | null {
    return this.#owners[slot] ?? null;
  }

  /** Returns the changed slots and forgets them. Those of `except` stay for a later call. */
  takeChanged(except: ClusterNode | null): number[] {
    const changed = this.#changed;
    this.#changed = except === null ? [] : changed.filter((slot) => except.hasSlot(slot));
    return except === null ? changed : changed.filter((slot) => !except.hasSlot(slot));
  }

  /** Gives a slot to a node, or to nobody. Only `View.setOwner` calls this. */
  assign(slot: number, node: ClusterNode | null, isClaimed = true): void {
    const old = this.ownerOf(slot);
    if (!isClaimed && node !== null) this.#unclaimed.add(slot);
    else if (this.#unclaimed.size > 0) this.#unclaimed.delete(slot);
    if (old === node) return;
    if (old !== null) {
      setBit(old.slots, slot, false);
      old.slotCount--;
    }
    if (node !== null) {
      setBit(node.slots, slot, true);
      node.slotCount++;
    }
    const owners = this.#owners;
    owners[slot] = node;
    if (slot > 0) this.#borders[slot] = owners[slot - 1] === node ? 0 : 1;
    if (slot < SLOTS - 1) this.#borders[slot + 1] = owners[slot + 1] === node ? 0 : 1;
    this.migrating.delete(slot);
    this.awaited.delete(slot);
    this.#noteChange(slot);
  }

  /** The end of an import changes its slot twice. Only a single row is set without a thread. */
  #noteChange(slot: number): void {
    if (this.#changed.at(-1) !== slot) this.#changed.push(slot);
  }

  slotsOf(node: ClusterNode): number[] {
    const slots: number[] = [];
    if (node.slotCount === 0) return slots;
    for (let slot = 0; slot < SLOTS; slot++) if (this.#owners[slot] === node) slots.push(slot);
    return slots;
  }

  /** Notes which of its slots a node still claims. True if that has changed. */
  noteClaims(node: ClusterNode, claimed: Uint8Array): boolean {
    const [before, now] = [this.unclaimedOf(node), slotsBeyond(node.slots, claimed)];
    for (const slot of before) this.#unclaimed.delete(slot);
    for (const slot of now) this.#unclaimed.add(slot);
    return String(before) !== String(now);
  }

  /** In order. */
  unclaimedOf(node: ClusterNode): number[] {
    return [...this.#unclaimed].filter((slot) => node.hasSlot(slot)).sort((a, b) => a - b);
  }

  claimCount(node: ClusterNode): number {
    return node.slotCount - this.unclaimedOf(node).length;
  }

  /** Whether any node may take this slot, however old its claim is. */
  isFree(slot: number): boolean {
    return this.ownerOf(slot) === null || this.#unclaimed.has(slot);
  }

  /** Whether this node has released a slot, and lists it until it hears the claim. */
  isReleased(slot: number): boolean {
    return this.migrating.has(slot) && this.#unclaimed.has(slot);
  }

  /** A new bitmap of the slots that a node still claims. */
  claimsOf(node: ClusterNode): Uint8Array {
    const claims = node.slots.slice();
    for (const slot of this.#unclaimed) setBit(claims, slot, false);
    return claims;
  }

  setMigrating(slot: number, target: ClusterNode | null): void {
    this.#setOpen(this.migrating, slot, target);
  }

  setImporting(slot: number, source: ClusterNode | null): void {
    this.#setOpen(this.importing, slot, source);
  }

  setLeaving(targets: ReadonlyMap<number, ClusterNode>): void {
    for (const slot of [...this.leaving.keys(), ...targets.keys()])
      this.#setOpen(this.leaving, slot, targets.get(slot) ?? null);
  }

  #setOpen(open: Map<number, ClusterNode>, slot: number, other: ClusterNode | null): void {
    if (other === null ? !open.delete(slot) : open.get(slot) === other) return;
    if (other !== null) open.set(slot, other);
    this.#noteChange(slot);
  }

  closeAll(): void {
    for (const slot of [...this.migrating.keys()]) this.setMigrating(slot, null);
    for (const slot of [...this.importing.keys()]) this.setImporting(slot, null);
  }

  /** Closes the slot moves to and from a node that is being removed. */
  closeWith(node: ClusterNode): void {
    for (const open of [this.migrating, this.importing, this.awaited])
      for (const [slot, other] of open) if (other === node) this.#setOpen(open, slot, null);
  }

  /** The first later slot that has another owner, or SLOTS. */
  endOfRun(slot: number): number {
    return this.#borders.indexOf(1, slot + 1);
  }

  /** First and last slots of every run with one owner, in order. */
  *ranges(): Generator<OwnedRange> {
    for (let first = 0, end = 0; first < SLOTS; first = end) {
      end = this.endOfRun(first);
      const owner = this.ownerOf(first);
      if (owner !== null) yield [first, end - 1, owner];
    }
  }
}
