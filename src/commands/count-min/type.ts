/** Count-Min Sketches in files, in Redis's format. */
import type { ValueType } from "../../keyspace/database.ts";
import { flatType } from "../module-type.ts";
import { bytesFor, COUNT_MIN_NAME, COUNTERS, DEPTH, putHead, TOTAL, WIDTH } from "./sketch.ts";

export const COUNT_MIN_TYPE: ValueType = flatType({
  name: COUNT_MIN_NAME,
  version: 0,
  write(value, to) {
    to.unsigned(value.u32(WIDTH), value.u32(DEPTH), value.f64(TOTAL));
    to.bytes(value, COUNTERS, value.length - COUNTERS);
  },
  read(from) {
    const [width, depth, total] = [from.unsigned(1), from.unsigned(1), from.unsigned(0, Infinity)];
    const counters = from.bytes(4 * width * depth);
    const value = from.allocate(bytesFor(width, depth));
    putHead(value, width, depth);
    value.setF64(TOTAL, Math.min(total, Number.MAX_SAFE_INTEGER));
    value.put(COUNTERS, counters);
    return value;
  },
});
