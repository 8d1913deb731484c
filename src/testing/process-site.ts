/** Servers in processes of their own: `process: true`. */

import { StoreError } from "../api/errors.ts";
import { toBinary } from "../base/bytes.ts";
import { UNRESTRICTED } from "../config/target.ts";
import { randomHex } from "../env/entropy.ts";
import { noteKitListener } from "../env/kit-listeners.ts";
import { systemNetwork } from "../env/network.ts";
import { realTime } from "../env/real-time.ts";
import { isWindows } from "../env/runtime.ts";
import { exchange, type Request, type Value } from "./exchange.ts";
import { HOST, NODES_FILE, type Phase, type Runner, type Site } from "./runner.ts";
import { ServerFolder, type ServerProcess, startServerProcess } from "./system/server-process.ts";

export function processSite(program: string): Site {
  const refuse = (method: string): never => {
    throw new StoreError(`OPTION process: ${method}() needs servers in the test's own process`);
  };
  return {
    defaults: ["--cluster-node-timeout", "2000", "--warm-up", "no"],
    newRunner: (dir, nodesFile = NODES_FILE) =>
      new ProcessRunner(program, new ServerFolder(dir), nodesFile),
    pass: realTime.sleep,
    advance: () => refuse("advance"),
    wall: { advancedMs: 0 },
    partition: () => refuse("partition"),
  };
}

class ProcessRunner implements Runner {
  readonly nodesFile: string;
  port = 0;
  httpPort = 0;
  phase: Phase = "down";
  private readonly program: string;
  private readonly folder: ServerFolder;
  private server: ServerProcess | null = null;
  private login: Request[] = [];
  /** What the kit must send for a command that `rename-command` names, in upper case. */
  private readonly calledNames: Map<string, string> = new Map();

  constructor(program: string, folder: ServerFolder, nodesFile: string) {
    this.nodesFile = nodesFile;
    this.program = program;
    this.folder = folder;
  }

  async start(words: readonly string[]): Promise<void> {
    const option = (name: string): string =>
      words.findLast((_, at) => words[at - 1] === name) ?? "";
    const password = toBinary(option("--requirepass"));
    this.login = [];
    if (password !== "") this.login.push(["AUTH", password]);
    if (option("--target") !== "") this.login.push(["HELLO", 2, "SETNAME", UNRESTRICTED]);
    this.server = await startServerProcess(
      this.program,
      ["--dir", this.folder.path, ...this.withSecretNames(words)],
      () => {
        this.phase = "down";
        this.noteListeners("closed");
      },
    );
    this.port = Number(/tcp=\S+?:(\d+)/.exec(this.server.listeners)?.[1]);
    this.httpPort = Number(/http=\S+:(\d+)/.exec(this.server.listeners)?.[1] ?? 0);
    this.phase = "running";
    this.noteListeners("open");
  }

  /** The kit needs commands such as CONFIG, so a disabled one gets a name that no client knows. */
  private withSecretNames(words: readonly string[]): string[] {
    return words.map((word, at) => {
      if (words[at - 2] !== "--rename-command") return word;
      const called = word || randomHex(8);
      this.calledNames.set(words[at - 1]!.toUpperCase(), called);
      return called;
    });
  }

  private noteListeners(state: "open" | "closed"): void {
    const listeners = this.server?.listeners ?? "";
    for (const [, first, last = first] of listeners.matchAll(/=\S+:(\d+)(?:-(\d+))?(?= |$)/g))
      for (let port = Number(first); port <= Number(last); port++) noteKitListener(port, state);
    const path = /\bunix=(.+?)(?: admin=\S+)?$/.exec(listeners)?.[1];
    if (path !== undefined) noteKitListener(path, state);
  }

  async send(requests: readonly Request[]): Promise<Value[]> {
    const { login, port } = this;
    const renamed = [...login, ...requests].map(
      ([name, ...rest]): Request => [this.calledNames.get(String(name)) ?? name!, ...rest],
    );
    const values = await exchange(systemNetwork(0), { host: HOST, port }, renamed);
    return values.slice(login.length);
  }

  storeOf(): null {
    return null;
  }

  readFile(name: string): string {
    return this.folder.read(name);
  }

  pause(): void {
    if (isWindows) throw new StoreError("OPTION process: Windows cannot pause() a process");
    if (this.phase !== "running") return;
    this.phase = "paused";
    this.server?.signal("SIGSTOP");
  }

  resume(): void {
    if (this.phase !== "paused") return;
    this.phase = "running";
    this.server?.signal("SIGCONT");
  }

  async kill(): Promise<void> {
    await this.server?.end("SIGKILL");
  }

  async stop(): Promise<void> {
    this.resume();
    await this.server?.end(this.folder.isKept ? "SIGINT" : "SIGKILL");
    this.folder.drop();
  }
}
