/**
 * The owner of each slot, and the slots that this node is migrating or importing. Changed slots are
 * recorded, so that the rows of `topology/slot-map.ts` can be updated.
 */
import { assert } from "../../base/assert.ts";
import { SLOTS } from "../../limits.ts";
import { type ClusterNode, setBit, slotsBeyond } from "./node.ts";

export type OwnedRange = readonly [first: number, last: number, owner: ClusterNode];

export class SlotTable {
  /** Slots that this node gives to another. */
  readonly migrating: Map<number, ClusterNode> = new Map();
  /** Slots that this node takes from another. */
  readonly importing: Map<number, ClusterNode> = new Map();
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
  /** Slots that their owner has stopped claiming. It keeps them until another node claims them. */
  readonly #abandoned = new Set<number>();

  ownerOf(slot: number): ClusterNode | null {
    return this.#owners[slot] ?? null;
  }

  /** Returns the changed slots and forgets them. Those of `except` stay for a later call. */
  takeChanged(except: ClusterNode | null): number[] {
    const changed = this.#changed;
    this.#changed = except === null ? [] : changed.filter((slot) => except.hasSlot(slot));
    return except === null ? changed : changed.filter((slot) => !except.hasSlot(slot));
  }

  /** Gives a slot to a node, or to nobody. */
  assign(slot: number, node: ClusterNode | null): void {
    const old = this.ownerOf(slot);
    if (this.#abandoned.size > 0) this.#abandoned.delete(slot);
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
    if (this.migrating.size > 0) this.migrating.delete(slot);
    this.#noteChange(slot);
  }

  /** The end of an import changes its slot twice. Only a single row is set without a thread. */
  #noteChange(slot: number): void {
    if (this.#changed.at(-1) !== slot) this.#changed.push(slot);
  }

  /** Gives all slots of a node to another, or to nobody. Returns them. */
  moveAll(from: ClusterNode, to: ClusterNode | null): number[] {
    const slots = this.slotsOf(from);
    for (const slot of slots) this.assign(slot, to);
    assert(from.slotCount === 0 || from === to, "the bitmap disagrees with the owners");
    return slots;
  }

  slotsOf(node: ClusterNode): number[] {
    const slots: number[] = [];
    if (node.slotCount === 0) return slots;
    for (let slot = 0; slot < SLOTS; slot++) if (this.#owners[slot] === node) slots.push(slot);
    return slots;
  }

  /** Notes which of its slots a node still claims, and returns their number. */
  noteClaims(node: ClusterNode, claimed: Uint8Array): number {
    for (const slot of this.#abandoned) if (node.hasSlot(slot)) this.#abandoned.delete(slot);
    const abandoned = slotsBeyond(node.slots, claimed);
    for (const slot of abandoned) this.#abandoned.add(slot);
    return node.slotCount - abandoned.length;
  }

  /** Whether any node may take this slot, however old its claim is. */
  isFree(slot: number): boolean {
    return this.ownerOf(slot) === null || this.#abandoned.has(slot);
  }

  /** A new bitmap of the slots that a node still claims. */
  claimsOf(node: ClusterNode): Uint8Array {
    const claims = node.slots.slice();
    for (const slot of this.#abandoned) setBit(claims, slot, false);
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
    for (const [slot, other] of [...this.migrating])
      if (other === node) this.setMigrating(slot, null);
    for (const [slot, other] of [...this.importing])
      if (other === node) this.setImporting(slot, null);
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

  /** Like `ranges`, but without the slots that their owner has abandoned. */
  *claimedRanges(): Generator<OwnedRange> {
    const gaps = [...this.#abandoned].sort((a, b) => b - a);
    for (let [first, last, owner] of this.ranges()) {
      while (gaps.length > 0 && gaps.at(-1)! <= last) {
        const gap = gaps.pop()!;
        if (first < gap) yield [first, gap - 1, owner];
        first = gap + 1;
      }
      if (first <= last) yield [first, last, owner];
    }
  }
}
