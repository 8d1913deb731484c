/**
 * Finds the least rank that has a member's last write. The member's own rank is usually higher: the
 * log also holds PINGs and GETACKs, and each election or restart begins a generation, even if no
 * client writes in it. A planned stop must not bar a copy that lacks only those.
 */
import { mark } from "../base/mark.ts";
import type { Journal } from "../journal/log/journal.ts";
import type { SavedWrite, WriteRank } from "../journal/position-notes.ts";

type Generation = WriteRank["generation"];

/** The generation before the current one, and the last write as of the change. */
type Earlier = { readonly generation: Generation; readonly end: number; readonly write: WriteRank };

/** The offset after the log's last write. */
export function changedEndOf(journal: Journal | null): number {
  if (journal === null) return 0;
  // Other threads commit only writes.
  return journal.end > journal.log.end ? journal.end : journal.log.changedEnd;
}

export class LastWrite {
  private readonly journal: () => Journal | null;
  private earlier: Earlier | null = null;

  constructor(journal: () => Journal | null) {
    this.journal = journal;
  }

  /** A generation begins at the offset `start`. `previous` is null if the data had none. */
  begin(previous: Generation | null, start: number): void {
    this.earlier = previous && { generation: previous, end: start, write: this.find(previous) };
  }

  /**
   * No copy of an earlier generation stands for the data any more: a full sync has removed it, or
   * the primary has gone back to older files. That step counts as a write.
   */
  forget(): void {
    this.earlier = null;
  }

  /** Takes what the last shutdown noted, unless the log has grown since. */
  restore(saved: SavedWrite | null): void {
    const journal = this.journal();
    if (saved === null || saved.end !== journal?.end || saved.offset > saved.end) return;
    const { end, generation, offset } = saved;
    mark("the last write is known after a restart");
    journal.log.endsAside(end - offset);
    this.earlier = { generation, end, write: { generation, offset } };
  }

  /** `current` is the generation of the data. */
  find(current: Generation): WriteRank {
    const { earlier } = this;
    const offset = changedEndOf(this.journal());
    if (earlier === null || offset > earlier.end) return { generation: current, offset };
    if (offset === earlier.write.offset) return earlier.write;
    return { generation: earlier.generation, offset };
  }
}
