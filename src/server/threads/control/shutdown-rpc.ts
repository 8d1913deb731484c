/** The threads' side of a shutdown, which `main/shutdown-sequence.ts` directs. */
import type { EndOptions } from "../../../commands/core/hosts/server.ts";
import type { Server } from "../../../commands/core/session.ts";
import { isUnsafe, keepsData } from "../../../commands/server/shutdown.ts";
import type { RpcClient, Topic } from "./rpc.ts";

export type ShutdownRequest = { readonly options: EndOptions; readonly handsOver: boolean };

export type Outcome = {
  readonly attempt: number | undefined;
  /** Writes have stopped, and the files are final. */
  readonly isPrepared: boolean;
  /** See `Leave`. */
  readonly keepsData: boolean;
};

/** To main: answered with the options of an attempt that the caller must make, or with null. */
export const BEGIN_SHUTDOWN: Topic<ShutdownRequest, EndOptions | null> = { name: "begin-shutdown" };
/** To main: how that attempt has ended. */
export const ATTEMPT_ENDED: Topic<Outcome, null> = { name: "attempt-ended" };
/** To main: answered with true once the server is exiting, or with false if it goes on. */
export const AWAIT_SHUTDOWN: Topic<null, boolean> = { name: "await-shutdown" };
/** To the first thread: makes the attempt of a signal. */
export const RUN_ATTEMPT: Topic<EndOptions, Outcome> = { name: "run-attempt" };

export function runAttempt(
  server: Server,
  options: EndOptions,
  done: (outcome: Outcome) => void,
): void {
  const { config, files, services } = server;
  const end = (isPrepared: boolean): void => {
    const isKept = keepsData(options, config) && files.get("emptied") === 0;
    done({ attempt: options.attempt, isPrepared, keepsData: isKept });
  };
  if (isUnsafe(server, options)) end(false);
  else services.persistence.prepareEnd(options, (error) => end(error === null));
}

/** See `ProcessHost.requestShutdown`. The attempt runs on this thread, since the first may hang. */
export function requestShutdown(
  server: Server,
  main: RpcClient,
  request: ShutdownRequest,
  done: (isEnding: boolean) => void,
): void {
  main.ask(BEGIN_SHUTDOWN, request, (options) => {
    if (options !== null)
      runAttempt(server, options, (outcome) => main.ask(ATTEMPT_ENDED, outcome, () => {}));
  });
  main.ask(AWAIT_SHUTDOWN, null, done);
}
