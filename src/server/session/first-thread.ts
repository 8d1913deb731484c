/**
 * Brings a session to the first thread, which alone runs the libraries that keep state. The session
 * has parked its request, which travels with the rest of its input. If the move fails, the request
 * is tried again, and asks again.
 */
import type { Whereabouts } from "../../commands/core/session.ts";
import { requestBytes } from "../../protocol/request.ts";
import type { ClientSession } from "./client-session.ts";
import { mayMove, type SessionMoves, type SessionPipe } from "./moves.ts";

type Host = { readonly sessionPipe?: SessionPipe; soon(run: () => void): void };

/** A move carries only input that is not parsed yet. */
function unparse(session: ClientSession): void {
  const { input } = session;
  const { backlog, parser } = input;
  const { args } = parser;
  const word = (_: unknown, i: number): Uint8Array =>
    args.source(i).subarray(args.start[i], args.end[i]);
  const request = requestBytes(Array.from({ length: args.count }, word));
  const { end, start } = backlog;
  const rest = backlog.take();
  backlog.keep(request, 0, request.length);
  backlog.keep(rest, start, end);
  input.hasRequest = false;
  parser.finish();
  session.parsedRequestDone();
}

export function moveToFirstThread(
  session: ClientSession,
  moves: SessionMoves,
  host: Host,
): Whereabouts {
  const { server } = session;
  // A store's handles have no pipes, and a shard owner stands for a node with a state of its own.
  if (server.threads === 1 || session.ownerPort >= 0 || !("sessionPipe" in host)) return "settled";
  if (server.thread === 0) {
    server.clients.moves.pin(session.row);
    return "settled";
  }
  if (!mayMove(session, true)) return "tied";
  host.soon(() => {
    if (session.waitsFor !== "lock" || session.isClosing) return;
    if (session.input.hasRequest) unparse(session);
    session.waits.set("nothing");
    if (!moves.offer(session, 0, host.sessionPipe!, true)) session.waits.set("lock");
  });
  return "moving";
}
