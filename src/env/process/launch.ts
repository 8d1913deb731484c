/**
 * Starts a server as a child process and waits for its ready line: for the test kit, the tests and
 * the benchmarks. The child is killed when this process exits.
 */
import type { ChildProcess, SpawnOptions } from "node:child_process";
import { atExit } from "../system.ts";

export type Exit = { code: number | null; signal: NodeJS.Signals | null };

export type LaunchOptions = Pick<SpawnOptions, "cwd" | "env"> & {
  /** Gives the child a pipe as its standard input. */
  readonly hasInput?: boolean;
  /** A child that is not ready by then is killed. */
  readonly limitMs?: number;
  /** Keeps what the child prints after its ready line, too. */
  readonly keepsOutput?: boolean;
};

export type Launched = {
  readonly child: ChildProcess;
  /** The rest of the ready line. Rejects with what the child printed if it ends before. */
  readonly ready: Promise<string>;
  /** Resolves when the child has ended and all its output has been read. */
  readonly exited: Promise<Exit>;
  readonly output: readonly string[];
};

/**
 * Node's flags for a child that takes the end of its standard input for a signal. So it ends with
 * its parent, however that ends. It is also the only way to stop a child cleanly on Windows.
 */
export function endsWithInput(signal: "SIGINT" | "SIGTERM"): string[] {
  return preload(`import { isMainThread } from "node:worker_threads";
    const end = () => process.emit("${signal}", "${signal}") || process.exit(1);
    if (isMainThread) process.stdin.once("end", end).resume();`);
}

/** Node's flags that run a module before the program. */
export function preload(source: string): string[] {
  return ["--import", `data:text/javascript,${encodeURIComponent(source)}`];
}

/** Redis writes it in lower case for a unix socket. */
const READY = /[Rr]eady to accept connections ?(.*)\n/;

export function launch(
  program: string,
  words: readonly string[],
  options: LaunchOptions = {},
): Launched {
  const { cwd, env, hasInput, keepsOutput, limitMs } = options;
  const child = process.getBuiltinModule("node:child_process").spawn(program, words, {
    cwd,
    env,
    stdio: [hasInput ? "pipe" : "ignore", "pipe", "pipe"],
  });
  const forget = atExit(() => child.kill("SIGKILL"));
  const output: string[] = [];
  const exited = new Promise<Exit>((resolve) => {
    child.once("close", (code, signal) => {
      forget();
      resolve({ code, signal });
    });
  });
  const ready = new Promise<string>((resolve, reject) => {
    let isReady = false;
    let failure = "did not start";
    const giveUp = (): void => {
      failure = `was not ready in ${limitMs} ms`;
      child.kill("SIGKILL");
    };
    const timer = limitMs === undefined ? undefined : setTimeout(giveUp, limitMs);
    const read = (text: string): void => {
      if (!isReady || keepsOutput) output.push(text);
      const line = isReady ? null : READY.exec(output.join(""));
      if (line === null) return;
      isReady = true;
      clearTimeout(timer);
      resolve(line[1]!);
    };
    child.stdout?.setEncoding("utf8").on("data", read);
    child.stderr?.setEncoding("utf8").on("data", read);
    child.on("error", reject);
    void exited.then(({ code, signal }) => {
      clearTimeout(timer);
      reject(
        new Error(
          `the server ${failure}: ${output.join("").trim() || (signal ?? `exit code ${code}`)}`,
        ),
      );
    });
  });
  return { child, ready, exited, output };
}
