/** Running as a service: in the background, or under systemd or upstart. */
import { channel } from "node:diagnostics_channel";
import { closeSync, writeFileSync } from "node:fs";

/** Set for the background process, whose descriptor 3 is a pipe to the one that started it. */
const DAEMON = "ZEROHOP_DAEMON";
const STARTER = 3;
const STARTED = "started";

export const isDaemon: boolean = process.env[DAEMON] === "1";
let isAwaited = isDaemon;

export type ServiceManager = "systemd" | "upstart" | "no";

/** Who waits for this process, given the directive `supervised`. */
export function serviceManager(supervised: string): ServiceManager {
  const isMeant = (name: string): boolean => supervised === name || supervised === "auto";
  if (isMeant("upstart") && process.env["UPSTART_JOB"] !== undefined) return "upstart";
  return isMeant("systemd") && process.env["NOTIFY_SOCKET"] !== undefined ? "systemd" : "no";
}

export function notifyReady(manager: ServiceManager, failed: (reason: string) => void): void {
  if (manager === "upstart") process.kill(process.pid, "SIGSTOP");
  if (manager !== "systemd") return;
  // Node cannot send a datagram to a Unix socket.
  const words = ["--ready", `--pid=${process.pid}`, "--status=Ready to accept connections"];
  process.getBuiltinModule("node:child_process").execFile("systemd-notify", words, (error) => {
    if (error !== null) failed(error.message);
  });
}

/**
 * Starts this program again in the background, with `stdin` as its standard input. Resolves with
 * null once it has started, or with why it has not.
 */
export function startDaemon(stdin: string): Promise<string | null> {
  const words = [...process.execArgv, ...process.argv.slice(1)];
  const child = process.getBuiltinModule("node:child_process").spawn(process.execPath, words, {
    detached: true,
    windowsHide: true,
    env: { ...process.env, [DAEMON]: "1" },
    stdio: ["pipe", "ignore", "ignore", "pipe"],
  });
  return new Promise((resolve) => {
    let report = "";
    child.on("error", (error) => resolve(`zerohop: daemonize: ${error.message}`));
    // If it ends before it has read this, its report says why.
    child.stdin!.on("error", () => {}).end(stdin, "latin1");
    child.stdio[STARTER]!.on("data", (bytes: Buffer) => {
      report += bytes.toString("latin1");
    }).on("close", () => {
      resolve(report === STARTED ? null : report || "zerohop: the server ended while it started");
    });
  });
}

/** In the background process: lets `startDaemon` resolve. Only the first call counts. */
export function reportStart(failure: string | null): void {
  if (!isAwaited) return;
  isAwaited = false;
  try {
    writeFileSync(STARTER, failure ?? STARTED, "latin1");
    closeSync(STARTER);
  } catch {
    // The starter was ended meanwhile, which is no reason to end the server.
  }
}

/** Carries the addresses of a server that has become ready, whatever its log takes. */
export const READY_CHANNEL = "zerohop:ready";

export function publishReady(addresses: string): void {
  channel(READY_CHANNEL).publish(addresses);
}
