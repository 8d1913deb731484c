/**
 * A client that goes on with ordinary work while a server is being abused, and tells when an answer
 * is wrong or when answers come late; and what the server's memory looks like from outside.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Worker } from "node:worker_threads";
import { reportFigure } from "../support/figures.ts";
import type { Noting } from "../support/notes.ts";
import type { Address } from "../support/resp.ts";
import { textOf } from "../support/resp-parser.ts";
import type { Server } from "../support/servers.ts";

/**
 * Deadlines against a hang, at five times the targets of the benchmark. They leave out the time for
 * which there was no core: see support/stalls.ts.
 */
const P99_MAX_MS = 1250;
const SLOWEST_MAX_MS = 10_000;
/** With fewer rounds than these it is the slowest that counts, and that may be one of bad luck. */
const P99_ROUNDS_MIN = 300;

type WitnessOptions = {
  /** Its writes may be refused with -OOM, which then must have changed nothing. */
  readonly mayBeFull?: boolean;
  /** How often the test flushes: each time may fall between the witness's SET and its GET. */
  readonly flushes?: number;
  /** Between rounds, so that the witness is no load itself. */
  readonly pauseMs?: number;
};

export type WitnessTask = WitnessOptions & {
  readonly address: Address;
  /** Of the server. */
  readonly pid: number;
  readonly name: string;
};

export type Witnessed = {
  readonly rounds: number;
  readonly p99Ms: number;
  readonly slowestMs: number;
};

export type Witness = { stop(): Promise<Witnessed> };

export function assertServed({ p99Ms, rounds, slowestMs }: Witnessed): void {
  const isServed = rounds < P99_ROUNDS_MIN ? slowestMs <= SLOWEST_MAX_MS : p99Ms <= P99_MAX_MS;
  const shown = `${rounds} rounds, p99 ${p99Ms} ms, slowest ${slowestMs} ms`;
  assert.ok(isServed, `somebody else was disturbed: ${shown}`);
}

export function reportWitness(t: Noting, seen: Witnessed): void {
  t.diagnostic(JSON.stringify(seen));
  if (seen.rounds < P99_ROUNDS_MIN)
    reportFigure(t, "slowest round of a brief witness", seen.slowestMs);
  else reportFigure(t, "p99 of a witness", seen.p99Ms);
}

/** Starts a witness and waits for its first round. Its `stop` rejects if it was disturbed. */
export async function startWitness(server: Server, options: WitnessOptions = {}): Promise<Witness> {
  const task: WitnessTask = {
    address: server.address,
    pid: server.pid,
    name: "witness",
    ...options,
  };
  const worker = new Worker(new URL("./witness-worker.js", import.meta.url), { workerData: task });
  await once(worker, "message");
  // Listened for from the start, since a thread that ends posts its last word and ends in one go.
  const end = Promise.all([once(worker, "message"), once(worker, "exit")]);
  // A failure is reported by `stop`; without this it would count as unhandled until then.
  end.catch(() => {});
  return {
    async stop() {
      worker.postMessage("stop");
      const [[message]] = await end;
      const seen = message as Witnessed;
      assertServed(seen);
      return seen;
    },
  };
}

export function residentBytes(server: Server): number {
  const status = readFileSync(`/proc/${server.pid}/status`, "utf8");
  return Number(/^VmRSS:\s*(\d+) kB/m.exec(status)?.[1]) * 1024;
}

export function memoryField(server: Server, name: string): Promise<number> {
  return infoField(server, "memory", name);
}

export function threadsField(server: Server, name: string): Promise<number> {
  return infoField(server, "threads", name);
}

async function infoField(server: Server, section: string, name: string): Promise<number> {
  const client = await server.connect();
  const text = textOf((await client.call("INFO", section)).reply);
  client.close();
  const found = new RegExp(`^${name}:(\\d+)`, "m").exec(text);
  assert.ok(found, `no ${name} in ${text}`);
  return Number(found[1]);
}

export async function connectedClients(server: Server): Promise<number> {
  const client = await server.connect();
  const text = textOf((await client.call("INFO", "clients")).reply);
  client.close();
  return Number(/^connected_clients:(\d+)/m.exec(text)?.[1]) - 1;
}
