/** The published types of `zerohop/client`. */
import type { Chain } from "../../api/chain.ts";
import type { Overloads } from "../../api/codec.ts";
import type { MethodName, Methods } from "../../api/methods.ts";
import type {
  AbortableRecordMethods,
  RecordMethods,
  RecordName,
} from "../../api/record-methods.ts";
import type { CallOptions } from "../../api/signals.ts";
import type { RemoteSpreadMethods } from "../../api/spread-methods.ts";
import type { Text, Value, Word } from "../../api/words.ts";
import type { Access } from "../peers.ts";

/** A server, as `ensureServer` and the test kit describe it. */
export type ServerAddress = {
  readonly url?: string | undefined;
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  /** Of a unix socket. */
  readonly path?: string | undefined;
};

/** What `connect` takes. `tls: true` uses the defaults of Node's `tls.connect`. */
export type ConnectOptions = Omit<ClientOptions, "tls"> & {
  readonly tls?: Access["tls"] | boolean;
  /** The address and the TLS settings, as node-redis takes them. */
  readonly socket?:
    | (Omit<NonNullable<Access["tls"]>, "socket"> & {
        readonly tls?: boolean | undefined;
        readonly family?: Access["family"];
      })
    | undefined;
};

export type ClientOptions = Access & {
  /** The name of its connections, as CLIENT LIST shows it. */
  readonly name?: string | undefined;
  /** The most redirects that one call follows; 16 by default. */
  readonly retries?: number | undefined;
  /** How long a call keeps retrying, and how long it waits for a silent node; 20 s by default. */
  readonly timeoutMs?: number | undefined;
  /** With "replica", reads may miss the latest writes. A `session()` always sees its own writes. */
  readonly readFrom?: "primary" | "replica" | undefined;
  /** More addresses to ask when the first one does not answer. */
  readonly seeds?: readonly string[] | undefined;
  /** Answers repeated reads from memory. `true` takes the defaults. */
  readonly clientSideCache?: boolean | CacheOptions | undefined;
};

export type CacheOptions = {
  /** A cached result is one that the server would have given this recently; 1000 by default. */
  readonly maxStaleMs?: number | undefined;
  /** The most memory that the entries take; 32 MiB by default. */
  readonly maxBytes?: number | undefined;
  /** Caches only the reads whose keys all begin with one of these. */
  readonly prefixes?: readonly string[] | undefined;
};

export type CacheStats = {
  readonly hits: number;
  /** Reads that the cache covers, and that have waited for a server. */
  readonly misses: number;
  /** Keys whose results were dropped because they might be out of date. */
  readonly invalidations: number;
  readonly keys: number;
  readonly bytes: number;
};

type Later<Result> = [Result] extends [Generator<infer Item, void, undefined>]
  ? AsyncGenerator<Item, void, undefined>
  : Promise<Result>;

/** Adds `signal` to a type of options. Keys, values and lists stay as they are. */
type OrSignal<Last> = Last extends Word | readonly unknown[] | undefined
  ? Last
  : Last & CallOptions;

/**
 * Any number of arguments, with or without `{ signal }` after them. The index signature keeps the
 * option out of the rest parameter that TypeScript infers for a wrapper, which could not use it.
 */
export type Abortable<Args extends unknown[]> =
  | Args
  // biome-ignore lint/suspicious/noExplicitAny: only `any` absorbs the option's type.
  | ([...Args, options: CallOptions] & { readonly [at: number]: any });

/**
 * These arguments with a signal: among their own options, in place of an optional one, or after
 * them. A union of lists would refuse a fake that has fewer parameters.
 */
type Signalled<Args extends unknown[]> = number extends Args["length"]
  ? Abortable<Args>
  : [...SignalledEach<Args>, options?: CallOptions];

type SignalledEach<Args extends unknown[]> = {
  [At in keyof Args]: OrSignal<Args[At]> | (undefined extends Args[At] ? CallOptions : never);
};

/** The overloads with a signal. They come first, since spies and wrappers take the last one. */
type AbortableMethods = {
  [Name in keyof Methods as Exclude<Name, RecordName>]: Methods[Name] extends Overloads<
    infer A,
    infer R,
    infer B,
    infer S,
    infer C,
    infer T
  >
    ? Overloads<Signalled<A>, Later<R>, Signalled<B>, Later<S>, Signalled<C>, Later<T>>
    : never;
} & AbortableRecordMethods;

