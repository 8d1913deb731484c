/** What the doors of the package share: the store and the server's threads, in one bundle. */

import { serverCommands } from "../commands/all.ts";
import { openReplicaStore } from "../embed/node/open-replica.ts";
import { openStore } from "../embed/open.ts";
import type { FolderServer, FolderServerOptions } from "../folder/types.ts";
import { SUBSYSTEMS } from "../node/subsystems.ts";
import { runThread } from "../server/threads/worker.ts";
import { startCluster } from "../testing/cluster.ts";
import { runLocalCluster } from "../testing/cluster-command.ts";
import { endIdleServers, startGlobalServer, startReserved } from "../testing/global-server.ts";
import { projectDirectives } from "../testing/project-directives.ts";
import { memoryServer } from "../testing/redirect/memory-server.ts";
import { startServer } from "../testing/server.ts";
import { WarmUp } from "../warm-up/warm-up.ts";

/** For the kit. It loads its bundle at the first call, so a server's threads never do. */
async function ensureFolderServer(options: FolderServerOptions): Promise<FolderServer> {
  return (await import("./folder.ts")).ensureFolderServer(options);
}

export {
  endIdleServers,
  ensureFolderServer,
  memoryServer,
  openReplicaStore,
  openStore,
  projectDirectives,
  runLocalCluster,
  runThread,
  SUBSYSTEMS,
  serverCommands,
  startCluster,
  startGlobalServer,
  startReserved,
  startServer,
  WarmUp,
};
