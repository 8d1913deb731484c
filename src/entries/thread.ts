/** The entry of a server thread. */
import { serverCommands } from "../commands/all.ts";
import { ROOMS } from "../node/rooms.ts";
import { runThread } from "../server/threads/worker.ts";

runThread(serverCommands, ROOMS);
