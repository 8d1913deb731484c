/** DEBUG INDEX-CHECK. */
import { checkIndexes } from "../../search/index/index-check.ts";
import { attempt, Refusal } from "../../search/word-reader.ts";
import type { DebugSubcommand } from "../server/debug-subcommand.ts";

export const DEBUG_INDEX_CHECK: DebugSubcommand = {
  name: "INDEX-CHECK",
  words: 2,
  help: [
    "INDEX-CHECK",
    "    Compares the search indexes with a scan of the keys, and counts the keys compared.",
  ],
  locks: "all",
  run(_db, _args, reply, { server }) {
    const outcome = attempt(() => checkIndexes(server.services.indexes));
    if (outcome instanceof Refusal) reply.error(outcome.text);
    else reply.integer(outcome);
  },
};
