/** Asks the kernel about single sockets. That needs `node:ffi`. */
import type { SocketCalls } from "../../base/memory-budget.ts";
import { KERNEL } from "../linux/layouts.ts";
import { INT, POINTER, signature, systemCalls } from "../linux/native.ts";
import { readKernelFile } from "./kernel-file.ts";

/** The kernel doubles it. */
const LIMITED_OUTPUT_BYTES: number = 8 << 10;
const USUAL_OUTPUT_BYTES = 212_992;

type Calls = { ioctl(fd: number, request: bigint, result: Int32Array): number };

export function socketCalls(): SocketCalls | undefined {
  const native = systemCalls();
  if (native === null) return undefined;
  const c = native.open<Calls>({ ioctl: signature(INT, INT, POINTER, POINTER) });
  const word = new Int32Array(new ArrayBuffer(4));
  const ask = (request: number): ((descriptor: number) => number) => {
    const code = BigInt(request);
    return (descriptor) => (c.ioctl(descriptor, code, word) === 0 ? word[0]! : 0);
  };
  const usual = Number(readKernelFile("/proc/sys/net/core/wmem_default")) || USUAL_OUTPUT_BYTES;
  return {
    unread: ask(KERNEL.FIONREAD),
    unixOutput: ask(KERNEL.TIOCOUTQ),
    hasEnded: (descriptor) => !native.isQuiet(descriptor, KERNEL.POLLRDHUP),
    limitUnix(descriptor, isOn) {
      word[0] = isOn ? LIMITED_OUTPUT_BYTES : usual / 2;
      native.c.setsockopt(descriptor, KERNEL.SOL_SOCKET, KERNEL.SO_SNDBUF, word, 4);
    },
  };
}
