/** Opens a ring and runs its self-test, or reports why this thread cannot use a ring. */
import { AioRing } from "../../linux/aio-ring.ts";
import { HAS_LAYOUTS, KERNEL } from "../../linux/layouts.ts";
import { Native, SystemCallError } from "../../linux/native.ts";
import type { Ring } from "../../linux/ring.ts";
import { testTransfers } from "../../linux/self-test.ts";
import { Uring } from "../../linux/uring.ts";
import { isNode } from "../../runtime.ts";
import { RingLoop } from "./ring-loop.ts";

/** In the order of preference. */
export const RING_NAMES = ["io_uring", "aio"] as const;
export type RingName = (typeof RING_NAMES)[number];

export const NO_CONTEXT = "the host's fs.aio-max-nr is used up";

function causeOf(name: RingName, { errno }: SystemCallError): string | null {
  if (errno === KERNEL.EPERM) return `the container or the kernel forbids ${name}`;
  if (errno === KERNEL.ENOSYS) return `the container or the kernel lacks ${name}`;
  if (name === "aio") return errno === KERNEL.EAGAIN ? NO_CONTEXT : null;
  return errno === KERNEL.EINVAL ? "io_uring needs a newer Linux" : null;
}

function openUring(native: Native, isForced: boolean): Ring {
  const ring = new Uring(native);
  if (ring.waitsAsIdle || isForced) return ring;
  ring.discard();
  throw new Error("before Linux 6.15, an idle io_uring counts as I/O wait");
}

function openAio(native: Native): Ring {
  const ring = new AioRing(native);
  try {
    testTransfers(native, ring.transfers);
  } catch (error) {
    ring.discard();
    throw error;
  }
  return ring;
}

export function openRing(name: RingName, isForced: boolean): RingLoop | string {
  if (!HAS_LAYOUTS || !isNode) return "io_uring and aio need Node on Linux x64 or arm64";
  try {
    const native = Native.load();
    if (native === null) return "node:ffi is turned off";
    return new RingLoop(native, name === "aio" ? openAio(native) : openUring(native, isForced));
  } catch (error) {
    const text = (error instanceof Error ? error.message : String(error)).split("\n")[0]!;
    const cause = error instanceof SystemCallError ? causeOf(name, error) : null;
    return cause === null ? text : `${cause} (${text})`;
  }
}
