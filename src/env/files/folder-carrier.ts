/** Marks a snapshot that only carries a folder's data over a restart. */
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const CARRIER_FILE = "zerohop.carrier";

/** Tells the file from any later one of its name. Null if it is missing. */
function stampOf(path: string): string | null {
  const found = statSync(path, { throwIfNoEntry: false });
  return found === undefined ? null : `${found.size} ${found.mtimeMs}`;
}

export function markCarrier(folder: string, name: string): void {
  const stamp = stampOf(join(folder, name));
  if (stamp !== null) writeFileSync(join(folder, CARRIER_FILE), stamp);
}

export function isCarrier(folder: string, name: string): boolean {
  const mark = join(folder, CARRIER_FILE);
  return existsSync(mark) && readFileSync(mark, "utf8") === stampOf(join(folder, name));
}
