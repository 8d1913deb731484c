import { readFileSync } from "node:fs";

/**
 * Reads a file of /proc or /sys. Null where there is none, or no descriptor is left. On Windows
 * such a path would name a file that any user can create.
 */
export function readKernelFile(path: string): string | null {
  if (process.platform !== "linux") return null;
  try {
    return readFileSync(path, "utf8");
  } catch {
    return null;
  }
}
