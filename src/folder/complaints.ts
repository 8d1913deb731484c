/** The errors and warnings that a folder's callers get. */
import { StoreError } from "../api/errors.ts";
import { errorText } from "../env/config-host.ts";
import { absolutePath } from "../env/files/paths.ts";
import { warnApplication } from "../env/log.ts";
import { keepingAlive } from "../env/real-time.ts";

export type Warning = {
  readonly problem: string;
  readonly reason?: string | undefined;
  readonly advice: string;
};

const warned = new Set<string>();

/** An application may call `ensureServer` for every request. */
export function warnOnce({ advice, problem, reason }: Warning): void {
  if (warned.has(problem)) return;
  warned.add(problem);
  warnApplication(`${problem}${reason === undefined ? "" : `, because ${reason}`}. ${advice}`);
}

export function restartAdvice(dir: string): string {
  return `Run: zerohop restart --dir "${dir}"`;
}

/** An error of the system, as one that names the folder. */
export function folderError(dir: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error;
  return new StoreError(`DATA ${absolutePath(dir)}: ${errorText(error)}`, { cause: error });
}

/** Keeps the process alive for `work`, and rejects only with a StoreError. */
export function inFolder<Result>(dir: string, work: () => Promise<Result>): Promise<Result> {
  return keepingAlive(work()).catch((error: unknown) => {
    throw folderError(dir, error);
  });
}
