/** The entry of a server thread. */
import { join } from "node:path";
import { loadCached } from "../env/code-cache.ts";

const engine = loadCached<typeof import("./engine.ts")>(join(import.meta.dirname, "engine.cjs"));
const { runThread, serverCommands, SUBSYSTEMS } = engine.exports;
runThread(serverCommands, SUBSYSTEMS, engine.save);
