/** The subsystems above `server` that every thread has, wherever it runs. */
import { restServer } from "../http/rest-server.ts";
import { filePersistence } from "../journal/persistence.ts";
import { snapshotWalker } from "../journal/snapshot/snapshot-walker.ts";
import { journalReplication } from "../replication/service.ts";
import { luaScripts } from "../script/lua-engine.ts";
import type { WorkerSubsystems } from "../server/threads/worker.ts";

export const SUBSYSTEMS: WorkerSubsystems = {
  makeHttp: restServer,
  makePersistence: filePersistence,
  makeReplication: journalReplication,
  makeScripts: luaScripts,
  makeStoreReader: snapshotWalker,
};
