/** Commands on the dataset's files: SAVE, BGSAVE, BGREWRITEAOF, LASTSAVE. */

import type { Args } from "../../base/args.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { hasToken, valkeyOnly } from "../core/availability.ts";
import { opt, since, token } from "../core/grammar.ts";
import type { Server, Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

const IN_PROGRESS = "ERR Background save already in progress";
const STARTED = "Background saving started";

/** Cluster clients ask every shard owner for a file, and the first request begins the only one. */
function sharesFiles({ ownerPort, server }: Session): boolean {
  return ownerPort >= 0 && server.topology!.nodes.length > 1;
}

export const SAVE: CommandSpec = {
  name: "SAVE",
  since: "1.0.0",
  complexity: "O(N) for N keys.",
  summary: "Writes a snapshot and replies when it is on disk.",
  flags: ["admin", "noscript", "no_async_loading", "no_multi"],
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    const { files, services } = session.server;
    const isSaving = files.get("saving_since") !== 0;
    if (isSaving && !sharesFiles(session)) {
      reply.error(IN_PROGRESS);
      return;
    }
    const answer = session.hold();
    services.persistence[isSaving ? "saveNext" : "save"]((error) =>
      answer((late) => {
        if (error === null) late.ok();
        else late.error("ERR");
      }),
    );
  },
};

function cancelSave({ files }: Server, reply: Reply): void {
  if (files.get("saving_since") === 0) {
    reply.error("ERR Background saving is currently not in progress or scheduled");
    return;
  }
  files.set("save_cancels", files.get("save_cancels") + 1);
  reply.simple("Background saving cancelled");
}

export const BGSAVE: CommandSpec = {
  name: "BGSAVE",
  since: "1.0.0",
  forms: [{ ...valkeyOnly("8.1"), isUsed: (args) => hasToken(args, 1, 1, ["CANCEL"]) }],
  complexity: "O(1)",
  summary: "Starts to write a snapshot in the background.",
  flags: ["admin", "noscript", "no_async_loading"],
  args: [opt(since("3.2.2", token("SCHEDULE")))],
  history: [["3.2.2", "Takes `SCHEDULE`."]],
  differs: "Takes `CANCEL`, as Valkey does, which ends the snapshot under way.",
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const { server } = session;
    if (args.count === 2 && args.is(1, "CANCEL")) {
      cancelSave(server, reply);
    } else if (args.count > 2 || (args.count === 2 && !args.is(1, "SCHEDULE"))) {
      reply.error(SYNTAX_ERROR);
    } else if (server.files.get("saving_since") !== 0 && sharesFiles(session)) {
      server.services.persistence.saveNext(() => {});
      reply.simple(STARTED);
    } else if (server.files.get("saving_since") !== 0) {
      reply.error(IN_PROGRESS);
    } else if (session.isNested || session.isApplying) {
      server.services.persistence.save(() => {});
      reply.simple(STARTED);
    } else {
      // No write that follows the reply may get into the snapshot.
      const answer = session.hold();
      server.services.persistence.startSave(() => answer((late) => late.simple(STARTED)));
    }
  },
};

export const BGREWRITEAOF: CommandSpec = {
  name: "BGREWRITEAOF",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Starts to compact the append-only file in the background.",
  flags: ["admin", "noscript", "no_async_loading"],
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    const { files, services } = session.server;
    const isRunning = files.get("rewriting_since") !== 0;
    if (isRunning && !sharesFiles(session)) {
      reply.error("ERR Background append only file rewriting already in progress");
      return;
    }
    if (!isRunning) services.persistence.rewriteLog();
    const isWaiting = !isRunning && files.get("saving_since") !== 0;
    reply.simple(`Background append only file rewriting ${isWaiting ? "scheduled" : "started"}`);
  },
};

export const LASTSAVE: CommandSpec = {
  name: "LASTSAVE",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Tells when the last snapshot was saved, as a Unix time.",
  flags: ["loading", "stale", "fast"],
  categories: ["admin", "dangerous"],
  tips: ["nondeterministic_output"],
  locks: "none",
  run({ server }: Session, _args: Args, reply: Reply): void {
    reply.integer(server.files.get("saved_at"));
  },
};
