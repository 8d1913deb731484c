/** Only the first thread runs a library that keeps state. */
import type { Session } from "../../commands/core/session.ts";
import { DONE, type Outcome, PARKED } from "./outcome.ts";

/** Null if the session may call such a library here. Otherwise it moves, or else is closed. */
export function awayFromLibrary(session: Session): Outcome | null {
  const place = session.isNested ? "settled" : (session.moveToFirstThread?.() ?? "settled");
  if (place !== "tied") return place === "moving" ? PARKED : null;
  const why = "it calls a library that keeps state, and cannot move to that library's thread";
  session.server.log("notice", `Closing the client ${session.id}: ${why}`);
  session.closeAfterReply();
  return DONE;
}
