/** What a configuration keeps on disk. */
import type { Change, Config } from "./config.ts";

export type KeptFile = "snapshot" | "log";

/** Whether a change decides which files the node writes. */
export function concernsFiles({ name }: Change): boolean {
  return name === "dir" || name === "dbfilename" || name === "save" || name === "appendonly";
}

/** Whether snapshots are saved at save points and at a clean stop. */
export function savesSnapshots(config: Config): boolean {
  return config.text("save") !== "" && config.text("dbfilename") !== "";
}

/** Whether the node's ID is kept in `dir`. */
export function keepsIdentity(config: Config): boolean {
  return config.owners > 0 || config.text("quorum-peers") !== "";
}
