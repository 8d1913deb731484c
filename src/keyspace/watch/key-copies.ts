/**
 * Copies of the keys that clients wait for. Workers block on the same few keys over and over, and a
 * new copy costs more than their command, so recent copies are shared.
 */
import type { Args } from "../../base/args.ts";

const COPIES = 256;
const SHARED_BYTES_MAX = 128;

export class KeyCopies {
  /** Indexed by the low bits of the key's hash. */
  private readonly recent: (Args | null)[] = new Array(COPIES).fill(null);

  /** Like `args.keep(i)`, but the caller must not change the result. */
  of(args: Args, i: number): Args {
    const hash = args.hash[i]!;
    const at = hash & (COPIES - 1);
    const found = this.recent[at];
    if (found?.hash[1] === hash && found.slot[1] === args.slot[i] && args.isSameAs(i, found, 1))
      return found;
    const copy = args.keep(i);
    if (args.length(i) <= SHARED_BYTES_MAX) this.recent[at] = copy;
    return copy;
  }
}
