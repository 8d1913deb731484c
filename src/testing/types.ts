/** The public types of the test kit. They are published, so this file imports no internals. */

import type { Text } from "../api/words.ts";
import type { Database } from "../embed/store.ts";
import type { IoredisOptions, OptionValue, StoreOptions } from "../embed/types.ts";

/**
 * A server's address. It can be passed to a client's constructor, so no property may share a name
 * with a client option such as `name`, `path`, `db` or `role`.
 */
export interface Address {
  readonly host: string;
  readonly port: number;
  /** redis://host:port; with `requirepass`, redis://default:password@host:port */
  readonly url: string;
  /** Only with `requirepass`. */
  readonly password?: string;
}

/**
 * A server's address as a client takes it: a URL, "host:port", a port on localhost, the path of a
 * Unix socket, or the options of ioredis or node-redis. `dir` is a folder of `ensureServer`.
 */
export type RedisAddress =
  | string
  | number
  | ClientOptions
  | { readonly dir: string }
  | { readonly rootNodes: readonly ClientOptions[] };

type SocketOptions = {
  readonly host?: string | undefined;
  readonly port?: number | string | undefined;
  readonly path?: string | undefined;
};

type ClientOptions = SocketOptions & {
  readonly url?: string | undefined;
  readonly socket?: object | undefined;
  readonly db?: number | undefined;
  readonly database?: number | undefined;
  /** With Sentinels, the name of the primary. */
  readonly name?: string | undefined;
  readonly sentinels?: readonly unknown[] | undefined;
  readonly sentinelRootNodes?: readonly unknown[] | undefined;
};

/** The connection options for `@upstash/redis` and `@vercel/kv`. */
export interface HttpAddress {
  /** http://host:port */
  readonly url: string;
  readonly token: string;
}

/** The bytes of an RDB file, from `snapshot()` or from a dump.rdb. */
export type Snapshot = Uint8Array;

export type Data = Snapshot | Keys;

/** Keys with their values: strings, lists, sets, hashes, sorted sets and streams. */
export type Keys = Record<
  string,
  | Item
  | Item[]
  | Set<Item>
  | Record<string, Item>
  | Map<Item, number | { score: number }>
  | [id: string, fields: Item[], ...unknown[]][]
>;

type Item = Text | number | bigint;

/** Every directive of redis.conf in camelCase, and the kit's own options. */
export interface ServerOptions extends StoreOptions {
  /** A free port by default. The nodes of a cluster use consecutive ports from this one. */
  port?: number | undefined;
  /** The initial data: a snapshot, or an object of keys and values. */
  data?: Data | undefined;
  /** Serves Upstash's REST protocol too, on a free port. */
  http?: boolean | undefined;
  /** Your production server, as in "redis-7.2 cluster". The default is the project's; "" is none. */
  target?: string | undefined;
  /** Runs each server in its own process, instead of in the test's thread. */
  process?: boolean | undefined;
  /** A list repeats its directive, as in `renameCommand: ['KEYS ""', 'FLUSHALL ""']`. */
  [directive: string]: OptionValue | readonly OptionValue[] | Data | undefined;
}

export interface ClusterOptions extends ServerOptions {
  /** How many nodes share the slots; 3 by default. */
  primaries?: number | undefined;
  /** Replicas of each primary; by default one more than `minSyncReplicas`. */
  replicas?: number | undefined;
  /** Replicas that must have a write before it is acknowledged; 0 by default. */
  minSyncReplicas?: number | undefined;
}

/** The methods of the embedded store, on database 0 or the one that `serverAt` was given. */
export interface TestStore extends Database {
  db(index: number): Database;
}

/** A command that a client has sent. */
export interface SentCommand {
  /** In upper case, with its subcommand: "SET", "CONFIG GET". */
  readonly command: string;
  /** The other words, as UTF-8. A password reads "(redacted)". */
  readonly args: readonly string[];
  readonly keys: readonly string[];
  readonly db: number;
  /** The connection, as CLIENT ID gives it. */
  readonly client: number;
  /** The port of the server or node that got it. */
  readonly port: number;
}

