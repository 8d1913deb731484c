/** The options that FT.SEARCH and FT.AGGREGATE share. */
import { upperText } from "../../base/bytes.ts";
import type { Config } from "../../config/config.ts";
import { UNLIMITED_RESULTS } from "../../config/directives/modules.ts";
import { SEARCH_ROWS_MAX } from "../../limits.ts";
import type { Definition } from "../../search/definitions/definition.ts";
import { defaultSettings, type QuerySettings } from "../../search/query/query-parser.ts";
import { scorerNamed } from "../../search/query/scorers.ts";
import { languageNamed } from "../../search/text/languages.ts";
import { refuse, unsupported, type WordReader } from "../../search/word-reader.ts";
import { type Argument, block, int, multiple, opt, str, token } from "../core/grammar.ts";

const UNSUPPORTED = ["EXPLAINSCORE", "EXPANDER"];

export function countedList(name: string, item: string): Argument {
  return opt(block(name.toLowerCase(), token(name, int("count")), multiple(str(item))));
}

export const SHARED_OPTIONS: readonly Argument[] = [
  opt(token("VERBATIM")),
  opt(block("limit", token("LIMIT", int("offset")), int("num"))),
  countedList("PARAMS", "name-or-value"),
  opt(token("LANGUAGE", str("language"))),
  opt(token("SCORER", str("scorer"))),
  opt(token("TIMEOUT", int("milliseconds"))),
  opt(token("DIALECT", int("dialect"))),
];

function limitOf(rows: number): number {
  return rows < 0 || rows >= UNLIMITED_RESULTS ? Infinity : rows;
}

export function configuredSettings(definition: Definition, config: Config): QuerySettings {
  const scorer = config.text("search-default-scorer");
  return defaultSettings(definition, {
    dialect: config.number("search-default-dialect"),
    scorer: scorerNamed(upperText(scorer), scorer),
    tanhFactor: config.number("search-bm25std-tanh-factor"),
    failsOnTimeout: config.text("search-on-timeout") === "fail",
    minPrefix: config.number("search-min-prefix"),
    searchRowsMax: Math.min(limitOf(config.number("search-max-search-results")), SEARCH_ROWS_MAX),
    aggregateRowsMax: limitOf(config.number("search-max-aggregate-results")),
  });
}

/** Reads one option, or refuses it. */
export function readSharedOption(reader: WordReader, settings: QuerySettings): void {
  const option = reader.peek();
  const position = reader.at;
  const word = reader.text(option);
  if (option === "DIALECT") settings.dialect = reader.integer(option, 1, 4);
  else if (option === "PARAMS") readParameters(reader, settings);
  else if (option === "VERBATIM") settings.isVerbatim = true;
  else if (option === "NOSTOPWORDS") settings.stopwords = new Set();
  else if (option === "LANGUAGE")
    settings.language = languageNamed(reader.text(option), "No such language");
  else if (option === "TIMEOUT") settings.timeoutMs = reader.integer(option);
  // A query always counts.
  else if (option === "WITHCOUNT" || option === "WITHOUTCOUNT") return;
  else if (option === "BM25STD_TANH_FACTOR")
    settings.tanhFactor = reader.integer(option, 1, 10_000);
  else if (option === "PAYLOAD") settings.payload = reader.text(option);
  else if (option === "SCORER") {
    const name = reader.text(option);
    settings.scorer = scorerNamed(upperText(name), name);
  } else if (option === "FORMAT") {
    if (!reader.take("STRING")) unsupported(`FORMAT ${reader.text(option)}`);
  } else if (UNSUPPORTED.includes(option)) unsupported(option);
  else refuse(`Unknown argument \`${word}\` at position ${position} for <main>`);
}

function readParameters(reader: WordReader, { parameters }: QuerySettings): void {
  const words = reader.list("PARAMS");
  if (words.length % 2 !== 0) refuse("Parameters must be specified in PARAM VALUE pairs");
  for (let i = 0; i < words.length; i += 2) {
    if (parameters.has(words[i]!)) refuse(`Duplicate parameter \`${words[i]}\``);
    parameters.set(words[i]!, words[i + 1]!);
  }
}
