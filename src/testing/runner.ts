/** What the kit needs of a server, wherever it runs. Everything else is done with commands. */
import type { Sandbox } from "../env/sandbox.ts";
import type { StartableLink } from "../env/sockets/portable/net-link.ts";
import type { Request, Value } from "./exchange.ts";
import type { Traffic } from "./faults/traffic.ts";
import type { TestStore } from "./types.ts";

export const HOST = "127.0.0.1";
export const NODES_FILE = "nodes.conf";
/** The first words of every server's command line. */
export const DEFAULTS: readonly string[] = [
  "--bind",
  HOST,
  "--threads",
  "1",
  "--repl-diskless-sync-delay",
  "0",
];

export type Phase = "running" | "paused" | "down";

export type Runner = {
  /** Known after the first start. */
  readonly port: number;
  /** 0 without `http-port`. */
  readonly httpPort: number;
  readonly phase: Phase;
  /** Its `cluster-config-file`. */
  readonly nodesFile: string;
  /** Null for a process. */
  storeOf(db: number): TestStore | null;
  /** Starts the server with these words of a command line, on the files of the last run. */
  start(words: readonly string[]): Promise<void>;
  send(requests: readonly Request[]): Promise<Value[]>;
  /** A file of the server's folder; empty if it is missing. */
  readFile(name: string): string;
  /** Serves a link in memory; false if the server is down. Missing for a process. */
  accept?(link: StartableLink): boolean;
  /** Gives up its ports, and goes on serving the clients that it has. Missing for a process. */
  stopListening?(): void;
  /** What a test does to its clients' requests. Missing for a process, like `hasCommand`. */
  readonly traffic?: Traffic;
  /** Takes a name such as "CONFIG GET". */
  hasCommand?(name: string): boolean;
  pause(): void;
  resume(): void;
  kill(): Promise<void>;
  /** Ends the server as SHUTDOWN does, and drops its files unless the test has named their folder. */
  stop(): Promise<void>;
};

/** Where the servers of one `startServer` or `startCluster` run. */
export type Site = {
  /** Directives that suit this site, as words of a command line. */
  readonly defaults: readonly string[];
  /** The globals of the test file. Missing for processes. */
  readonly sandbox?: Sandbox;
  /** `dir` is null for files that nobody wants to keep. */
  newRunner(dir: string | null, nodesFile?: string): Runner;
  /** Lets so much of the servers' time pass, as fast as the site can. */
  pass(ms: number): Promise<void>;
  /** With `movesWall` false, timeouts pass but no key expires. */
  advance(ms: number, movesWall?: boolean): void;
  /** How far `advance` has put the wall clock ahead of `Date`. */
  readonly wall: { advancedMs: number };
  /** Runners reach only those on their own side. */
  partition(sideOf: (runner: Runner) => number): void;
};
