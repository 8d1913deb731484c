/** Sends messages, also to a scope whose writer may have changed. */
import { AS_TEXT } from "../../api/reply-decoder.ts";
import { ConnectionError, ReplyError } from "../client-errors.ts";
import type { Word } from "../connection.ts";
import type { Request } from "../peers.ts";
import type { Oversight } from "./oversight.ts";
import type { SendHost } from "./sending.ts";

/** A message waits this long for its scope to get an owner. Then it goes as a plain command. */
const OWNER_WAIT_MS = 1000;

export class Publisher {
  readonly #sender: SendHost;
  /** The user has been denied the script of `publish`. */
  #isDeniedScript = false;
  /** The number of messages that are under way as a script. */
  #scripted = 0;

  constructor(sender: SendHost) {
    this.#sender = sender;
  }

  /**
   * Sends PUBLISH or SPUBLISH to the node that serves `key`. A member that has lost the key's scope
   * would take the message, though no other member may hear it. It redirects a script instead.
   */
  publish(words: Request, key: Word | undefined, oversight?: Oversight): Promise<unknown> {
    const how = key === undefined && oversight === undefined ? undefined : { key, oversight };
    // After a denial, a plain message must not overtake those that have yet to be denied.
    const mayScript = !this.#isDeniedScript || this.#scripted > 0;
    if (!mayScript || this.#sender.router.directory.scopeOf(key ?? "") === undefined)
      return this.#sender.send([words], AS_TEXT, how);
    return this.#sender.router.admit(words, async () => {
      let receivers: number | null;
      this.#scripted++;
      try {
        receivers = await this.#publishByScript(words, key ?? "", oversight);
      } finally {
        this.#scripted--;
      }
      return receivers ?? this.#sender.send([words], AS_TEXT, how);
    });
  }

  /** Null if the script has not run. */
  async #publishByScript(
    [command, ...args]: Request,
    key: Word,
    oversight: Oversight | undefined,
  ): Promise<number | null> {
    const source = `return redis.call('${command}', ARGV[1], ARGV[2])`;
    const how = {
      hash: this.#sender.router.scripts.hashOf(source),
      retryMs: OWNER_WAIT_MS,
      oversight,
    };
    try {
      return (await this.#sender.send([["EVAL", source, 1, key, ...args]], AS_TEXT, how)) as number;
    } catch (error) {
      if (error instanceof ConnectionError && error.code === "UNREACHABLE") return null;
      if (error instanceof ConnectionError) error.command = String(command);
      if (!(error instanceof ReplyError)) throw error;
      // NOSCRIPT answers the EVALSHA that follows a denied EVAL.
      if (error.code === "NOPERM" || error.code === "NOSCRIPT") this.#isDeniedScript = true;
      return null;
    }
  }
}
