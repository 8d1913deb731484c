/**
 * The CPU of the application for a read through `clientSideCache`: a hit beside one of node-redis's
 * cache, and a miss beside a read without a cache.
 *
 *   node bench/client-cache.ts [--rounds 7] [--seconds 0.3]
 *
 * It measures the built client, and exits with 1 if a ratio misses its target.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { createClient } from "redis";
import type { ClusterClient, ConnectOptions } from "../src/entries/client.ts";
import { EXIT_FAILED } from "./exit.ts";
import { DEFAULTS, parseCount, parseSeconds } from "./options.ts";
import { findRoot, planServer, startServer } from "./server.ts";
import { inTurns, median, pairedRatio } from "./stats.ts";
import { formatNumber, formatRatio, formatTable } from "./table.ts";

type Read = () => Promise<unknown>;
type Case = {
  readonly name: string;
  readonly callers: number;
  readonly sides: readonly [ours: Read, other: Read];
  readonly target: number;
};

const { values: flags } = parseArgs({
  options: {
    rounds: { type: "string", default: "7" },
    seconds: { type: "string", default: "0.3" },
  },
});
const ROUNDS = parseCount("rounds", flags.rounds, 1, 1000);
const ROUND_MS = 1000 * parseSeconds("seconds", flags.seconds);
const HOT_KEYS = 100;
/** More than the default cache holds, so that each read of a cycle misses and evicts. */
const COLD_KEYS = 100_000;
const FIELDS = 20;
const BATCH = 100;
const VALUE = "v".repeat(64);

function cycling(prefix: string, count: number, read: (key: string) => Promise<unknown>): Read {
  const keys = Array.from({ length: count }, (_, i) => `${prefix}:${i}`);
  let turn = 0;
  return () => read(keys[turn++ % count]!);
}

async function inBatches(count: number, call: Read): Promise<void> {
  for (let done = 0; done < count; done += BATCH)
    await Promise.all(Array.from({ length: BATCH }, call));
}

async function microsecondsOf(read: Read, callers: number): Promise<number> {
  const endMs = performance.now() + ROUND_MS;
  const before = process.cpuUsage();
  let reads = 0;
  const caller = async (): Promise<void> => {
    for (; performance.now() < endMs; reads += BATCH) for (let i = 0; i < BATCH; i++) await read();
  };
  await Promise.all(Array.from({ length: callers }, caller));
  const { system, user } = process.cpuUsage(before);
  return (system + user) / reads;
}

async function rowOf({ callers, name, sides, target }: Case): Promise<string[]> {
  const measure = (read: Read): Promise<number> => microsecondsOf(read, callers);
  await inTurns(sides, 2, measure);
  const [ours, other] = (await inTurns(sides, ROUNDS, measure)) as [number[], number[]];
  const ratio = pairedRatio(ours, other);
  if (ratio.median > target) process.exitCode = EXIT_FAILED;
  const figures = [median(ours), median(other)].map(formatNumber);
  const verdict = `${formatNumber(target)} ${ratio.median > target ? "MISSED" : "met"}`;
  return [name, `${callers}`, ...figures, formatRatio(ratio), verdict];
}

async function compare(port: number): Promise<void> {
  const built = createRequire(import.meta.url)(join(findRoot(), "dist/client.cjs"));
  const connect = (options: ConnectOptions): Promise<ClusterClient> =>
    built.ClusterClient.connect("127.0.0.1", port, options);
  await using plain = await connect({});
  await using hot = await connect({ clientSideCache: true });
  await using cold = await connect({ clientSideCache: true });
  const url = `redis://127.0.0.1:${port}`;
  const theirs = await createClient({ url, RESP: 3, clientSideCache: {} }).connect();
  const hash = Object.fromEntries(Array.from({ length: FIELDS }, (_, i) => [`f${i}`, `value${i}`]));
  await inBatches(
    HOT_KEYS,
    cycling("hash", HOT_KEYS, (key) => plain.hset(key, hash)),
  );
  await inBatches(
    COLD_KEYS,
    cycling("text", COLD_KEYS, (key) => plain.set(key, VALUE)),
  );
  const hits = (prefix: string, ...reads: ((key: string) => Promise<unknown>)[]) =>
    reads.map((read) => cycling(prefix, HOT_KEYS, read)) as [Read, Read];
  const misses = [cold, plain].map((each) => cycling("text", COLD_KEYS, (key) => each.get(key)));
  await inBatches(COLD_KEYS, misses[0]!);
  const strings = hits(
    "text",
    (key) => hot.get(key),
    (key) => theirs.get(key),
  );
  const hashes = hits(
    "hash",
    (key) => hot.hgetall(key),
    (key) => theirs.hGetAll(key),
  );
  const cases: Case[] = [
    { name: "hit, string; node-redis", callers: 1, sides: strings, target: 1 / 3 },
    { name: `hit, ${FIELDS} fields; node-redis`, callers: 1, sides: hashes, target: 1 },
    ...[1, 64].map((callers) => ({
      ...{ name: "miss, string; no cache", callers },
      ...{ sides: misses as [Read, Read], target: 1.5 },
    })),
  ];
  const rows: string[][] = [];
  for (const each of cases) rows.push(await rowOf(each));
  theirs.destroy();
  const share = (client: ClusterClient): string => {
    const { hits, misses } = client.cacheStats();
    return `${((100 * hits) / (hits + misses)).toFixed(2)}%`;
  };
  const table = formatTable({
    title: "CPU of the application for one read",
    columns: ["read; beside", "callers", "ours µs", "other µs", "ratio", "target"],
    rows,
    notes: [
      `Our cache answered ${share(hot)} of the hits' reads, and ${share(cold)} of the misses'.`,
    ],
  });
  process.stdout.write(`${table}\n`);
}

const server = await startServer(planServer(DEFAULTS, "zerohop", 1, undefined));
await compare(server.port).finally(() => server.stop());
