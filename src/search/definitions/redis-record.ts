/**
 * The definitions of indexes as Redis's search module keeps them in a snapshot, in version 23 of
 * its record. Texts end with a zero byte, except for stopwords; `?x` is 0, or 1 and x.
 *
 *   record   count, indexes
 *   index    name, flags, count, fields, "HASH" or "JSON", count, prefixes, ?filter, ?language
 *            field, ?score field, ?payload field, score, language, [count, stopwords],
 *            [count, (term, count, groups)s], milliseconds to live, count, aliases
 *   field    name, ?identifier, type, options, place among the sortable or -1, and by type:
 *            TEXT its number, weight; TAG flags, separator; GEOSHAPE coordinates;
 *            VECTOR bytes, then 0, shape, capacity, block size (FLAT),
 *            or 2, 1, 0, shape, capacity, M, EF_CONSTRUCTION, EF_RUNTIME (HNSW)
 *   shape    type, dimensions, metric, whether a document may have several vectors
 *
 * Redis 8's versions are read too. From 24 on, a flag for INDEXALL follows the language. From 25
 * on, a vector has no capacity or block size, and HNSW ends with its epsilon. SVS-VAMANA is 2, 3,
 * threshold, shape, compression, degree, construction window, reduced dimensions, search window,
 * epsilon. In 27, HNSW ends with one more flag.
 */

import { attempt, Refusal } from "../../base/refuse.ts";
import type { ModuleField } from "../../rdb/module-value.ts";
import { blobBytes } from "../vectors/vectors.ts";
import { refuse } from "../word-reader.ts";
import {
  type Definition,
  FIELD_FLAGS,
  type Field,
  parseDefinition,
  withKeyDeletion,
} from "./definition.ts";
import type { NamedIndex } from "./index-catalog.ts";

export const RECORD_VERSION = 23;
const WITH_INDEXALL = 24;
const WITH_VAMANA = 25;
const WITH_RERANK = 27;
const LAST_VERSION = 27;

/** Bits of an index that an option clears. NOOFFSETS clears that of NOHL too. */
const UNLESS = { NOOFFSETS: 0x1, NOFIELDS: 0x2, NOFREQS: 0x10, NOHL: 0x40 };
const HAS_STOPWORDS = 0x8;
const IS_WIDE = 0x80;
const HAS_SYNONYMS = 0x100;
const IS_TEMPORARY = 0x200;
const HAS_PHONETIC = 0x400;
const HAS_RENAMED_FIELD = 0x4000;
const HAS_VECTORS = 0x8000;
const HAS_SUFFIX_TRIE = 0x10000;
const HAS_FIELD_WITHOUT_INDEXEMPTY = 0x80000;
/** More TEXT fields need IS_WIDE. */
const NARROW_FIELDS = 32;

/** By the number of their bit; the others by their number. */
const FIELD_TYPES = ["TEXT", "NUMERIC", "GEO", "TAG", "VECTOR", "GEOSHAPE"];
const FIELD_OPTIONS =
  "SORTABLE NOSTEM NOINDEX PHONETIC - UNF WITHSUFFIXTRIE - INDEXEMPTY INDEXMISSING".split(" ");
const VECTOR_TYPES = ["FLOAT32", "FLOAT64", "BFLOAT16", "FLOAT16"];
const NEWER_VECTOR_TYPES = [...VECTOR_TYPES, "INT8", "UINT8"];
const METRICS = ["L2", "IP", "COSINE"];
const LANGUAGES = (
  "english arabic basque catalan chinese danish dutch finnish french german greek hindi hungarian " +
  "italian indonesian irish lithuanian nepali norwegian portuguese romanian russian spanish " +
  "swedish tamil turkish armenian serbian yiddish tagalog malay"
).split(" ");
const LOCATING_OPTIONS = ["FILTER", "LANGUAGE_FIELD", "SCORE_FIELD", "PAYLOAD_FIELD"];

