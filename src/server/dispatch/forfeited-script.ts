/**
 * Answers a script during which this node has given up its role. The script's reply may never be
 * acknowledged, and closing its client would make that send the script to the next primary, which
 * it would stall in turn. Clients do not repeat a request that was answered, and an error from a
 * script never promises that it has written nothing.
 */
import type { Reply } from "../../protocol/reply.ts";
import { SharedCommitLease } from "../../topology/commit-lease.ts";
import type { ThreadContext } from "../context.ts";

const FORFEITED =
  "ERR The script ran for too long, and the primary gave up its role meanwhile. Its writes may be lost.";

export class ForfeitedScript {
  private readonly context: ThreadContext;
  private readonly lease: SharedCommitLease;
  private forfeits = 0;
  private mark = 0;
  /** An earlier reply of this turn waits for a commit, so the client is closed anyway. */
  private followsWrite = false;

  constructor(context: ThreadContext) {
    this.context = context;
    this.lease = new SharedCommitLease(context.store.control);
  }

  begin(reply: Reply): void {
    this.forfeits = this.lease.forfeits;
    this.mark = reply.length;
    this.followsWrite = this.context.store.needsCommit;
  }

  /** An overdue script has ended, and its changes are in the journal. */
  end(reply: Reply): void {
    const { groups, store, syncGuard } = this.context;
    if (this.lease.forfeits === this.forfeits || this.followsWrite || !store.needsCommit) return;
    reply.truncate(this.mark);
    reply.error(FORFEITED);
    store.needsCommit = false;
    syncGuard.showsNoData = syncGuard.isOn;
    groups?.takeLapse();
  }
}
