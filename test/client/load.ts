/** Waiting for a condition, a light load that notices every lost or doubled write, and the like. */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterClient } from "../../src/entries/client.ts";
import type { TestServer } from "../../src/entries/testing.ts";
import { executable } from "../support/build.ts";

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

/** The client of the package under test, which may be an earlier release. */
export async function bundledClient(): Promise<typeof ClusterClient> {
  const bundle = path.join(path.dirname(await executable()), "client.cjs");
  return createRequire(import.meta.url)(bundle).ClusterClient;
}

/** A number of INFO, such as "connected_clients:" or "cmdstat_wait:calls=". 0 if it is missing. */
export function figureOf({ store }: TestServer, label: string): number {
  const info = String(store!.call("INFO", "everything"));
  return Number(new RegExp(`^${label}(\\d+)`, "m").exec(info)?.[1] ?? 0);
}

/** Resolves when the replica has synced. */
export async function follow(replica: TestServer, primary: TestServer): Promise<void> {
  // It may be loading an earlier copy.
  const isTaken = (error: Error): boolean =>
    !error.message.startsWith("LOADING") && assert.fail(error);
  await eventually(() =>
    replica.store!.callAsync("REPLICAOF", primary.host, primary.port).then(() => true, isTaken),
  );
  await eventually(() => /link_status:up/.test(String(replica.store!.call("INFO", "replication"))));
}
