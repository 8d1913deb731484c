/** Makes this process a user of a folder's server, which it starts if none runs. */
import { StoreError } from "../api/errors.ts";
import { errorText } from "../env/config-host.ts";
import { ADDRESS_FILE, type FolderAddress, readAddress } from "../env/files/folder-address.ts";
import { type HeldLock, shareFolder } from "../env/files/folder-lock.ts";
import { networkId } from "../env/process/detached.ts";
import { VERSION } from "../version.ts";
import { Control } from "./control.ts";
import { ACCEPTED, STOP, USE, USER_LOCK } from "./protocol.ts";
import { Starter } from "./starter.ts";

type Directives = FolderAddress["directives"];

/** What an application asks of the server. Tools and restarts take any server as it is. */
export type Wishes = {
  readonly directives: Directives;
  /** The error if an option that the caller has named differs from `running`. */
  conflict(running: Directives): StoreError | null;
};

export type Membership = {
  readonly address: FolderAddress;
  readonly control: Control;
  readonly lock: HeldLock;
};

/** An error of the system, as one that names the folder. */
export function folderError(dir: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error;
  return new StoreError(`DATA ${dir}: ${errorText(error)}`, { cause: error });
}

/** Keeps no process alive, not even while it waits. `isWanted` can end the attempts. */
export async function join(
  dir: string,
  wishes: Wishes | null,
  isWanted: () => boolean = () => true,
): Promise<Membership> {
  // A user without access to the folder gets that error, and not a server that seems silent.
  readAddress(dir);
  const starter = new Starter(dir, { directives: wishes?.directives ?? null });
  // Only once, or two callers could replace each other's servers forever.
  let mayReplace = wishes !== null;
  while (isWanted()) {
    const control = await Control.open(dir);
    if (control === null) {
      await starter.attempt();
      continue;
    }
    try {
      const address = await addressOf(dir, control);
      if (address !== null && mayReplace && !isAsWished(control, address, wishes!)) {
        mayReplace = false;
        // A server without users makes way, as after an edit of the options or an upgrade.
        if ((await control.ask(STOP)) === null) continue;
      }
      if (address !== null && wishes !== null) check(dir, control, address, wishes);
      const lock = address && (await enter(dir, control));
      if (address !== null && lock !== null) return { address, control, lock };
    } catch (error) {
      control.close();
      throw error;
    }
  }
  throw new StoreError("CLOSED The caller has left");
}

/** Waits until the server is ready. Null if it ends instead. */
async function addressOf(dir: string, control: Control): Promise<FolderAddress | null> {
  const [own, other] = [networkId(), control.status.network];
  if (own !== other && own !== "" && other !== "") {
    throw new StoreError(
      `SERVER The server of ${dir} runs in another container, whose loopback address cannot be ` +
        "reached from here. Let the containers share a network namespace, or run a plain server",
    );
  }
  if (!(await control.ready())) return null;
  const address = readAddress(dir);
  if (address !== null) return address;
  if ((await control.ask(STOP)) === null) return null;
  throw new StoreError(
    `DATA ${ADDRESS_FILE} in ${dir} is missing or damaged: end the server's users`,
  );
}

function isAsWished({ status }: Control, { directives }: FolderAddress, wishes: Wishes): boolean {
  const isSame = JSON.stringify(directives) === JSON.stringify(wishes.directives);
  return isSame && status.version === VERSION;
}

function check(dir: string, { status }: Control, address: FolderAddress, wishes: Wishes): void {
  if (status.version !== VERSION) {
    throw new StoreError(
      `SERVER The server of ${dir} is version ${status.version} of zerohop, and this is ` +
        `${VERSION}. End its users first, or give them all the same version`,
    );
  }
  const conflict = wishes.conflict(address.directives);
  if (conflict !== null) throw conflict;
}

/** The lock comes first: a server that has accepted a user is never followed by a different one. */
async function enter(dir: string, control: Control): Promise<HeldLock | null> {
  const lock = await shareFolder(dir, USER_LOCK);
  if ((await control.ask(USE)) === ACCEPTED) return lock;
  lock.release();
  return null;
}
