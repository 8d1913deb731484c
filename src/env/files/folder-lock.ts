/**
 * A folder that one process has to itself for as long as it lives. Node has no flock, so the lock
 * is a socket that the process listens on (`lock-socket.ts`): it ends with the process however that
 * ends, and a later process with the same id cannot be taken for its holder.
 *
 * A process that wants the lock listens first, and then looks at the others. Of two that look at
 * the same moment each sees the other, and the one with the lesser name goes on. A socket tells
 * each peer whether its process holds the lock or is still looking.
 *
 * It holds between the processes of one machine; on Linux, whatever containers they are in.
 */
import type { Socket } from "node:net";
import { basename, dirname, resolve } from "node:path";
import { FOLDER_LOCK_ANSWER_MS, FOLDER_LOCK_POLL_MS } from "../../limits.ts";
import { errorText } from "../config-host.ts";
import { realTime } from "../real-time.ts";
import { CLOSED, LineSocket, TIMED_OUT } from "./line-socket.ts";
import {
  addEntry,
  HOLDING,
  hasEntry,
  isGone,
  LOOKING,
  lockNames,
  lockServer,
  newLockName,
  openToReaders,
  processIdOf,
  removeEntry,
  socketAddress,
  unreachable,
  unusableEntries,
} from "./lock-socket.ts";

export type HeldLock = {
  kind: "held";
  release(): void;
  /** False once the lock's entry has been removed, as with its folder. Then it excludes nobody. */
  isIntact(): boolean;
  /** The paths of leftover entries that the system can neither check nor remove. */
  ignored?: readonly string[];
};

export type FolderLock =
  | HeldLock
  /** `doubt` is set if an error has kept the holder out of reach. */
  | { kind: "used"; processId: string; doubt?: string | undefined }
  /** No socket can be made there. `release` removes a sign that stands in for it. */
  | { kind: "impossible"; error: string; release?: () => void };

type Other = "gone" | "looking" | "holding";

/** The folder and the name of the lock that stands for a file. */
export function lockPlace(path: string): { folder: string; name: string } {
  return { folder: dirname(path), name: basename(path) };
}

/**
 * `what` names the lock, where a folder has several. While the lock is held, `serve` gets the
 * connections of `reachHolder`, and those of other processes that want the lock.
 */
export async function lockFolder(
  path: string,
  what = "zerohop",
  serve?: (peer: LineSocket) => void,
  runId?: string,
): Promise<FolderLock> {
  const folder = resolve(path);
  const own = newLockName(what, runId);
  let isHeld = false;
  let lock: HeldLock | undefined;
  let ignored: string[];
  try {
    lock = await listen(folder, own, (peer) => {
      peer.send(isHeld ? HOLDING : LOOKING);
      if (isHeld && serve !== undefined) serve(peer);
      else peer.end();
    });
    if (serve === undefined) openToReaders(folder, own);
    for (;;) {
      const other = await strongest(folder, what, own);
      if (other === null) break;
      if (other.isHolding || other.name < own) {
        lock.release();
        const holder = other.isHolding ? other.name : await awaitWinner(folder, what);
        if (holder === null) return await lockFolder(folder, what, serve, runId);
        return {
          kind: "used",
          processId: processIdOf(holder),
          ...(other.doubt && { doubt: other.doubt }),
        };
      }
      // It sees this one and gives up, or has looked before and holds.
      await realTime.sleep(FOLDER_LOCK_POLL_MS);
    }
    ignored = unusableEntries(folder, what, own);
  } catch (error) {
    lock?.release();
    return { kind: "impossible", error: errorText(error) };
  }
  // A rival that connected between bind and listen has taken the entry for a leftover.
  if (!lock.isIntact()) {
    lock.release();
    return lockFolder(folder, what, serve, runId);
  }
  isHeld = true;
  return { ...lock, ignored };
}

/** A lock that any number of processes hold at once. Rejects with the system's error. */
export function shareFolder(folder: string, what: string): Promise<HeldLock> {
  return listen(resolve(folder), newLockName(what), (peer) => peer.close());
}

