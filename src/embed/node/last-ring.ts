/**
 * The journal's ring that a handle was last told of. A replica detaches its ring, yet logs the
 * writes of its own clients there, so a handle that joins later must learn of it too.
 */
import { RingReader } from "../../journal/log/ring.ts";
import type { ControlEntry } from "../../server/threads/control/control-entry.ts";

export class LastRing {
  private ring: SharedArrayBuffer | null = null;

  /** True if the entry attaches a ring. */
  note(entry: ControlEntry): boolean {
    if (entry.kind !== "journal" || entry.ring === null) return false;
    this.ring = entry.ring;
    return true;
  }

  /** A replica's settings, with the ring attached before it is detached. */
  addTo(settings: readonly ControlEntry[]): ControlEntry[] {
    return settings.flatMap((entry): ControlEntry[] =>
      entry.kind === "journal" ? [{ ...entry, ring: this.ring }, entry] : [entry],
    );
  }

  /** Its reader is gone: releases the replies that wait for a commit. */
  finish(): void {
    if (this.ring !== null) new RingReader(this.ring).finish();
  }
}
