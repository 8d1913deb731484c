/** Ends the process after a fault, without running any more of its code than it must. */
import { isMainThread } from "node:worker_threads";
import { isWindows } from "../runtime.ts";

/** The status that a shell shows for SIGABRT. */
const ABORTED = 134;

/**
 * Process 1 of a container ignores its own signals, and Windows has none. There the main thread
 * aborts, and another thread ends with a status that must make the main thread call this too.
 */
export function abortProcess(): never {
  if (!isWindows) process.kill(process.pid, "SIGABRT");
  if (isMainThread) process.abort();
  process.exit(ABORTED);
}
