/**
 * Starts servers as processes: ours from its bundle, and a real redis-server to compare with. A
 * start waits for the ready line of the log, never for time to pass. Each server has a folder of
 * its own, which goes when it stops. A server that ends without having been told to fails the test
 * that owns it, with the end of its log.
 */

import type { ChildProcess } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { after } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { spawn } from "cross-spawn";
import { endsWithInput, launch as launchServer } from "../../src/env/process/launch.ts";
import { isWindows } from "../../src/env/runtime.ts";
import { executable } from "./build.ts";
import { expectsRing, isOnRelease, requireTool, slowness, subjectRedis } from "./environment.ts";
import { threading } from "./machine.ts";
import { freePort, removeFolder, reservePortBlock, temporaryFolder } from "./ports.ts";
import { type Address, deferred, RespClient, within } from "./resp.ts";

/**
 * Directives as on the command line; an array is several values of one directive. An empty array
 * leaves the directive out, so `save: []` gives a server its default save points.
 */
export type Options = { [directive: string]: string | number | readonly (string | number)[] };

export type Exit = { code: number | null; signal: NodeJS.Signals | null };

export type RunResult = Exit & { stdout: string; stderr: string };

/** Who takes longer hangs. */
const START_LIMIT_MS: number = 60_000 * slowness;
const STOP_LIMIT_MS: number = 60_000 * slowness;
const RUN_LIMIT_MS = 180_000;

/** Directives of ours that a redis-server in our place would not know. */
const OURS_ONLY = ["threads", "shards", "memory-chunk"];

const running = new Set<ChildProcess>();
const connected = new Set<RespClient>();
/** The servers that no test has ended. After a failure, their logs may name its cause. */
const abandoned = new Set<Server>();

// What a failed test leaves behind would keep the process, and with it the run, from ending.
after(() => {
  for (const server of abandoned) process.stderr.write(`${server.describe()}\n`);
  for (const client of connected) client.close();
  for (const child of running) child.kill("SIGKILL");
});
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

export class Server {
  readonly child: ChildProcess;
  readonly folder: string;
  readonly exited: Promise<Exit>;
  /** What the ready line said: tcp, owners, unix. */
  readonly listeners: ReadonlyMap<string, string>;
  readonly address: Address;
  readonly #output: readonly string[];
  readonly #ownsFolder: boolean;
  readonly #clients: RespClient[] = [];
  #exit: Exit | undefined;

  constructor(started: Started, address: Address) {
    this.child = started.child;
    this.folder = started.folder;
    this.listeners = started.listeners;
    this.address = address;
    this.#output = started.output;
    this.#ownsFolder = started.ownsFolder;
    this.exited = started.exited.then((exit) => {
      this.#exit = exit;
      return exit;
    });
    abandoned.add(this);
  }

  get pid(): number {
    return this.child.pid as number;
  }

  /** The plain TCP port. */
  get port(): number {
    if ("path" in this.address) throw new Error("this server has no TCP port");
    return this.address.port;
  }

  /** The owners' ports, in order. */
  get ownerPorts(): number[] {
    const range = /:(\d+)(?:-(\d+))?$/.exec(this.listeners.get("owners") ?? "");
    if (range === null) throw new Error(`no owner ports in the ready line:\n${this.output()}`);
    const first = Number(range[1]);
    const last = Number(range[2] ?? range[1]);
    return Array.from({ length: last - first + 1 }, (_, i) => first + i);
  }

  output(): string {
    return this.#output.join("");
  }

  async connect(address: Address = this.address): Promise<RespClient> {
    const client = await RespClient.connect(address);
    this.#clients.push(client);
    connected.add(client);
    void client.closed.then(() => connected.delete(client));
    return client;
  }

  connectTo(port: number, host = "127.0.0.1"): Promise<RespClient> {
    return this.connect({ host, port });
  }

