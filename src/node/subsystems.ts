/** The subsystems above `server` that every thread has, wherever it runs. */
import { filePersistence } from "../journal/persistence.ts";
import { snapshotWalker } from "../journal/snapshot-walker.ts";
import { journalReplication } from "../replication/service.ts";
import { luaScripts } from "../script/lua-engine.ts";
import type { Subsystems } from "../server/threads/thread-parts.ts";

export const SUBSYSTEMS: Subsystems = {
  makePersistence: filePersistence,
  makeReplication: journalReplication,
  makeScripts: luaScripts,
  makeStoreReader: snapshotWalker,
};