const FLAT = 0;
const HNSW = 1;
const TIERED = 2;
const VAMANA = 3;
const CASE_SENSITIVE = 1;
const DEFAULT_TAG_FLAGS = 6;
const NO_TEXT_NUMBER = 0xffff;
const CAPACITY = 1024;
const NO_TIMEOUT = -1000;

class FieldReader {
  readonly version: number;
  private readonly fields: readonly ModuleField[];
  private at = 0;

  constructor(version: number, fields: readonly ModuleField[]) {
    this.version = version;
    this.fields = fields;
  }

  private damaged(): never {
    refuse("their record is not as expected");
  }

  integer(): number {
    const field = this.fields[this.at++];
    return typeof field === "number" ? field : this.damaged();
  }

  double(): number {
    const field = this.fields[this.at++];
    return typeof field === "object" ? field.double : this.damaged();
  }

  bytes(): string {
    const field = this.fields[this.at++];
    return typeof field === "string" ? field : this.damaged();
  }

  text(): string {
    return this.bytes().replace(/\0$/, "");
  }

  optional(): string | null {
    return this.integer() === 0 ? null : this.text();
  }

  oneOf(names: readonly string[]): string {
    return names[this.integer()] ?? this.damaged();
  }

  list<T>(read: () => T): T[] {
    const items: T[] = [];
    for (let left = this.integer(); left > 0; left--) items.push(read());
    return items;
  }
}

const counted = (words: readonly string[]): string[] => [`${words.length}`, ...words];

function readVector(from: FieldReader): string[] {
  from.integer();
  const algorithm = from.integer() === FLAT ? FLAT : from.integer();
  if (algorithm !== FLAT) from.integer();
  const words = ["TYPE", from.oneOf(NEWER_VECTOR_TYPES), "DIM", `${from.integer()}`];
  words.push("DISTANCE_METRIC", from.oneOf(METRICS));
  /** "-" stands for a number that is of no use here. */
  const read = (...names: string[]): void => {
    for (const name of names) {
      const value = from.integer();
      if (name !== "-") words.push(name, `${value}`);
    }
  };
  const isOld = from.version < WITH_VAMANA;
  read("-");
  if (algorithm === FLAT) {
    if (isOld) read("-", "-");
    return ["FLAT", ...counted(words)];
  }
  if (isOld) read("-");
  if (algorithm === VAMANA)
    read("-", "GRAPH_MAX_DEGREE", "CONSTRUCTION_WINDOW_SIZE", "-", "SEARCH_WINDOW_SIZE");
  else read("M", "EF_CONSTRUCTION", "EF_RUNTIME");
  if (!isOld) from.double();
  if (algorithm === HNSW && from.version >= WITH_RERANK) read("-");
  return [algorithm === VAMANA ? "SVS-VAMANA" : "HNSW", ...counted(words)];
}

/** As words of FT.CREATE. */
function readField(from: FieldReader): string[] {
  const name = from.text();
  const identifier = from.optional() ?? name;
  const type = FIELD_TYPES[Math.log2(from.integer())] ?? refuse("a field has an unknown type");
  const bits = from.integer();
  from.integer();
  const words = [identifier, "AS", name, type];
  const options = FIELD_OPTIONS.filter((_, bit) => (bits >> bit) & 1);
  if (type === "TEXT") {
    from.integer();
    words.push("WEIGHT", `${from.double()}`);
    if (options.includes("PHONETIC")) words.push("PHONETIC", "dm:en");
  } else if (type === "TAG") {
    if (from.integer() & CASE_SENSITIVE) options.push("CASESENSITIVE");
    const separator = from.text();
    if (separator !== "") words.push("SEPARATOR", separator);
  } else if (type === "VECTOR") words.push(...readVector(from));
  else if (type === "GEOSHAPE") from.integer();
  const known = FIELD_FLAGS[type as Field["type"]] ?? [];
  return [...words, ...known.filter((flag) => options.includes(flag))];
}