/** Selects the commands that meet all of its conditions. */
export interface CommandSelector {
  /** One name or several, in any case. "config" includes its subcommands, and "eval" EVALSHA. */
  readonly command?: string | readonly string[] | undefined;
  /** Any of the command's keys matches this pattern, as in KEYS. */
  readonly key?: string | RegExp | undefined;
  /** True selects the commands that may write, including scripts; false selects all others. */
  readonly write?: boolean | undefined;
  /** The name that the connection has from CLIENT SETNAME matches this pattern. */
  readonly connectionName?: string | RegExp | undefined;
  readonly when?: ((sent: SentCommand) => unknown) | undefined;
}

type Effects = {
  /** Answers with this error, and does not run the command. */
  readonly error: string;
  /** Runs the command, and delays its reply by so many milliseconds of the server's clock. */
  readonly delay: number;
  /**
   * Closes the connection without the reply, before or after the command has run. "subscribers"
   * closes the connections of all subscribers instead, and then runs the command.
   */
  readonly close: "before" | "after" | "subscribers";
  /** Like `close`, but the connection stays open and carries nothing more. */
  readonly silence: "before" | "after";
};

/** Requests, and exactly one thing that happens to them. */
export type Fault = CommandSelector & {
  /** How many requests it applies to: 1 by default, or Infinity for all until it is removed. */
  readonly times?: number | undefined;
} & {
    [Name in keyof Effects]: Pick<Effects, Name> & {
      readonly [Other in Exclude<keyof Effects, Name>]?: undefined;
    };
  }[keyof Effects];

export interface FaultRule {
  /** How many requests it has applied to. */
  readonly hits: number;
  remove(): void;
  [Symbol.dispose](): void;
}

export interface RecordOptions {
  /** How many of the latest commands are kept; 10,000 by default. */
  readonly limit?: number | undefined;
}

export interface Recording {
  /** The oldest first. */
  readonly commands: SentCommand[];
  /** How many older ones have made room. */
  readonly dropped: number;
  /**
   * Resolves with the first such command that `next` has not returned yet, once it has run or begun
   * to block. Rejects after `timeoutMs`, 5,000 by default.
   */
  next(
    selector?: CommandSelector,
    options?: { readonly timeoutMs?: number | undefined },
  ): Promise<SentCommand>;
  stop(): void;
  [Symbol.dispose](): void;
}

export interface IdleOptions {
  /** How long no client may have sent anything; 10 by default. */
  readonly quietMs?: number | undefined;
  /** The call rejects after so long; 3,000 by default. */
  readonly timeoutMs?: number | undefined;
}

/** One run of the body of `tryFaults`. */
export interface FaultRun {
  /** As `only` takes it. Null in the runs without a fault. */
  readonly fault: string | null;
}

/** With conditions, only the commands that meet them get a fault. */
export interface TryFaultsOptions extends CommandSelector {
  /** False goes on after a run that fails, and reports all such runs. */
  readonly bail?: boolean | undefined;
  /** False leaves out the runs that break a pipeline or transaction in the middle. */
  readonly split?: boolean | undefined;
  /** The most runs with a fault; 100 by default. */
  readonly maxRuns?: number | undefined;
  /** A run that takes longer hangs; 3,000 by default. */
  readonly timeoutMs?: number | undefined;
  /** Tries only the run of this name, such as "INCR #1 reply". */
  readonly only?: string | undefined;
}

export interface TriedFaults {
  /** The runs that had their fault, and passed. */
  readonly runs: number;
  /** The names of those beyond `maxRuns`, and of those whose command did not come again. */
  readonly leftOut: string[];
}

/** The functions that race. An object gives them names. */
export type Actors = readonly (() => unknown)[] | Readonly<Record<string, () => unknown>>;

/** What each actor has returned, in the shape of the actors. */
export type ResultsOf<All extends Actors> = {
  -readonly [Name in keyof All]: All[Name] extends () => infer Result ? Awaited<Result> : never;
};

