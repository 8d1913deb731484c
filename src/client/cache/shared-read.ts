/** One request for all callers that miss together. It is aborted only when all of them have. */
import type { Oversight } from "../routing/oversight.ts";
import type { KeptReply } from "./kept-reply.ts";

export class SharedRead {
  readonly reply: Promise<KeptReply>;
  /** Null if the first caller has no signal, and so stays. */
  readonly #controller: AbortController | null;
  #callers = 0;

  constructor(first: Oversight | undefined, send: (oversight?: Oversight) => Promise<unknown>) {
    this.#controller = first?.signal === undefined ? null : new AbortController();
    const own = first?.withSignal(this.#controller?.signal);
    // Only a write is named in the error of an abort.
    this.reply = (own?.run("", () => send(own)) ?? send()) as Promise<KeptReply>;
    this.join(first);
  }

  get isAborted(): boolean {
    return this.#controller?.signal.aborted === true;
  }

  join(caller: Oversight | undefined): void {
    this.#callers++;
    caller?.add({
      abort: (reason) => {
        if (--this.#callers === 0) this.#controller?.abort(reason);
        return false;
      },
    });
  }
}
