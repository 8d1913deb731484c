/**
 * The embedded store as an application sees it: an open handle, and views of its databases.
 */

import { type BlockingMethods, blockingMethods } from "../api/blocking.ts";
import { inheritBound } from "../api/bound-methods.ts";
import { CLOSED, StoreError } from "../api/errors.ts";
import type { Methods } from "../api/methods.ts";
import { checkOptions, kindOf, optionKinds } from "../api/options.ts";
import type { RecordMethods, RecordName } from "../api/record-methods.ts";
import type { SpreadMethods } from "../api/spread-methods.ts";
import { checkOtherMethods } from "../api/surplus.ts";
import { withText } from "../api/text.ts";
import { listOf, type Many, scriptWords, type Text, type Value, type Word } from "../api/words.ts";
import { unixUrl } from "../env/sockets/listeners/unix-path.ts";
import { Caller } from "./caller.ts";
import { checkPlace, INSPECT } from "./checks.ts";
import { Connections } from "./connections.ts";
import { closeWhenDropped, forgetDrop } from "./dropped-stores.ts";
import type { WholeHandle } from "./handle.ts";
import { ioredisOptions } from "./ioredis.ts";
import { Listener } from "./listener.ts";
import { commandName } from "./request.ts";
import { beginMulti, beginWatch, type Multi, type Watch } from "./sessions/multi.ts";
import { Subscriber } from "./sessions/subscriber.ts";
import { waitFor } from "./sessions/wait.ts";
import { takeSnapshot } from "./snapshot.ts";
import type { StoreThread } from "./store-thread.ts";
import { TYPED_METHODS, typedMethodOf } from "./typed-methods.ts";
import type { IoredisOptions, ListenAddress, ListenOptions, StoreHandle } from "./types.ts";

const PUBLISH = commandName("PUBLISH");
const SPUBLISH = commandName("SPUBLISH");
const LISTEN_OPTIONS = optionKinds(["port", "host", "path"], []);

type DataMethods = RecordMethods<number, "OK", boolean, string | null> &
  Omit<Methods, RecordName> &
  SpreadMethods;

export interface Database extends DataMethods, BlockingMethods {}

/** One database of a store. */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the static block adds these methods.
export class Database {
  static {
    const blocking = blockingMethods<Database>(({ caller }, words, signal) =>
      waitFor(caller, words, signal),
    );
    checkOtherMethods(blocking);
    checkOtherMethods(Database.prototype);
    inheritBound(Database.prototype, {
      methods: [...TYPED_METHODS, ...Object.entries(blocking)],
      isInstance: (object) => Object.hasOwn(object, "caller"),
      bind(owner, name) {
        const waiting = Reflect.get(blocking, name) as (...args: unknown[]) => unknown;
        if (waiting === undefined) return typedMethodOf(owner.caller, name);
        const bound = function (this: unknown, ...args: unknown[]): unknown {
          return waiting.apply(this instanceof Database ? this : owner, args);
        };
        return Object.defineProperty(bound, "length", { value: waiting.length });
      },
    });
  }

  /** @internal Symbols cannot be cloned, so posting a store fails with this text in the error. */
  protected readonly posted: symbol = Symbol("a store goes to a thread as store.handle");

  /** @internal Not enumerable, so that printing, comparing or serializing skips the heap. */
  declare protected readonly caller: Caller;

  /** @internal */
  constructor(caller: Caller) {
    Object.defineProperties(this, {
      caller: { value: caller, configurable: true },
      [INSPECT]: { value: () => this.shown() },
    });
  }

  /** @internal */
  protected shown(): string {
    return `Database { db: ${this.caller.session.db} }`;
  }

  /**
   * Runs any command. Returns its RESP3 reply as a string, number (bigint if too large), boolean,
   * null, array or Map. SELECT changes the database of this view.
   */
  call(command: string, ...words: Word[]): unknown {
    return this.caller.call(command, words, false);
  }

  /** Like `call`, but returns every string as a Buffer, including the keys of Maps. */
  callBuffer(command: string, ...words: Word[]): unknown {
    return this.caller.call(command, words, true);
  }

  /** Like `call`, for a command that waits for others: WAIT, REPL WAIT, MOVE-SCOPE, FAILOVER. */
  async callAsync(command: string, ...words: Word[]): Promise<unknown> {
    return withText(await waitFor(this.caller, [command, ...words]));
  }

  /** Runs a Lua script atomically, and returns its result as `call` does. It is compiled once. */
  runScript(source: string, keys: readonly Text[] = [], args: readonly Word[] = []): unknown {
    return this.caller.call("EVAL", scriptWords(source, keys, args).slice(1), false);
  }

  /** Begins a transaction: `multi().incr("a").get("b").exec()`. */
  multi(): Multi {
    return beginMulti(this.caller);
  }

  /** Watches keys for one transaction, which runs only if none of them changes. */
  watch(...keys: Many<Text>): Watch {
    return beginWatch(this.caller, listOf(keys));
  }
}

/** @internal */
export function databaseOf(parent: Caller, index: number): Database {
  const { thread } = parent;
  thread.attend();
  const { config } = thread.server.context;
  if (typeof index !== "number") throw new TypeError(`index is ${kindOf(index)}: a number`);
  if (!Number.isInteger(index) || index < 0 || index >= config.databases) {
    throw new StoreError("ERR DB index is out of range");
  }
  return new Database(new Caller(thread, index, parent));
}

/** An open handle of a store. Its data methods use database 0. */
export class Store extends Database {
  static {
    checkOtherMethods(Store.prototype);
  }

  /** @internal */
  private closing: Promise<void> | null = null;

  /** @internal */
  declare private readonly subscriber: Subscriber;

