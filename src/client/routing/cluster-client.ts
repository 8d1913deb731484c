/** The client that `zerohop/client` exports: a session that also owns the connections. */
import { defineMethods } from "../../api/methods.ts";
import { kindOf } from "../../api/options.ts";
import { type CallOptions, takeSignal } from "../../api/signals.ts";
import { fixedWord, type Text } from "../../api/words.ts";
import { toBinary } from "../../base/bytes.ts";
import { EMITTER_METHODS, type Emitter } from "../../env/observers.ts";
import { settingsOf } from "./client-settings.ts";
import type {
  BufferListener,
  CacheStats,
  Channels,
  ClientEvents,
  ConnectOptions,
  Listener,
  ServerAddress,
  Subscriber,
} from "./client-types.ts";
import { Router } from "./router.ts";
import { Sender } from "./sender.ts";
import { ClientSession } from "./session-methods.ts";
import { type Kind, Subscription } from "./subscription.ts";

function senderFor(args: readonly unknown[]): Sender {
  const settings = settingsOf(args);
  return Sender.of(new Router(settings), settings.readFrom);
}

function inText(listener: Listener): BufferListener {
  return (message, channel) => listener(message.toString(), channel.toString());
}

export interface ClusterClient extends Emitter<ClientEvents> {}

/** A client for a cluster, for shard owners, for scoped writers, or for one server. */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the static block adds these methods.
export class ClusterClient extends ClientSession {
  readonly #sender: Sender;

  static {
    const forwarding = (name: string) =>
      function (this: ClusterClient, ...args: unknown[]): unknown {
        const { emitter } = this.#sender.router.status;
        const result: unknown = Reflect.apply(Reflect.get(emitter, name), emitter, args);
        return result === emitter ? this : result;
      };
    defineMethods(
      ClusterClient.prototype,
      EMITTER_METHODS.map((name) => [name, forwarding(name)]),
    );
  }

  /** @internal */
  constructor(sender: Sender) {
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
    const sender = senderFor([first, second, third]);
    try {
      await sender.intake.discover();
      return new ClusterClient(sender);
    } catch (error) {
      sender.router.close();
      throw error;
    }
  }

  /** Resolves once a client of `createClient` has found its servers. Calls need not wait for it. */
  async connect(options?: CallOptions): Promise<this> {
    await this.#sender.intake.start(["HELLO"], takeSignal("connect", [options]), async () => {});
    return this;
  }

  /** Whether the client has found its servers, and no primary is lost or has long been silent. */
  get isReady(): boolean {
    const { status } = this.#sender.router;
    status.isAsked = true;
    return status.isReady;
  }

  /** The counters and the size of `clientSideCache`. All are 0 without it. */
  cacheStats(): CacheStats {
    const none = { hits: 0, misses: 0, invalidations: 0, keys: 0, bytes: 0 };
    return this.#sender.router.cache?.stats ?? none;
  }

  /** Returns a session, which reads from replicas but always sees its own writes. */
  session(): ClientSession {
    return new ClientSession(this.#sender.session());
  }

  async #listen(
    kind: Kind,
    channels: Channels,
    listener: Listener | BufferListener,
    options: CallOptions | undefined,
    asBuffers = false,
  ): Promise<Subscriber> {
    if (typeof listener !== "function")
      throw new TypeError(`the listener is ${kindOf(listener)}: a function`);
    const names = ([channels].flat() as Text[]).map((name, i) => {
      const word = fixedWord(name, i + 1);
      return toBinary(typeof word === "object" ? word : String(word));
    });
    const hear = asBuffers ? (listener as BufferListener) : inText(listener as Listener);
    const sender = this.#sender;
    const words = [kind === "keyspace" ? "psubscribe" : kind];
    return (await sender.intake.startSteps(words, takeSignal(kind, [options]), (oversight) =>
      new Subscription(sender.router, kind, [...new Set(names)], hear).start(oversight),
    )) as Subscriber;
  }

  /** A signal ends only the wait for the subscription. `close()` ends the subscription. */
  subscribe(channels: Channels, listener: Listener, options?: CallOptions): Promise<Subscriber> {
    return this.#listen("subscribe", channels, listener, options);
  }

  subscribeBuffer(
    channels: Channels,
    listener: BufferListener,
    options?: CallOptions,
  ): Promise<Subscriber> {
    return this.#listen("subscribe", channels, listener, options, true);
  }

  psubscribe(patterns: Channels, listener: Listener, options?: CallOptions): Promise<Subscriber> {
    return this.#listen("psubscribe", patterns, listener, options);
  }

  psubscribeBuffer(
    patterns: Channels,
    listener: BufferListener,
    options?: CallOptions,
  ): Promise<Subscriber> {
    return this.#listen("psubscribe", patterns, listener, options, true);
  }

  /** Subscribes to shard channels, each at the node that serves its slot. */
  ssubscribe(channels: Channels, listener: Listener, options?: CallOptions): Promise<Subscriber> {
    return this.#listen("ssubscribe", channels, listener, options);
  }

  ssubscribeBuffer(
    channels: Channels,
    listener: BufferListener,
    options?: CallOptions,
  ): Promise<Subscriber> {
    return this.#listen("ssubscribe", channels, listener, options, true);
  }

  /** Subscribes to patterns such as `__keyevent@0__:*` on every primary and scope writer. */
  subscribeKeyspace(
    patterns: Channels,
    listener: Listener,
    options?: CallOptions,
  ): Promise<Subscriber> {
    return this.#listen("keyspace", patterns, listener, options);
  }

  subscribeKeyspaceBuffer(
    patterns: Channels,
    listener: BufferListener,
    options?: CallOptions,
  ): Promise<Subscriber> {
    return this.#listen("keyspace", patterns, listener, options, true);
  }

  /** Closes all connections and subscriptions. Pending calls reject. */
  close(): void {
    this.#sender.router.close();
  }

  /**
   * Like `close`, but first waits up to `timeoutMs` for earlier calls. Blocking commands are
   * aborted, so no element is lost. Later calls reject. It takes `{ signal }`, at which it closes
   * and rejects, and ignores any other argument.
   */
  async quit(options?: unknown): Promise<"OK"> {
    await this.#sender.router.quit(takeSignal("quit", [options]));
    return "OK";
  }

  /** Like `quit`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#sender.router.quit();
  }
}

/**
 * Like `ClusterClient.connect`, but returns at once, and connects in the background until a server
 * answers. Calls wait for that, each for up to `timeoutMs`.
 */
export function createClient(
  address: string | (ConnectOptions & ServerAddress),
  portOrOptions?: number | ConnectOptions,
  options?: ConnectOptions,
): ClusterClient {
  const sender = senderFor([address, portOrOptions, options]);
  sender.router.startup.keepTrying(() => sender.intake.discover());
  return new ClusterClient(sender);
}
