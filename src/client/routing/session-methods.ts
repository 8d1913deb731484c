/** The command methods of the client. The typed ones are the embedded store's own. */

import { type BlockingMethods, blockingMethods } from "../../api/blocking.ts";
import { inheritBound, type Method } from "../../api/bound-methods.ts";
import { ownArguments } from "../../api/callbacks.ts";
import {
  METHOD_NAMES,
  type MethodName,
  type Page,
  type PreparedCall,
  prepare,
  SCAN_NAMES,
  withCursor,
} from "../../api/methods.ts";
import { kindOf } from "../../api/options.ts";
import { AS_BUFFERS, AS_TEXT, type Reading } from "../../api/reply-decoder.ts";
import { type CallOptions, isSignal, takeSignal } from "../../api/signals.ts";
import { arityOf, checkOtherMethods, checkSurplus } from "../../api/surplus.ts";
import { withText } from "../../api/text.ts";
import type { Many, Text, Value, Word } from "../../api/words.ts";
import { fixedWord, fixedWords, isUint8Array, listOf, scriptWords } from "../../api/words.ts";
import { Transaction } from "./client-transaction.ts";
import type { Abortable, ClientTransaction, ClientWatch, RemoteMethods } from "./client-types.ts";
import { rejection } from "./intake.ts";
import type { Sender } from "./sender.ts";
import type { OpenWatch } from "./watches.ts";

/** As a callback of `map`, a method gets an index in the place of its options. */
type OptionsOrIndex = CallOptions | number;

/** Programs pass a Set too. A string or a Buffer is left for `scriptWords` to refuse. */
function arrayOf(args: readonly Word[]): readonly Word[] {
  if (Array.isArray(args)) return args;
  return Symbol.iterator in Object(args) && typeof args === "object" && !isUint8Array(args)
    ? [...args]
    : args;
}

/** The arguments that a method means, once its signal has been taken. */
function meant(name: string, given: unknown[], arity: number): unknown[] {
  if (given.length <= arity && given.length < 3) return given;
  const args = ownArguments(name, given);
  if (args.length > arity) checkSurplus(name, args);
  return args;
}

/** Apart from the method, whose plain path then creates no closure. */
function startTyped(
  { intake, spreader }: Sender,
  call: PreparedCall,
  signal: AbortSignal | undefined,
): Promise<unknown> {
  return intake.start(call.words, signal, (oversight) => spreader.spread(call, oversight));
}

export interface ClientSession extends RemoteMethods, BlockingMethods {}

/** The command methods, which a client and its sessions share. */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the static block adds these methods.
export class ClientSession {
  readonly #sender: Sender;

  static {
    const sending = (name: MethodName, arity = arityOf(name)) =>
      function (this: ClientSession, ...args: unknown[]) {
        const sender = this.#sender;
        let call: PreparedCall | undefined;
        try {
          const signal = takeSignal(name, args);
          call = prepare(name, args);
          if (args.length > arity) checkSurplus(name, args);
          if (signal === undefined && sender.intake.isPlain) return sender.spreader.spread(call);
          return startTyped(sender, call, signal);
        } catch (error) {
          return rejection(call?.words ?? [name], error);
        }
      };
    const iterating = (name: MethodName) =>
      async function* (this: ClientSession, ...args: unknown[]) {
        let cursor = "0";
        do {
          const page: Page = await Reflect.apply(this[name], this, withCursor(name, args, cursor));
          yield* page.keys ?? page.elements!;
          cursor = page.cursor;
        } while (cursor !== "0");
      };
    const blocking = blockingMethods<ClientSession>((session, words, signal) => {
      if (signal !== undefined && signal !== null && !isSignal(signal))
        throw new TypeError(`option signal is ${kindOf(signal)}: an AbortSignal`);
      return session.#send(fixedWords(words), signal ?? undefined, AS_BUFFERS);
    });
    const rejecting = (name: string, method: (...args: unknown[]) => unknown) =>
      async function (this: ClientSession, ...args: unknown[]) {
        // A signal that follows the options joins them.
        const at = arityOf(name) - 1;
        const signal = args.length === at + 2 ? takeSignal(name, args) : undefined;
        if (signal !== undefined) args[at] = { ...(args[at] as object), signal };
        return method.apply(this, args);
      };
    checkOtherMethods(blocking);
    const methods = [
      ...Object.entries(blocking).map(([name, method]) => [name, rejecting(name, method)] as const),
      ...METHOD_NAMES.map((name) => [name, sending(name)] as const),
      ...SCAN_NAMES.map((name) => [`${name}Iterator`, iterating(name)] as const),
    ];
    const isInstance = (self: unknown): boolean =>
      typeof self === "object" && self !== null && #sender in self;
    const bind = (owner: ClientSession, _: string, method: Method) =>
      function (this: unknown, ...args: unknown[]): unknown {
        return Reflect.apply(method, isInstance(this) ? this : owner, args);
      };
    inheritBound(ClientSession.prototype, { methods, isInstance, bind });
  }

