/** One server process of a chaos run, with its folder and ports, which outlive its restarts. */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { appendFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { executable } from "../support/build.ts";
import { freeNodePorts, temporaryFolder } from "../support/ports.ts";
import { type Argument, deferred, RespClient, within } from "../support/resp.ts";
import { type Reply, textOf } from "../support/resp-parser.ts";
import type { Network } from "./network.ts";

export type Directives = Record<string, string | number | readonly (string | number)[]>;

const START_LIMIT_MS = 60_000;

const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

export class ChaosNode {
  readonly index: number;
  readonly name: string;
  readonly dir: string = temporaryFolder();
  /** For clients, and for the cluster bus or the quorum. Peers dial the proxies in front. */
  readonly port: number;
  readonly peerPort: number;
  readonly publicPort: number;
  readonly publicPeerPort: number;
  directives: Directives = {};
  /** A program and arguments that in turn start Node, such as one that sets limits. */
  through: readonly string[] = [];
  /** Its ID in a cluster. */
  id = "";
  /** Set if the process has ended without being told to. */
  crash: string | null = null;
  private readonly network: Network;
  private child: ChildProcess | null = null;
  private exited: Promise<void> = Promise.resolve();
  private isEnding = false;

  private constructor(index: number, network: Network, port: number) {
    this.index = index;
    this.name = `node${index}`;
    this.network = network;
    [this.port, this.peerPort] = [port, port + 1];
    [this.publicPort, this.publicPeerPort] = [port + 2, port + 3];
  }

  static async create(index: number, network: Network): Promise<ChaosNode> {
    return new ChaosNode(index, network, await freeNodePorts(4));
  }

  async start(): Promise<void> {
    const all: Directives = { port: this.port, dir: this.dir, ...this.directives };
    const words = Object.entries(all).flatMap(([name, value]) => [`--${name}`, ...[value].flat()]);
    const [program, ...rest] = [
      ...this.through,
      process.execPath,
      await executable(),
      ...words.map(String),
    ];
    const child = spawn(program!, rest, {
      cwd: this.dir,
      stdio: ["ignore", "pipe", "pipe"],
    });
    running.add(child);
    this.child = child;
    this.isEnding = false;
    const [ready, exited] = [deferred<void>(), deferred<void>()];
    this.exited = exited.promise;
    const closers: (() => void)[] = [];
    const take = (bytes: Buffer): void => {
      appendFileSync(join(this.dir, "chaos.log"), bytes);
      if (closers.length > 0 || !bytes.includes("Ready to accept connections")) return;
      if (this.child !== child) return;
      closers.push(this.network.listen(this.index, this.publicPort, this.port));
      closers.push(this.network.listen(this.index, this.publicPeerPort, this.peerPort));
      ready.resolve();
    };
    child.stdout.on("data", take);
    child.stderr.on("data", take);
    child.on("close", (code, signal) => {
      running.delete(child);
      this.child = null;
      for (const close of closers) close();
      if (!this.isEnding) this.crash ??= `${this.name} ended by itself (${signal ?? code})`;
      exited.resolve();
      ready.reject(new Error(`${this.name} does not start`));
    });
    if (!(await within(ready.promise, START_LIMIT_MS))) throw new Error(`${this.name} hangs`);
  }

  signal(signal: NodeJS.Signals): void {
    this.child?.kill(signal);
  }

  /** Ends the process. If SIGTERM has not done that after `patienceMs`, SIGKILL does. */
  async end(signal: "SIGKILL" | "SIGTERM", patienceMs = 10_000): Promise<void> {
    this.isEnding = true;
    this.signal(signal);
    if (!(await within(this.exited, patienceMs))) this.signal("SIGKILL");
    await this.exited;
  }

  /** Makes writes to files fail beyond this size, until the process ends. */
  limitFiles(bytes: number | "unlimited"): void {
    if (this.child === null) return;
    execFileSync("prlimit", ["--pid", String(this.child.pid), `--fsize=${bytes}:`]);
  }

  /** Removes the dataset's files, and leaves those about the cluster or the quorum. */
  wipe(): void {
    for (const name of ["appendonlydir", "dump.rdb"]) {
      rmSync(join(this.dir, name), { recursive: true, force: true });
    }
  }

  /** Removes its identity and votes too, as on a new machine. */
  wipeAll(): void {
    this.wipe();
    for (const name of ["nodes.conf", "elect.meta", "scopes.meta"])
      rmSync(join(this.dir, name), { force: true });
  }

  async connect(timeoutMs: number): Promise<RespClient> {
    const client = await RespClient.connect({ host: "127.0.0.1", port: this.port });
    client.timeoutMs = timeoutMs;
    return client;
  }

  /** Sends commands on a new connection. Without an answer in time, each reply is an error. */
  async send(commands: readonly Argument[][], timeoutMs = 5000): Promise<Reply[]> {
    let client: RespClient | undefined;
    try {
      client = await this.connect(timeoutMs);
      return (await client.pipeline(commands)).map(({ reply }) => reply);
    } catch (error) {
      return commands.map(() => ({ mark: "-", value: `NOANSWER ${(error as Error).message}` }));
    } finally {
      client?.close();
    }
  }

  /** The text of a reply that is no array; that of an error begins with "-". */
  async ask(...words: Argument[]): Promise<string> {
    const [reply] = (await this.send([words])) as [Reply];
    if (reply.mark === "-") return `-${reply.value}`;
    return "items" in reply || reply.value === null ? "" : textOf(reply);
  }

  /** A field of INFO, or "". */
  async info(name: string): Promise<string> {
    return new RegExp(`^${name}:(.*)\r$`, "m").exec(await this.ask("INFO"))?.[1] ?? "";
  }
}
