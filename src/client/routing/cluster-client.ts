/** The client that `zerohop/client` exports. Its typed methods are the embedded store's own. */

import { type BlockingMethods, blockingMethods } from "../../api/blocking.ts";
import { inheritBound, type Method } from "../../api/bound-methods.ts";
import {
  defineMethods,
  METHOD_NAMES,
  type MethodName,
  type Page,
  type PreparedCall,
  prepare,
  prepareAny,
  SCAN_NAMES,
  withCursor,
} from "../../api/methods.ts";
import { AS_BUFFERS, AS_TEXT, type ReplyDecoder } from "../../api/reply-decoder.ts";
import { arityOf, checkOtherMethods, checkSurplus } from "../../api/surplus.ts";
import { withText } from "../../api/text.ts";
import type { Many, Text, Value, Word } from "../../api/words.ts";
import { checkWord, isUint8Array, listOf, scriptWords } from "../../api/words.ts";
import { ERROR } from "../../base/element-reader.ts";
import { ReplyError } from "../client-errors.ts";
import { settingsOf } from "./client-settings.ts";
import type {
  ClientTransaction,
  ClientWatch,
  ConnectOptions,
  Listener,
  RemoteMethods,
  ServerAddress,
  Subscriber,
} from "./client-types.ts";
import { Router } from "./router.ts";
import { readTraits, Sender } from "./sender.ts";
import { type Kind, Subscription } from "./subscription.ts";
import type { OpenWatch } from "./watches.ts";

/** A word of a wrong type would corrupt the stream that other calls share. */
function valid(words: Word[]): Word[] {
  if (words.length === 0) throw new TypeError("a call needs the name of a command");
  words.forEach((word, i) => checkWord(word, i));
  return words;
}

/** Programs pass a Set too. A string or a Buffer is left for `scriptWords` to refuse. */
function arrayOf(args: readonly Word[]): readonly Word[] {
  return Symbol.iterator in Object(args) && typeof args === "object" && !isUint8Array(args)
    ? [...args]
    : args;
}

class Queue {
  readonly #sender: Sender;
  readonly #watch: OpenWatch | undefined;
  readonly #calls: PreparedCall[] = [];

  static {
    const queueing = (name: MethodName) =>
      function (this: Queue, ...args: unknown[]): Queue {
        const call = prepare(name, args);
        checkSurplus(name, args);
        this.#calls.push(call);
        return this;
      };
    defineMethods(
      Queue.prototype,
      METHOD_NAMES.map((name) => [name, queueing(name)]),
    );
    checkOtherMethods(Queue.prototype);
  }

  constructor(sender: Sender, watch?: OpenWatch) {
    this.#watch = watch;
    this.#sender = sender;
  }

  call(...words: Word[]): this {
    this.#calls.push(prepareAny(valid(words)));
    return this;
  }

  publish(channel: Text, message: Value): this {
    return this.call("PUBLISH", channel, message);
  }

  spublish(channel: Text, message: Value): this {
    return this.call("SPUBLISH", channel, message);
  }

  runScript(source: string, keys: readonly Text[] = [], args: readonly Word[] = []): this {
    this.#calls.push(prepareAny(valid(scriptWords(source, keys, args))));
    return this;
  }

  async exec(): Promise<unknown[] | null> {
    const calls = this.#calls.splice(0);
    const commands = calls.map(({ words }) => words);
    const how = { isAtomic: true, watch: this.#watch };
    const sender = this.#sender;
    const send = async (): Promise<unknown> => {
      try {
        return await sender.send(commands, (reply) => resultsOf(calls, reply), how);
      } finally {
        if (how.watch !== undefined) sender.watches.end(how.watch);
      }
    };
    const results = (await sender.router.admit(send)) as unknown[] | null;
    const error = results?.find((result) => result instanceof ReplyError);
    // A new error has the callers in its stack.
    if (error !== undefined) throw new ReplyError(error.message);
    return results;
  }
}

/** The reply of EXEC, with the errors of single commands as values. */
function resultsOf(calls: readonly PreparedCall[], reply: ReplyDecoder): unknown[] | null {
  reply.readValue();
  if (reply.isNil) return null;
  return calls.map(({ read }) => (reply.bytes[reply.at] === ERROR ? AS_TEXT : read)(reply));
}

export interface ClientSession extends RemoteMethods, BlockingMethods {}

/** The command methods, which a client and its sessions share. */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the static block adds these methods.
export class ClientSession {
  readonly #sender: Sender;

