/** A client that writes and reads its own keys all the while that something else happens. */
import { setTimeout as delay } from "node:timers/promises";
import { quantile } from "../stats.ts";

export type Caller = { call(name: string, ...words: string[]): Promise<unknown> };

const LIMIT_MS = 120_000;
/** A prime, so that the client goes through all keys. */
const KEY_STRIDE = 7919;

export async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  const endMs = Date.now() + LIMIT_MS;
  while (!(await isSo())) {
    if (Date.now() > endMs) throw new Error(`in ${LIMIT_MS} ms it did not come to this: ${what}`);
    await delay(10);
  }
}

/** How long `during` took, and the p99 of the wait for one SET and one GET meanwhile. */
export async function standBy(
  client: Caller,
  keys: number,
  during: () => Promise<unknown>,
): Promise<{ tookMs: number; p99Ms: number }> {
  const waits: number[] = [];
  let isOver = false;
  const run = async (): Promise<void> => {
    for (let n = 0; !isOver; n++) {
      const key = `key:${(n * KEY_STRIDE) % keys}`;
      const beganMs = performance.now();
      await client.call("set", key, String(n));
      if ((await client.call("get", key)) !== String(n)) throw new Error(`${key} lost a write`);
      waits.push(performance.now() - beganMs);
    }
  };
  const startMs = performance.now();
  await Promise.all([run(), during().finally(() => (isOver = true))]);
  return { tookMs: performance.now() - startMs, p99Ms: quantile(waits, 0.99) };
}
