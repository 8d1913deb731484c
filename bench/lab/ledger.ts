/**
 * The witness of a move or a failure: a few writers that number their writes, and check afterwards
 * that each acknowledged one has happened exactly once. A write increments a new field of a hash,
 * so that no later write can hide a loss.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterClient } from "../../src/client/routing/cluster-client.ts";
import { until } from "../rows/until.ts";
import { readAll } from "./data.ts";

export type Witnessed = {
  readonly acknowledged: number;
  /** Calls that failed, after the client's own redirects and retries. */
  readonly errors: number;
  /** The longest time that a writer spent between two acknowledged writes. */
  readonly longestWaitMs: number;
  /** Acknowledged writes that are missing, and any writes that happened twice. */
  readonly lost: number;
};

type Writer = { readonly key: string; readonly acknowledged: string[]; readonly failed: string[] };

const PAUSE_MS = 5;
const WRITES_AROUND = 20;
/** A script counts as a write, so a member with an outdated copy of a scope cannot answer it. */
const READ_AT_WRITER = "return redis.call('HMGET', KEYS[1], unpack(ARGV))";

/** Waits until every writer has had some more writes acknowledged. */
export type WritesGoOn = () => Promise<void>;

async function countLost(client: ClusterClient, writer: Writer): Promise<number> {
  const read = (fields: readonly string[]): Promise<unknown[]> =>
    readAll(fields, (some) => client.runScript(READ_AT_WRITER, [writer.key], some));
  const wrong = (await read(writer.acknowledged)).filter((count) => count !== "1");
  const doubled = (await read(writer.failed)).filter((count) => Number(count) > 1);
  return wrong.length + doubled.length;
}

/** Writes to each of `keys`, from before `event` until after it. */
export async function witness(
  client: ClusterClient,
  keys: readonly string[],
  event: (writesGoOn: WritesGoOn) => Promise<unknown>,
): Promise<Witnessed> {
  const writers = keys.map((key): Writer => ({ key, acknowledged: [], failed: [] }));
  let phase: "before" | "during" | "over" = "before";
  let longestWaitMs = 0;
  let lastError = "no error";
  let next = 0;
  const write = async ({ acknowledged, failed, key }: Writer): Promise<void> => {
    for (let sinceMs = performance.now(); phase !== "over"; await delay(PAUSE_MS)) {
      const field = `write${next++}`;
      try {
        await client.hincrby(key, field, 1);
      } catch (error) {
        lastError = (error as Error).message;
        failed.push(field);
        continue;
      }
      acknowledged.push(field);
      const nowMs = performance.now();
      if (phase !== "before") longestWaitMs = Math.max(longestWaitMs, nowMs - sinceMs);
      sinceMs = nowMs + PAUSE_MS;
    }
  };
  const writesGoOn = async (): Promise<void> => {
    const wanted = writers.map(({ acknowledged }) => acknowledged.length + WRITES_AROUND);
    await until("writes go on", async () =>
      writers.every(({ acknowledged }, i) => acknowledged.length >= wanted[i]!),
    ).catch((error: Error) => Promise.reject(new Error(`${error.message} (${lastError})`)));
  };
  const writing = Promise.all(writers.map(write));
  try {
    await writesGoOn();
    phase = "during";
    await event(writesGoOn);
    await writesGoOn();
  } finally {
    phase = "over";
  }
  await writing;
  let lost = 0;
  for (const writer of writers) lost += await countLost(client, writer);
  const acknowledged = writers.flatMap((writer) => writer.acknowledged).length;
  return { acknowledged, errors: next - acknowledged, longestWaitMs, lost };
}

/** Waits until a new quorum has elected the owner of a scope. */
export function untilWritable(client: ClusterClient, prefix: string): Promise<void> {
  return until(`${prefix} has a writer`, () =>
    client.set(`${prefix}probe`, "").then(
      () => true,
      () => false,
    ),
  );
}
