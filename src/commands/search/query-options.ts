/** The options that FT.SEARCH and FT.AGGREGATE share. */
import { readLanguage } from "../../search/definition.ts";
import type { QuerySettings } from "../../search/query-parser.ts";
import { refuse, unsupported, type WordReader } from "../../search/word-reader.ts";
import { type Argument, block, int, multiple, opt, str, token } from "../grammar.ts";

const UNSUPPORTED = [
  "HIGHLIGHT",
  "SUMMARIZE",
  "EXPLAINSCORE",
  "EXPANDER",
  "PAYLOAD",
  "WITHPAYLOADS",
  "WITHCURSOR",
  "FORMAT",
];

export function countedList(name: string, item: string): Argument {
  return opt(block(name.toLowerCase(), token(name, int("count")), multiple(str(item))));
}

export const SHARED_OPTIONS: readonly Argument[] = [
  opt(token("VERBATIM")),
  opt(block("limit", token("LIMIT", int("offset")), int("num"))),
  countedList("PARAMS", "name-or-value"),
  opt(token("DIALECT", int("dialect"))),
];

/** Reads one option, or refuses it. */
export function readSharedOption(reader: WordReader, settings: QuerySettings): void {
  const option = reader.peek();
  const position = reader.at;
  const word = reader.text(option);
  if (option === "DIALECT") settings.dialect = reader.integer(option, 1, 4);
  else if (option === "PARAMS") readParameters(reader, settings);
  else if (option === "VERBATIM") settings.isVerbatim = true;
  else if (option === "NOSTOPWORDS") settings.stopwords = new Set();
  else if (option === "LANGUAGE") readLanguage(reader);
  // A query always runs to its end, and always counts.
  else if (option === "TIMEOUT") reader.integer(option);
  else if (option === "WITHCOUNT" || option === "WITHOUTCOUNT") return;
  else if (option === "SCORER") {
    if (!reader.take("BM25STD") && !reader.take("BM25"))
      unsupported(`SCORER ${reader.text(option)}`);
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
