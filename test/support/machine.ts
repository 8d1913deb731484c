/** Models of the machines that users have. `machine-preload.ts` makes Node see them. */
import path from "node:path";
import { testThreads } from "./environment.ts";
import { testSeed } from "./random.ts";

export type Machine = {
  readonly processors?: number;
  /** With "darwin", the code takes its paths for macOS, on this machine's kernel. */
  readonly platform?: NodeJS.Platform;
  /** With "arm64", the code takes its paths for Arm. The rings would make the wrong system calls. */
  readonly arch?: NodeJS.Architecture;
  /** The files of control groups, by path. They replace all of this machine's. */
  readonly files?: Readonly<Record<string, string>>;
  /** Each turn of the main thread's event loop takes this long, as beside a heavy test. */
  readonly stallMs?: number;
};

export const MIB: number = 2 ** 20;

/** The environment in which Node, and every Node that it starts, sees that machine. */
export function onMachine(machine: Machine): NodeJS.ProcessEnv {
  const preload = JSON.stringify(path.join(import.meta.dirname, "machine-preload.js"));
  return {
    NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --require ${preload}`,
    ZEROHOP_TEST_MACHINE: JSON.stringify(machine),
  };
}

/**
 * The `threads` directive and the environment for a test that asks for these threads. With
 * "shuffled", threads start and end and sessions move between them at random.
 */
export function threading<Asked>(
  asked: Asked,
  seed: number = testSeed(1),
): { threads: Asked | string; environment: NodeJS.ProcessEnv } {
  const threads = testThreads(asked);
  if (threads !== "shuffled") return { threads, environment: {} };
  const environment = { ...onMachine({ processors: 4 }), ZEROHOP_SHUFFLE: String(seed) };
  return { threads: "auto", environment };
}

/** As from `docker run -m`: a memory limit, and all processors of the host. */
export function container(processors: number, memoryBytes: number): Machine {
  const files = { "/proc/self/cgroup": "0::/", "/sys/fs/cgroup/memory.max": String(memoryBytes) };
  return { processors, files };
}
