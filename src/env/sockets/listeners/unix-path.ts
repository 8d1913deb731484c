/**
 * Prepares the path of a Unix socket in the file system.
 *
 * Only a socket is ever removed, since a mistyped path may name a user's file. A socket that a
 * server listens on is never removed, since that server would become unreachable.
 */
import { lstatSync, statSync, unlinkSync } from "node:fs";
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import { isWindows } from "../../runtime.ts";

/** The socket's URL in the form that clients accept: an absolute path, with no host before it. */
export function unixUrl(path: string): string {
  return `unix://${pathToFileURL(path).pathname}`;
}

/**
 * Removes a socket that an earlier server left behind. Rejects if no socket can be created there.
 */
export async function makeWayForSocket(path: string): Promise<void> {
  if (isWindows) throw new Error("Node has no Unix sockets on Windows; use a port");
  // Check the folder first: Node would report a missing folder as "permission denied".
  statSync(dirname(path));
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found === undefined) return;
  if (!found.isSocket()) throw new Error("A file that is no socket is there");
  if (await isServed(path)) throw new Error("Address already in use");
  unlinkSync(path);
}

/**
 * Whether a server may be listening at the path: only a refused connection proves otherwise. Loads
 * `node:net` on demand, since most servers have no Unix socket.
 */
function isServed(path: string): Promise<boolean> {
  const { connect } = process.getBuiltinModule("node:net");
  return new Promise((resolve) => {
    const probe = connect({ path }, () => {
      probe.destroy();
      resolve(true);
    });
    probe.once("error", (error: NodeJS.ErrnoException) => resolve(error.code !== "ECONNREFUSED"));
  });
}
