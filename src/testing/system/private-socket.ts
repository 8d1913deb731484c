/** A local socket that only this user of the system can reach: a unix socket, or a named pipe. */
import { lstatSync, mkdtempSync, rmSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { isWindows } from "../../env/runtime.ts";

/**
 * The longest usable temporary folder path. It leaves room for our suffix within the strictest
 * limit on socket paths, which is that of macOS.
 */
const FOLDER_BYTES_MAX = 80;

export type PrivatePath = { readonly path: string; remove(): void };

/**
 * On Windows, other users cannot write to the pipe. Elsewhere, only the owner can enter the
 * socket's folder.
 */
export function makePrivatePath(): PrivatePath {
  if (isWindows) return { path: `\\\\.\\pipe\\zerohop-${crypto.randomUUID()}`, remove: () => {} };
  const usual = resolve(process.getBuiltinModule("node:os").tmpdir());
  const parent = Buffer.byteLength(usual) <= FOLDER_BYTES_MAX ? usual : "/tmp";
  const folder = mkdtempSync(join(parent, "zerohop-"));
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  return { path: join(folder, "socket"), remove };
}

/**
 * Whether the socket's folder still exists and belongs to this user. Another user could recreate a
 * removed folder under the same name.
 */
export function isOwnPath(path: string): boolean {
  if (isWindows) return true;
  try {
    return lstatSync(dirname(path)).uid === process.geteuid!();
  } catch {
    return false;
  }
}
