/** The rooms above `server` that every thread has, wherever it runs. */
import { filePersistence } from "../journal/persistence.ts";
import { journalReplication } from "../replication/service.ts";
import { luaScripts } from "../script/script-room.ts";
import type { Rooms } from "../server/threads/thread-parts.ts";

export const ROOMS: Rooms = {
  makePersistence: filePersistence,
  makeReplication: journalReplication,
  makeScripts: luaScripts,
};
