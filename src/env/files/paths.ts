/** Paths as applications write them, for the layers that do not see Node's modules. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";

export function absolutePath(...parts: string[]): string {
  return resolve(...parts);
}

export function exists(...parts: string[]): boolean {
  return existsSync(resolve(...parts));
}
