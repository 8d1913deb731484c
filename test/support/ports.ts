/**
 * Ports and folders for tests. A server is told its port, so that somebody else could take it
 * before: therefore each process has ports of its own.
 *
 *   20,000 .. 29,999 in ranges of 128:  | lease | port | port | ... |
 *
 * Who listens on the first port of a range has leased it, and the system ends the lease with the
 * process. Bus ports of a real cluster are 10,000 above, where nothing else is.
 */
import { mkdtempSync, rmSync } from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { Random } from "./random.ts";

export type PortBlock = { first: number; count: number; release(): Promise<void> };

/** Below the ranges from which systems choose ephemeral ports, and apart from those of bench/. */
const LOWEST = 20_000;
const HIGHEST = 30_000;
/** Below this, a node's bus port is no ephemeral one either. */
export const HIGHEST_WITH_BUS = 22_000;
const RANGE = 128;
/** Blocks too long for a range have no lease. They lie above Linux's ephemeral ports. */
const LONG_LOWEST = 61_000;
const LONG_HIGHEST = 65_000;

type Lease = { readonly first: number; next: number };

const leases: Lease[] = [];

/** Different in every process, so that they seldom ask for the same range. */
const choice = new Random(process.pid ^ Date.now());

let lastReserved: Promise<unknown> = Promise.resolve();

/** Holds `count` consecutive ports below `highest` on every interface, of this process's own. */
export function reservePortBlock(count: number, highest: number = HIGHEST): Promise<PortBlock> {
  // One after another, or each caller would lease one of the few ranges for itself.
  const next = (): Promise<PortBlock> => reserve(count, highest);
  const block = lastReserved.then(next, next);
  lastReserved = block;
  return block;
}

async function reserve(count: number, highest: number): Promise<PortBlock> {
  const unfit = new Set<Lease>();
  for (let attempt = 0; attempt < 2 * RANGE; attempt++) {
    const lease = count < RANGE ? await leaseFor(highest, unfit) : null;
    const first = lease ? take(lease, count) : choice.between(LONG_LOWEST, LONG_HIGHEST - count);
    const held = await holdAll(first, count);
    if (held !== undefined) {
      return { first, count, release: async () => void (await Promise.all(held.map(closeServer))) };
    }
    // One that knows nothing of leases is among them: a long block may not fit elsewhere.
    if (lease && count > 1) unfit.add(lease);
  }
  throw new Error(`no ${count} consecutive free ports found`);
}

/** A port that nobody listens on and no other test is given. */
export async function freePort(highest: number = HIGHEST): Promise<number> {
  const block = await reservePortBlock(1, highest);
  await block.release();
  return block.first;
}

/**
 * The first of `count` consecutive ports for cluster nodes that a test ends or restarts. The system
 * may give a port of its own choice to another test as soon as the node is down.
 */
export async function freeNodePorts(count: number): Promise<number> {
  const block = await reservePortBlock(count, HIGHEST_WITH_BUS);
  await block.release();
  return block.first;
}

/** The next ports of a range; after the last one it begins again. */
function take(lease: Lease, count: number): number {
  if (lease.next + count > lease.first + RANGE) lease.next = lease.first + 1;
  const first = lease.next;
  lease.next += count;
  return first;
}

/** A range of this process's own, but none of `unfit`. */
async function leaseFor(highest: number, unfit: ReadonlySet<Lease>): Promise<Lease> {
  const own = leases.find((lease) => lease.first + RANGE <= highest && !unfit.has(lease));
  if (own !== undefined) return own;
  const ranges = Math.floor((highest - LOWEST) / RANGE);
  const offset = choice.below(ranges);
  for (let n = 0; n < ranges; n++) {
    const first = LOWEST + ((offset + n) % ranges) * RANGE;
    const holder = await listenOn(first);
    if (holder === undefined) continue;
    holder.unref();
    const lease = { first, next: first + 1 };
    leases.push(lease);
    return lease;
  }
  throw new Error(`all ranges of ports from ${LOWEST} to ${highest} are leased`);
}

async function holdAll(first: number, count: number): Promise<net.Server[] | undefined> {
  const held: net.Server[] = [];
  for (let i = 0; i < count; i++) {
    const server = await listenOn(first + i);
    if (server === undefined) {
      await Promise.all(held.map(closeServer));
      return undefined;
    }
    held.push(server);
  }
  return held;
}

/** Listens on all interfaces, or gives nothing when the port is taken. */
function listenOn(port: number): Promise<net.Server | undefined> {
  return new Promise((resolve) => {
    const server = net.createServer();
    server.on("error", () => resolve(undefined));
    server.listen({ port, exclusive: true }, () => resolve(server));
  });
}

export function holdPort(port: number, host: string): Promise<net.Server> {
  return new Promise((resolve, reject) => {
    const server = net.createServer();
    server.on("error", reject);
    server.listen({ port, host, exclusive: true }, () => resolve(server));
  });
}

export function closeServer(server: net.Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}

export function hasIpv6(): boolean {
  return Object.values(os.networkInterfaces()).some((addresses) =>
    addresses?.some((entry) => entry.address === "::1"),
  );
}

export function temporaryFolder(): string {
  // A unix socket's path may have 107 bytes only, so the name is short.
  return mkdtempSync(path.join(os.tmpdir(), "zh-"));
}

export function removeFolder(folder: string): void {
  // A process that has just been killed may still add a file.
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
}
