/**
 * Row `vectors`: inserts, queries and recall of an HNSW field, beside Redis 8's vector sets, and
 * with `--search-module` beside Redis's own HNSW field at an equal recall.
 */
import { readFileSync } from "node:fs";
import { Random } from "../../src/base/random.ts";
import { dot } from "../../src/search/vectors/vectors.ts";
import type { Reply } from "../control.ts";
import { type Target, withTargets } from "../measure.ts";
import type { Options } from "../options.ts";
import { warmRounds } from "../peers.ts";
import type { Row } from "../row.ts";
import { planServer } from "../server.ts";
import { median } from "../stats.ts";
import { cpuPerCall, fillWith } from "./search.ts";

const DIMENSIONS = 384;
const NEIGHBORS = 10;
/** Like embeddings, the generated vectors vary in far fewer directions than they have. */
const DIRECTIONS = 32;
const CREATE = `FT.CREATE i SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM ${DIMENSIONS} DISTANCE_METRIC COSINE`;

function generated(count: number): Float32Array[] {
  const random = new Random(1);
  const noise = (): Float32Array => new Float32Array(DIMENSIONS).map(() => random.float() - 0.5);
  const directions = Array.from({ length: DIRECTIONS }, noise);
  return Array.from({ length: count }, () => {
    const vector = noise();
    for (const direction of directions) {
      const weight = 4 * (random.float() - 0.5);
      for (let i = 0; i < DIMENSIONS; i++) vector[i]! += weight * direction[i]!;
    }
    return vector;
  });
}

function read(path: string, most: number): Float32Array[] {
  const all = new Float32Array(new Uint8Array(readFileSync(path)).buffer);
  const length = Math.min(most, all.length / DIMENSIONS);
  return Array.from({ length }, (_, n) => all.slice(n * DIMENSIONS, (n + 1) * DIMENSIONS));
}

/** A query, the numbers of its true neighbors, and a radius that holds them. */
type Truth = { readonly blob: string; readonly keys: Set<string>; readonly radius: number };

function truthsOf(vectors: Float32Array[], queries: Float32Array[]): Truth[] {
  const lengths = vectors.map((vector) => Math.sqrt(dot(vector, vector)));
  return queries.map((query) => {
    const products = Float64Array.from(vectors, (vector, n) => dot(vector, query) / lengths[n]!);
    const least = products.toSorted().at(-NEIGHBORS)!;
    const keys = new Set([...products.keys()].filter((n) => products[n]! >= least).map(String));
    return { blob: blobOf(query), keys, radius: 1 - least / Math.sqrt(dot(query, query)) + 1e-5 };
  });
}

const blobOf = (vector: Float32Array): string => Buffer.from(vector.buffer).toString("latin1");

type Ask = (truth: Truth) => Promise<string[]>;

function similar({ control }: Target): Ask {
  // The CPU of a thread that has ended would not be counted.
  return async ({ blob }) =>
    (await control.call("VSIM", "i", "FP32", blob, "NOTHREAD")) as string[];
}

function searching({ control }: Target, queryOf: (truth: Truth) => string): Ask {
  return async (truth) => {
    const options = ["NOCONTENT", "DIALECT", "2", "PARAMS", "2", "v", truth.blob];
    return ((await control.call("FT.SEARCH", "i", queryOf(truth), ...options)) as string[]).slice(
      1,
    );
  };
}

async function recallOf(ask: Ask, truths: readonly Truth[]): Promise<number> {
  let found = 0;
  for (const truth of truths)
    found += (await ask(truth)).filter((key) => truth.keys.has(key)).length;
  return found / truths.length / NEIGHBORS;
}

/** With the least EF_RUNTIME that reaches the recall, from the default on. */
async function nearest(target: Target, truths: readonly Truth[], recall: number): Promise<Ask> {
  for (let effort = 10; ; effort = Math.ceil(1.25 * effort)) {
    const ask = searching(target, () => `*=>[KNN ${NEIGHBORS} @v $v EF_RUNTIME ${effort}]`);
    if (effort > 2000 || (await recallOf(ask, truths)) >= recall) return ask;
  }
}

