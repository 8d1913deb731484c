/** Whether a change of one user ends a session. */
import type { User } from "../../acl/user.ts";
import { APPLICATION } from "../../commands/connection/client-names.ts";
import { CHANNEL, PATTERN, SHARD_CHANNEL } from "../../commands/core/hosts/pubsub.ts";
import type { SessionUser } from "../../commands/core/hosts/server.ts";
import type { Session } from "../../commands/core/session.ts";

/**
 * True if the session's user is gone, or if the user who made one of its subscriptions may no
 * longer have that. `user` is the user of this name from now on, if there is one.
 */
export function hasLostAccess(session: Session, name: string, user: User | null): boolean {
  const isMeant = (one: SessionUser): boolean => one.name === name && one !== APPLICATION;
  if (isMeant(session.user) && session.user !== user) return true;
  const { subscriptions } = session;
  for (const kind of [CHANNEL, PATTERN, SHARD_CHANNEL] as const) {
    for (const channel of subscriptions.names[kind]) {
      const subscriber = subscriptions.earlierUser(kind, channel) ?? session.user;
      if (isMeant(subscriber) && !user?.mayUseChannel(channel, kind === PATTERN)) return true;
    }
  }
  return false;
}