  /** @internal */
  constructor(thread: StoreThread) {
    super(new Caller(thread, 0));
    Object.defineProperty(this, "subscriber", { value: new Subscriber(thread) });
    this.caller.session.publishAll();
    closeWhenDropped(thread, this.caller);
  }

  /** @internal */
  protected override shown(): string {
    return `Store { isOpen: ${this.thread.isOpen} }`;
  }

  /** @internal */
  private get thread(): StoreThread {
    return this.caller.thread as StoreThread;
  }

  /** Sends a message and returns how many connections and handles receive it. */
  publish(channel: Text, message: Value): number {
    return this.caller.integer(PUBLISH, channel, message) as number;
  }

  /** Like `publish`, on a shard channel. */
  spublish(channel: Text, message: Value): number {
    return this.caller.integer(SPUBLISH, channel, message) as number;
  }

  /**
   * Calls `listener` for each message, never during a call to the store. Returns a function that
   * unsubscribes. The subscription keeps the process alive.
   */
  subscribe(channel: Text, listener: (message: string, channel: string) => void): () => void {
    return this.subscriber.add("", channel, String, listener);
  }

  subscribeBuffer(channel: Text, listener: (message: Buffer, channel: Buffer) => void): () => void {
    return this.subscriber.add("", channel, (bytes) => bytes, listener);
  }

  /** Like `subscribe`, for all channels that match a glob pattern. */
  psubscribe(pattern: Text, listener: (message: string, channel: string) => void): () => void {
    return this.subscriber.add("p", pattern, String, listener);
  }

  psubscribeBuffer(
    pattern: Text,
    listener: (message: Buffer, channel: Buffer) => void,
  ): () => void {
    return this.subscriber.add("p", pattern, (bytes) => bytes, listener);
  }

  /** Like `subscribe`, for a shard channel. */
  ssubscribe(channel: Text, listener: (message: string, channel: string) => void): () => void {
    return this.subscriber.add("s", channel, String, listener);
  }

  ssubscribeBuffer(
    channel: Text,
    listener: (message: Buffer, channel: Buffer) => void,
  ): () => void {
    return this.subscriber.add("s", channel, (bytes) => bytes, listener);
  }

  /** Returns a view of another database, which closes with this handle. */
  db(index: number): Database {
    return databaseOf(this.caller, index);
  }

  /**
   * Returns all databases and functions as the bytes of a dump.rdb, which `open({ data })` loads.
   * Other threads wait while it runs.
   */
  snapshot(): Buffer {
    return takeSnapshot(this.thread);
  }

  /**
   * Lets another thread open this store with `open({ handle })`. Send it by postMessage or
   * workerData, any number of times. The store's memory is not freed while it is referenced, nor
   * before `close` once it has been sent or used.
   */
  get handle(): StoreHandle {
    const { thread } = this;
    const handle: WholeHandle = { ...thread.about, ...thread.currentState() };
    // The getter keeps this store from being dropped, and every copy of the handle calls it.
    const get = (): string => {
      forgetDrop(this.thread);
      return thread.about.channel;
    };
    return Object.defineProperty(handle, "channel", { enumerable: true, get });
  }

  /**
   * Serves this store to Redis clients from this thread, and resolves with the address. It may be
   * called for several addresses. All listeners close with the handle.
   */
  async listen(options: ListenOptions = {}): Promise<ListenAddress> {
    const { thread } = this;
    thread.attend();
    checkOptions(options, LISTEN_OPTIONS, "listen({ port: 7020 })");
    checkPlace(options);
    const { config } = thread.server.context;
    const path = options.path ?? "";
    const listener = new Listener(thread, {
      port: options.port ?? 0,
      host: options.host ?? "127.0.0.1",
      backlog: config.tcpBacklog,
      path,
      permissions: config.unixsocketPerm,
    });
    const { address: host, port } = await listener.open();
    if (path !== "") return { host: "", port, path, url: unixUrl(path) };
    const shown = host.includes(":") ? `[${host}]` : host;
    return { host, port, url: `redis://${shown}:${port}` };
  }

  /**
   * Connects ioredis to this store without a socket: `new Redis(store.ioredisOptions())`. Each
   * client, including a `duplicate()`, has its own connection, which closes with the handle.
   */
  ioredisOptions(): IoredisOptions {
    const { thread } = this;
    thread.attend();
    return ioredisOptions((link) => {
      thread.attend();
      if (this.closing !== null) throw new StoreError(CLOSED);
      new Connections(thread).serveOne(link);
      return true;
    });
  }

  /**
   * Closes this handle, after which its calls throw. Closing the last handle frees the store's
   * memory. A handle that listens is closed only when the promise resolves: it first answers its
   * clients and lets replicas catch up. With replicas or in a quorum, writes throw meanwhile.
   */
  close(): Promise<void> {
    this.closing ??= this.closeAll().catch((error: unknown) => {
      // If saving has failed, the caller may try `close` again.
      this.closing = null;
      throw error;
    });
    return this.closing;
  }

  /** @internal */
  private async closeAll(): Promise<void> {
    const { thread } = this;
    const { endings } = thread;
    this.subscriber.close();
    // Without listeners or connections, the handle closes synchronously.
    if (endings.size > 0) {
      thread.breakIfCutOff();
      thread.node.links.catchUp();
      thread.guarded(() => thread.node.links.stopReplicatedWrites());
      if (thread.server.context.groups !== null) await thread.node.leave();
      await Promise.all([...endings].map((ending) => ending.close()));
    }
    thread.close();
    forgetDrop(thread);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Closes at once, and drops all connections. */
  [Symbol.dispose](): void {
    this.subscriber.close();
    this.thread.close();
    forgetDrop(this.thread);
  }
}
