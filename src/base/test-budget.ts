import { type Container, MemoryBudget, NO_CONTAINER } from "./memory-budget.ts";

/** The budget of one thread in an empty container of 512 MiB, except for what `given` says. */
export function testBudget(given: Partial<Container> = {}): MemoryBudget {
  const container = { ...NO_CONTAINER, limitBytes: 512 << 20, ...given };
  return new MemoryBudget(container, { discardIdle() {}, promised: new Int32Array(1), soon() {} });
}
