/** The entry of a server thread. */
import { serverCommands } from "../commands/all.ts";
import { SUBSYSTEMS } from "../node/subsystems.ts";
import { runThread } from "../server/threads/worker.ts";

runThread(serverCommands, SUBSYSTEMS);
