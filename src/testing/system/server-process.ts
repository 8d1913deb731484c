/** A server in a process of its own, for as long as this process lives. */

import type { ChildProcess } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { endsWithInput, launch, preload } from "../../env/process/launch.ts";
import { READY_CHANNEL } from "../../env/process/service-manager.ts";
import { isWindows } from "../../env/runtime.ts";
import { atExit } from "../../env/system.ts";

export type ServerProcess = {
  /** The rest of the ready line: "tcp=127.0.0.1:7000 owners=127.0.0.1:7001-7003". */
  readonly listeners: string;
  signal(signal: "SIGSTOP" | "SIGCONT"): void;
  /** Sends a signal. Resolves when the process has ended. */
  end(signal: "SIGINT" | "SIGKILL"): Promise<void>;
};

/** Prints the ready line, since the log may go to a file or leave notices out. */
const READY_LINE = `import { subscribe } from "node:diagnostics_channel";
  import { writeSync } from "node:fs";
  subscribe("${READY_CHANNEL}", (at) => writeSync(1, "Ready to accept connections " + at + "\\n"));`;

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
    try {
      return readFileSync(join(this.path, name), "latin1");
    } catch (error) {
      if ((error as { code?: string }).code === "ENOENT") return "";
      throw error;
    }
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
  if (!existsSync(program))
    throw new Error("A server process needs the files of zerohop: leave it out of the bundle");
  const leash = [...preload(READY_LINE), ...endsWithInput(isWindows ? "SIGINT" : "SIGTERM")];
  const { child, ready } = launch(process.execPath, [...leash, program, ...words], {
    hasInput: true,
  });
  const ended = new Promise<void>((resolve) => {
    child.once("exit", () => {
      onEnd();
      resolve();
    });
  });
  const listeners = await ready;
  child.stdin!.on("error", () => undefined);
  release(child);
  return {
    listeners,
    signal: (signal) => child.kill(signal),
    end(signal) {
      child.ref();
      if (isWindows && signal === "SIGINT") child.stdin!.end();
      else child.kill(signal);
      return ended;
    },
  };
}

/** Lets this process end while the server runs. Its output is read on, so that it never waits. */
function release(child: ChildProcess): void {
  child.unref();
  for (const stream of [child.stdin, child.stdout, child.stderr]) {
    (stream as unknown as { unref?(): void } | null)?.unref?.();
  }
}
