/** This process as a user of a folder's server: it restarts the server until its callers leave. */

import { StoreError } from "../api/errors.ts";
import { fromBinary } from "../base/bytes.ts";
import { type FolderAddress, hasAddress } from "../env/files/folder-address.ts";
import { absolutePath } from "../env/files/paths.ts";
import { ensuredFolders, folderPorts } from "../env/folder-ports.ts";
import { warnApplication } from "../env/log.ts";
import { realTime } from "../env/real-time.ts";
import { atExit } from "../env/system.ts";
import { folderError, inFolder, warnOnce } from "./complaints.ts";
import { join, type Membership } from "./join.ts";
import { leaveSaved, stopIfUnused } from "./leaving.ts";
import { buildOutputAround, isUnusedFolder, madeFolder, usedFolder } from "./place.ts";
import { HOST } from "./protocol.ts";
import type { RequestedOptions } from "./requested-options.ts";
import { checkPackage } from "./server-program.ts";
import type { FolderCloseOptions, FolderServer } from "./types.ts";

/** The pause after a failed restart doubles from the first to the second. */
const PAUSE_MS_MIN = 1000;
const PAUSE_MS_MAX = 30_000;

/** By folder, so that any number of calls costs a process two sockets. */
const users = new Map<string, FolderUser>();

function isSame(a: FolderAddress, b: FolderAddress): boolean {
  return a.port === b.port && a.password === b.password;
}

function leave({ control, lock }: Membership): void {
  lock.release();
  control.close();
}

class FolderUser {
  private readonly dir: string;
  private membership: Membership;
  private callers = 0;
  private readonly forget: () => void = atExit(() => this.membership.lock.release());

  constructor(dir: string, membership: Membership) {
    this.dir = dir;
    this.membership = membership;
    void this.watch(membership);
  }

  static of(dir: string, membership: Membership): FolderUser {
    let user = users.get(dir);
    if (user !== undefined && isSame(user.membership.address, membership.address)) {
      user.adopt(membership);
    } else {
      user = new FolderUser(dir, membership);
      users.set(dir, user);
    }
    return user;
  }

  /** Adds a caller. */
  open(): FolderServer {
    const { port } = this.membership.address;
    folderPorts().add(port);
    const password = fromBinary(this.membership.address.password);
    const url = `redis://default:${encodeURIComponent(password)}@${HOST}:${port}`;
    let released: Promise<void> | undefined;
    const leave = (options: FolderCloseOptions | null = null): Promise<void> =>
      inFolder(this.dir, async () => {
        released ??= this.release();
        await released;
        if (options?.stop === true) await stopIfUnused(this.dir);
      });
    // As a test hook, `close` must show no parameter. The default hides it from Jest, which reads
    // `length`, and binding hides it from Vitest, which reads the source.
    const close = leave.bind(null);
    this.callers++;
    return { url, host: HOST, port, password, close, [Symbol.asyncDispose]: close };
  }

  private async release(): Promise<void> {
    if (--this.callers > 0) return;
    if (users.get(this.dir) === this) users.delete(this.dir);
    this.forget();
    await leaveSaved(this.dir, this.membership);
  }

  private adopt(membership: Membership): void {
    leave(this.membership);
    this.membership = membership;
    void this.watch(membership);
  }

  /** Replaces `membership` when its server has ended. Its lock holds the address meanwhile. */
  private async watch(membership: Membership): Promise<void> {
    const isWanted = (): boolean => this.callers > 0 && this.membership === membership;
    await membership.control.closed();
    let told = "";
    for (let ms = PAUSE_MS_MIN; isWanted(); ms = Math.min(2 * ms, PAUSE_MS_MAX)) {
      try {
        await this.rejoin(isWanted);
      } catch (error) {
        const { message } = folderError(this.dir, error);
        if (isWanted() && message !== told) warnApplication(message);
        told = message;
        await new Promise<void>((resolve) => realTime.wake(ms, resolve));
      }
    }
  }

  private async rejoin(isWanted: () => boolean): Promise<void> {
    const removed = new StoreError(`DATA ${this.dir} was removed or emptied while it was in use`);
    if (!hasAddress(this.dir)) throw removed;
    const next = await join(this.dir, null, isWanted);
    if (isWanted() && isSame(next.address, this.membership.address)) return this.adopt(next);
    leave(next);
    if (isWanted()) throw removed;
  }
}

/** Calls that are under way, by folder and options. */
const joining = new Map<string, Promise<unknown>>();

/** For applications. Creates the folder if it is missing. Rejects with a StoreError. */
export async function useFolder(path: string, requested: RequestedOptions): Promise<FolderServer> {
  const dir = await inFolder(path, async () => {
    checkPackage();
    return madeFolder(path);
  });
  const output = buildOutputAround(dir);
  if (output !== null) {
    warnOnce({
      problem: `${dir} is inside ${output}, so the next build may delete its data`,
      advice: "Name a folder outside the build's output, by an absolute path",
    });
  }
  const server = await use(dir, requested);
  ensuredFolders().set(server.port, absolutePath(path));
  return server;
}

/**
 * For tools, which take the server as it is, and must not make a folder out of a wrong path. An
 * existing folder without data opens only if `seeds` says that the tool will write to it.
 */
export async function visitFolder(
  path: string,
  seeds?: () => Promise<boolean>,
): Promise<FolderServer> {
  const place = async (): Promise<string> =>
    isUnusedFolder(path) && (await seeds?.()) ? madeFolder(path) : usedFolder(path);
  return use(await inFolder(path, place), null);
}

async function use(dir: string, requested: RequestedOptions | null): Promise<FolderServer> {
  // Calls of one process take turns, so that a thousand of them do not all contend for the locks.
  const attempt = async (): Promise<FolderServer> => {
    const membership = await join(dir, requested);
    for (const warning of membership.warnings) warnOnce(warning);
    return FolderUser.of(dir, membership).open();
  };
  const key = JSON.stringify([dir, requested?.directives]);
  const call = joining.get(key)?.then(attempt) ?? attempt();
  joining.set(key, call);
  try {
    return await inFolder(dir, () => call);
  } finally {
    if (joining.get(key) === call) joining.delete(key);
  }
}