  static {
    const sending = (name: MethodName, arity = arityOf(name)) =>
      function (this: ClientSession, ...args: unknown[]) {
        // Like `#start`, without a closure for each call.
        try {
          this.#sender.router.assertOpen();
          const call = prepare(name, args);
          if (args.length > arity) checkSurplus(name, args);
          return this.#sender.spread(call);
        } catch (error) {
          return Promise.reject(error);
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
    const blocking = blockingMethods<ClientSession>((session, words, signal) =>
      session.#admit((sender) => sender.send([valid(words)], AS_BUFFERS, { signal })),
    );
    const rejecting = (method: (...args: unknown[]) => unknown) =>
      async function (this: ClientSession, ...args: unknown[]) {
        return method.apply(this, args);
      };
    checkOtherMethods(blocking);
    checkOtherMethods(ClientSession.prototype);
    const methods = [
      ...Object.entries(blocking).map(([name, method]) => [name, rejecting(method)] as const),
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

  #admit<Result>(call: (sender: Sender) => Promise<Result>): Promise<Result> {
    return this.#sender.router.admit(() => call(this.#sender));
  }

  /** Like `#admit`, for a call that `quit` waits for anyway. It adds no promise of its own. */
  #start(call: (sender: Sender) => Promise<unknown>): Promise<unknown> {
    try {
      this.#sender.router.assertOpen();
      return call(this.#sender);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Sends any command to the node that serves `key`. */
  call(key: Text, ...words: Word[]): Promise<unknown> {
    return this.#start((sender) => sender.send([valid(words)], AS_TEXT, { key }));
  }

  /** Like `call`, with Buffers for strings. */
  callBuffer(key: Text, ...words: Word[]): Promise<unknown> {
    return this.#start((sender) => sender.send([valid(words)], AS_BUFFERS, { key }));
  }

  /** Sends a command to one node: the one that serves its keys, if it has any. */
  callAny(...words: Word[]): Promise<unknown> {
    return this.#start((sender) => sender.send([valid(words)], AS_TEXT));
  }

  /** Sends a command to every primary, and returns their replies by address. */
  async callAll(...words: Word[]): Promise<Map<string, unknown>> {
    const replies = await this.#admit((sender) => sender.sendToAll(valid(words)));
    return withText(replies) as Map<string, unknown>;
  }

  /** Runs a Lua script by its hash, and sends the source only where it may be missing. */
  async runScript(
    source: string,
    keys: readonly Text[] = [],
    args: readonly Word[] = [],
  ): Promise<unknown> {
    return this.#start((sender) =>
      sender.runScript(valid(scriptWords(source, keys, arrayOf(args)))),
    );
  }

  multi(): ClientTransaction {
    return new Queue(this.#sender) as unknown as ClientTransaction;
  }

  /** Watches keys of one slot for one transaction, which runs only if none of them changes. */
  async watch(...given: Many<Text>): Promise<ClientWatch> {
    const keys = [...listOf(given)];
    if (keys.length === 0) throw new TypeError("watch needs at least one key");
    valid(["WATCH", ...keys]);
    const sender = this.#sender;
    const watch = await this.#admit(() => sender.watch(keys));
    return {
      multi(...args) {
        checkSurplus("multi", args);
        return new Queue(sender, watch) as unknown as ClientTransaction<[], null>;
      },
      unwatch: () => sender.watches.end(watch),
    };
  }

  /** Asks one node. Resolves with "PONG". */
  ping(): Promise<string> {
    return this.callAny("PING") as Promise<string>;
  }

  async publish(channel: Text, message: Value): Promise<number> {
    return this.#admit(async (sender) => sender.publish(valid(["PUBLISH", channel, message]), ""));
  }

  async spublish(channel: Text, message: Value): Promise<number> {
    const words = ["SPUBLISH", channel, message];
    return this.#admit(async (sender) => sender.publish(valid(words), channel, { key: channel }));
  }
}

/** A client for a cluster, for shard owners, for scoped writers, or for one server. */
export class ClusterClient extends ClientSession {
  readonly #sender: Sender;

  private constructor(sender: Sender) {
    super(sender);
    this.#sender = sender;
  }

  /**
   * Connects to any node, and finds the others. Takes `(url, options?)`, `(options)` or
   * `(host, port, options?)`.
   */
  static connect(
    address: string | (ConnectOptions & ServerAddress),
    portOrOptions?: number | ConnectOptions,
    options?: ConnectOptions,
  ): Promise<ClusterClient>;
  static connect(host: string, port: number, options?: ConnectOptions): Promise<ClusterClient>;
  static async connect(
    first: unknown,
    second?: unknown,
    third: unknown = undefined,
  ): Promise<ClusterClient> {
    const settings = settingsOf([first, second, third]);
    const router = new Router(settings);
    try {
      const failure = await router.directory.refresh();
      if (failure !== null) throw failure;
      return new ClusterClient(new Sender(router, await readTraits(router), settings.readFrom));
    } catch (error) {
      router.close();
      throw error;
    }
  }

  /** Returns a session, which reads from replicas but always sees its own writes. */
  session(): ClientSession {
    return new ClientSession(this.#sender.session());
  }

  #listen(kind: Kind, names: string | readonly string[], listener: Listener): Promise<Subscriber> {
    const channels = [names].flat().map((name) => name.toWellFormed());
    const { router } = this.#sender;
    return router.admit(() =>
      new Subscription(router, kind, [...new Set(channels)], listener).start(),
    );
  }

  subscribe(channels: string | readonly string[], listener: Listener): Promise<Subscriber> {
    return this.#listen("subscribe", channels, listener);
  }

  psubscribe(patterns: string | readonly string[], listener: Listener): Promise<Subscriber> {
    return this.#listen("psubscribe", patterns, listener);
  }

  /** Subscribes to shard channels, each at the node that serves its slot. */
  ssubscribe(channels: string | readonly string[], listener: Listener): Promise<Subscriber> {
    return this.#listen("ssubscribe", channels, listener);
  }

  /** Subscribes to patterns such as `__keyevent@0__:*` on every primary and scope writer. */
  subscribeKeyspace(patterns: string | readonly string[], listener: Listener): Promise<Subscriber> {
    return this.#listen("keyspace", patterns, listener);
  }

  /** Closes all connections and subscriptions. Pending calls reject. */
  close(): void {
    this.#sender.router.close();
  }

  /**
   * Like `close`, but first waits up to `timeoutMs` for earlier calls. Blocking commands are
   * aborted, so no element is lost. Later calls reject.
   */
  async quit(): Promise<"OK"> {
    await this.#sender.router.quit();
    return "OK";
  }

  /** Like `quit`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#sender.router.quit();
  }
}