/** The ids of the processes that share a lock. Removes what ended processes have left. */
export async function sharersOf(folder: string, what: string): Promise<number[]> {
  const names = lockNames(folder, what);
  const alive = await Promise.all(names.map((name) => isListening(folder, name)));
  for (const [i, name] of names.entries()) if (!alive[i]) removeEntry(folder, name);
  return [...new Set(names.filter((_, i) => alive[i]).map((name) => Number(processIdOf(name))))];
}

/**
 * Connects to the process that holds a lock, or returns null if none does. `peer` is null if that
 * process does not answer within `limitMs`. The connection does not keep this process alive.
 */
export async function reachHolder(
  folder: string,
  what: string,
  limitMs: number,
): Promise<{ processId: string; peer: LineSocket | null } | null> {
  let silent: string | undefined;
  for (const name of lockNames(folder, what)) {
    const peer = connect(folder, name).unref();
    const line = await peer.next(limitMs);
    if (line === HOLDING) return { processId: processIdOf(name), peer };
    peer.close();
    if (line === TIMED_OUT || (line === CLOSED && afterClose(folder, name, peer) === "holding"))
      silent = name;
  }
  return silent === undefined ? null : { processId: processIdOf(silent), peer: null };
}

async function listen(
  folder: string,
  name: string,
  accepted: (peer: LineSocket) => void,
): Promise<HeldLock> {
  const { path, release } = socketAddress(folder, name);
  const { close, server } = lockServer(folder, name, (peer) => accepted(new LineSocket(peer)));
  try {
    await new Promise<void>((listening, reject) => {
      // In a worker of node:cluster, the primary would otherwise hold the socket.
      server.once("error", reject).listen({ path, exclusive: true }, listening);
    });
    addEntry(folder, name);
  } catch (error) {
    close();
    throw error;
  } finally {
    release();
  }
  return { kind: "held", release: close, isIntact: () => hasEntry(folder, name) };
}

function dial(folder: string, name: string): Socket {
  const { path, release } = socketAddress(folder, name);
  const socket = process.getBuiltinModule("node:net").connect({ path });
  return socket.once("connect", release).once("close", release);
}

function connect(folder: string, name: string): LineSocket {
  return new LineSocket(dial(folder, name));
}

/** Needs no answer, so a busy process costs no wait. */
function isListening(folder: string, name: string): Promise<boolean> {
  return new Promise((answer) => {
    const socket = dial(folder, name);
    const end = (error?: NodeJS.ErrnoException): void => {
      answer(!isGone(folder, name, error?.code));
      socket.destroy();
    };
    socket.setTimeout(FOLDER_LOCK_ANSWER_MS, end).on("connect", end).on("error", end);
  });
}

/** What a connection that has closed without a line says about the process behind it. */
function afterClose(folder: string, name: string, { errorCode }: LineSocket): Other {
  if (isGone(folder, name, errorCode)) return "gone";
  // It has just given up, or is ending. Any other error leaves it out of reach.
  return [undefined, "ECONNRESET", "EPIPE"].includes(errorCode) ? "looking" : "holding";
}

/** The rival that gets the lock, or null if all have given up or ended. */
async function awaitWinner(folder: string, what: string): Promise<string | null> {
  for (;;) {
    await realTime.sleep(FOLDER_LOCK_POLL_MS);
    const other = await strongest(folder, what);
    if (other === null || other.isHolding) return other?.name ?? null;
  }
}

/** Of the others in the folder one that holds the lock, else the one with the least name. */
async function strongest(
  folder: string,
  what: string,
  own?: string,
): Promise<{ name: string; isHolding: boolean; doubt?: string | undefined } | null> {
  let least: string | null = null;
  for (const name of lockNames(folder, what)) {
    if (name === own) continue;
    const { state, code } = await stateOf(folder, name);
    if (state === "holding")
      return { name, isHolding: true, doubt: code && unreachable(folder, name, code) };
    if (state === "looking") least ??= name;
    else removeEntry(folder, name);
  }
  return least === null ? null : { name: least, isHolding: false };
}

/** A process that does not answer is busy, and must not be passed. */
async function stateOf(
  folder: string,
  name: string,
): Promise<{ state: Other; code?: string | undefined }> {
  const peer = connect(folder, name);
  const line = await peer.next(FOLDER_LOCK_ANSWER_MS);
  peer.close();
  if (line !== CLOSED) return { state: line === LOOKING ? "looking" : "holding" };
  return { state: afterClose(folder, name, peer), code: peer.errorCode };
}