  /** SIGSTOP. The other threads run on until the one that takes the signal gets a core. */
  async freeze(): Promise<void> {
    this.child.kill("SIGSTOP");
    const stat = `/proc/${this.pid}/stat`;
    while (existsSync(stat) && !readFileSync(stat, "latin1").includes(") T ")) await delay(1);
  }

  /** Ends the server as an operator would and checks that it went well. */
  async stop(): Promise<void> {
    abandoned.delete(this);
    for (const client of this.#clients) client.close();
    const early = this.#exit;
    this.#signal("SIGTERM");
    const inTime = await within(this.exited, STOP_LIMIT_MS);
    if (!inTime) this.child.kill("SIGKILL");
    const exit = await this.exited;
    if (this.#ownsFolder) removeFolder(this.folder);
    if (early !== undefined) throw new Error(`the server ended by itself: ${this.#tail(early)}`);
    if (!inTime) throw new Error(`no end ${STOP_LIMIT_MS} ms after SIGTERM: ${this.#tail(exit)}`);
    if (exit.code !== 0) throw new Error(`SIGTERM did not give exit code 0: ${this.#tail(exit)}`);
  }

  /** For a server that the test itself brings to an end. */
  async end(signal: NodeJS.Signals | undefined, limitMs: number = STOP_LIMIT_MS): Promise<Exit> {
    abandoned.delete(this);
    if (signal !== undefined) this.#signal(signal);
    const inTime = await within(this.exited, limitMs);
    if (!inTime) this.child.kill("SIGKILL");
    const exit = await this.exited;
    for (const client of this.#clients) client.close();
    if (this.#ownsFolder) removeFolder(this.folder);
    if (!inTime) throw new Error(`the server did not end in ${limitMs} ms: ${this.#tail(exit)}`);
    return exit;
  }

  /** On Windows any signal kills, so there the end of the input stands for SIGTERM. */
  #signal(signal: NodeJS.Signals): void {
    const { stdin } = this.child;
    if (isWindows && signal === "SIGTERM" && stdin?.writable)
      stdin.on("error", () => undefined).end();
    else this.child.kill(signal);
  }

  describe(): string {
    const exit = this.#exit;
    const state =
      exit === undefined
        ? `still runs\n${this.output().slice(-4000)}`
        : `ended: ${this.#tail(exit)}`;
    return `server ${this.pid} ${state}`;
  }

  #tail(exit: Exit): string {
    return `code ${exit.code}, signal ${exit.signal}\n${this.output().slice(-4000)}`;
  }
}

export type Launch = {
  /** The main file of another build. */
  entry?: string;
  /** Another Node than the test's own. */
  node?: string;
  environment?: NodeJS.ProcessEnv;
  /** A program and arguments that in turn start node, such as one that sets limits. */
  through?: readonly string[];
  configFile?: string;
};

type Started = {
  child: ChildProcess;
  folder: string;
  ownsFolder: boolean;
  listeners: Map<string, string>;
  output: readonly string[];
  exited: Promise<Exit>;
};

/** Owners get leased ports: `auto` might pick one that another test file is about to bind. */
export async function defaultPorts(options: Options): Promise<Options> {
  const owners = Number(options["shard-owners"]) || 0;
  if (owners === 0 || "shard-owners-port" in options) return { port: "auto" };
  const block = await reservePortBlock(owners);
  await block.release();
  return { port: "auto", "shard-owners-port": block.first };
}

/**
 * Starts our server, or what ZEROHOP_TEST_SUBJECT puts in its place. Like the Redis beside it, it
 * has no save points unless the test names `save` or a configuration file.
 */
export async function startZeroHop(options: Options = {}, launch: Launch = {}): Promise<Server> {
  if (subjectRedis !== undefined) {
    const known = Object.entries(options).filter(([name]) => !OURS_ONLY.includes(name));
    return startRedis(Object.fromEntries(known), subjectRedis);
  }
  const main = launch.entry ?? (await executable());
  const withPort = "port" in options ? options : { ...(await defaultPorts(options)), ...options };
  const [program, ...before] = launch.through ?? [];
  const node = launch.node ?? process.execPath;
  const command = program === undefined ? [] : [...before, node];
  // With `auto`, a light load stays on one thread. A test that is about several asks for them.
  const { threads, environment } = threading(options["threads"] ?? "auto");
  // Another entry may be an earlier release, which refuses variables that it does not know.
  const testVariables =
    launch.entry === undefined && !isOnRelease
      ? {
          ZEROHOP_CHECK: process.env["ZEROHOP_CHECK"] ?? "roles",
          // A warm-up costs more CPU than most tests, so only a search turns it on.
          ZEROHOP_DEFAULT_WARM_UP: process.env["ZEROHOP_DEFAULT_WARM_UP"] ?? "no",
        }
      : { ZEROHOP_IO: undefined, ZEROHOP_DEFAULT_WARM_UP: undefined };
  const started = await startProcess(
    program ?? node,
    [...command, main, ...(launch.configFile === undefined ? [] : [launch.configFile])],
    launch.configFile === undefined ? { save: "", ...withPort, threads } : withPort,
    { ...testVariables, ...environment, ...launch.environment },
  );
  if (Object.keys(launch).length === 0 && !isOnRelease) assertIoPath(started);
  return new Server(started, addressOf(started, options));
}

/** A test must run on the I/O path of its setting. The log names it, unless it goes elsewhere. */
function assertIoPath({ output }: Started): void {
  const wanted = process.env["ZEROHOP_IO"] ?? (expectsRing ? "io_uring" : "auto");
  const [line, path = wanted] = /Using the (\w+) I\/O path.*/.exec(output.join("")) ?? [];
  if (wanted !== "auto" && path !== wanted) throw new Error(`not on ${wanted}: ${line}`);
}

/** What our server needs if the redis-server on the PATH, Redis 7.0, must read all of its data. */
export const FOR_REDIS_7_0: Options = { "rdb-format": "redis7", "rdb-write-version": 10 };

/** Starts a redis-server without persistence. */
export async function startRedis(options: Options = {}, binary?: string): Promise<Server> {
  const program = binary ?? requireTool("redis-server");
  for (let attempt = 0; ; attempt++) {
    const port = await freePort();
    const defaults = { port, bind: "127.0.0.1", save: "", appendonly: "no" };
    const all: Options = { ...defaults, ...options };
    if (all["port"] === "auto") all["port"] = port;
    try {
      const started = await startProcess(program, [], all);
      const unixPath = options["unixsocket"];
      const byPath = all["port"] === 0 && unixPath !== undefined;
      const tcp = { host: "127.0.0.1", port: Number(all["port"]) };
      return new Server(started, byPath ? { path: String(unixPath) } : tcp);
    } catch (error) {
      const taken = (error as Error).message.includes("Address already in use");
      if (!taken || attempt === 5) throw error;
    }
  }
}

/** Starts Redis 8.8, whose behaviour is ours. */
export function startReference(options: Options = {}): Promise<Server> {
  return startRedis(options, requireTool("redis-8"));
}

/** Starts Valkey 9.1, the reference for what only Valkey has. */
export function startValkey(options: Options = {}): Promise<Server> {
  return startRedis(options, requireTool("valkey-9"));
}

/** Runs our server in the expectation that it ends by itself. */
export async function runZeroHop(
  args: readonly string[],
  settings: { environment?: NodeJS.ProcessEnv; folder?: string; stdin?: string } = {},
): Promise<RunResult> {
  const main = subjectRedis ?? (await executable());
  const program = subjectRedis ?? process.execPath;
  const before = subjectRedis === undefined ? [main] : [];
  return runProgram(program, [...before, ...args], settings);
}

/** Runs a program to its end and returns all that it wrote. */
export function runProgram(
  program: string,
  args: readonly string[],
  settings: {
    environment?: NodeJS.ProcessEnv;
    folder?: string;
    stdin?: string | Buffer;
    limitMs?: number;
  } = {},
): Promise<RunResult> {
  const limitMs = settings.limitMs ?? RUN_LIMIT_MS;
  const { promise, resolve, reject } = deferred<RunResult>();
  const child = spawn(program, args, {
    stdio: ["pipe", "pipe", "pipe"],
    ...(settings.folder === undefined ? {} : { cwd: settings.folder }),
    env: { ...process.env, ...settings.environment },
  });
  running.add(child);
  let stdout = "";
  let stderr = "";
  child.stdout.on("data", (chunk: Buffer) => (stdout += chunk.toString("latin1")));
  child.stderr.on("data", (chunk: Buffer) => (stderr += chunk.toString("latin1")));
  child.stdin.on("error", () => {
    // The program may end without reading its input; its exit code tells the rest.
  });
  child.stdin.end(settings.stdin ?? "");
  const timer = setTimeout(() => {
    child.kill("SIGKILL");
    const shown = `${stdout.slice(-2000)}\n${stderr.slice(-2000)}`;
    reject(new Error(`${program} ${args.join(" ")}: no end in ${limitMs} ms\n${shown}`));
  }, limitMs);
  child.on("error", reject);
  child.on("close", (code, signal) => {
    clearTimeout(timer);
    running.delete(child);
    resolve({ code, signal, stdout, stderr });
  });
  return promise;
}

export function commandLine(options: Options): string[] {
  const args: string[] = [];
  for (const [name, value] of Object.entries(options)) {
    const values = Array.isArray(value) ? value : [value];
    if (values.length > 0) args.push(`--${name}`, ...values.map(String));
  }
  return args;
}

async function startProcess(
  program: string,
  before: readonly string[],
  options: Options,
  environment: NodeJS.ProcessEnv = {},
): Promise<Started> {
  const ownsFolder = !("dir" in options);
  const folder = ownsFolder ? temporaryFolder() : String(options["dir"]);
  const hasInput = isWindows && program === process.execPath;
  const flags = hasInput ? endsWithInput("SIGTERM") : [];
  const words = [...flags, ...before, ...commandLine({ dir: folder, ...options })];
  const { child, exited, output, ready } = launchServer(program, words, {
    cwd: folder,
    env: { ...process.env, ...environment },
    hasInput,
    keepsOutput: true,
    limitMs: START_LIMIT_MS,
  });
  running.add(child);
  void exited.then(() => running.delete(child));
  try {
    return { child, folder, ownsFolder, listeners: parseListeners(await ready), output, exited };
  } catch (error) {
    if (ownsFolder) removeFolder(folder);
    throw error;
  }
}

function parseListeners(rest: string): Map<string, string> {
  const listeners = new Map<string, string>();
  for (const [, name, value] of rest.matchAll(/(\w+)=(\S+)/g)) {
    if (name !== undefined && value !== undefined) listeners.set(name, value);
  }
  return listeners;
}

/** Where the test connects: the first of TCP address, unix socket, owner and TLS port. */
function addressOf(started: Started, options: Options): Address {
  const tcp = started.listeners.get("tcp")?.split(",")[0];
  if (tcp !== undefined) return parseAddress(tcp);
  if (options["unixsocket"] !== undefined) {
    return { path: path.resolve(started.folder, String(options["unixsocket"])) };
  }
  const other = started.listeners.get("owners") ?? started.listeners.get("tls")?.split(",")[0];
  if (other === undefined) throw new Error(`nothing to connect to:\n${started.output.join("")}`);
  return parseAddress(other.replace(/-\d+$/, ""));
}

/** `127.0.0.1:6379`, `[::1]:6379`; a wildcard is reached by loopback. */
function parseAddress(text: string): Address {
  const colon = text.lastIndexOf(":");
  const bare = text.slice(0, colon).replace(/^\[|\]$/g, "");
  const host = bare === "0.0.0.0" || bare === "*" || bare === "" ? "127.0.0.1" : bare;
  return { host: host === "::" ? "::1" : host, port: Number(text.slice(colon + 1)) };
}
