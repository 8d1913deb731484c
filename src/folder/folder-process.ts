/** The main thread of a folder's server: what it does before and beside any other server's work. */

import { fromBinary } from "../base/bytes.ts";
import type { Config } from "../config/config.ts";
import {
  hasAddress,
  readAddress,
  removePartialAddresses,
  writeAddress,
} from "../env/files/folder-address.ts";
import { markCarrier } from "../env/files/folder-carrier.ts";
import { type HeldLock, lockFolder, sharersOf } from "../env/files/folder-lock.ts";
import { ADDRESS_FILE, DATA_NAMES } from "../env/files/folder-names.ts";
import { becomeOwner } from "../env/files/folder-owner.ts";
import { absolutePath } from "../env/files/paths.ts";
import { protectFiles } from "../env/files/private-files.ts";
import { rotateLog } from "../env/log.ts";
import { detachedProcess, networkId } from "../env/process/detached.ts";
import { processInfo } from "../env/process/process-info.ts";
import { keepingAlive } from "../env/real-time.ts";
import { systemTimers } from "../env/system.ts";
import { manifestPath } from "../journal/aof/manifest.ts";
import { StartError } from "../node/start-error.ts";
import type { Supervisor } from "../server/threads/main/supervisor.ts";
import { VERSION } from "../version.ts";
import { ControlServer } from "./control-server.ts";
import {
  LOG_FILE,
  NOT_NEEDED,
  OLD_LOG_FILE,
  OPTIONS_LOCK,
  SERVER_LOCK,
  START_LOCK,
  STARTED,
  type StartRequest,
  USER_LOCK,
} from "./protocol.ts";
import { carrierOf, endRunningServer, removeCarrier } from "./replacement.ts";
import { planStart, withPending, wordsOf } from "./start-plan.ts";

const TICK_MS = 1000;
/** How long the server stays after its last caller, so that a reload finds it running. */
const LINGER_TICKS = 5;
const LOG_BYTES_MAX = 512 * 1024;
/** A caller's automatic restart may get the lock before the server that replaces the old one. */
const REPLACEMENTS_MAX = 5;

/** The files that a server loads after its start. */
const THREAD_FILES = ["thread.cjs", "engine.cjs", "errors.cjs", "stemmers.cjs"];

export type SignalHandler = (signal: string, supervisor: Supervisor) => void;

/** Reads a command line, as every server does. */
export type Configure = (words: readonly string[]) => {
  readonly config: Config;
  /** Resolves once the data is loaded. Clients wait until then. */
  start(onEndSignal: SignalHandler): Promise<Supervisor>;
};

/** Under root, becomes the folder's owner. Returns the folder to load in place of `code`. */
export function actAsOwner(dir: string, code: string): string {
  const { appenddirname, dbfilename } = readAddress(dir)?.directives ?? {};
  const named = [appenddirname, dbfilename].flatMap((name) => (name ? [fromBinary(name)] : []));
  return becomeOwner(dir, [LOG_FILE, ...DATA_NAMES, ...named], code, THREAD_FILES);
}

function readRequest(): StartRequest {
  try {
    return JSON.parse(detachedProcess.input()) as StartRequest;
  } catch {
    throw new StartError("this program is started by ensureServer");
  }
}

/** Also removes the locks that killed callers have left, since the server may be about to end. */
async function hasUsers(dir: string): Promise<boolean> {
  const holders = (lock: string): Promise<number[]> => sharersOf(dir, lock).catch(() => []);
  await holders(START_LOCK);
  await holders(OPTIONS_LOCK);
  return (await holders(USER_LOCK)).length > 0;
}

function watch(dir: string, lock: HeldLock, control: ControlServer): void {
  const [log, oldLog] = [absolutePath(dir, LOG_FILE), absolutePath(dir, OLD_LOG_FILE)];
  rotateLog(log, oldLog, LOG_BYTES_MAX);
  systemTimers.every(TICK_MS, () => {
    // The folder was removed, and a new one of that name may have its own server. Write nothing.
    if (!lock.isIntact()) detachedProcess.exit(1);
    rotateLog(log, oldLog, LOG_BYTES_MAX);
    control.tick(LINGER_TICKS);
  });
}

/**
 * A service manager signals the server together with its callers, which need it to finish their
 * work. So the server waits for them, up to `shutdown-timeout`. A second signal does not wait.
 */
function afterCallers(config: Config, control: ControlServer): SignalHandler {
  let isWaiting = false;
  return (signal, supervisor) => {
    const words = config.text(signal === "SIGINT" ? "shutdown-on-sigint" : "shutdown-on-sigterm");
    const end = (): void => {
      if (!isWaiting) return;
      isWaiting = false;
      supervisor.prepareEnd(signal);
    };
    const endsNow = isWaiting || words.split(" ").includes("now");
    isWaiting = true;
    if (endsNow) return end();
    supervisor.log("warning", `Received ${signal}, waiting for the folder's callers to finish...`);
    void control.drain(config.number("shutdown-timeout") * 1000).then(end);
  };
}

/** Null if another server keeps the lock. */
async function takeLock(
  dir: string,
  request: StartRequest,
  control: ControlServer,
): Promise<HeldLock | null> {
  for (let round = 0; round < (request.replaces ? REPLACEMENTS_MAX : 1); round++) {
    if (request.replaces) await keepingAlive(endRunningServer(dir));
    const lock = await lockFolder(dir, SERVER_LOCK, (peer) => void control.serve(peer));
    if (lock.kind === "impossible") throw new StartError(`it cannot be locked: ${lock.error}`);
    if (lock.kind === "held") return lock;
  }
  if (request.replaces) throw new StartError("another server took its place each time");
  return null;
}

/** Throws a StartError, or the system's error. */
export async function serveFolder(dir: string, configure: Configure): Promise<void> {
  const request = readRequest();
  let supervisor: Supervisor | null = null;
  const control = new ControlServer({
    identity: { version: VERSION, processId: processInfo().processId, network: networkId() },
    hasUsers: () => hasUsers(dir),
    shutDown: async () => supervisor?.shutDown("The folder has no callers,"),
  });
  protectFiles(dir, [ADDRESS_FILE, LOG_FILE, OLD_LOG_FILE], !hasAddress(dir));
  const replaced = request.replaces ? readAddress(dir) : null;
  // Options that this version refuses must not cost the running server its life.
  if (replaced !== null) configure(wordsOf(dir, withPending(replaced)));
  const carrier = replaced && carrierOf(dir, withPending(replaced));
  const lock = await takeLock(dir, request, control);
  if (lock === null) return detachedProcess.answer(NOT_NEEDED);
  detachedProcess.lastAtExit(lock.release);
  watch(dir, lock, control);
  if (carrier !== null) markCarrier(dir, carrier);
  const plan = await planStart(dir, request);
  const { config, start } = configure(wordsOf(dir, plan));
  protectFiles(
    dir,
    [config.text("appenddirname"), config.text("dbfilename")].map(fromBinary),
    false,
  );
  supervisor = await start(afterCallers(config, control));
  // A server that gets this lock must find the data's lock free too.
  detachedProcess.lastAtExit(lock.release);
  // Not sooner: a start that fails leaves the folder as it was.
  removePartialAddresses(dir);
  await writeAddress(dir, { ...plan, log: fromBinary(manifestPath(config)) });
  removeCarrier(dir, plan);
  control.ready();
  detachedProcess.answer(STARTED);
}
