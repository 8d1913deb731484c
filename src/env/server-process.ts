/** A server in a process of its own, for as long as this process lives. */
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { READY_CHANNEL } from "./service-manager.ts";
import { atExit } from "./system.ts";

export type ServerProcess = {
  /** The rest of the ready line: "tcp=127.0.0.1:7000 owners=127.0.0.1:7001-7003". */
  readonly listeners: string;
  signal(signal: "SIGSTOP" | "SIGCONT"): void;
  /** Sends a signal. Resolves when the process has ended. */
  end(signal: "SIGTERM" | "SIGKILL"): Promise<void>;
};

/**
 * Ends the server when its standard input does: with this process, however that ends. Prints the
 * ready line too, since the log may go to a file or leave notices out.
 */
const LEASH = `import { isMainThread } from "node:worker_threads";
  import { subscribe } from "node:diagnostics_channel";
  import { writeSync } from "node:fs";
  subscribe("${READY_CHANNEL}", (at) => writeSync(1, "Ready to accept connections " + at + "\\n"));
  if (isMainThread) process.stdin.once("end", () => process.kill(process.pid)).resume();`;
const READY = /Ready to accept connections (.*)\n/;

/** The folder of a server: a named one, or for null a new one that ends with this process. */
export class ServerFolder {
  readonly path: string;
  readonly isKept: boolean;
  private readonly forget: () => void = atExit(() => this.drop());

  constructor(path: string | null) {
    this.isKept = path !== null;
    this.path = path ?? mkdtempSync(join(tmpdir(), "zerohop-"));
    mkdirSync(this.path, { recursive: true });
  }

  /** Empty if the file is missing. */
  read(name: string): string {
    const path = join(this.path, name);
    return existsSync(path) ? readFileSync(path, "latin1") : "";
  }

  drop(): void {
    this.forget();
    if (!this.isKept) rmSync(this.path, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** Runs a program of Node's until it is ready. Rejects with what it printed if it ends before. */
export async function startServerProcess(
  program: string,
  words: readonly string[],
  onEnd: () => void,
): Promise<ServerProcess> {
  const leash = ["--import", `data:text/javascript,${encodeURIComponent(LEASH)}`];
  const child = spawn(process.execPath, [...leash, program, ...words], {
    stdio: ["pipe", "pipe", "pipe"],
  });
  const ended = new Promise<void>((resolve) => {
    // A stopped process would not see the end of its input.
    const forget = atExit(() => child.kill("SIGKILL"));
    child.once("exit", () => {
      forget();
      onEnd();
      resolve();
    });
  });
  const listeners = await readyLine(child);
  release(child);
  return {
    listeners,
    signal: (signal) => child.kill(signal),
    end(signal) {
      child.ref();
      child.kill(signal);
      return ended;
    },
  };
}

function readyLine(child: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    let printed = "";
    const read = (text: Buffer): void => {
      printed += text.toString("utf8");
      const ready = READY.exec(printed);
      if (ready !== null) resolve(ready[1]!);
    };
    child.stdout?.on("data", read);
    child.stderr?.on("data", read);
    child.once("error", reject);
    child.once("close", () => reject(new Error(`the server did not start: ${printed.trim()}`)));
  });
}

/** Lets this process end while the server runs. Its output is read on, so that it never waits. */
function release(child: ChildProcess): void {
  child.unref();
  for (const stream of [child.stdin, child.stdout, child.stderr]) {
    stream?.removeAllListeners("data");
    (stream as unknown as { unref?(): void } | null)?.unref?.();
  }
  child.stdout?.resume();
  child.stderr?.resume();
}
