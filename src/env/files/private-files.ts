/** Keeps files from the other users of a machine. */
import { chmodSync, lstatSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isWindows } from "../runtime.ts";

export const IGNORE_FILE = ".gitignore";

/** The system, the administrators and the owner. */
const TRUSTED_SIDS = ["S-1-5-18", "S-1-5-32-544", "S-1-3-4"];

/** Creates a folder that git ignores and only its owner may enter, unless it exists. */
export function makePrivateFolder(path: string): void {
  mkdirSync(dirname(path), { recursive: true });
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    if ((error as { code?: string }).code === "EEXIST") return;
    throw error;
  }
  writeFileSync(join(path, IGNORE_FILE), "*\n", { mode: 0o600 });
}

/**
 * Protects the entries `names` of a folder, and whatever this process creates there from now on.
 * Windows has no umask, so there the folder's own access list changes if `isNew`.
 */
export function protectFiles(folder: string, names: readonly string[], isNew: boolean): void {
  if (isWindows) {
    if (isNew) restrictAccessList(folder);
    return;
  }
  process.umask(0o077);
  for (const name of names) restrictMode(join(folder, name));
}

function restrictMode(path: string): void {
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found === undefined || found.isSymbolicLink()) return;
  try {
    if ((found.mode & 0o077) !== 0) chmodSync(path, found.mode & 0o700);
  } catch {
    // The file is another user's, or its file system has no modes.
  }
  if (found.isDirectory()) for (const name of readdirSync(path)) restrictMode(join(path, name));
}

/** Has no effect on a file system without access lists, such as FAT. */
function restrictAccessList(folder: string): void {
  const program = join(process.env["SystemRoot"] ?? "C:\\Windows", "System32", "icacls.exe");
  const grants = TRUSTED_SIDS.flatMap((sid) => ["/grant:r", `*${sid}:(OI)(CI)F`]);
  process
    .getBuiltinModule("node:child_process")
    .spawnSync(program, [folder, "/inheritance:r", ...grants], {
      stdio: "ignore",
      windowsHide: true,
    });
}
