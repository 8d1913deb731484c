/** For commands on values with links: see keyspace/indexes/linked-keys.ts. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import type { LinkedKeys } from "../../keyspace/indexes/linked-keys.ts";
import { H_HAS_LINKS } from "../../memory/layout.ts";
import type { Session } from "./session.ts";

/** Adds all links of the key in argument `i`. */
export function addLinks(db: Database, args: Args, i: number, into: LinkedKeys): void {
  const p = db.store.control[H_HAS_LINKS] === 0 ? 0 : db.findStored(args, i);
  into.origin = i;
  if (p !== 0) db.typeOf(p).links?.(db, p, into);
}

/** The `links` of a command that may follow any link of its first key. */
export function linksOfKey(db: Database, args: Args, into: LinkedKeys): void {
  addLinks(db, args, 1, into);
}

/**
 * Each scope of a quorum has its own writer and stream, so a link must stay within one. The keys of
 * a logged command were in one when it ran, whatever the scopes are now.
 */
export function areInOneScope(session: Session, a: Args, i: number, b: Args, j: number): boolean {
  const { groups } = session.server;
  if (groups === null || session.isApplying) return true;
  const scope = groups.groupOf(a.source(i), a.start[i]!, a.end[i]!);
  return scope === groups.groupOf(b.source(j), b.start[j]!, b.end[j]!);
}
