/** VSIM: the elements most similar to a vector or to another element. */
import type { Args } from "../../base/args.ts";
import { latin1 } from "../../base/bytes.ts";
import { refuse } from "../../base/refuse.ts";
import { claim } from "../../base/working-memory.ts";
import { TEXT_BYTES_MAX, VECTOR_SET_FILTER_BYTES_MAX } from "../../limits.ts";
import type { Reply } from "../../protocol/reply.ts";
import { block, double, int, key, multiple, oneOf, opt, str, token } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import {
  CANDIDATES_MAX,
  doubleIn,
  fitted,
  integerIn,
  replyRange,
  setIn,
  vectorCommand,
  vectorIn,
} from "./arguments.ts";
import { Distances, scoreOf } from "./distance.ts";
import { decode, encode } from "./encoding.ts";
import { compileFilter } from "./filter.ts";
import { descend, type Neighbor, scan, searchLayer } from "./search.ts";
import { ELEMENT, type VectorSet } from "./value.ts";

const DEFAULTS = {
  withScores: false,
  withAttributes: false,
  isExact: false,
  count: 10,
  candidates: 100,
  epsilon: Infinity,
  filter: null as ((attributes: string) => boolean) | null,
  /** 0 stands for `EFFORT_PER_RESULT` times the count. */
  effort: 0,
};
type Options = typeof DEFAULTS;

const EFFORT_PER_RESULT = 100;
const BAD_EPSILON = "ERR invalid EPSILON";

function queryOf(set: VectorSet, args: Args): [vector: Float32Array, next: number] {
  if (args.is(2, "ELE")) {
    const node = set.find(args.range(3)) || refuse("ERR element not found in set");
    return [decode(set.quantization, set.vectorOf(node), set.dimensions), 4];
  }
  const [vector, next] = vectorIn(args, 2);
  return [vector.length === set.dimensions ? vector : fitted(set, vector), next];
}

function filterIn(args: Args, i: number): Options["filter"] {
  if (args.length(i) > VECTOR_SET_FILTER_BYTES_MAX)
    refuse(`ERR a FILTER expression has at most ${VECTOR_SET_FILTER_BYTES_MAX} bytes`);
  return compileFilter(args.text(i));
}

function optionsOf(args: Args, first: number): Options {
  const options = { ...DEFAULTS };
  for (let i = first; i < args.count; i++) {
    const word = args.lower(i);
    const positive = (limit: number): number =>
      integerIn(args, i, 1, limit, `ERR invalid ${word.toUpperCase()}`);
    if (word === "withscores") options.withScores = true;
    else if (word === "withattribs") options.withAttributes = true;
    else if (word === "truth") options.isExact = true;
    else if (word === "nothread") continue;
    else if (++i < args.count && word === "count") options.count = positive(Infinity);
    else if (i < args.count && word === "ef") options.candidates = positive(CANDIDATES_MAX);
    else if (i < args.count && word === "filter-ef") options.effort = positive(Infinity);
    else if (i < args.count && word === "filter") options.filter = filterIn(args, i);
    else if (i < args.count && word === "epsilon") options.epsilon = doubleIn(args, i, BAD_EPSILON);
    else refuse("ERR syntax error in VSIM command");
    if (options.epsilon <= 0) refuse(BAD_EPSILON);
  }
  return options;
}

/** A set that is no larger than the search's effort is scanned, which is exact and no slower. */
function nearestTo(set: VectorSet, vector: Float32Array, options: Options): Neighbor[] {
  const { filter } = options;
  const distances = new Distances(set);
  distances.from(encode(set.quantization, vector));
  const accepts = (node: number): boolean => {
    const text = set.attributesOf(node);
    if (text === null || text.end - text.start > TEXT_BYTES_MAX) return false;
    claim(text.end - text.start);
    return filter!(latin1(text.source, text.start, text.end));
  };
  const count = Math.max(options.count, options.candidates);
  const effort = options.effort || EFFORT_PER_RESULT * options.count;
  const wanted =
    filter === null ? { count, accepts: null, effort: Infinity } : { count, accepts, effort };
  const found =
    options.isExact || set.count <= Math.max(count, filter === null ? 0 : effort)
      ? scan(set, distances, { ...wanted, count: options.count })
      : searchLayer(set, distances, descend(set, distances, 0), 0, wanted);
  const byName = (a: Neighbor, b: Neighbor): number =>
    set.store.elements.compareNames(set.get(ELEMENT, a.node), set.get(ELEMENT, b.node));
  return found
    .slice(0, options.count)
    .filter(({ distance }) => distance / 2 <= options.epsilon)
    .sort((a, b) => a.distance - b.distance || byName(a, b));
}

function replyFound(set: VectorSet, found: Neighbor[], options: Options, reply: Reply): void {
  const { withAttributes, withScores } = options;
  const details = Number(withScores) + Number(withAttributes);
  const isMap = reply.proto === 3 && details > 0;
  if (isMap) reply.map(found.length);
  else reply.array(found.length * (1 + details));
  for (const { distance, node } of found) {
    replyRange(reply, set.nameOf(node));
    if (isMap && details === 2) reply.array(2);
    if (withScores) reply.double(scoreOf(distance));
    if (withAttributes) replyRange(reply, set.attributesOf(node));
  }
}

export const VSIM: CommandSpec = vectorCommand(
  {
    name: "VSIM",
    since: "8.0.0",
    complexity: "O(log(N)) for N elements, and O(N) with TRUTH.",
    summary: "Lists the elements that are most similar to a vector or to an element.",
    flags: ["readonly"],
    args: [
      key(["RO", "access"]),
      oneOf(
        "query",
        token("ELE", str("element")),
        token("FP32", str("blob")),
        block("values", token("VALUES", int("count")), multiple(double("value"))),
      ),
      opt(token("WITHSCORES")),
      opt(token("WITHATTRIBS")),
      opt(token("COUNT", int("count"))),
      opt(token("EPSILON", double("max-distance"))),
      opt(token("EF", int("search-exploration-factor"))),
      opt(token("FILTER", str("expression"))),
      opt(token("FILTER-EF", int("max-filtering-effort"))),
      opt(token("TRUTH")),
      opt(token("NOTHREAD")),
    ],
  },
  (db, args, reply) => {
    const set = setIn(db, args, db.findRead(args, 1));
    if (set === null) return reply.array(0);
    const [vector, next] = queryOf(set, args);
    const options = optionsOf(args, next);
    replyFound(set, nearestTo(set, vector, options), options, reply);
  },
);
