/** Combines the hits of a text query and of a vector query into one ranking. */
import { compareRanks } from "../index/document.ts";
import type { VectorShape } from "../vectors/vectors.ts";
import type { Hit } from "./hits.ts";

/** RRF is reciprocal rank fusion (Cormack et al., 2009). */
export type Fusion =
  | { readonly method: "RRF"; readonly constant: number }
  | { readonly method: "LINEAR"; readonly alpha: number; readonly beta: number };

/** A query's score is absent if that query has not found the document. */
export type Fused = { readonly hit: Hit; text?: number; vector?: number; combined: number };

/** 1 for equal vectors, and less the farther apart they are. */
function similarity({ metric }: VectorShape, distance: number): number {
  return metric === "L2" ? 1 / (1 + distance) : 1 - distance / 2;
}

/** Each list has its best hit first, and so has the result. */
export function fuse(
  fusion: Fusion,
  byText: readonly Hit[],
  byVector: readonly Hit[],
  shape: VectorShape,
): Fused[] {
  const all = new Map<string, Fused>();
  const add = (side: "text" | "vector", hit: Hit, place: number): void => {
    const fused = all.get(hit.key) ?? { hit, combined: 0 };
    const score = side === "text" ? hit.score : similarity(shape, hit.distance);
    fused[side] = score;
    fused.combined +=
      fusion.method === "RRF"
        ? 1 / (fusion.constant + place + 1)
        : score * (side === "text" ? fusion.alpha : fusion.beta);
    all.set(hit.key, fused);
  };
  for (const [place, hit] of byText.entries()) add("text", hit, place);
  for (const [place, hit] of byVector.entries()) add("vector", hit, place);
  return [...all.values()].sort(
    (a, b) => b.combined - a.combined || compareRanks(a.hit.rank, b.hit.rank),
  );
}
