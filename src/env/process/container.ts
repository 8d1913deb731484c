import type { Container } from "../../base/memory-budget.ts";
import { bufferBytes, collectGarbage, collectYoungGarbage, heapLeft } from "../system.ts";
import { memoryStatPath } from "./cgroup.ts";
import { shrinkProcess } from "./discard.ts";
import { anonymousBytes } from "./resident.ts";
import { socketMemory } from "./socket-memory.ts";

/** This process, as one of its worker threads sees it. A limit of 0 is none. */
export function systemContainer(limitBytes: number): Container | undefined {
  if (limitBytes === 0) return undefined;
  return {
    limitBytes,
    residentBytes: anonymousBytes,
    objectBytesLeft: heapLeft,
    bufferBytes,
    sockets: socketMemory(memoryStatPath()),
    collectYoungGarbage,
    collectGarbage,
    shrink: shrinkProcess,
  };
}
