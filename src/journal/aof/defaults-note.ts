/**
 * The annotation that records a replica's defaults for new filters in its append-only file:
 *
 *   #ZH-FILTERS <one value for each of FILTER_DIRECTIVES>
 *
 * It holds until the next one, or the end of that file. Redis and earlier versions skip it.
 */
import {
  FILTER_DIRECTIVES,
  type FilterDefaults,
  filterDefaultsFrom,
  STANDARD_FILTER_DEFAULTS,
} from "../../commands/filter-defaults.ts";

const PREFIX = "#ZH-FILTERS ";

export function defaultsNote(defaults: FilterDefaults): string {
  return `${PREFIX}${FILTER_DIRECTIVES.map((name) => defaults[name]).join(" ")}\r\n`;
}

/** Every file begins with these defaults, so it needs no note for them. */
export const STANDARD_NOTE: string = defaultsNote(STANDARD_FILTER_DEFAULTS);

/** Null for any other annotation. */
export function defaultsOfNote(line: string): FilterDefaults | null {
  if (!line.startsWith(PREFIX)) return null;
  const values = line.slice(PREFIX.length).trim().split(" ").map(Number);
  const isWhole = values.length >= FILTER_DIRECTIVES.length && values.every((n) => n >= 0);
  return isWhole ? filterDefaultsFrom((_name, index) => values[index]!) : null;
}