type ReadIndex = { words: string[]; aliases: string[]; hasSynonyms: boolean };

function readIndex(from: FieldReader): ReadIndex {
  const name = from.text();
  const flags = from.integer();
  const schema = from.list(() => readField(from)).flat();
  const words = [name, "ON", from.text(), "PREFIX", ...counted(from.list(() => from.text()))];
  for (const option of LOCATING_OPTIONS) {
    const value = from.optional();
    if (value !== null) words.push(option, value);
  }
  words.push("SCORE", `${from.double()}`);
  const language = from.oneOf(LANGUAGES);
  if (from.version >= WITH_INDEXALL) from.integer();
  if (language !== "english") words.push("LANGUAGE", language);
  for (const [option, bit] of Object.entries(UNLESS)) {
    const isImplied = option === "NOHL" && (flags & UNLESS.NOOFFSETS) === 0;
    if ((flags & bit) === 0 && !isImplied) words.push(option);
  }
  if (flags & IS_WIDE) words.push("MAXTEXTFIELDS");
  if (flags & HAS_STOPWORDS) words.push("STOPWORDS", ...counted(from.list(() => from.bytes())));
  const synonyms =
    flags & HAS_SYNONYMS ? from.list(() => [from.text(), from.list(() => from.text())]) : [];
  const liveMs = from.integer();
  if (flags & IS_TEMPORARY) words.push("TEMPORARY", `${Math.ceil(liveMs / 1000)}`);
  const aliases = from.list(() => from.text());
  return { words: [...words, "SCHEMA", ...schema], aliases, hasSynonyms: synonyms.length > 0 };
}

/** Without its synonyms, an index would silently find less. */
export const NO_SYNONYMS = "ERR synonyms are not supported";

/** `lost` names what cannot be taken over, and why. */
export function readRedisRecord(
  version: number,
  fields: readonly ModuleField[],
): { indexes: NamedIndex[]; lost: string[] } {
  const indexes: NamedIndex[] = [];
  const lost: string[] = [];
  const from = new FieldReader(version, fields);
  const outcome = attempt(() => {
    const count = from.integer();
    if (count > 0 && (version < RECORD_VERSION || version > LAST_VERSION))
      refuse(
        `their record has version ${version}, and only ${RECORD_VERSION} to ${LAST_VERSION} can be read`,
      );
    for (let n = 0; n < count; n++) {
      const { aliases, hasSynonyms, words } = readIndex(from);
      const definition = attempt(() =>
        hasSynonyms ? refuse(NO_SYNONYMS) : withKeyDeletion(parseDefinition(words)),
      );
      if (definition instanceof Refusal)
        lost.push(`the search index ${words[0]}: ${definition.text}`);
      else indexes.push({ definition, aliases });
    }
  });
  if (outcome instanceof Refusal) lost.push(`search indexes: ${outcome.text}`);
  return { indexes, lost };
}

const text = (value: string): string => `${value}\0`;
const optional = (value: string | undefined): ModuleField[] =>
  value === undefined ? [0] : [1, text(value)];

function vectorFields({ path, shape }: Field): ModuleField[] {
  const { algorithm, construction, dimensions, effort, links, metric, type } = shape!;
  const isSingle = path?.steps.every(
    (step) =>
      (step.kind === "names" && step.names.length === 1) ||
      (step.kind === "indexes" && step.indexes.length === 1),
  );
  const common = [VECTOR_TYPES.indexOf(type), dimensions, METRICS.indexOf(metric)];
  common.push(Number(isSingle === false), CAPACITY);
  return algorithm === "FLAT"
    ? [blobBytes(shape!), FLAT, ...common, CAPACITY]
    : [blobBytes(shape!), TIERED, HNSW, 0, ...common, links, construction, effort];
}

