/**
 * Redis 8.8 answers 2 where ACKED meets an entry that the stream lacks. Random calls cannot avoid
 * that case, so only they are compared by this. `fixed-upstream.test.ts` has the exact replies.
 */
import { itemsOf, type Reply, show } from "../support/resp-parser.ts";

/** What we answer in place of that 2, for an upper-case command line; undefined for other calls. */
export function fixedReply(line: string): string | undefined {
  if (/^XDELEX .* ACKED\b/.test(line)) return ":-1";
  return /^XACKDEL .* ACKED\b/.test(line) ? ":1" : undefined;
}

export function differsByFix(line: string, redis: Reply, ours: Reply): boolean {
  const fixed = fixedReply(line);
  if (fixed === undefined || redis.mark !== "*" || ours.mark !== "*") return false;
  const theirs = itemsOf(redis).map(show);
  const own = itemsOf(ours).map(show);
  return (
    theirs.length === own.length &&
    own.every((item, i) => item === theirs[i] || (item === fixed && theirs[i] === ":2"))
  );
}
