/** What a configuration keeps on disk. */
import type { Config } from "./config.ts";

/** Whether snapshots are saved at save points and at a clean stop. */
export function savesSnapshots(config: Config): boolean {
  return config.text("save") !== "" && config.text("dbfilename") !== "";
}
