/** Resolves a request's command, and checks its arity and whether it is protected. */

import type { Args } from "../../base/args.ts";
import { APPLICATION } from "../../commands/connection/client-names.ts";
import { type Command, LOCKS_CONTAINER } from "../../commands/core/command.ts";
import { FLAG_PROTECTED } from "../../commands/core/flags.ts";
import type { Session } from "../../commands/core/session.ts";
import { unknownCommand, unknownSubcommand, wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ThreadContext } from "../context.ts";
import type { CallCounts } from "./call-counts.ts";
import type { TargetCheck } from "./target-check.ts";

/** Longer than the name of any command. */
const NAME_BYTES_MAX = 64;

export type NamingHost = {
  /** Last command that was run or refused; -1 for an unknown one. */
  lastCommand: number;
  readonly counts: CallCounts;
  readonly targetCheck: TargetCheck | null;
};

export class Naming {
  private readonly context: ThreadContext;
  private readonly host: NamingHost;

  constructor(context: ThreadContext, host: NamingHost) {
    this.context = context;
    this.host = host;
  }

  /** Returns the command, or writes an error and returns null. */
  check(session: Session, named: Command | null, args: Args, reply: Reply): Command | null {
    const { commands } = this.context;
    // `rename-command` is for clients: the server's own process still has the declared names.
    let command = named ?? (session.user === APPLICATION ? this.declared(args) : null);
    if (command !== null && command.subcommands.size > 0 && args.count > 1) {
      const sub = commands.lookupSub(command, args.source(1), args.start[1]!, args.end[1]!);
      if (sub === null) {
        this.host.lastCommand = -1;
        const text = unknownSubcommand(args.text(0), args.head(1, 128));
        return this.refuse(null, reply, this.ofTarget(session, command, args) ?? text);
      }
      command = sub;
    }
    if (command === null) {
      this.host.lastCommand = -1;
      if (isHttp(args)) session.closeSilently();
      else this.refuse(null, reply, unknownCommand(args));
      return null;
    }
    this.host.lastCommand = command.id;
    if (!command.takes(args.count) || command.locks === LOCKS_CONTAINER) {
      const text = this.ofTarget(session, command, args) ?? wrongArity(command.name);
      return this.refuse(command, reply, text);
    }
    if (
      (command.flagBits & FLAG_PROTECTED) !== 0 &&
      !this.mayUseProtected(session, command, args)
    ) {
      const name = (command.container ?? command).name.toUpperCase();
      return this.refuse(
        command,
        reply,
        this.ofTarget(session, command, args) ??
          `ERR ${name} command not allowed. If the enable-${name.toLowerCase()}-command option is ` +
            `set to "local", you can run it from a local connection, otherwise you need to set this ` +
            "option in the configuration file, and then restart the server.",
      );
    }
    return command;
  }

  private declared(args: Args): Command | null {
    const command = this.context.commands.declared(args.head(0, NAME_BYTES_MAX).toLowerCase());
    return command?.container === null ? command : null;
  }

  /** The error if the `target` server lacks the command, or null. It overrides any other error. */
  private ofTarget(session: Session, command: Command, args: Args): string | null {
    return this.host.targetCheck?.ofName(session, command, args) ?? null;
  }

  private mayUseProtected(session: Session, command: Command, args: Args): boolean {
    // Allow DEBUG POPULATE from a log, since version 0.1.0 logs that command as it was sent.
    if (session.isApplying && args.is(0, "DEBUG") && args.is(1, "POPULATE")) return true;
    const allowed = this.context.config.text(command.traits.enabledBy);
    return allowed === "yes" || (allowed === "local" && session.isLocal);
  }

  private refuse(command: Command | null, reply: Reply, text: string): null {
    this.host.counts.refuseNested(command, reply, text);
    return null;
  }
}

/** Detects a browser that was pointed at this port. Redis closes it without a reply. */
export function isHttp(args: Args): boolean {
  return args.is(0, "POST") || args.is(0, "HOST:");
}