export interface TryRacesOptions {
  /** Runs before each race, after the data is restored. Reset other state here. */
  readonly beforeEach?: (() => unknown) | undefined;
  /**
   * The time for drawn runs. The default is 3,000, or 500 if no actor pauses. It shrinks to fit the
   * test's timeout, and grows on a busy machine.
   */
  readonly drawMs?: number | undefined;
  /** Of the drawn runs; random by default. */
  readonly seed?: number | undefined;
  /** Also lets the actors' keys expire between steps: all with an expiry, or those that match. */
  readonly expire?: boolean | string | RegExp | undefined;
  /** How often an order may switch from an actor that could go on, or expire a key; 2 by default. */
  readonly maxInterruptions?: number | undefined;
  /** 200 by default. */
  readonly maxRuns?: number | undefined;
  /** The least time that a step waits for an actor that awaits something else; 100 by default. */
  readonly waitMs?: number | undefined;
  /** A run hangs if its actors only wait or poll for so long; 3,000 by default. */
  readonly timeoutMs?: number | undefined;
  /** Tries only the run that a failure has printed. */
  readonly only?: string | undefined;
}

export interface TriedRaces {
  /** The orders that the search has tried. */
  readonly runs: number;
  /** The runs with drawn delays that have followed. */
  readonly drawnRuns: number;
  /** Every order with up to this many interruptions has passed; -1 if not even those with none. */
  readonly interruptions: number;
  /** Known orders within `maxInterruptions` that were beyond `maxRuns`, or did not repeat. */
  readonly leftOut: number;
}

/** A `Queue` of BullMQ. */
export interface JobQueue {
  readonly name: string;
  toKey(type: string): string;
  isPaused(): Promise<boolean>;
  getWorkers(): Promise<readonly unknown[]>;
  getJobSchedulers(): Promise<
    readonly {
      key: string;
      next?: number | null | undefined;
      limit?: number | undefined;
      endDate?: number | undefined;
    }[]
  >;
}

export interface RunQueuesOptions {
  /** Lets exactly so much time pass. Without it, time passes until no job is left. */
  readonly forMs?: number | undefined;
  /** BullMQ's workers. They are woken when a rate limit ends, and recover stalled jobs. */
  readonly workers?: readonly object[] | undefined;
  /** Sets the fake `Date`. Not needed with the fake timers of Jest, Vitest or Sinon. */
  readonly setTime?: ((unixMs: number) => void) | undefined;
  /** The call rejects if no job starts or ends in so much real time; 3,000 by default. */
  readonly timeoutMs?: number | undefined;
}

export interface FinishedJob {
  readonly queueName: string;
  readonly id: string;
  readonly name: string;
  /** In Unix milliseconds. */
  readonly finishedOn: number;
}

export interface CompletedJob extends FinishedJob {
  readonly returnvalue: unknown;
}

export interface FailedJob extends FinishedJob {
  readonly failedReason: string;
}

/** The jobs that have ended since the last `runQueues` for their queue, the earliest first. */
export interface RanQueues {
  readonly completed: CompletedJob[];
  /** Those whose last attempt has failed. */
  readonly failed: FailedJob[];
}

/** Watches and disturbs the clients of a server or cluster. Not with `process`. */
export interface TrafficControl {
  /** Adds a rule, which lasts until it is used up, or until `restore` or the end of the test file. */
  fault(fault: Fault): FaultRule;
  /** Begins to record the clients' commands. */
  record(options?: RecordOptions): Recording;
  /**
   * Resolves when every client is blocked or has fallen quiet, and those that a fault has closed
   * are connected again.
   */
  idle(options?: IdleOptions): Promise<void>;
  /**
   * Runs `body` to learn its commands. Then runs it once for each request and each reply that could
   * be lost, from the data as it is now. Rejects if a run throws, returns false or hangs.
   */
  tryFaults(body: (run: FaultRun) => unknown, options?: TryFaultsOptions): Promise<TriedFaults>;
  /**
   * Runs the actors in the orders that a server could see, and then with drawn delays. Each run
   * starts from the data as it is now, and ends with `check`. Rejects at the first run in which an
   * actor throws or hangs, or the check throws or returns false.
   */
  tryRaces<const All extends Actors>(
    actors: All,
    check: (results: ResultsOf<All>) => unknown,
    options?: TryRacesOptions,
  ): Promise<TriedRaces>;
  /** Waits for the workers of these queues, and moves the fake `Date` to each job's due time. */
  runQueues(queues: JobQueue | readonly JobQueue[], options?: RunQueuesOptions): Promise<RanQueues>;
}

