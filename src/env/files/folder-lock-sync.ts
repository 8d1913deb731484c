/**
 * The lock of folder-lock.ts for a caller that cannot await. Each handle of a store listens on a
 * socket of its own, so the folder stays locked until the last one closes or its thread ends. Two
 * stores that open at the same moment may both be refused, but never both admitted.
 */
import { resolve } from "node:path";
import { Worker } from "node:worker_threads";
import { FOLDER_LOCK_ANSWER_MS } from "../../limits.ts";
import { errorText } from "../config-host.ts";
import type { FolderLock } from "./folder-lock.ts";
import {
  addEntry,
  HOLDING,
  hasEntry,
  isGone,
  isSameHolder,
  lockNames,
  lockServer,
  newLockName,
  openToReaders,
  otherLockNames,
  processIdOf,
  removeEntry,
  socketAddress,
  UNUSABLE,
  unreachable,
  unusableEntries,
} from "./lock-socket.ts";

/** Includes the start of a thread on a busy machine. */
const PROBE_MS = 4 * FOLDER_LOCK_ANSWER_MS;
/** The probe reports an error by its place in this list plus 1, and anything else as -1. */
const CODES = ["ECONNREFUSED", "ENOENT", UNUSABLE, "EACCES", "EPERM", "EIO"];

/** Connecting needs an event loop, so a short-lived thread does it while the caller waits. */
const PROBE = `
  const { paths, states } = require("node:worker_threads").workerData;
  paths.forEach((path, i) => {
    const tell = (error) => {
      Atomics.store(states, i, ${JSON.stringify(CODES)}.indexOf(error?.code) + 1 || -1);
      Atomics.notify(states, i);
      peer.destroy();
    };
    const peer = require("node:net").connect({ path }, tell).on("error", tell);
  });`;

/** With `joins`, the caller shares a lock that its node holds already. */
export function lockFolderSync(
  path: string,
  what: string,
  joins: boolean,
  runId: string,
): FolderLock {
  const folder = resolve(path);
  const own = newLockName(what, runId);
  const { close, server } = lockServer(folder, own, (peer) => peer.end(`${HOLDING}\n`));
  const isIntact = (): boolean => hasEntry(folder, own);
  let holder: Holder | undefined;
  let ignored: string[];
  try {
    const address = socketAddress(folder, own);
    server.listen({ path: address.path, exclusive: true });
    address.release();
    if (!server.listening) throw new Error("No socket can be made there");
    addEntry(folder, own);
    openToReaders(folder, own);
    holder = joins ? undefined : holderOf(folder, what, own);
    ignored = unusableEntries(folder, what, own);
  } catch (error) {
    close();
    return { kind: "impossible", error: errorText(error) };
  }
  if (holder === undefined && isIntact())
    return { kind: "held", release: close, isIntact, ignored };
  close();
  // A rival that connected between bind and listen has taken the entry for a leftover.
  if (holder === undefined) return lockFolderSync(folder, what, joins, runId);
  return { kind: "used", processId: processIdOf(holder.name), doubt: holder.doubt };
}

type Holder = { name: string; doubt: string | undefined };

/** Another lock that somebody listens on. Removes those of ended processes. */
function holderOf(folder: string, what: string, own: string): Holder | undefined {
  const rivals = lockNames(folder, what).filter((name) => !isSameHolder(name, own));
  if (rivals.length === 0) return undefined;
  // A thread takes 20 ms to start, so this one also clears the way for the caller's next lock.
  const names = [...rivals, ...otherLockNames(folder, rivals)];
  const addresses = names.map((name) => socketAddress(folder, name));
  const paths = addresses.map(({ path }) => path);
  const states = new Int32Array(new SharedArrayBuffer(4 * names.length));
  try {
    // Without the application's flags and preloads, which might need this thread.
    new Worker(PROBE, { eval: true, execArgv: [], env: {}, workerData: { paths, states } })
      .on("error", () => undefined)
      .unref();
    for (const [i, name] of names.entries()) {
      Atomics.wait(states, i, 0, PROBE_MS);
      const code = CODES[Atomics.load(states, i) - 1];
      if (isGone(folder, name, code)) removeEntry(folder, name);
      else if (i < rivals.length) return { name, doubt: code && unreachable(folder, name, code) };
    }
    return undefined;
  } finally {
    for (const address of addresses) address.release();
  }
}
