/**
 * Answers the clients of a thread whose script is past its time. The event loop stands still, so
 * the script's budget check comes here, and the responder reads the sockets itself. It has its own
 * buffers: those of the thread hold the script's request and reply.
 *
 * It runs only commands that are allowed while busy and need no lock, SCRIPT KILL above all, and
 * answers -BUSY to others. What it cannot handle stays in the session's backlog for later.
 */
import { Args } from "../../base/args.ts";
import { LOCKS_NONE } from "../../commands/command.ts";
import { FLAG_ALLOW_BUSY } from "../../commands/flags.ts";
import { endTransaction } from "../../commands/transactions/watch.ts";
import { Reply } from "../../protocol/reply.ts";
import { ODD, scan } from "../../protocol/scan.ts";
import { ABORTED, breakTransaction } from "../dispatch/admission.ts";
import { refusalFor } from "../dispatch/permissions.ts";
import type { ClientSession } from "./client-session.ts";

/** The responder reads no more from a session that has so much waiting. */
const READ_BYTES = 16384;

export class BusyResponder {
  private readonly buffer: Uint8Array = new Uint8Array(READ_BYTES);
  private readonly args: Args = new Args();
  private readonly reply: Reply = new Reply();

  /** `busy` is the error for commands that must not run. */
  serve(session: ClientSession, busy: string): void {
    const { args, buffer, reply } = this;
    const { input, link } = session;
    const { backlog } = input;
    if (!session.isBetweenRequests) return;
    // Before the look at the output: a relayed link learns by reading what it has sent.
    if (backlog.length < READ_BYTES)
      backlog.keep(buffer, 0, Math.max(0, link.readNow?.(buffer) ?? 0));
    const { length } = backlog;
    if (length === 0 || session.outputBytes > 0) return;
    args.buffer = backlog.take();
    args.view = new DataView(args.buffer.buffer);
    reply.proto = session.proto;
    let at = 0;
    while (session.isBetweenRequests) {
      const after = scan(args.buffer, at, length, args);
      if (after === ODD || !this.answer(session, busy)) break;
      at = after;
    }
    backlog.keep(args.buffer, at, length);
    if (reply.length > 0) link.write(reply.copy(), 0, reply.length);
    reply.discard();
    if (session.phase === "closing") link.end();
  }

  /** False if the request must wait for the end of the script. */
  private answer(session: ClientSession, busy: string): boolean {
    const { args, reply } = this;
    const command = session.server.commands.resolve(args, 0);
    const isSound = command?.takes(args.count) === true;
    const isAllowed = isSound && (command.flagBits & FLAG_ALLOW_BUSY) !== 0;
    const refusal =
      (isSound ? refusalFor(session, command, args) : null) ?? (isAllowed ? null : busy);
    if (refusal !== null) {
      const isExec = command?.name === "exec";
      reply.error(isExec ? ABORTED + refusal : refusal);
      if (isExec) endTransaction(session);
      else breakTransaction(session);
      return true;
    }
    const { locks, name } = command!;
    if (locks !== LOCKS_NONE || (session.transaction.isOpen && name !== "discard")) return false;
    command!.runSession(session, args, reply);
    return true;
  }
}
