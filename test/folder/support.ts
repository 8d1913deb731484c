/** Folders, their servers and their users for a test, which ends them all. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import type { Server } from "node:net";
import path from "node:path";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";
import type * as zerohop from "../../src/entries/index.ts";
import { keepingAlive } from "../../src/env/real-time.ts";
import { Control } from "../../src/folder/control.ts";
import { VERSION } from "../../src/version.ts";
import { eventually } from "../client/load.ts";
import { copyPackage, executable } from "../support/build.ts";
import { holdPort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { withLastRelease } from "../support/releases.ts";
import { type Argument, RespClient } from "../support/resp.ts";
import { runZeroHop } from "../support/servers.ts";

export const bundle: string = path.join(path.dirname(await executable()), "index.cjs");
export const built: typeof zerohop = createRequire(bundle)(bundle);

type Options = Partial<zerohop.FolderServerOptions>;
type Launch = { before?: string[]; file?: string; index?: string };
type Login = { host: string; port: number; password: string };
export type Printed = Partial<Login & { error: string; warning: string; warnings: string[] }>;
export type User = { child: ChildProcess; next(): Promise<Printed>; end(): Promise<unknown> };

/** One command on a connection of its own. The reply is as it was sent, without the last CRLF. */
export async function ask(server: Partial<Login>, ...command: Argument[]): Promise<string> {
  const client = await RespClient.connect({ host: server.host!, port: server.port! });
  try {
    await client.call("AUTH", Buffer.from(server.password!));
    return (await client.call(...command)).raw.toString().replace(/^\$\d+\r\n|\r\n$/g, "");
  } finally {
    client.close();
  }
}

/** The value with which the server runs. */
export async function setting(server: Partial<Login>, directive: string): Promise<string> {
  return (await ask(server, "CONFIG", "GET", directive)).split("\r\n")[4]!;
}

/** A copy of the package that has another version. Returns its main entry. */
export async function copyAsVersion(folder: string, version: string): Promise<string> {
  const dist = path.dirname(await copyPackage(folder));
  for (const name of ["engine.cjs", "folder.cjs", "server.cjs", "tools.js"]) {
    const text = readFileSync(path.join(dist, name), "utf8");
    writeFileSync(path.join(dist, name), text.replaceAll(`"${VERSION}"`, `"${version}"`));
  }
  return path.join(dist, "index.cjs");
}

/** Builds the last release's package into `folder`. Returns its main entry. */
export function buildLastRelease(folder: string): Promise<string> {
  return withLastRelease(async (entry) => {
    for (const name of ["dist", "package.json"])
      cpSync(path.join(entry, "../..", name), path.join(folder, name), { recursive: true });
    return path.join(folder, "dist", "index.cjs");
  });
}

export function kill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // It has ended by itself.
  }
}

export class Folder {
  readonly root: string = realpathSync(temporaryFolder());
  /** It does not exist at first. */
  readonly dir: string;
  readonly #servers: zerohop.FolderServer[] = [];
  readonly #users: User[] = [];

  constructor(t: TestContext, name = "My Data") {
    this.dir = path.join(this.root, name);
    t.after(async () => {
      await Promise.all([...this.#servers.map((one) => one.close()), ...this.#users.map(killed)]);
      await eventually(async () => (await this.processes()).map(kill).length === 0);
      await eventually(() => this.#tryToRemove());
    });
  }

  /** On Windows, a server keeps its folder busy until its process has ended. */
  #tryToRemove(): boolean {
    try {
      removeFolder(this.root);
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EBUSY") return false;
      throw error;
    }
  }

  async ensure(options: Options = {}): Promise<zerohop.FolderServer> {
    const server = await built.ensureServer({ dir: this.dir, ...options });
    this.#servers.push(server);
    return server;
  }

  /** `before` is a program that runs Node. See user.ts for `file`. */
  user(options: Options = {}, { before = [], file = "", index = bundle }: Launch = {}): User {
    const script = path.join(import.meta.dirname, "user.js");
    const words = [script, index, JSON.stringify({ dir: this.dir, ...options })];
    const [program, ...rest] = [...before, process.execPath, ...words, ...(file ? [file] : [])];
    const child = spawn(program!, rest, { stdio: ["pipe", "pipe", "ignore"] });
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    const closed = once(child, "exit");
    child.stdin.on("error", () => undefined);
    const user: User = {
      child,
      next: async () => JSON.parse((await lines.next()).value ?? "{}"),
      end() {
        child.stdin.end();
        return closed;
      },
    };
    this.#users.push(user);
    return user;
  }

  tool(name: string, ...words: string[]): ReturnType<typeof runZeroHop> {
    return runZeroHop([name, "--dir", this.dir, ...words]);
  }

  /** The process of the server that holds the folder, or 0. */
  async serverId(): Promise<number> {
    const control = existsSync(this.dir) ? await keepingAlive(Control.open(this.dir)) : null;
    control?.close();
    return control?.status.processId ?? 0;
  }

  async serverVersion(): Promise<string | undefined> {
    const control = await keepingAlive(Control.find(this.dir));
    control?.close();
    return control?.status.version;
  }

  /** Its servers. On Linux also those that are starting, or have lost their lock. */
  async processes(): Promise<number[]> {
    if (process.platform !== "linux") return [await this.serverId()].filter((pid) => pid !== 0);
    const isHere = (pid: string): boolean => {
      try {
        return readlinkSync(`/proc/${pid}/cwd`).replace(/ \(deleted\)$/, "") === this.dir;
      } catch {
        return false;
      }
    };
    return readdirSync("/proc")
      .filter((name) => /^\d+$/.test(name) && isHere(name))
      .map(Number);
  }

  async killServer(): Promise<void> {
    const pid = await this.serverId();
    if (pid !== 0) kill(pid);
    await eventually(async () => !(await this.processes()).includes(pid));
  }

  ended(): Promise<void> {
    return eventually(async () => (await this.processes()).length === 0);
  }

  log(): string {
    return readFileSync(path.join(this.dir, "zerohop.log"), "utf8");
  }

  /** How many servers have got as far as their log. */
  starts(): number {
    return this.log().match(/Server initialized/g)?.length ?? 0;
  }
}

/** Takes a port as soon as a killed server has released it. */
export async function takePort({ host, port }: Partial<Login>): Promise<Server> {
  let stranger: Server | null = null;
  await eventually(async () => {
    stranger = await holdPort(port!, host!).catch(() => null);
    return stranger !== null;
  });
  return stranger!;
}

export function killed(user: User): Promise<unknown> {
  user.child.kill("SIGKILL");
  return user.end();
}
