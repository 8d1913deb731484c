/**
 * The names of all commands, for the main thread, which runs none of them.
 *
 * The build replaces this module with the list itself. Loading the code of every command would be a
 * third of the main thread's startup cost.
 */
import { serverCommands } from "./all.ts";

/** By the command's id: "get", "client|list". */
export const COMMAND_NAMES: readonly string[] = serverCommands().list.map(({ name }) => name);
