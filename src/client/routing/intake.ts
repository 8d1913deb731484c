/** Traces the application's calls, ties them to their signals, and holds them until the start. */
import { commandChannel } from "../../env/observers.ts";
import { ReadCache } from "../cache/read-cache.ts";
import { isClientError } from "../client-errors.ts";
import { commandName, keysOf } from "../command-info.ts";
import type { Request } from "../peers.ts";
import type { CallTrace } from "./client-types.ts";
import { Oversight } from "./oversight.ts";
import type { Router } from "./router.ts";
import type { Traits } from "./server-traits.ts";

/** Sends a call of the application, once the client is ready. */
type Start = (oversight?: Oversight) => Promise<unknown>;

/** Turns what `send` throws into a rejection that names the command. */
function attempt(words: Request, send: Start): Promise<unknown> {
  try {
    return send();
  } catch (error) {
    return rejection(words, error);
  }
}

export function rejection(words: Request, error: unknown): Promise<never> {
  if (isClientError(error)) error.command ??= commandName(words);
  return Promise.reject(error);
}

export class Intake {
  readonly #router: Router;
  readonly #traits: Traits;

  constructor(router: Router, traits: Traits) {
    this.#router = router;
    this.#traits = traits;
  }

  /** Makes one attempt to find the servers, and then sends the calls that have waited for it. */
  async discover(): Promise<void> {
    const { directory, startup, status } = this.#router;
    const failure = await directory.refresh();
    if (failure !== null) {
      status.failed(failure);
      throw failure;
    }
    await this.#traits.read(this.#router);
    this.#router.cache ??= await ReadCache.open(this.#router, this.#traits.commands);
    startup.finish();
    status.start();
  }

  /** Whether a call without a signal may skip `start`. */
  get isPlain(): boolean {
    return this.#router.isRunning && !commandChannel.hasSubscribers;
  }

  /** Every call of the application begins here. It never throws. */
  start(words: Request, signal: AbortSignal | undefined, send: Start): Promise<unknown> {
    if (signal === undefined && this.isPlain) return attempt(words, send);
    const router = this.#router;
    const command = commandName(words);
    const trace = commandChannel.hasSubscribers ? this.#traceOf(command, words) : null;
    const oversight = new Oversight(signal, trace);
    const whenReady = (): Promise<unknown> => {
      router.assertOpen();
      if (router.startup.phase === "done") return send(oversight);
      return router.admit(words, () =>
        router.startup.after(command, oversight, () => send(oversight)),
      );
    };
    const run = (): Promise<unknown> => oversight.run(command, () => attempt(words, whenReady));
    return trace === null ? run() : commandChannel.tracePromise(run, trace);
  }

  /** Like `start`, for a call with several steps, between which `quit` must not close. */
  startSteps(words: Request, signal: AbortSignal | undefined, send: Start): Promise<unknown> {
    return this.start(words, signal, (oversight) =>
      this.#router.admit(words, () => send(oversight)),
    );
  }

  /** Values may be secrets, so a trace shows only the keys. */
  #traceOf(command: string, words: Request): CallTrace {
    const { db = 0, name } = this.#router.settings;
    const keys = keysOf(this.#traits.commands.of(words), words);
    let next = 0;
    const args = words.map((word, i) => {
      if (i === 0) return command;
      return word === keys[next] ? String(keys[next++]) : "?";
    });
    const server = { serverAddress: undefined, serverPort: undefined };
    return { command, args, database: db, clientName: name, ...server };
  }
}
