/**
 * A member with scopes logs the messages of other members too, for its plain replicas. Its feeds
 * must not send those on, or they would circle. So they are logged in lower case, which makes no
 * difference to any replica.
 */
import type { Args } from "../../base/args.ts";

const LOWER_A = 97;

export function loggedName(isSharded: boolean, isFromMember: boolean): string {
  if (isSharded) return isFromMember ? "spublish" : "SPUBLISH";
  return isFromMember ? "publish" : "PUBLISH";
}

/** For a PUBLISH or SPUBLISH of this server's log: it came from another member. */
export function isRelayed(args: Args): boolean {
  return args.source(0)[args.start[0]!]! >= LOWER_A;
}