/** The methods of the embedded store, with promises for results. */
export type RemoteMethods = AbortableMethods &
  RecordMethods<Promise<number>, Promise<"OK">, Promise<boolean>, Promise<string | null>> & {
    [Name in keyof Methods as Exclude<Name, RecordName>]: Methods[Name] extends Overloads<
      infer A,
      infer R,
      infer B,
      infer S,
      infer C,
      infer T
    >
      ? Overloads<A, Later<R>, B, Later<S>, C, Later<T>>
      : never;
  } & RemoteSpreadMethods;

/** A transaction. All of its keys must be in one slot. */
export type ClientTransaction<Results extends unknown[] = [], Failure = never> = Chain<
  Results,
  Failure
> &
  RecordMethods<
    ClientTransaction<[...Results, number], Failure>,
    ClientTransaction<[...Results, "OK"], Failure>,
    ClientTransaction<[...Results, boolean], Failure>,
    ClientTransaction<[...Results, string | null], Failure>
  > & {
    [Name in MethodName]: Methods[Name] extends Overloads<
      infer A,
      infer R,
      infer B,
      infer S,
      infer C,
      infer T
    >
      ? Overloads<
          A,
          ClientTransaction<[...Results, R], Failure>,
          B,
          ClientTransaction<[...Results, S], Failure>,
          C,
          ClientTransaction<[...Results, T], Failure>
        >
      : never;
  } & {
    call(...words: Word[]): ClientTransaction<[...Results, unknown], Failure>;
    publish(channel: Text, message: Value): ClientTransaction<[...Results, number], Failure>;
    spublish(channel: Text, message: Value): ClientTransaction<[...Results, number], Failure>;
    runScript(
      source: string,
      keys?: readonly Text[],
      args?: readonly Word[],
    ): ClientTransaction<[...Results, unknown], Failure>;
    /**
     * Resolves with the results. If a command fails, the rest still run, and this rejects with the
     * first error, whose `replies` has them all.
     */
    exec(options: CallOptions): Promise<(Results extends [] ? unknown[] : Results) | Failure>;
    exec(...ifNoSteps: Results extends [] ? [] : [never]): Promise<unknown[] | Failure>;
    /** For generic code, which must be able to return the results as its own type. */
    exec(): Promise<(Results & (Results extends [] ? unknown[] : unknown)) | Failure>;
    /** For `ReturnType`, which takes the last overload unless its parameters repeat. */
    exec(...none: never[]): Promise<(Results extends [] ? unknown[] : Results) | Failure>;
  };

/** Keys that are watched for one transaction. It holds a connection until `exec` or `unwatch`. */
export type ClientWatch = {
  /**
   * Begins the transaction. Its `exec` runs nothing and resolves with null if a watched key has
   * changed, or if a disconnect, failover or slot migration ended the watch. Then `watch()` again.
   */
  multi(): ClientTransaction<[], null>;
  /** Ends the watch without a transaction. Does nothing after `exec`. */
  unwatch(): void;
};

export type Listener = (message: string, channel: string) => void;
export type BufferListener = (message: Buffer, channel: Buffer) => void;
/** One name or pattern, or several. */
export type Channels = Text | readonly Text[];

/** The addresses that the client uses, sorted. The writers of scopes count as primaries. */
export type Topology = { readonly primaries: string[]; readonly replicas: string[] };

/** The events of a client, with their arguments. They concern the connections that calls share. */
export type ClientEvents = {
  /** `isReady` has become true. */
  ready: [];
  connect: [{ readonly address: string }];
  disconnect: [{ readonly address: string; readonly error: Error }];
  reconnecting: [{ readonly address: string }];
  /** A connection has broken, or could not be opened. It needs no listener. */
  error: [Error];
  topology: [Topology];
  end: [];
};

/** The context of a call in the tracing channel "zerohop:command". */
export type CallTrace = {
  /** In upper case; "EXEC" for a transaction. */
  readonly command: string;
  /** The command and its keys, with "?" for every other word. */
  readonly args: readonly string[];
  readonly database: number;
  readonly clientName: string | undefined;
  /** Where the call was last sent; undefined until then. */
  serverAddress: string | undefined;
  serverPort: number | undefined;
  /** Set for a read that `clientSideCache` covers. */
  cache?: "hit" | "miss";
};

/** Messages of this channel may have been lost between the two Unix times. */
export type Gap = { readonly channel: string; readonly fromMs: number; readonly toMs: number };

/** A subscription that follows moved slots and failovers. */
export interface Subscriber {
  /** Called once a broken subscription works again. */
  on(event: "gap", listener: (gap: Gap) => void): this;
  close(): void;
}