export interface TestServer extends Address, TrafficControl {
  /** Reads and writes the data directly, without a client. Null with `process`. */
  readonly store: TestStore | null;
  /** The address of the REST API. Throws unless the server was started with `http: true`. */
  readonly http: HttpAddress;
  /** Connects ioredis without a socket: `new Redis(server.ioredisOptions())`. Not with `process`. */
  ioredisOptions(): IoredisOptions;
  /** Captures the current data, for `restore` or the `data` option. */
  snapshot(): Promise<Snapshot>;
  /**
   * Resets data, functions, settings and users to a snapshot, or by default to their initial state.
   * Clients stay connected. A paused server resumes, a killed one restarts, and all faults end.
   */
  restore(snapshot?: Snapshot): Promise<void>;
  /** Advances the clock, which a cluster's nodes share. Timers that fall due fire in order. */
  advance(ms: number): Promise<void>;
  /** Holds up all traffic with clients. The server goes on, and so do its links to other nodes. */
  cutOff(): void;
  /** Undoes `cutOff`. What was held up arrives. */
  heal(): void;
  /** Stops answering but keeps connections open, as after SIGSTOP. */
  pause(): void;
  /** Undoes `pause`. */
  resume(): void;
  /** Drops all connections and saves nothing, as SIGKILL does. */
  kill(): Promise<void>;
  /** Kills the server if it is running, and starts it again with the same port and files. */
  restart(): Promise<void>;
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface TestNode extends TestServer {
  /** The node ID, as CLUSTER MYID returns it. */
  readonly id: string;
  /** Whether the node considers itself a primary, or did when it was killed. */
  readonly isPrimary: boolean;
}

/**
 * A stage of a slot migration. At "half", the given key has moved but the rest of its slot has not.
 */
export type MoveStage = "importing" | "migrating" | "half" | "done";

export interface TestCluster<Node extends TestNode = TestNode> extends TrafficControl {
  /** Addresses for clients: `new Cluster(seeds)`, `createCluster({ rootNodes: seeds })`. */
  readonly seeds: Address[];
  /** All nodes: the initial primaries, then their replicas. */
  readonly nodes: readonly Node[];
  primaryOf(key: Text): Node;
  replicasOf(key: Text): Node[];
  /**
   * Resolves when the running nodes agree, every slot is served and replicas have caught up. In a
   * partition, only the majority counts. Rejects with the reason if that cannot happen.
   */
  settled(): Promise<void>;
  /** Migrates a key's slot. Stop at `until` to see ASK and TRYAGAIN, and call again to continue. */
  move(key: Text, to: TestNode, until?: MoveStage): Promise<void>;
  /** Makes a replica the primary without losing a write. */
  failover(to: TestNode): Promise<void>;
  /** Splits the network into these groups, and one of all other nodes. Clients reach every node. */
  partition(...groups: TestNode[][]): void;
  /** Undoes `partition`, and the `cutOff` of each node. */
  heal(): void;
  /** Captures the data of the whole cluster, for `restore` or the `data` option. */
  snapshot(): Promise<Snapshot>;
  /** Heals, resumes and restarts all nodes, then restores them. Roles and slots stay as they are. */
  restore(snapshot?: Snapshot): Promise<void>;
  advance(ms: number): Promise<void>;
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
