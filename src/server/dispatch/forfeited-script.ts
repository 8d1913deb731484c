/**
 * Replies with an error if this node gives up ("forfeits") the primary role while a script runs,
 * since the script's writes may never be committed. Only closing the connection would make the
 * client resend the script, and stall the next primary too. An error prevents the retry, and is
 * accurate, since any script may fail after it has written.
 *
 * The script may never end, so the error is sent at once if the connection allows it.
 */
import type { Session } from "../../commands/core/session.ts";
import type { Reply } from "../../protocol/reply.ts";
import { SharedCommitLease } from "../../topology/commit-lease.ts";
import type { ThreadContext } from "../context.ts";
import type { RunningScript } from "./running-script.ts";

const FORFEITED =
  "ERR The script ran for too long, and the primary gave up its role meanwhile. Its writes may be lost.";

export class ForfeitedScript {
  private readonly context: ThreadContext;
  private readonly lease: SharedCommitLease;
  private readonly running: RunningScript;
  /** Null outside a script, and once the script has been answered. */
  private caller: Session | null = null;
  private forfeits = 0;
  private mark = 0;
  /**
   * An earlier reply of this turn waits for the commit of `place`, so the error cannot be sent yet.
   */
  private followsWrite = false;
  private place = 0;

  constructor(context: ThreadContext, running: RunningScript) {
    this.running = running;
    this.context = context;
    this.lease = new SharedCommitLease(context.store.control);
  }

  begin(caller: Session, reply: Reply): void {
    this.caller = caller;
    this.forfeits = this.lease.forfeits;
    this.mark = reply.length;
    this.followsWrite = this.context.store.needsCommit;
    if (this.followsWrite) this.place = this.context.commitPoint?.tail ?? 0;
  }

  /** Called periodically while a script runs, once it has written. */
  poll(): void {
    const { caller } = this;
    if (caller === null) return;
    const point = this.context.commitPoint;
    const isCommitted = this.followsWrite && point?.isCommitted(this.place) && !point.hasAbandoned;
    // Check for a forfeit after checking the commit: a commit made after a forfeit does not count.
    if (this.lease.forfeits === this.forfeits) {
      if (isCommitted) this.followsWrite = false;
      return;
    }
    if (this.followsWrite || caller.answerEarly?.(this.mark, FORFEITED) !== true) return;
    this.caller = null;
    this.running.showCaller(0);
  }

  /**
   * Call once the script has ended and its changes are in the journal. May replace its reply with
   * the error, if the node gave up its role meanwhile.
   */
  end(reply: Reply, wasLate: boolean): void {
    this.caller = null;
    if (!wasLate) return;
    const { groups, store, syncGuard } = this.context;
    // In a quorum, the reply of a script that may write needs the lease even without a change.
    const needsLease = store.needsCommit || groups?.hasAdmitted === true;
    if (this.lease.forfeits === this.forfeits || this.followsWrite || !needsLease) return;
    reply.truncate(this.mark);
    reply.error(FORFEITED);
    store.needsCommit = false;
    syncGuard.showsNoData = syncGuard.isOn;
    groups?.takeLapse();
  }
}
