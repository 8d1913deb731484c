/**
 * The annotation in a replica's append-only file with its defaults for new filters and series:
 *
 *   #ZH-FILTERS <one value for each of FILTER_DIRECTIVES> [<those of time series, unless standard>]
 *
 * The annotation applies until the next one, or until the end of the file. Redis and earlier
 * versions skip it.
 */
import {
  areSeriesDefaults,
  configuredFilterDefaults,
  FILTER_DIRECTIVES,
  type FilterDefaults,
  filterDefaultsFrom,
  STANDARD_FILTER_DEFAULTS,
} from "../../commands/core/filter-defaults.ts";
import type { FilterGuesses } from "../../commands/core/filter-guesses.ts";
import type { Config } from "../../config/config.ts";

const PREFIX = "#ZH-FILTERS ";

export function defaultsNote(defaults: FilterDefaults): string {
  const series = defaults.series === STANDARD_FILTER_DEFAULTS.series ? "" : ` ${defaults.series}`;
  return `${PREFIX}${FILTER_DIRECTIVES.map((name) => defaults[name]).join(" ")}${series}\r\n`;
}

/** Every file begins with these defaults, so it needs no note for them. */
export const STANDARD_NOTE: string = defaultsNote(STANDARD_FILTER_DEFAULTS);

/** Parses a #ZH-FILTERS annotation. Returns null for a malformed one, or any other line. */
export function defaultsOfNote(line: string): FilterDefaults | null {
  if (!line.startsWith(PREFIX)) return null;
  const words = line.slice(PREFIX.length).trim().split(" ");
  const values = words.splice(0, FILTER_DIRECTIVES.length).map(Number);
  const isWhole = values.length === FILTER_DIRECTIVES.length && values.every((n) => n >= 0);
  const series = areSeriesDefaults(words) ? words.join(" ") : undefined;
  return isWhole ? filterDefaultsFrom((_name, index) => values[index]!, series) : null;
}

/**
 * Returns warnings if a load seems to have guessed a Bloom or Cuckoo filter's settings wrongly.
 * They are not errors, since a log written by version 0.5.0 may have loaded completely anyway.
 */
export function guessWarnings(guesses: FilterGuesses, config: Config): string[] {
  const configured = configuredFilterDefaults(config);
  const changed = FILTER_DIRECTIVES.filter(
    (name) => configured[name] !== STANDARD_FILTER_DEFAULTS[name],
  );
  const cause =
    `The file does not give the filter's settings, and ${guesses.advice(changed)}. ` +
    "If so, move the data with a snapshot or a replica.";
  const findings = [
    guesses.lostItems > 0 && `Full filters have refused ${guesses.lostItems} logged items.`,
    guesses.hasOvergrown && "A Cuckoo filter has grown beyond cf-max-expansions during the load.",
  ];
  return findings.flatMap((finding) => (finding === false ? [] : `${finding} ${cause}`));
}
