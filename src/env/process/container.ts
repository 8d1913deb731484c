import type { Container } from "../../base/memory-budget.ts";
import { collectGarbage, heapLeft } from "../system.ts";
import { shrinkProcess } from "./discard.ts";
import { anonymousBytes } from "./resident.ts";

/** This process, as one of its worker threads sees it. A limit of 0 is none. */
export function systemContainer(limitBytes: number): Container | undefined {
  if (limitBytes === 0) return undefined;
  return {
    limitBytes,
    residentBytes: anonymousBytes,
    objectBytesLeft: heapLeft,
    collectGarbage,
    shrink: shrinkProcess,
  };
}
