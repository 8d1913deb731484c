/**
 * The output of a forwarded call on the libraries' thread. It passes the same checks as that of a
 * connection, and waits for the same commit, before it is collected for the caller's thread.
 */
import type { Link } from "../../../env/env.ts";
import type { HeldReplies } from "../held-replies.ts";
import { type OutputOwner, SessionOutput } from "../output.ts";

export type CollectingOwner = OutputOwner & {
  /** The whole reply may leave. */
  collected(reply: readonly Uint8Array[]): void;
  /** Precedes `destroy` if the writes may not last. */
  unconfirmed(): void;
};

function collectingLink(owner: CollectingOwner): Link {
  const pieces: Uint8Array[] = [];
  return {
    remote: "",
    local: "",
    descriptor: -1,
    write: (source, start, end) => pieces.push(new Uint8Array(source.subarray(start, end))) > 0,
    writeShared(chunk, done) {
      pieces.push(new Uint8Array(chunk));
      done();
    },
    pending: () => 0,
    unsent: () => 0,
    pause: () => {},
    resume: () => {},
    end: () => owner.collected(pieces),
    unconfirmed: () => owner.unconfirmed(),
    destroy: () => {},
  };
}

export class ForwardedOutput extends SessionOutput {
  constructor(owner: CollectingOwner, held: HeldReplies) {
    super(owner, collectingLink(owner), held);
  }

  /** The caller's thread counts the bytes when it sends them. */
  protected override countWrite(): void {}
}
