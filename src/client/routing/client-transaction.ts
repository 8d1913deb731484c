/** The commands of `multi()`, which `exec()` sends together. */
import { ownArguments } from "../../api/callbacks.ts";
import {
  defineMethods,
  METHOD_NAMES,
  type PreparedCall,
  prepare,
  prepareAny,
} from "../../api/methods.ts";
import { AS_TEXT, type ReplyDecoder } from "../../api/reply-decoder.ts";
import { takeSignal } from "../../api/signals.ts";
import { checkSurplus } from "../../api/surplus.ts";
import { fixedWords, scriptWords, type Text, type Word } from "../../api/words.ts";
import { ERROR } from "../../base/element-reader.ts";
import { ReplyError } from "../client-errors.ts";
import { commandName } from "../command-info.ts";
import type { Oversight } from "./oversight.ts";
import type { Sender } from "./sender.ts";
import type { OpenWatch } from "./watches.ts";

type Step = (args: unknown[]) => PreparedCall;

const anyOf = (words: unknown[]): PreparedCall => prepareAny(fixedWords(words as Word[]));

const STEPS: Readonly<Record<string, Step>> = {
  ...Object.fromEntries(METHOD_NAMES.map((name) => [name, (args: []) => prepare(name, args)])),
  call: anyOf,
  publish: ([channel, message]) => anyOf(["PUBLISH", channel, message]),
  spublish: ([channel, message]) => anyOf(["SPUBLISH", channel, message]),
  runScript: ([source, keys = [], args = []]) =>
    anyOf(scriptWords(source as string, keys as Text[], args as Word[])),
};

/** The reply of EXEC, with the errors of single commands as values. */
function resultsOf(calls: readonly PreparedCall[], reply: ReplyDecoder): unknown[] | null {
  reply.readValue();
  if (reply.isNil) return null;
  return calls.map(({ read, words }) => {
    if (reply.bytes[reply.at] !== ERROR) return read(reply);
    return Object.assign(AS_TEXT(reply) as ReplyError, { command: commandName(words) });
  });
}

export class Transaction {
  readonly #sender: Sender;
  readonly #watch: OpenWatch | undefined;
  readonly #calls: PreparedCall[] = [];
  /** A step's signal aborts the whole. */
  readonly #signals: AbortSignal[] = [];

  static {
    const queueing = (name: string, step: Step) =>
      function (this: Transaction, ...given: unknown[]): Transaction {
        const signal = takeSignal(name, given);
        const args = name === "call" ? given : ownArguments(name, given);
        const call = step(args);
        checkSurplus(name, args);
        this.#calls.push(call);
        if (signal !== undefined) this.#signals.push(signal);
        return this;
      };
    defineMethods(
      Transaction.prototype,
      Object.entries(STEPS).map(([name, step]) => [name, queueing(name, step)]),
    );
  }

  constructor(sender: Sender, watch?: OpenWatch) {
    this.#watch = watch;
    this.#sender = sender;
  }

  async exec(...args: unknown[]): Promise<unknown[] | null> {
    const own = takeSignal("exec", args);
    checkSurplus("exec", args);
    const signals = [...this.#signals.splice(0), ...(own === undefined ? [] : [own])];
    const signal = signals.length > 1 ? AbortSignal.any(signals) : signals[0];
    const calls = this.#calls.splice(0);
    const commands = calls.map(({ words }) => words);
    const [sender, watch] = [this.#sender, this.#watch];
    const send = (oversight?: Oversight): Promise<unknown> =>
      sender.send(commands, (reply) => resultsOf(calls, reply), {
        isAtomic: true,
        watch,
        oversight,
      });
    let replies: unknown[] | null;
    try {
      replies = (await sender.intake.startSteps(["EXEC"], signal, send)) as unknown[] | null;
    } finally {
      if (watch !== undefined) sender.watches.end(watch);
    }
    const first = replies?.find((reply) => reply instanceof ReplyError);
    if (first === undefined) return replies;
    const errorIndexes = replies!.flatMap((reply, i) => (reply instanceof ReplyError ? [i] : []));
    // A new error has the callers in its stack.
    throw Object.assign(new ReplyError(first.message, { command: first.command }), {
      replies,
      errorIndexes,
    });
  }
}
