/** Row `vectors`: inserts, queries and recall of an HNSW field, beside Redis 8's vector sets. */
import { readFileSync } from "node:fs";
import { Random } from "../../src/base/random.ts";
import { dot } from "../../src/search/vectors.ts";
import type { Reply } from "../control.ts";
import { type Target, withTargets } from "../measure.ts";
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

/** For each query, the numbers of its true neighbors. */
function truthsOf(vectors: Float32Array[], queries: Float32Array[]): Set<string>[] {
  const lengths = vectors.map((vector) => Math.sqrt(dot(vector, vector)));
  return queries.map((query) => {
    const products = Float64Array.from(vectors, (vector, n) => dot(vector, query) / lengths[n]!);
    const least = products.toSorted().at(-NEIGHBORS)!;
    return new Set([...products.keys()].filter((n) => products[n]! >= least).map(String));
  });
}

const blobOf = (vector: Float32Array): string => Buffer.from(vector.buffer).toString("latin1");

async function nearest({ control, server }: Target, vector: Float32Array): Promise<string[]> {
  const blob = blobOf(vector);
  // The CPU of a thread that has ended would not be counted.
  if (server.kind !== "zerohop")
    return (await control.call("VSIM", "i", "FP32", blob, "NOTHREAD")) as string[];
  const options = ["NOCONTENT", "DIALECT", "2", "PARAMS", "2", "v", blob];
  return (
    (await control.call("FT.SEARCH", "i", `*=>[KNN ${NEIGHBORS} @v $v]`, ...options)) as string[]
  ).slice(1);
}

export const vectors: Row = {
  name: "vectors",
  summary: "CPU of inserts and nearest-neighbor queries, their recall, and memory per vector",
  defaults: { pairs: 3, keys: [100_000] },
  run(options) {
    const { embeddings, smoke } = options;
    const [count, asked] = smoke ? [100, 5] : [options.keys[0]!, 100];
    const stored =
      embeddings === undefined ? generated(count + asked) : read(embeddings, count + asked);
    const queries = stored.splice(-asked);
    const truths = truthsOf(stored, queries);
    const plans = (["zerohop", "redis-server"] as const).map((kind) =>
      planServer(options, kind, 1, undefined),
    );
    return withTargets(plans, async (all) => {
      const [vadd] = (await all[1]!.control.call("COMMAND", "INFO", "VADD")) as Reply[];
      const targets = vadd === null ? all.slice(0, 1) : all;
      await all[0]!.control.call(...CREATE.split(" "));
      const rows: string[][] = [];
      for (const target of targets) {
        const { kind } = target.server;
        const [us, bytes] = await fillWith(target, stored.length, (n) =>
          kind === "zerohop"
            ? ["HSET", `${n}`, "v", blobOf(stored[n]!)]
            : ["VADD", "i", "FP32", blobOf(stored[n]!), `${n}`],
        );
        let found = 0;
        for (const [n, query] of queries.entries())
          found += (await nearest(target, query)).filter((key) => truths[n]!.has(key)).length;
        rows.push([kind, bytes.toFixed(0), (found / asked / NEIGHBORS).toFixed(3), us.toFixed(0)]);
      }
      const rounds = await warmRounds(options, targets, (target) =>
        cpuPerCall(target, 5 * asked, (n) => nearest(target, queries[n % asked]!)),
      );
      return {
        title: `vectors: ${stored.length} of ${DIMENSIONS} dimensions, ${embeddings ?? "generated"}`,
        columns: [
          "server",
          "bytes per vector",
          `recall@${NEIGHBORS}`,
          "insert, us of CPU",
          "query, us of CPU",
        ],
        rows: rows.map((row, i) => [...row, median(rounds[i]!).toFixed(0)]),
        notes: [
          vadd === null
            ? "the redis-server of the PATH has no vector sets"
            : "target: a fifth of VADD's time, twice that of VSIM, and a recall of 0.95",
        ],
      };
    });
  },
};
