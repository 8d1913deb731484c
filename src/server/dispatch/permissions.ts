/** Decides whether a session's user may send a request, and records refusals for ACL LOG. */
import type { User } from "../../acl/user.ts";
import type { Users } from "../../acl/users.ts";
import { commandRefused } from "../../acl/users.ts";
import type { Args } from "../../base/args.ts";
import { clientLine } from "../../commands/connection/client-line.ts";
import type { Command } from "../../commands/core/command.ts";
import { FLAG_NO_AUTH } from "../../commands/core/flags.ts";
import type { Session } from "../../commands/core/session.ts";
import { statIndex } from "../../observe/counters.ts";
import type { ThreadContext } from "../context.ts";

const NOAUTH = "NOAUTH Authentication required.";

/** True if a session must log in before anything else. */
export function mustLogIn({
  isAuthenticated,
  server,
}: Pick<Session, "isAuthenticated" | "server">): boolean {
  return !isAuthenticated && !server.services.users.initial.isOpen;
}

/** The error for a request that the user may not send, or null. */
export function refusalFor(session: Session, command: Command, args: Args): string | null {
  if (mustLogIn(session) && (command.flagBits & FLAG_NO_AUTH) === 0) return NOAUTH;
  const text = denialOf(session, command, args, session.transaction.isOpen ? "multi" : "toplevel");
  return text === null ? null : `NOPERM ${text}`;
}

/** Like `refusalFor`, for a command that was allowed when it was queued. */
export function refusalInExec(session: Session, command: Command, args: Args): string | null {
  const text = denialOf(session, command, args, "multi");
  if (text === null) return null;
  const what = text.endsWith("key")
    ? "touch the specified keys"
    : text.endsWith("channel")
      ? "access one of the channels used as arguments"
      : "execute the command or subcommand";
  return (
    "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC " +
    `call. This command is no longer allowed for the following reason: no permission to ${what}`
  );
}

/** Like `refusalFor`, for a command that a script calls. */
export function refusalInScript(session: Session, command: Command, args: Args): string | null {
  const text = denialOf(session, command, args, "lua");
  return text === null ? null : `ERR ACL failure in script: ${text}`;
}

function denialOf(session: Session, command: Command, args: Args, where: string): string | null {
  const { server, user } = session;
  if (user.isFree) return null;
  // Publish the client's current command, which ACL LOG shows if it or a nested call is denied.
  if (!session.isNested) server.clients.setLast(session.row, server.store.clock.unixMs, command.id);
  const users = server.services.users as Users;
  const denial = users.deny(user as User, command, args);
  if (denial === null) return null;
  const { kind, object } = denial;
  server.stats.add(statIndex(`acl_denied_${kind}`), 1);
  logRefusal(server as ThreadContext, session, kind, object, user.name, where);
  return kind === "command"
    ? commandRefused(user.name, object)
    : `No permissions to access a ${kind}`;
}

export function logRefusal(
  context: ThreadContext,
  session: Session,
  reason: string,
  object: string,
  name: string = session.user.name,
  where: string = session.isNested ? "multi" : "toplevel",
): void {
  const client = context.clients.read(session.row);
  const entry = {
    unixSeconds: context.store.clock.unixMs / 1000,
    usec: 0,
    words: [reason, where, object, name],
    address: client === null ? "" : clientLine(context, client),
    clientName: "",
  };
  context.aclLog.add(entry, Number(context.config.text("acllog-max-len")));
}
