/**
 * Writes what a client was sent in one step, without the known differences from Redis:
 *
 * - Invalidations may be batched differently, and come before or after the step's other messages.
 * - The two notice an expired key in different commands, so its removal may be told in another
 *   step.
 * - Some replies cannot be equal by their nature: see `differential/compare.ts`.
 *
 * `patterns.ts` and `steps.ts` name the calls that are not compared at all.
 */
import { isSame } from "../differential/fuzz.ts";
import { itemsOf, type Reply, show } from "../support/resp-parser.ts";
import type { Heard } from "./clients.ts";

/** The keys of an invalidation, `all` after a flush, or null for any other reply. */
function invalidated(reply: Reply): string[] | null {
  const [kind, keys] = reply.mark === ">" ? itemsOf(reply) : [];
  if (kind === undefined || show(kind) !== '$"invalidate"') return null;
  return keys!.mark === "_" ? ["all"] : itemsOf(keys!).map(show);
}

/** A reply that counts as equal to its counterpart in `redis` is written as that one. */
export function transcript(
  heard: readonly Heard[],
  expiredKey: string | null,
  redis: readonly Heard[] = [],
): string[] {
  const expired = show({ mark: "$", value: expiredKey });
  const counterparts = redis.filter(({ reply }) => reply.mark !== ">");
  const keys = new Set(heard.flatMap(({ reply }) => invalidated(reply) ?? []));
  keys.delete(expired);
  const lines = heard.flatMap(({ call, reply }) => {
    const line = show(reply);
    if (reply.mark !== ">") {
      const theirs = counterparts.shift()?.reply;
      return theirs !== undefined && isSame(call, theirs, reply) ? show(theirs) : line;
    }
    const isRemoval = [":expired", ":del"].some((event) => line.endsWith(`${event}" ${expired}]`));
    return isRemoval || invalidated(reply) !== null ? [] : line;
  });
  return [...lines, ...[...keys].sort().map((key) => `invalidate ${key}`)];
}
