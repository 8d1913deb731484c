/**
 * The kernel's buffers of this process's TCP sockets. A control group of version 2 is charged for
 * them. Version 1 keeps them outside of its limit.
 */
import { fstatSync } from "node:fs";
import { performance } from "node:perf_hooks";
import type { SocketMemory } from "../../base/memory-budget.ts";
import { KERNEL, NEWER_KERNEL } from "../linux/layouts.ts";
import { systemCalls } from "../linux/native.ts";
import { readKernelFile } from "./kernel-file.ts";

/** The kernel adds up the statistics of all processors for each read. */
const MEASURE_EVERY_MS = 1;
const UNSENT_BYTES_MAX = 16384;
/** The kernel doubles these. The first holds the window that a new connection has been offered. */
const LIMITED_INPUT_BYTES: number = 32 << 10;
const USUAL_INPUT_BYTES: number = 64 << 10;

/** `statPath` is the group's `memory.stat`. Undefined if the group is not charged for sockets. */
export function socketMemory(statPath: string): SocketMemory | undefined {
  const measure = (): number => Number(/^sock (\d+)$/m.exec(readKernelFile(statPath) ?? "")?.[1]);
  let bytes = measure();
  let measuredMs = performance.now();
  if (Number.isNaN(bytes)) return undefined;
  return {
    bytes() {
      if (performance.now() - measuredMs < MEASURE_EVERY_MS) return bytes;
      bytes = measure() || 0;
      measuredMs = performance.now();
      return bytes;
    },
    queues,
    limit,
  };
}

function queues(): (descriptor: number) => number {
  const tables = ["tcp", "tcp6"].map((name) => readKernelFile(`/proc/self/net/${name}`) ?? "");
  const byInode = new Map<number, number>();
  for (const line of tables.join("").split("\n")) {
    const [, , , , queued = "", , , , , inode] = line.trim().split(/ +/);
    const [output, input] = queued.split(":").map((hex) => Number.parseInt(hex, 16));
    byInode.set(Number(inode), output! + input!);
  }
  return (descriptor) => {
    try {
      return byInode.get(fstatSync(descriptor).ino) ?? 0;
    } catch {
      // The link has no descriptor, or has just closed it.
      return 0;
    }
  };
}

/** Does nothing without `node:ffi`. */
function limit(descriptor: number, isOn: boolean): void {
  const { IPPROTO_TCP, SO_RCVBUF, SOL_SOCKET, TCP_NOTSENT_LOWAT } = KERNEL;
  const set = (level: number, name: number, value: number): unknown =>
    systemCalls()?.c.setsockopt(descriptor, level, name, Int32Array.of(value), 4);
  set(IPPROTO_TCP, TCP_NOTSENT_LOWAT, isOn ? UNSENT_BYTES_MAX : 0);
  set(SOL_SOCKET, SO_RCVBUF, isOn ? LIMITED_INPUT_BYTES : USUAL_INPUT_BYTES);
  // From Linux 5.14 on, this lets the kernel size the buffer again.
  if (!isOn) set(SOL_SOCKET, NEWER_KERNEL.SO_BUF_LOCK, 0);
}
