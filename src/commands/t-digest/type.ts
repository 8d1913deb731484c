/** t-digests in files, in Redis's format. It merges all observations before it saves them. */
import type { ValueType } from "../../keyspace/database.ts";
import { TDIGEST_COMPRESSION_MAX } from "../../limits.ts";
import { flatType } from "../module-type.ts";
import {
  bytesFor,
  COMPRESSION,
  COUNT,
  capacityFor,
  centroidsOf,
  MAX,
  MERGES,
  MIN,
  putCentroid,
  reset,
  T_DIGEST_NAME,
  TOTAL,
  widen,
} from "./centroids.ts";

export const T_DIGEST_TYPE: ValueType = flatType({
  name: T_DIGEST_NAME,
  version: 0,
  write(value, to) {
    const centroids = centroidsOf(value);
    to.double(value.f64(COMPRESSION), value.f64(MIN), value.f64(MAX));
    to.unsigned(capacityFor(value.f64(COMPRESSION)), centroids.length, 0, value.f64(MERGES));
    to.double(value.f64(TOTAL), 0);
    for (const { mean } of centroids) to.double(mean);
    for (const { weight } of centroids) to.double(weight);
  },
  read(from) {
    const [compression, min, max] = [from.double(), from.double(), from.double()];
    from.check(
      Number.isInteger(compression) && compression >= 1 && compression <= TDIGEST_COMPRESSION_MAX,
    );
    const capacity = capacityFor(compression);
    from.unsigned(capacity, capacity);
    const count = from.unsigned(0, capacity - 1);
    const unmerged = from.unsigned(0, 1);
    const value = from.allocate(bytesFor(compression));
    reset(value, compression);
    value.setF64(MERGES, from.unsigned(0, 2 ** 52));
    const [total, unmergedWeight] = [from.double(), from.double()];
    const means = Array.from({ length: count }, () => from.double());
    for (const [n, mean] of means.entries()) {
      const weight = from.double();
      from.check(Number.isInteger(weight) && weight >= 1 && Number.isFinite(mean));
      from.check(mean >= (means[n - 1] ?? mean));
      putCentroid(value, n, mean, weight);
      value.addF64(TOTAL, weight);
    }
    from.check(value.f64(TOTAL) === total && total <= Number.MAX_SAFE_INTEGER);
    from.check(unmergedWeight === unmerged && (unmerged === 0 || count === 0));
    // Redis leaves a single observation unmerged, and saves it only as the least and the greatest.
    if (unmerged === 1) {
      putCentroid(value, 0, min, 1);
      value.setF64(TOTAL, 1);
    }
    value.setF64(COUNT, count + unmerged);
    if (count + unmerged === 0) return value;
    from.check(Number.isFinite(min) && Number.isFinite(max) && min <= max);
    widen(value, min, max);
    return value;
  },
});
