/**
 * The socket behind a folder's lock, which has an entry in the folder:
 *
 *   <what>.lock.<process id>.<12 random hex digits>
 *
 * The entry is a Unix socket. On Windows it is an empty file, which names a pipe. Names are never
 * used twice, so any process may remove the entry of a socket that refuses connections.
 */
import {
  chmodSync,
  lstatSync,
  readdirSync,
  realpathSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import type { Server, Socket } from "node:net";
import { join, relative, resolve } from "node:path";
import { randomHex } from "../entropy.ts";
import { isMac, isWindows, UNIX_PATH_BYTES_MAX } from "../runtime.ts";
import { giveToOwner } from "./folder-owner.ts";

const NAME = /^(.+)\.lock\.(\d+)\.[0-9a-f]{12}$/;
/** `ps` counts whole seconds, and takes a moment itself. */
const AGE_ERROR_MS = 2000;

/** What a socket says first. Earlier releases expect these lines too. */
export const LOOKING = "looking";
export const HOLDING = "holding";

/** The locks of one node begin with the same digits of its `runId`, which is in hex. */
export function newLockName(what: string, runId: string = randomHex(3)): string {
  return `${what}.lock.${process.pid}.${runId.slice(0, 6)}${randomHex(3)}`;
}

/** Whether two entries of one lock belong to the same node. */
export function isSameHolder(name: string, other: string): boolean {
  return name.slice(0, -6) === other.slice(0, -6);
}

export function processIdOf(name: string): string {
  return NAME.exec(name)![2]!;
}

/** The entries for one lock, sorted. Their processes may have ended. */
export function lockNames(folder: string, what: string): string[] {
  // A lock may be named after a file, and these systems ignore the case of file names.
  const fold = (text = ""): string => (isWindows || isMac ? text.toLowerCase() : text);
  const names = readdirSync(folder).filter((name) => fold(NAME.exec(name)?.[1]) === fold(what));
  return names.filter((name) => hasEntry(folder, name)).sort();
}

/** The entries of other locks in the folder that the processes of `names` have made. */
export function otherLockNames(folder: string, names: readonly string[]): string[] {
  const processes = new Set(names.map(processIdOf));
  return readdirSync(folder)
    .filter((name) => NAME.test(name) && processes.has(processIdOf(name)))
    .filter((name) => !names.includes(name) && hasEntry(folder, name));
}

/** True also if the system cannot tell, since a lock must not be passed by mistake. */
export function hasEntry(folder: string, name: string): boolean {
  try {
    const found = lstatSync(join(folder, name));
    return isWindows ? found.isFile() && found.size === 0 : found.isSocket();
  } catch (error) {
    return !["ENOENT", "ENOTDIR"].includes((error as { code: string }).code);
  }
}

/** Call this once the socket listens. */
export function addEntry(folder: string, name: string): void {
  if (isWindows) writeFileSync(join(folder, name), "", { flag: "wx" });
  // Only an account that may connect to a socket can tell that its process has ended.
  else giveToOwner(folder, name);
}

/**
 * For a socket that serves no requests. Connecting needs write permission, so this lets the
 * accounts that may read the process's files find out whether it has ended.
 */
export function openToReaders(folder: string, name: string): void {
  try {
    const { mode } = lstatSync(join(folder, name));
    chmodSync(join(folder, name), mode | ((mode & 0o044) >> 1));
  } catch {
    // The file system has no permissions for sockets.
  }
}

export function removeEntry(folder: string, name: string): void {
  try {
    unlinkSync(join(folder, name));
  } catch {
    // An entry without a listener locks nothing.
  }
}

/**
 * A folder that Docker shares with a Mac can keep listing a socket of an ended machine, while every
 * use of its path fails with this code.
 */
export const UNUSABLE = "ENOTSUP";

function isUnusable(folder: string, name: string): boolean {
  try {
    lstatSync(join(folder, name));
    return false;
  } catch (error) {
    return (error as { code: string }).code === UNUSABLE;
  }
}

/** The paths of the other entries that could be neither reached nor removed. */
export function unusableEntries(folder: string, what: string, own: string): string[] {
  const names = lockNames(folder, what).filter((name) => name !== own && isUnusable(folder, name));
  return names.map((name) => join(folder, name));
}

/** What to tell the user about an entry that counts as held only because of an error. */
export function unreachable(folder: string, name: string, code: string): string {
  const advice = "If its process has ended, delete that file.";
  return `The lock ${join(folder, name)} cannot be checked (${code}). ${advice}`;
}

/** Whether this error of a connection proves that nobody listens. */
export function isGone(folder: string, name: string, code: string | undefined): boolean {
  if ((code === UNUSABLE || code === "ECONNREFUSED") && isUnusable(folder, name)) return true;
  // A pipe that is being closed can give any error, but its entry is removed first.
  if (code !== "ECONNREFUSED")
    return code === "ENOENT" || (code !== undefined && !hasEntry(folder, name));
  // macOS also refuses connections to a blocked process once 128 of them wait.
  return !isMac || !isCreatorAlive(folder, name);
}

/** A process that began after the entry was made only has the same id. */
function isCreatorAlive(folder: string, name: string): boolean {
  const { spawnSync } = process.getBuiltinModule("node:child_process");
  const words = ["-o", "stat=", "-o", "etime=", "-p", processIdOf(name)];
  const row = spawnSync("/bin/ps", words, { encoding: "latin1" }).stdout ?? "";
  // Z and E mark a process that has ended or is ending. Its age is [[days-]hours:]minutes:seconds.
  const age = /^ *[^ZE\s]+ +(?:(?:(\d+)-)?(\d+):)?(\d+):(\d+)/.exec(row);
  const entry = lstatSync(join(folder, name), { throwIfNoEntry: false });
  if (age === null || entry === undefined) return false;
  const [, days = 0, hours = 0, minutes = 0, seconds = 0] = age.map((part) => Number(part ?? 0));
  const ageMs = 1000 * (((days * 24 + hours) * 60 + minutes) * 60 + seconds);
  return Date.now() - ageMs - AGE_ERROR_MS <= entry.mtimeMs;
}

export type SocketAddress = {
  readonly path: string;
  /** Call this once the socket is bound or connected. */
  release(): void;
};

/** The path of a Unix socket has about a hundred bytes, so a deep folder needs a shortcut. */
export function socketAddress(folder: string, name: string): SocketAddress {
  const plain = (path: string): SocketAddress => ({ path, release() {} });
  const fits = (path: string): boolean => Buffer.byteLength(path) <= UNIX_PATH_BYTES_MAX;
  if (isWindows) return plain(`\\\\.\\pipe\\zerohop.${name}`);
  const absolute = resolve(folder, name);
  if (fits(absolute)) return plain(absolute);
  const real = realpathSync(folder);
  const nearby = `./${relative(process.cwd(), join(real, name))}`;
  if (fits(nearby)) return plain(nearby);
  const link = `zerohop.${randomHex(6)}`;
  symlinkSync(real, join("/tmp", link));
  return { path: join("/tmp", link, name), release: () => removeEntry("/tmp", link) };
}

/** A server that keeps no process alive. `close` removes its entry. */
export function lockServer(
  folder: string,
  name: string,
  accepted: (peer: Socket) => void,
): { server: Server; close(): void } {
  const server = process.getBuiltinModule("node:net").createServer((peer) => {
    // The peer may be gone already.
    accepted(peer.on("error", () => undefined).unref());
  });
  // If a connection finds no descriptor, its process takes the lock for held.
  server.on("error", () => undefined).unref();
  const close = (): void => {
    removeEntry(folder, name);
    server.close();
  };
  return { server, close };
}
