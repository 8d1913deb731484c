/** What the process is, as Node and the system tell. */
import { machine, release, type } from "node:os";

export type ProcessInfo = {
  readonly processId: number;
  readonly nodeVersion: string;
  readonly os: string;
  readonly executable: string;
};

export function processInfo(): ProcessInfo {
  return {
    processId: process.pid,
    nodeVersion: process.versions.node,
    os: `${type()} ${release()} ${machine()}`,
    executable: process.argv[1] ?? "",
  };
}

/** Checked mode was asked for; see memory/checked.ts. */
export function isChecked(): boolean {
  return process.env["ZEROHOP_CHECK"] === "1";
}

/** `ZEROHOP_CHECK=roles` turns on only the assertions of `verify`, which cost no time. */
export function isVerified(): boolean {
  return isChecked() || process.env["ZEROHOP_CHECK"] === "roles";
}

/** The seed in `ZEROHOP_SHUFFLE`, or null; see server/threads/scaling/shuffler.ts. */
export function shuffleSeed(): string | null {
  return process.env["ZEROHOP_SHUFFLE"] || null;
}

/** CPU time of all threads so far. */
export function cpuMs(): number {
  const { system, user } = process.cpuUsage();
  return (system + user) / 1000;
}
