/** How a session ends. Only these functions change its `phase`. */
import { assert } from "../../base/assert.ts";
import type { Session } from "../../commands/core/session.ts";
import { endTransaction } from "../../commands/transactions/watch.ts";
import type { Link } from "../../env/env.ts";
import { statIndex } from "../../observe/counters.ts";
import { FAREWELL, LIBRARY_NAME } from "../../protocol/farewell.ts";
import type { ThreadContext } from "../context.ts";
import type { SessionRow } from "./client-row.ts";
import type { SessionInput } from "./input.ts";
import type { SessionOutput } from "./output.ts";
import { comesAfter, type Phase, type WaitsFor } from "./phase.ts";
import type { SessionHost } from "./session-host.ts";
import type { StreamEvents } from "./stream-client.ts";

const EVICTED = statIndex("evicted_clients");

export type EndingSession = Session & {
  phase: Phase;
  readonly server: ThreadContext;
  readonly host: SessionHost<EndingSession>;
  readonly link: Link;
  readonly input: SessionInput;
  readonly output: SessionOutput;
  readonly shown: SessionRow;
  readonly waits: {
    readonly reason: WaitsFor;
    leavePostponed(): void;
    leaveBlock(): void;
    cancelUnrun(): boolean;
  };
  readonly streamEvents: StreamEvents | null;
  readonly isRunning: boolean;
  readonly isMuted: boolean;
  readonly isClosing: boolean;
  readonly isHeldUp: boolean;
  readonly hasWork: boolean;
  resume(): void;
};

function advance(session: EndingSession, to: Phase): void {
  assert(comesAfter(to, session.phase), "a session went back in its life");
  session.phase = to;
}

/** The server ends the session between two requests, or at one that waits. */
function dismiss(session: EndingSession): void {
  advance(session, "closing");
  if (session.libName !== LIBRARY_NAME || session.proto !== 3) return;
  if (!session.waits.cancelUnrun()) return;
  if (session.isRunning) session.server.reply.raw(FAREWELL);
  else session.output.sendLast(FAREWELL);
}

/** Ends the session if this was its last turn. */
export function turnDone(session: EndingSession): void {
  if (session.phase === "linkGone") {
    if (session.isBlocked || !session.hasWork) finish(session);
    return;
  }
  if (session.phase === "peerEnded" || session.phase === "leaving") {
    if (session.isBlocked) giveUp(session);
    else if (!session.hasWork && session.phase === "leaving") dismiss(session);
    else if (!session.hasWork) advance(session, "closing");
  }
  if (session.phase === "closing") session.output.end();
  else if (session.phase !== "closed" && session.output.countedBytes > 0)
    session.shown.publishUse();
}

/** Abandons the requests that have not run yet. */
export function giveUp(session: EndingSession): void {
  if (session.phase === "leaving") {
    dismiss(session);
  } else if (session.phase === "peerEnded" && session.output.isHolding) {
    // Do not close yet: the client may still read the replies that wait for the journal.
    leaveWaits(session);
    advance(session, "closing");
  } else {
    closeNow(session);
  }
}

function leaveWaits({ ownerPort, server, waits }: EndingSession): void {
  server.countFor(ownerPort);
  waits.leavePostponed();
  waits.leaveBlock();
}

/** The client sends nothing more. */
export function peerEnded(session: EndingSession): void {
  if (session.phase !== "open") return;
  session.shown.logVerbose((client) => `Client closed connection ${client}`);
  advance(session, "peerEnded");
  if (session.isHeldUp) giveUp(session);
  if (!session.isRunning) turnDone(session);
}

export function linkClosed(session: EndingSession): void {
  const { phase, shown, waits } = session;
  if (phase === "linkGone" || phase === "closed") return;
  session.output.isPaused = false;
  if (phase === "open") shown.logVerbose((client) => `Client lost its connection ${client}`);
  if (phase === "closing" || session.isHeldUp || !session.hasWork) {
    finish(session);
    return;
  }
  advance(session, "linkGone");
  if (waits.reason === "nothing") session.resume();
}

/**
 * Closes the session after answering the requests received so far. A blocked or paused session
 * drops them instead.
 */
export function closeAfterRequests(session: EndingSession): void {
  if (session.phase === "open" || session.phase === "peerEnded") {
    if (session.isHeldUp) dismiss(session);
    else advance(session, "leaving");
  }
  if (!session.isRunning) turnDone(session);
}

export function closeAtUnrunRequest(session: EndingSession): void {
  if (session.phase === "linkGone") finish(session);
  else if (!session.isClosing) dismiss(session);
  turnDone(session);
}

/** Runs nothing more, and closes the link once the replies so far are sent. */
export function closeAfterReplies(session: EndingSession): void {
  if (session.phase === "linkGone") closeNow(session);
  else if (!session.isClosing) advance(session, "closing");
}

export function closeNow(session: EndingSession): void {
  if (session.phase === "closed") return;
  finish(session);
  session.link.destroy();
}

/** Closes a session that was killed, or evicted to free client memory. */
export function closeKilled(session: EndingSession): void {
  const { server } = session;
  if (session.phase === "closed") return;
  if (server.clients.isEvicted(session.row)) {
    server.countFor(session.ownerPort);
    server.stats.add(EVICTED, 1);
    server.log("notice", `Evicting client: ${session.shown.describe()}`);
  }
  closeNow(session);
}

/** Another thread has taken the client and its row. */
export function movedAway(session: EndingSession): void {
  advance(session, "closed");
  session.input.release();
  session.link.destroy();
}

/** Releases the session's resources. */
function finish(session: EndingSession): void {
  const { host, server } = session;
  assert(server.clients.isOn(server.thread, session), "a moving session ends");
  advance(session, "closed");
  session.input.release();
  leaveWaits(session);
  if (session.isMonitoring) host.monitors.leave(session);
  endTransaction(session);
  server.services.channels.leave(session);
  server.services.tracking.end(session);
  session.shown.countAmongAll(-1);
  host.closed(session);
  session.streamEvents?.closed();
}
