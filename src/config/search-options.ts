/** The `search-*` directives by their names in RediSearch 2, for FT.CONFIG and `loadmodule`. */
import { lowerText } from "../base/bytes.ts";
import type { DirectiveSpec } from "./directive.ts";
import type { DirectiveName } from "./directive-name.ts";
import { SEARCH } from "./directives/modules.ts";
import { yesNo } from "./value-types.ts";

const PREFIX = "search-";
/** The names that do not follow from the directive's. Two directives never had an option. */
const IRREGULAR: Partial<Record<DirectiveName, readonly string[]>> = {
  "search-_info-on-zero-indexes": [],
  "search-ext-load": ["EXTLOAD"],
  "search-fork-gc-sleep-before-exit": ["FORKGC_SLEEP_BEFORE_EXIT"],
  "search-friso-ini": ["FRISOINI"],
  "search-gc-scan-size": ["GCSCANSIZE"],
  "search-io-threads": ["SEARCH_IO_THREADS"],
  "search-max-aggregate-results": ["MAXAGGREGATERESULTS"],
  "search-max-doctablesize": ["MAXDOCTABLESIZE"],
  "search-max-prefix-expansions": ["MAXEXPANSIONS", "MAXPREFIXEXPANSIONS"],
  "search-max-search-results": ["MAXSEARCHRESULTS"],
  "search-min-prefix": ["MINPREFIX"],
  "search-min-stem-len": ["MINSTEMLEN"],
  "search-monitor-expiration": [],
  "search-no-gc": ["NOGC"],
  "search-threads": ["SEARCH_THREADS"],
};

export type SearchOption = { readonly name: string; readonly directive: DirectiveSpec };

export function searchOptions(): SearchOption[] {
  return SEARCH.filter(({ name }) => name.startsWith(PREFIX)).flatMap((directive) => {
    const regular = directive.name.slice(PREFIX.length).replaceAll("-", "_").toUpperCase();
    return (IRREGULAR[directive.name] ?? [regular]).map((name) => ({ name, directive }));
  });
}

export function findSearchOption(word: string): SearchOption | undefined {
  const wanted = lowerText(word);
  return searchOptions().find(({ name }) => lowerText(name) === wanted);
}

/** RediSearch writes booleans as `true` and `false`, or as 1 and 0. */
export function directiveValue({ type }: DirectiveSpec, word: string): string {
  if (type !== yesNo) return word;
  return /^(?:true|1)$/i.test(word) ? "yes" : /^(?:false|0)$/i.test(word) ? "no" : word;
}
