/**
 * Answers a thread's clients while its script is overdue. The event loop is blocked, so the
 * script's budget check calls the responder, which reads the sockets itself. It has its own
 * buffers, since the thread's buffers hold the script's request and reply.
 *
 * It runs only commands that are allowed while busy and need no lock, SCRIPT KILL above all, and
 * answers -BUSY to the others. Requests that it cannot handle stay in the session's backlog for
 * later.
 */
import { Args } from "../../base/args.ts";
import { LOCKS_NONE, LOCKS_QUEUED } from "../../commands/core/command.ts";
import { FLAG_ALLOW_BUSY } from "../../commands/core/flags.ts";
import { endTransaction } from "../../commands/transactions/watch.ts";
import { splitInline } from "../../protocol/inline.ts";
import { Reply } from "../../protocol/reply.ts";
import { ODD, scan } from "../../protocol/scan.ts";
import { ABORTED, breakTransaction } from "../dispatch/admission.ts";
import { refusalFor } from "../dispatch/permissions.ts";
import { isHttp } from "../dispatch/resolve-command.ts";
import type { ClientSession } from "./client-session.ts";
import { discardsReplies } from "./reply-mode.ts";

/** The responder stops reading from a session whose backlog reaches this size. */
const READ_BYTES = 16384;
const LF = 10;
const STAR = 42;

export class BusyResponder {
  private readonly buffer: Uint8Array = new Uint8Array(READ_BYTES);
  private readonly args: Args = new Args();
  private readonly reply: Reply = new Reply();

  /** `busy` is the error for commands that must not run. */
  serve(session: ClientSession, busy: string): void {
    const { args, buffer, reply } = this;
    const { input, link } = session;
    const { backlog } = input;
    // Update the count of bytes sent to a replica: earlier writes are committed only once they
    // reach the replicas' sockets.
    if (session.isStream) link.takeReports?.();
    if (!isBetweenRequests(session)) return;
    if (session.server.clients.isKilled(session.row, session.id)) {
      free(session);
      return;
    }
    // Read before checking the output: reading also updates a relayed link's count of sent bytes.
    const read = backlog.length < READ_BYTES ? (link.readNow?.(buffer) ?? 0) : 0;
    backlog.keep(buffer, 0, Math.max(0, read));
    const { end, start } = backlog;
    if (session.outputBytes > 0) return;
    if (start === end) {
      if (read < 0) free(session);
      return;
    }
    const bytes = backlog.take();
    reply.proto = session.proto;
    let at = start;
    while (at < end && isBetweenRequests(session)) {
      const after = this.parse(bytes, at, end);
      if (after === ODD || (args.count > 0 && !this.answer(session, busy))) break;
      at = after;
    }
    backlog.putBack(bytes, at, end);
    if (reply.length > 0) link.write(reply.copy(), 0, reply.length);
    reply.discard();
    if (session.phase !== "closing") return;
    link.end();
    if (session.outputBytes === 0) free(session);
  }

  /** Sets `args`, and returns the index after the request, or ODD. */
  private parse(bytes: Uint8Array, start: number, end: number): number {
    const { args } = this;
    const isInline = bytes[start] !== STAR;
    const after = start + bytes.subarray(start, end).indexOf(LF) + 1;
    // Copy an inline request: splitting modifies it, and it may have to return to the backlog.
    args.buffer = isInline ? bytes.slice(start, after) : bytes;
    args.view = new DataView(args.buffer.buffer);
    if (!isInline) return scan(bytes, start, end, args);
    if (after === start || !splitInline(args.buffer, 0, after - start, args)) return ODD;
    return args.count > 0 && isHttp(args) ? ODD : after;
  }

  /** False if the request must wait for the end of the script. */
  private answer(session: ClientSession, busy: string): boolean {
    const { args, reply } = this;
    const command = session.server.commands.resolve(args, 0);
    const isSound = command?.takes(args.count) === true;
    const isAllowed =
      isSound && (command.flagBits & FLAG_ALLOW_BUSY) !== 0 && !turnsAway(session, command.name);
    const refusal =
      (isSound ? refusalFor(session, command, args) : null) ?? (isAllowed ? null : busy);
    if (refusal !== null) {
      const isExec = command?.locks === LOCKS_QUEUED;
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

/** The session's next request can be read and answered outside a turn. */
function isBetweenRequests(session: ClientSession): boolean {
  const { waitsFor } = session;
  return (
    (waitsFor === "nothing" || waitsFor === "lock" || waitsFor === "move") &&
    !session.isRunning &&
    session.progress === null &&
    session.phase === "open" &&
    !session.isMonitoring &&
    !discardsReplies(session.state.replies) &&
    !session.isStream &&
    session.input.isBetweenRequests
  );
}

/**
 * Whether to refuse HELLO because this node has lost its primary role. A cluster client keeps
 * reconnecting to a node for as long as its handshake succeeds there.
 */
function turnsAway({ server }: ClientSession, command: string): boolean {
  return command === "hello" && server.cluster !== null && server.replicationStatus.loss === "role";
}

/**
 * Destroys a disconnected client's session during the script, or health checks would use up
 * `maxclients`. A session that monitors, tracks, subscribes or watches stays until the script ends.
 */
function free(session: ClientSession): void {
  const { isMonitoring, subscriptions, tracking, transaction } = session;
  if (isMonitoring || tracking !== null || !subscriptions.isEmpty) return;
  if (transaction.watches.length === 0) session.destroy();
}
