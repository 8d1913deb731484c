import { type Container, MemoryBudget } from "./memory-budget.ts";

/** The budget of one thread in an empty container of 512 MiB, except for what `given` says. */
export function testBudget(given: Partial<Container> = {}): MemoryBudget {
  const container = {
    limitBytes: 512 << 20,
    residentBytes: () => 0,
    objectBytesLeft: () => Number.POSITIVE_INFINITY,
    collectGarbage() {},
    shrink() {},
    ...given,
  };
  return new MemoryBudget(container, { discardIdle() {}, promised: new Int32Array(1), soon() {} });
}
