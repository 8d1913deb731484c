/** FT.CURSOR. */

import { attempt, Refusal } from "../../base/refuse.ts";
import { using, WorkingMemory } from "../../base/working-memory.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { Batch, CursorOptions } from "../../search/aggregation/cursors.ts";
import { numberOf, refuse, WordReader } from "../../search/word-reader.ts";
import { int, oneOf, opt, str, token } from "../core/grammar.ts";
import type { Session } from "../core/session.ts";
import type { SessionCommand } from "../core/spec.ts";
import { checkPermission, findIndex } from "./index-access.ts";
import { wordsOfRequest } from "./query-command.ts";
import { replyRows } from "./result-reply.ts";

const DEFAULT_ROWS = 1000;
const IDLE_MS_MAX = 300_000;

/** Reads what follows WITHCURSOR. */
export function readCursorOptions(reader: WordReader): CursorOptions {
  const options = { count: DEFAULT_ROWS, idleMs: IDLE_MS_MAX };
  for (;;) {
    if (reader.take("COUNT")) options.count = reader.integer("COUNT", 1);
    else if (!reader.take("MAXIDLE")) return options;
    else options.idleMs = Math.min(reader.integer("MAXIDLE", 1), IDLE_MS_MAX);
  }
}

export function replyBatch(reply: Reply, batch: Batch & { hasTimedOut?: boolean }): void {
  reply.array(2);
  replyRows(reply, batch);
  reply.integer(batch.id);
}

function run(session: Session, reader: WordReader, reply: Reply): void {
  const { cursors } = session.server.services.indexes;
  const verb = reader.keyword("FT.CURSOR");
  // The name only leads to the right node. A cursor knows its own index.
  findIndex(session, reader.text("the index"), "read");
  const id = numberOf(reader.text("the cursor"));
  if (!Number.isInteger(id)) refuse("Bad cursor ID");
  if (verb === "GC") {
    cursors.sweep(true);
    reply.integer(0);
    return;
  }
  if (verb !== "READ" && verb !== "DEL") refuse("Unknown subcommand");
  const batch = useCursor(session, verb, id, reader);
  if (batch === null) reply.ok();
  else replyBatch(reply, batch);
}

export function missingCursor(verb: string): string {
  return verb === "READ" ? "Cursor not found" : "Cursor does not exist";
}

/** READ, or DEL, which returns null. `reader` has the options. */
export function useCursor(
  caller: Pick<Session, "server" | "user">,
  verb: string,
  id: number,
  reader: WordReader,
): Batch | null {
  const { catalog, cursors, temporary } = caller.server.services.indexes;
  const missing = missingCursor(verb);
  const count = verb === "READ" && reader.take("COUNT") ? reader.integer("COUNT") || null : null;
  const { index: name } = cursors.describe(id) ?? refuse(missing);
  const index = name === null ? undefined : catalog.named(name);
  if (index !== undefined) {
    temporary.useLocally(index.definition);
    checkPermission(caller, "ft.cursor", index.definition, "read");
  }
  if (verb === "DEL" || index === undefined) cursors.delete(id);
  if (verb === "DEL") return null;
  if (index === undefined) refuse("The index was dropped while the cursor was idle");
  return cursors.read(id, count) ?? refuse(missing);
}

export const FT_CURSOR: SessionCommand = {
  name: "FT.CURSOR",
  since: "8.0.0",
  complexity: "O(N) for N rows.",
  summary: "Reads more rows of an aggregation, or deletes its cursor.",
  flags: ["readonly", "module", "slow_clock"],
  args: [
    oneOf("verb", token("READ"), token("DEL"), token("GC")),
    str("index"),
    int("cursor"),
    opt(token("COUNT", int("rows"))),
  ],
  locks: "none",
  run(session, args, reply) {
    const outcome = attempt(() =>
      using(new WorkingMemory(session.server.store.budget), () =>
        run(session, new WordReader(wordsOfRequest(args)), reply),
      ),
    );
    if (outcome instanceof Refusal) reply.error(outcome.text);
  },
};
