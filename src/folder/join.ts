/** Makes this process a caller of a folder's server, which it starts if none runs. */
import { StoreError } from "../api/errors.ts";
import { type FolderAddress, readAddress } from "../env/files/folder-address.ts";
import { type HeldLock, shareFolder } from "../env/files/folder-lock.ts";
import { isSingleExecutable } from "../env/process/detached.ts";
import { VERSION } from "../version.ts";
import { restartAdvice, type Warning } from "./complaints.ts";
import { Control } from "./control.ts";
import { applyOptions } from "./live-options.ts";
import { ACCEPTED, STOP, USE, USER_LOCK } from "./protocol.ts";
import { checkIdentity, hasOptions, type RequestedOptions } from "./requested-options.ts";
import { Starter } from "./starter.ts";

export type Membership = {
  readonly address: FolderAddress;
  readonly control: Control;
  readonly lock: HeldLock;
  /** How the server differs from the requested options. */
  readonly warnings: readonly Warning[];
};

/** Keeps no process alive while it waits for a server. `isWanted` can end the attempts. */
export async function join(
  dir: string,
  requested: RequestedOptions | null,
  isWanted: () => boolean = () => true,
): Promise<Membership> {
  // An account without access to the folder gets that error, and not a server that seems silent.
  readAddress(dir);
  const starter = new Starter(dir, { directives: requested?.directives ?? null });
  // Only once, or two callers could replace each other's servers forever.
  let mayReplace = requested !== null && !isSingleExecutable();
  let entries = 0;
  while (isWanted()) {
    const control = await Control.open(dir);
    if (control === null) {
      await starter.attempt();
      continue;
    }
    try {
      const address = await control.address();
      if (address === null) continue;
      if (mayReplace && !(control.status.version === VERSION && hasOptions(address, requested!))) {
        mayReplace = false;
        // A server without callers makes way, as after an edit of the options or an upgrade.
        if ((await control.ask(STOP)) === null) continue;
      }
      const membership = await enter(dir, control, address, requested, entries++ > 0);
      if (membership !== null) return membership;
    } catch (error) {
      control.close();
      throw error;
    }
  }
  throw new StoreError("CLOSED The caller has left");
}

/**
 * Null if the server ends instead. The lock comes first: a server that has accepted a caller is
 * never followed by a different one. USE comes last, and proves that this server got the options.
 */
async function enter(
  dir: string,
  control: Control,
  address: FolderAddress,
  requested: RequestedOptions | null,
  isRetry: boolean,
): Promise<Membership | null> {
  if (requested !== null) checkIdentity(dir, address, requested);
  const lock = await shareFolder(dir, USER_LOCK);
  const warnings = requested === null ? [] : await applyOptions(dir, address, requested, isRetry);
  if ((await control.ask(USE)) !== ACCEPTED) {
    lock.release();
    return null;
  }
  const { version } = control.status;
  if (requested !== null && isOlder(version, VERSION)) {
    const problem = `The server of ${dir} is version ${version} of zerohop, and this is ${VERSION}`;
    warnings.push({ problem, advice: restartAdvice(dir) });
  }
  return { address, control, lock, warnings };
}

/** By their numbers, after which a prerelease is older than its release. */
function isOlder(version: string, than: string): boolean {
  const ranks = (text: string): number[] => {
    const [, ...parts] = /^(\d+)\.(\d+)\.(\d+)(-?)/.exec(text) ?? [];
    return [...parts.slice(0, 3).map(Number), parts[3] === "-" ? 0 : 1];
  };
  const [a, b] = [ranks(version), ranks(than)];
  const at = a.findIndex((rank, i) => rank !== b[i]);
  return at >= 0 && a[at]! < b[at]!;
}
