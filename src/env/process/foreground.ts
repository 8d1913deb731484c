/** Runs a program in this process's place, as far as Node can: same terminal, signals and exit. */
import type { ChildProcess } from "node:child_process";
import { constants } from "node:os";
import { spawn } from "cross-spawn";
import { isWindows } from "../runtime.ts";
import type { Exit } from "./launch.ts";

/** On Windows the console sends these to the program too, and passing one on would kill it. */
const CONSOLE_SIGNALS: readonly NodeJS.Signals[] = ["SIGINT", "SIGBREAK", "SIGHUP"];
const SIGNALS: readonly NodeJS.Signals[] = [
  "SIGHUP",
  "SIGINT",
  "SIGQUIT",
  "SIGTERM",
  "SIGUSR1",
  "SIGUSR2",
];
/** These end this process without a core dump. */
const RAISED: readonly string[] = ["SIGHUP", "SIGINT", "SIGKILL", "SIGTERM"];

/**
 * Tells a signal to this process from one to its whole group, such as Ctrl-C, which the program has
 * got already. Node does not name a signal's sender. So a `cat` waits in the group: it dies of a
 * signal to the group, and otherwise echoes.
 */
class GroupProbe {
  private cat: ChildProcess = this.start();

  private start(): ChildProcess {
    const words = ["-c", "ulimit -c 0; exec cat"];
    const cat = spawn("/bin/sh", words, { stdio: ["pipe", "pipe", "ignore"] });
    cat.on("error", () => undefined).stdin?.on("error", () => undefined);
    return cat;
  }

  /** False also where there is no `cat`. */
  async gotSignal(): Promise<boolean> {
    const { cat } = this;
    if (cat.pid !== undefined && cat.exitCode === null && cat.signalCode === null) {
      await new Promise<void>((resolve) => {
        cat.once("exit", resolve).stdout!.once("data", () => {
          cat.off("exit", resolve);
          resolve();
        });
        cat.stdin!.write("?");
      });
    }
    if (cat.signalCode === null) return false;
    if (this.cat === cat) this.cat = this.start();
    return true;
  }

  close(): void {
    this.cat.kill("SIGKILL");
  }
}

/** Rejects with the system's error if the program cannot start. */
export async function runInForeground(
  [program, ...words]: readonly string[],
  variables: Readonly<Record<string, string>>,
): Promise<Exit> {
  const probe = isWindows ? null : new GroupProbe();
  const signals = isWindows ? CONSOLE_SIGNALS : SIGNALS;
  let child: ChildProcess | undefined;
  const passOn = async (signal: NodeJS.Signals): Promise<void> => {
    if (probe !== null && !(await probe.gotSignal())) child?.kill(signal);
  };
  for (const signal of signals) process.on(signal, passOn);
  try {
    return await new Promise<Exit>((resolve, reject) => {
      // Unlike Node's own, this `spawn` finds and quotes for the .cmd files of Windows.
      child = spawn(program!, words, { env: { ...process.env, ...variables }, stdio: "inherit" });
      child.on("error", reject).on("exit", (code, signal) => resolve({ code, signal }));
    });
  } finally {
    for (const signal of signals) process.off(signal, passOn);
    probe?.close();
  }
}

/** Ends this process as the program has ended, so that a shell's loop stops at Ctrl-C. */
export function exitLike({ code, signal }: Exit): never {
  if (signal !== null && RAISED.includes(signal)) process.kill(process.pid, signal);
  process.exit(signal === null ? code : 128 + constants.signals[signal]);
}