/** For each target, the CPU of one of its kinds of query; empty if it lacks that kind. */
async function cpuCells(
  options: Options,
  asks: ReadonlyMap<Target, readonly Ask[]>,
  kind: number,
  truths: readonly Truth[],
): Promise<string[]> {
  const targets = [...asks.keys()];
  const able = targets.filter((target) => kind < asks.get(target)!.length);
  const rounds = await warmRounds(options, able, (target) =>
    cpuPerCall(target, 5 * truths.length, (n) =>
      asks.get(target)![kind]!(truths[n % truths.length]!),
    ),
  );
  return targets.map((one) =>
    able.includes(one) ? median(rounds[able.indexOf(one)]!).toFixed(0) : "",
  );
}

export const vectors: Row = {
  name: "vectors",
  summary: "CPU of inserts and nearest-neighbor queries, their recall, and memory per vector",
  defaults: { pairs: 3, keys: [100_000] },
  run(options) {
    const { embeddings, searchModule, smoke } = options;
    const [count, asked] = smoke ? [100, 5] : [options.keys[0]!, 100];
    const stored =
      embeddings === undefined ? generated(count + asked) : read(embeddings, count + asked);
    const queries = stored.splice(-asked);
    const truths = truthsOf(stored, queries);
    const plans = (["zerohop", "redis-server"] as const).map((kind) =>
      planServer(options, kind, 1, undefined),
    );
    if (searchModule !== undefined)
      plans.push({ ...plans[1]!, extra: () => ["--loadmodule", searchModule] });
    return withTargets(plans, async (all) => {
      const [vadd] = (await all[1]!.control.call("COMMAND", "INFO", "VADD")) as Reply[];
      const targets = all.filter((target) => target !== all[1] || vadd !== null);
      const rows: string[][] = [];
      const asks = new Map<Target, Ask[]>();
      let ownRecall = 0;
      for (const target of targets) {
        const isSet = target === all[1];
        if (!isSet) await target.control.call(...CREATE.split(" "));
        const [us, bytes] = await fillWith(target, stored.length, (n) =>
          isSet
            ? ["VADD", "i", "FP32", blobOf(stored[n]!), `${n}`]
            : ["HSET", `${n}`, "v", blobOf(stored[n]!)],
        );
        const ask = isSet ? similar(target) : await nearest(target, truths, ownRecall);
        const range = searching(target, ({ radius }) => `@v:[VECTOR_RANGE ${radius} $v]`);
        const recall = await recallOf(ask, truths);
        ownRecall ||= recall;
        asks.set(target, isSet ? [ask] : [ask, range]);
        rows.push([
          target === all[2] ? "search module" : target.server.kind,
          bytes.toFixed(0),
          recall.toFixed(3),
          isSet ? "" : (await recallOf(range, truths)).toFixed(3),
          us.toFixed(0),
        ]);
      }
      for (const kind of [0, 1])
        for (const [i, cell] of (await cpuCells(options, asks, kind, truths)).entries())
          rows[i]!.push(cell);
      return {
        title: `vectors: ${stored.length} of ${DIMENSIONS} dimensions, ${embeddings ?? "generated"}`,
        columns: [
          "server",
          "bytes per vector",
          `recall@${NEIGHBORS}`,
          "recall of a range",
          "insert, us of CPU",
          "query, us of CPU",
          "range, us of CPU",
        ],
        rows,
        notes: [
          vadd === null
            ? "the redis-server of the PATH has no vector sets"
            : "target: a fifth of VADD's time, twice that of VSIM, and a recall of 0.95",
          ...(searchModule === undefined
            ? []
            : ["target: a query in three times the module's time"]),
        ],
      };
    });
  },
};
