/** The defaults of new Bloom and Cuckoo filters, with Redis's names, ranges and errors. */
import { bad, type DirectiveSpec, good, plainLine, type ValueType } from "../directive.ts";
import type { DirectiveName } from "../directive-name.ts";
import { parseInt64 } from "../value-types.ts";

const SIZE_MAX = 2 ** 30;
const EXPANSION_MAX = 32_768;
/** Redis lowers a higher rate to this. */
const ERROR_RATE_MAX = 0.25;

const errorRate: ValueType = {
  label: "number above 0, below 1",
  several: false,
  parse([word = ""]) {
    if (!/^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i.test(word))
      return bad("Invalid value for `bf-error-rate`");
    const rate = Number(word);
    if (rate <= 0 || rate >= 1)
      return bad("Value for `bf-error-rate` must be in the range (0.000000, 1.000000)");
    return good(rate > ERROR_RATE_MAX ? String(ERROR_RATE_MAX) : word);
  },
  rewrite: plainLine,
};

function count(
  name: DirectiveName,
  [min, standard, max]: readonly [number, number, number],
  summary: string,
): DirectiveSpec {
  const type: ValueType = {
    label: `integer, ${min} to ${max}`,
    several: false,
    parse([word = ""]) {
      const value = parseInt64(word);
      if (value === null) return bad(`Invalid value for \`${name}\``);
      if (value >= min && value <= max) return good(String(value));
      return bad(`Value for \`${name}\` must be in the range [${min}, ${max}]`);
    },
    rewrite: plainLine,
  };
  return { name, type, default: String(standard), summary };
}

export const FILTERS: readonly DirectiveSpec[] = [
  {
    name: "bf-error-rate",
    type: errorRate,
    default: "0.01",
    summary: `Rate of false positives of a new Bloom filter, at most ${ERROR_RATE_MAX}.`,
  },
  count("bf-initial-size", [1, 100, SIZE_MAX], "Capacity of a new Bloom filter."),
  count(
    "bf-expansion-factor",
    [0, 2, EXPANSION_MAX],
    "Growth from one sub-filter of a new Bloom filter to the next. With 0 it does not grow.",
  ),
  {
    ...count("cf-initial-size", [4, 1024, SIZE_MAX], "Capacity of a new Cuckoo filter."),
    differs: "Less than two buckets is raised to that, not refused.",
  },
  count("cf-bucket-size", [1, 2, 255], "Items in each bucket of a new Cuckoo filter."),
  count(
    "cf-max-iterations",
    [1, 20, 65_535],
    "Items that a new Cuckoo filter moves to make room, before it grows.",
  ),
  count(
    "cf-expansion-factor",
    [0, 1, EXPANSION_MAX],
    "Growth from one sub-filter of a new Cuckoo filter to the next. With 0 it does not grow.",
  ),
  count("cf-max-expansions", [1, 32, 65_536], "The most sub-filters of a Cuckoo filter."),
];
