/** The main thread of a folder's server: what it does before and beside any other server's work. */
import type { Config } from "../config/config.ts";
import { toPath } from "../env/config-host.ts";
import { ADDRESS_FILE, hasAddress, writeAddress } from "../env/files/folder-address.ts";
import { type HeldLock, lockFolder, sharersOf } from "../env/files/folder-lock.ts";
import { absolutePath } from "../env/files/paths.ts";
import { protectFiles } from "../env/files/private-files.ts";
import { rotateLog } from "../env/log.ts";
import { detachedProcess, networkId } from "../env/process/detached.ts";
import { processInfo } from "../env/process/process-info.ts";
import { systemTimers } from "../env/system.ts";
import { checkLogHasManifest, checkLogIsRead, manifestPath } from "../node/folder-log.ts";
import { StartError } from "../node/start-error.ts";
import type { Supervisor } from "../server/threads/supervisor.ts";
import { VERSION } from "../version.ts";
import { ControlServer } from "./control-server.ts";
import {
  LOG_FILE,
  NOT_NEEDED,
  OLD_LOG_FILE,
  SERVER_LOCK,
  START_LOCK,
  STARTED,
  type StartRequest,
  USER_LOCK,
} from "./protocol.ts";
import { planStart, wordsOf } from "./start-plan.ts";

const TICK_MS = 1000;
/** How long the server stays after its last user, so that a reload finds it running. */
const LINGER_TICKS = 5;
const LOG_BYTES_MAX = 512 * 1024;

/** Reads a command line, as every server does. */
export type Configure = (words: readonly string[]) => {
  readonly config: Config;
  /** Resolves once the data is loaded. Clients wait until then. */
  start(): Promise<Supervisor>;
};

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

/** Throws a StartError, or the system's error. */
export async function serveFolder(dir: string, configure: Configure): Promise<void> {
  const request = readRequest();
  let supervisor: Supervisor | null = null;
  const control = new ControlServer({
    identity: { version: VERSION, processId: processInfo().processId, network: networkId() },
    hasUsers: () => hasUsers(dir),
    shutDown: async () => supervisor?.shutDown("The folder has no users,"),
  });
  protectFiles(dir, [ADDRESS_FILE, LOG_FILE, OLD_LOG_FILE], !hasAddress(dir));
  const lock = await lockFolder(dir, SERVER_LOCK, (peer) => void control.serve(peer));
  if (lock.kind === "impossible") throw new StartError(`it cannot be locked: ${lock.error}`);
  if (lock.kind === "used") return detachedProcess.answer(NOT_NEEDED);
  detachedProcess.lastAtExit(lock.release);
  watch(dir, lock, control);
  const plan = await planStart(dir, request);
  const { config, start } = configure(wordsOf(dir, plan));
  const log = manifestPath(config);
  checkLogIsRead(config, log);
  checkLogHasManifest(config);
  protectFiles(dir, [config.text("appenddirname"), config.text("dbfilename")].map(toPath), false);
  supervisor = await start();
  // A server that gets this lock must find the data's lock free too.
  detachedProcess.lastAtExit(lock.release);
  // Not sooner: a start that fails leaves the folder as it was.
  await writeAddress(dir, { ...plan, log });
  control.ready();
  detachedProcess.answer(STARTED);
}