  /** @internal */
  constructor(sender: Sender) {
    this.#sender = sender;
  }

  #send(
    words: Word[],
    signal: AbortSignal | undefined,
    reading: Reading,
    key?: Word,
  ): Promise<unknown> {
    const sender = this.#sender;
    return sender.intake.start(words, signal, (oversight) =>
      sender.send([words], reading, { key, oversight }),
    );
  }

  #call(words: unknown[], reading: Reading, key?: Text): Promise<unknown> {
    try {
      const signal = takeSignal("call", words);
      const fixedKey = isUint8Array(key) || typeof key === "number" ? fixedWord(key, 0) : key;
      return this.#send(fixedWords(words as Word[]), signal, reading, fixedKey);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Sends any command to the node that serves `key`. */
  call(key: Text, ...words: Abortable<Word[]>): Promise<unknown> {
    return this.#call(words, AS_TEXT, key);
  }

  /** Like `call`, with Buffers for strings. */
  callBuffer(key: Text, ...words: Abortable<Word[]>): Promise<unknown> {
    return this.#call(words, AS_BUFFERS, key);
  }

  /** Sends a command to one node: the one that serves its keys, if it has any. */
  callAny(...words: Abortable<Word[]>): Promise<unknown> {
    return this.#call(words, AS_TEXT);
  }

  /** Sends a command to every primary, and returns their replies by address. */
  async callAll(...given: Abortable<Word[]>): Promise<Map<string, unknown>> {
    const signal = takeSignal("call", given);
    const [sender, words] = [this.#sender, fixedWords(given as Word[])];
    const replies = await sender.intake.startSteps(words, signal, (oversight) =>
      sender.spreader.sendToAll(words, { oversight }),
    );
    return withText(replies) as Map<string, unknown>;
  }

  /** Runs a Lua script by its hash, and sends the source only where it may be missing. */
  runScript(
    source: string,
    keys?: readonly Text[],
    args?: readonly Word[],
    options?: OptionsOrIndex,
  ): Promise<unknown>;
  runScript(...given: unknown[]): Promise<unknown> {
    try {
      const signal = takeSignal("runScript", given);
      const [source, keys = [], args = []] = meant("runScript", given, 3) as [string, [], []];
      const words = fixedWords(scriptWords(source, keys, arrayOf(args)));
      const sender = this.#sender;
      return sender.intake.start(words, signal, (oversight) => sender.runScript(words, oversight));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  multi(): ClientTransaction;
  multi(...args: unknown[]): ClientTransaction {
    checkSurplus("multi", args);
    return new Transaction(this.#sender) as unknown as ClientTransaction;
  }

  /** Watches keys of one slot for one transaction, which runs only if none of them changes. */
  async watch(...given: Abortable<Many<Text>>): Promise<ClientWatch> {
    const signal = takeSignal("watch", given);
    const words = fixedWords(["WATCH", ...listOf(given as Many<Text>)]);
    if (words.length === 1) throw new TypeError("watch needs at least one key");
    const sender = this.#sender;
    const watch = (await sender.intake.startSteps(words, signal, (oversight) =>
      sender.watch(words.slice(1), oversight),
    )) as OpenWatch;
    return {
      multi(...args) {
        checkSurplus("multi", args);
        return new Transaction(sender, watch) as unknown as ClientTransaction<[], null>;
      },
      unwatch: () => sender.watches.end(watch),
    };
  }

  /** Asks one node. Resolves with "PONG". It takes `{ signal }`, and ignores any other argument. */
  ping(options?: unknown): Promise<string> {
    return this.#send(["PING"], takeSignal("ping", [options]), AS_TEXT) as Promise<string>;
  }

  #publish(name: "publish" | "spublish", given: unknown[]): Promise<unknown> {
    try {
      const signal = takeSignal(name, given);
      const args = meant(name, given, 2);
      const channel = fixedWord(args[0], 1);
      const words = [name === "publish" ? "PUBLISH" : "SPUBLISH", channel, fixedWord(args[1], 2)];
      const key = name === "publish" ? undefined : channel;
      const sender = this.#sender;
      return sender.intake.start(words, signal, (oversight) =>
        sender.publisher.publish(words, key, oversight),
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  publish(channel: Text, message: Value, options?: OptionsOrIndex): Promise<number>;
  publish(...given: unknown[]): Promise<unknown> {
    return this.#publish("publish", given);
  }

  spublish(channel: Text, message: Value, options?: OptionsOrIndex): Promise<number>;
  spublish(...given: unknown[]): Promise<unknown> {
    return this.#publish("spublish", given);
  }
}
