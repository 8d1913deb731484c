/** How each of Redis's languages stems its words, or splits them if it has no blanks. */
import { stem as stemEnglish } from "porter2";
import { lowerText, toBinary } from "../../base/bytes.ts";
import { loadOptionalBundle } from "../../env/optional-bundle.ts";
import { loadKeptBundle } from "../../env/process/kept-bundle.ts";
import { chineseSegments } from "../../env/word-segments.ts";
import { refuse, unsupported } from "../word-reader.ts";
import { decoded, NATURAL_WORD_MAX, type Span } from "./terms.ts";

/** Its functions take and give binary strings. */
export type Language = {
  readonly name: string;
  stem(word: string): string;
  /** The words in a run of letters. */
  readonly split: ((run: string) => Span[]) | null;
};

type Stemmers = Readonly<Record<string, (word: string) => string>>;

/** Redis has these too, and the library of stemmers does not. */
const WITHOUT_STEMMER = ["basque", "catalan", "tagalog", "yiddish"];
/** The segmenter's time grows faster than the length of its input. */
const SEGMENTED_CHARS = 1024;

function stemming(name: string, stem: (word: string) => string): Language {
  return {
    name,
    split: null,
    stem: (word) => (word.length > NATURAL_WORD_MAX ? word : stem(word)),
  };
}

export const ENGLISH: Language = stemming("english", stemEnglish);

function splitChinese(run: string): Span[] {
  const text = decoded(run);
  if (text === run || text.includes("\ufffd")) return [[0, run.length]];
  const spans: Span[] = [];
  let at = 0;
  for (const piece of text.match(RegExp(`.{1,${SEGMENTED_CHARS}}`, "gsu"))!) {
    for (const { isWordLike, segment } of chineseSegments(piece)) {
      const start = at;
      at += Buffer.byteLength(segment);
      if (isWordLike) spans.push([start, at]);
    }
  }
  return spans;
}

const known = new Map<string, Language>([
  [ENGLISH.name, ENGLISH],
  ["chinese", { name: "chinese", stem: (word) => word, split: splitChinese }],
]);

let bundle: { STEMMERS: Stemmers } | null = null;

/** Refuses if the package lacks its file of stemmers. */
export function loadStemmers(): Stemmers {
  bundle ??= (loadKeptBundle("stemmers") ?? loadOptionalBundle("stemmers")) as typeof bundle;
  return bundle?.STEMMERS ?? refuse("ERR languages other than English need dist/stemmers.cjs");
}

/** Undefined for a language that we do not have. */
export function findLanguage(written: string): Language | undefined {
  const name = lowerText(written);
  if (known.has(name)) return known.get(name);
  const stemmers = loadStemmers();
  // Redis stems Malay like Indonesian.
  const stemmer = name === "malay" ? "indonesian" : name;
  if (!Object.hasOwn(stemmers, stemmer)) return undefined;
  const stem = (word: string): string => {
    const text = decoded(word);
    return text.includes("\ufffd") ? word : toBinary(stemmers[stemmer]!(text));
  };
  return known.set(name, stemming(name, stem)).get(name);
}

/** `unknown` is the error for a name that Redis does not know either. */
export function languageNamed(name: string, unknown: string): Language {
  if (WITHOUT_STEMMER.includes(lowerText(name))) unsupported(`LANGUAGE ${name}`);
  return findLanguage(name) ?? refuse(unknown);
}
