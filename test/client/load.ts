/** Waiting for a condition, and a light load that notices every lost or doubled write. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";

export async function eventually(isSo: () => boolean | Promise<boolean>): Promise<void> {
  for (const endMs = Date.now() + 60_000; !(await isSo()); await delay(20)) {
    assert.ok(Date.now() < endMs, `never true: ${isSo}`);
  }
}

/** Counts each new key up before, during and after `work`. Every reply must be the next number. */
export async function whileCounting(
  keys: readonly string[],
  incr: (key: string) => Promise<unknown>,
  work: () => Promise<unknown>,
): Promise<void> {
  let count = 0;
  let isOver = false;
  const round = async (): Promise<void> => {
    count++;
    assert.deepEqual(
      await Promise.all(keys.map((key) => incr(key))),
      keys.map(() => count),
    );
  };
  const rounds = async (): Promise<void> => {
    for (; !isOver; await delay(5)) await round();
  };
  await round();
  await Promise.all([rounds(), work().finally(() => (isOver = true))]);
  await round();
}