function schemaFields(fields: readonly Field[]): ModuleField[] {
  let sortables = 0;
  let texts = 0;
  return fields.flatMap((field) => {
    const { flags, identifier, name, type } = field;
    const options = FIELD_OPTIONS.reduce((sum, one, bit) => sum | (+flags.has(one) << bit), 0);
    const out = [text(name), ...optional(identifier === name ? undefined : identifier)];
    out.push(1 << FIELD_TYPES.indexOf(type), options, flags.has("SORTABLE") ? sortables++ : -1);
    if (type === "TEXT")
      out.push(flags.has("NOINDEX") ? NO_TEXT_NUMBER : texts++, { double: field.weight });
    if (type === "TAG")
      out.push(DEFAULT_TAG_FLAGS | +flags.has("CASESENSITIVE"), field.separator || "\0");
    return type === "VECTOR" ? [...out, ...vectorFields(field)] : out;
  });
}

function flagsOf({ fields, hasOwnStopwords, idleSeconds, options }: Definition): number {
  const some = (test: (field: Field) => boolean, bit: number): number =>
    fields.some(test) ? bit : 0;
  const texts = fields.filter(({ type }) => type === "TEXT").length;
  let flags = hasOwnStopwords ? HAS_STOPWORDS : 0;
  for (const [option, bit] of Object.entries(UNLESS)) if (!options.includes(option)) flags |= bit;
  if (options.includes("NOOFFSETS")) flags &= ~UNLESS.NOHL;
  if (options.includes("MAXTEXTFIELDS") || texts > NARROW_FIELDS) flags |= IS_WIDE;
  if (idleSeconds > 0) flags |= IS_TEMPORARY;
  flags |= some(({ flags }) => flags.has("PHONETIC"), HAS_PHONETIC);
  flags |= some(({ identifier, name }) => identifier !== name, HAS_RENAMED_FIELD);
  flags |= some(({ type }) => type === "VECTOR", HAS_VECTORS);
  flags |= some(
    ({ flags, type }) => type === "TEXT" && flags.has("WITHSUFFIXTRIE"),
    HAS_SUFFIX_TRIE,
  );
  const lacksEmpty = ({ flags, type }: Field): boolean =>
    (type === "TEXT" || type === "TAG") && !flags.has("INDEXEMPTY");
  return flags | some(lacksEmpty, HAS_FIELD_WITHOUT_INDEXEMPTY);
}

function indexFields({ aliases, definition }: NamedIndex): ModuleField[] {
  const { fields, filter, languageField, payloadField, prefixes, scoreField, stopwords } =
    definition;
  return [
    ...[text(definition.name), flagsOf(definition), fields.length, ...schemaFields(fields)],
    ...[text(definition.isJson ? "JSON" : "HASH"), prefixes.length, ...prefixes.map(text)],
    ...optional(filter?.text),
    ...[languageField, scoreField, payloadField].flatMap((one) => optional(one?.identifier)),
    ...[{ double: definition.score }, LANGUAGES.indexOf(definition.language.name)],
    ...(definition.hasOwnStopwords ? [stopwords.size, ...stopwords] : []),
    ...[1000 * definition.idleSeconds || NO_TIMEOUT, aliases.length, ...aliases.map(text)],
  ];
}

/** Redis's limits, which this version of its record cannot exceed. */
const TEXT_FIELDS_MAX = 128;

function fitsRecord({ definition: { fields } }: NamedIndex): boolean {
  const texts = fields.filter(({ type }) => type === "TEXT").length;
  const hasKnownTypes = fields.every(
    ({ shape }) => shape === null || VECTOR_TYPES.includes(shape.type),
  );
  return texts <= TEXT_FIELDS_MAX && hasKnownTypes;
}

/** `lost` has the names of the indexes that the record cannot hold. */
export function redisRecordOf(all: readonly NamedIndex[]): {
  fields: ModuleField[];
  lost: string[];
} {
  const fitting = all.filter(fitsRecord);
  return {
    fields: [fitting.length, ...fitting.flatMap(indexFields)],
    lost: all.filter((index) => !fitsRecord(index)).map(({ definition }) => definition.name),
  };
}
