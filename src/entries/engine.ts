/** What the doors of the package share: the store and the server's threads, in one bundle. */

import { StoreBroken, StoreError } from "../api/errors.ts";
import { serverCommands } from "../commands/all.ts";
import { openReplicaStore } from "../embed/node/open-replica.ts";
import { openStore } from "../embed/open.ts";
import { ensureFolderServer } from "../folder/ensure-server.ts";
import { SUBSYSTEMS } from "../node/subsystems.ts";
import { runThread } from "../server/threads/worker.ts";
import { startCluster } from "../testing/cluster.ts";
import { runLocalCluster } from "../testing/cluster-command.ts";
import { endIdleServers, startGlobalServer, startReserved } from "../testing/global-server.ts";
import { memoryServer } from "../testing/redirect/memory-server.ts";
import { startServer } from "../testing/server.ts";

export {
  endIdleServers,
  ensureFolderServer,
  memoryServer,
  openReplicaStore,
  openStore,
  runLocalCluster,
  runThread,
  StoreBroken,
  StoreError,
  SUBSYSTEMS,
  serverCommands,
  startCluster,
  startGlobalServer,
  startReserved,
  startServer,
};
