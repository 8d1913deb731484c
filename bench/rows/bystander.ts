/** A client that writes and reads its own keys all the while that something else happens. */
import { setTimeout as delay } from "node:timers/promises";
import { quantile } from "../stats.ts";
import { formatNumber } from "../table.ts";

export type Caller = { call(name: string, ...words: string[]): Promise<unknown> };

export const BYSTANDER_COLUMNS: readonly string[] = [
  "took ms",
  "p99 ms",
  "p99.9 ms",
  "longest ms",
  "errors",
  "wrong",
];

const LIMIT_MS = 120_000;

export async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  const endMs = Date.now() + LIMIT_MS;
  while (!(await isSo())) {
    if (Date.now() > endMs) throw new Error(`in ${LIMIT_MS} ms it did not come to this: ${what}`);
    await delay(10);
  }
}

/** Returns the cells of `BYSTANDER_COLUMNS`. A wait is that for one SET and one GET. */
export async function standBy(
  client: Caller,
  keyOf: (n: number) => string,
  during: () => Promise<unknown>,
): Promise<string[]> {
  const waits: number[] = [];
  let [errors, wrong, isOver] = [0, 0, false];
  const run = async (): Promise<void> => {
    for (let n = 0; !isOver; n++) {
      const beganMs = performance.now();
      try {
        await client.call("set", keyOf(n), String(n));
        if ((await client.call("get", keyOf(n))) !== String(n)) wrong++;
      } catch {
        errors++;
      }
      waits.push(performance.now() - beganMs);
    }
  };
  const startMs = performance.now();
  await Promise.all([run(), during().finally(() => (isOver = true))]);
  const times = [
    performance.now() - startMs,
    ...[0.99, 0.999, 1].map((part) => quantile(waits, part)),
  ];
  return [...times.map(formatNumber), String(errors), String(wrong)];
}
