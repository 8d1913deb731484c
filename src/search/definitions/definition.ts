/** The definition of an index, parsed from the arguments of FT.CREATE. */
import { latin1Bytes, lowerText, upperText } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { type Path, parsePath } from "../../json/path.ts";
import { INDEX_FIELDS_MAX, VECTOR_DIMENSIONS_MAX } from "../../limits.ts";
import { dataErrorAbout } from "../../protocol/data-errors.ts";
import { type Expression, parseExpression } from "../aggregation/expression.ts";
import { ENGLISH, type Language, languageNamed, loadStemmers } from "../text/languages.ts";
import { DEFAULT_STOPWORDS, foldCase, GROUP_FIELDS } from "../text/terms.ts";
import { ELEMENT_TYPES, type VectorShape } from "../vectors/vectors.ts";
import { badArgument, refuse, unsupported, WordReader } from "../word-reader.ts";

/** Where a value lies: in a field of a hash, or at a path of a JSON document. */
export type Locator = { readonly identifier: string; readonly path: Path | null };

export type FieldType = "TEXT" | "TAG" | "NUMERIC" | "GEO" | "VECTOR";

export type Field = Locator & {
  readonly number: number;
  readonly name: string;
  readonly type: FieldType;
  readonly flags: Set<string>;
  /** Of TEXT: its group and its bit there; see terms.ts. */
  readonly group: number;
  readonly bit: number;
  readonly shape: VectorShape | null;
  weight: number;
  separator: string;
};

export type Definition = {
  readonly name: string;
  /** The arguments of an FT.CREATE that makes it. */
  readonly words: readonly string[];
  readonly fields: Field[];
  readonly options: string[];
  isJson: boolean;
  prefixes: readonly string[];
  /** The slot of all its keys, or -1. */
  slot: number;
  stopwords: ReadonlySet<string>;
  hasOwnStopwords: boolean;
  score: number;
  scoreField: Locator | null;
  language: Language;
  languageField: Locator | null;
  payloadField: Locator | null;
  filter: Filter | null;
  /** FT.CREATE leaves out the keys that exist. Any later build includes them, as in Redis. */
  skipsInitialScan: boolean;
  /** How long it may be idle before it is dropped; 0 for ever. */
  idleSeconds: number;
  /** Whether its documents are then deleted too: see `withKeyDeletion`. */
  deletesKeys: boolean;
  /** False with NOOFFSETS, NOFREQS and NOFIELDS. */
  hasPositions: boolean;
  hasFrequencies: boolean;
  hasFieldMasks: boolean;
};

/** Decides which keys are documents. `reads` has what the expression needs, by name. */
export type Filter = {
  readonly text: string;
  readonly test: Expression;
  readonly reads: ReadonlyMap<string, Locator>;
};

const duplicateField = dataErrorAbout("Duplicate field in schema - ", "");

const FLAGS = ["NOOFFSETS", "NOHL", "NOFIELDS", "NOFREQS", "MAXTEXTFIELDS"];
/** Their values can be read only once the schema is known. */
const LATE_OPTIONS = ["SCORE_FIELD", "LANGUAGE_FIELD", "PAYLOAD_FIELD", "FILTER"];
/** They tune Redis's own structures, and change no answer. */
const IGNORED = ["ASYNC", "NOSCOREIDX"];
const ALGORITHMS = ["FLAT", "HNSW", "SVS-VAMANA"];
const VECTOR_HINTS = ["INITIAL_CAP", "BLOCK_SIZE", "EPSILON"];
const COMPRESSIONS = ["LVQ8", "LVQ4", "LVQ4X4", "LVQ4X8", "LEANVEC4X8", "LEANVEC8X8"];
/** The names that SVS-VAMANA has for the options of HNSW. */
const VAMANA_NAMES: ReadonlyMap<string, string> = new Map([
  ["SEARCH_WINDOW_SIZE", "EF_RUNTIME"],
  ["GRAPH_MAX_DEGREE", "M"],
  ["CONSTRUCTION_WINDOW_SIZE", "EF_CONSTRUCTION"],
]);

/** In the order of FT.INFO. */
export const FIELD_FLAGS: Readonly<Record<FieldType, readonly string[]>> = {
  TEXT: ["SORTABLE", "UNF", "NOSTEM", "NOINDEX", "WITHSUFFIXTRIE", "INDEXEMPTY", "INDEXMISSING"],
  TAG: [
    "CASESENSITIVE",
    "SORTABLE",
    "UNF",
    "NOINDEX",
    "WITHSUFFIXTRIE",
    "INDEXEMPTY",
    "INDEXMISSING",
  ],
  NUMERIC: ["SORTABLE", "UNF", "NOINDEX", "INDEXMISSING"],
  GEO: ["SORTABLE", "UNF", "NOINDEX", "INDEXMISSING"],
  VECTOR: ["INDEXMISSING"],
};

export function parseDefinition(words: readonly string[]): Definition {
  const reader = new WordReader(words);
  const definition: Definition = {
    name: reader.text("the index"),
    words,
    fields: [],
    options: [],
    isJson: false,
    prefixes: [],
    slot: -1,
    stopwords: new Set(DEFAULT_STOPWORDS.split(" ")),
    hasOwnStopwords: false,
    score: 1,
    scoreField: null,
    language: ENGLISH,
    languageField: null,
    payloadField: null,
    filter: null,
    skipsInitialScan: false,
    idleSeconds: 0,
    deletesKeys: false,
    hasPositions: true,
    hasFrequencies: true,
    hasFieldMasks: true,
  };
  const late = new Map<string, string>();
  while (!reader.take("SCHEMA")) {
    if (!reader.hasMore) refuse("No schema found");
    const option = reader.peek();
    if (LATE_OPTIONS.includes(option)) late.set(reader.keyword(option), reader.text(option));
    else readOption(reader, definition);
  }
  definition.hasPositions = !definition.options.includes("NOOFFSETS");
  definition.hasFrequencies = !definition.options.includes("NOFREQS");
  definition.hasFieldMasks = !definition.options.includes("NOFIELDS");
  if (definition.prefixes.length === 0) definition.prefixes = [""];
  const slots = definition.prefixes.map(taggedSlot);
  if (slots.every((slot) => slot === slots[0])) definition.slot = slots[0]!;
  if (!reader.hasMore) refuse("Fields arguments are missing");
  while (reader.hasMore) {
    const field = readField(reader, definition);
    if (fieldNamed(definition, field.name)) refuse(duplicateField(field.name));
    if (definition.fields.push(field) > INDEX_FIELDS_MAX)
      refuse(`Schema is limited to ${INDEX_FIELDS_MAX} fields`);
  }
  const locatorFor = (option: string): Locator | null =>
    late.has(option) ? locatorOf(definition, late.get(option)!) : null;
  definition.scoreField = locatorFor("SCORE_FIELD");
  definition.languageField = locatorFor("LANGUAGE_FIELD");
  definition.payloadField = locatorFor("PAYLOAD_FIELD");
  // An update of the index could not refuse.
  if (definition.languageField !== null) loadStemmers();
  if (late.has("FILTER")) definition.filter = parseFilter(definition, late.get("FILTER")!);
  return definition;
}

/**
 * The stored form of a new definition. An index with an idle time from release 0.12.0 keeps its
 * keys, so the words of one that deletes them have that option twice. That release reads this form
 * too, and it travels wherever the words do.
 */
export function withKeyDeletion(definition: Definition): Definition {
  const { deletesKeys, idleSeconds, name, words } = definition;
  if (idleSeconds === 0 || deletesKeys) return definition;
  const stored = [name, "TEMPORARY", `${idleSeconds}`, ...words.slice(1)];
  return { ...definition, deletesKeys: true, words: stored };
}

function parseFilter(definition: Definition, text: string): Filter {
  const reads = new Map<string, Locator>();
  const need = (name: string): void => {
    const field = fieldNamed(definition, name);
    if (name !== "__key" && (field !== undefined || !definition.isJson))
      reads.set(name, field ?? locatorOf(definition, name));
  };
  const test = parseExpression(text, { need, parameters: new Map(), isStrict: true });
  return { text, reads, test };
}

function readOption(reader: WordReader, definition: Definition): void {
  const option = reader.peek();
  const word = reader.text(option);
  if (option === "ON") {
    definition.isJson = reader.take("JSON");
    if (!definition.isJson && !reader.take("HASH")) refuse("Invalid rule type");
  } else if (option === "STOPWORDS") {
    definition.stopwords = new Set(reader.list(option).map(foldCase));
    definition.hasOwnStopwords = true;
  } else if (option === "PREFIX") definition.prefixes = reader.list(option);
  else if (option === "SCORE") definition.score = reader.number(option, 0, 1);
  else if (option === "LANGUAGE")
    definition.language = languageNamed(reader.text(option), "Invalid language");
  else if (FLAGS.includes(option)) definition.options.push(option);
  else if (option === "SKIPINITIALSCAN") definition.skipsInitialScan = true;
  else if (option === "INDEXALL") {
    if (!reader.take("ENABLE") && !reader.take("DISABLE"))
      refuse("Invalid argument for `INDEXALL`, use ENABLE/DISABLE");
  } else if (option === "TEMPORARY") {
    definition.deletesKeys = definition.idleSeconds > 0;
    definition.idleSeconds = reader.integer(option, 1);
  } else if (!IGNORED.includes(option)) refuse(`Unknown argument \`${word}\``);
}

/** Whether an update of the index reads the field. */
export function isAnalyzed({ flags }: Field): boolean {
  return !flags.has("NOINDEX") || flags.has("SORTABLE");
}

/** Reads a field that would be the next one of the definition. */
export function readField(reader: WordReader, definition: Definition): Field {
  const identifier = reader.text("SCHEMA");
  const name = reader.take("AS") ? reader.text("AS") : identifier;
  if (!reader.hasMore) refuse(`Field \`${name}\` does not have a type`);
  if (reader.take("GEOSHAPE")) unsupported("GEOSHAPE");
  const type = reader.keyword("SCHEMA") as FieldType;
  if (!Object.hasOwn(FIELD_FLAGS, type)) refuse(`Invalid field type for field \`${name}\``);
  const texts = definition.fields.filter((one) => one.type === "TEXT").length;
  const field: Field = {
    identifier,
    path: locatorOf(definition, identifier).path,
    number: definition.fields.length,
    name,
    type,
    flags: new Set(),
    group: Math.floor(texts / GROUP_FIELDS),
    bit: 1 << (texts % GROUP_FIELDS),
    shape: type === "VECTOR" ? readShape(reader) : null,
    weight: 1,
    separator: definition.isJson ? "" : ",",
  };
  while (readFieldOption(reader, field));
  const keepsCase = type === "NUMERIC" || definition.isJson || field.flags.has("CASESENSITIVE");
  if (keepsCase && field.flags.has("SORTABLE")) field.flags.add("UNF");
  return field;
}

function readFieldOption(reader: WordReader, field: Field): boolean {
  const { flags, type } = field;
  // Fields may be named like options: "title TEXT weight NUMERIC".
  const after = reader.peek(1);
  const isName = after === "AS" || Object.hasOwn(FIELD_FLAGS, after);
  if (FIELD_FLAGS[type].includes(reader.peek())) flags.add(reader.keyword(type));
  else if (isName) return false;
  else if (type === "TEXT" && reader.take("WEIGHT")) field.weight = reader.number("weight", 0, 1e9);
  else if (type === "TEXT" && reader.take("PHONETIC")) {
    if (!reader.take("DM:EN")) unsupported(`PHONETIC ${reader.text("PHONETIC")}`);
    flags.add("PHONETIC");
  } else if (type === "TAG" && reader.take("SEPARATOR")) {
    field.separator = reader.text("SEPARATOR");
    if (field.separator.length !== 1)
      refuse(`Tag separator must be a single character. Got \`${field.separator}\``);
  } else return false;
  return true;
}

function readShape(outer: WordReader): VectorShape {
  const algorithm = outer.keyword("vector similarity algorithm");
  if (!ALGORITHMS.includes(algorithm)) unsupported(`the vector algorithm ${algorithm}`);
  const isVamana = algorithm === "SVS-VAMANA";
  const reader = new WordReader(outer.list("vector similarity number of parameters"));
  const shape = {
    algorithm,
    type: "",
    dimensions: 0,
    metric: "",
    effort: 10,
    links: isVamana ? 32 : 16,
    construction: 200,
    hints: {} as Record<string, string | number>,
  };
  while (reader.hasMore) {
    const written = reader.keyword(algorithm);
    const name = (isVamana && VAMANA_NAMES.get(written)) || written;
    const option = `vector similarity ${algorithm} index ${written}`;
    if (name === "TYPE") shape.type = reader.keyword(option);
    else if (name === "DIM") shape.dimensions = reader.integer(option, 1, VECTOR_DIMENSIONS_MAX);
    else if (name === "DISTANCE_METRIC") shape.metric = reader.keyword(option);
    else if (name === "EF_RUNTIME") shape.effort = reader.integer(option, 1);
    else if (name === "M") shape.links = reader.integer(option);
    else if (name === "EF_CONSTRUCTION") shape.construction = reader.integer(option);
    else if (VECTOR_HINTS.includes(name)) reader.number(option, 0, Infinity);
    else if (isVamana && name === "COMPRESSION") {
      shape.hints.compression = reader.text(option);
      if (!COMPRESSIONS.includes(upperText(shape.hints.compression)))
        badArgument(option, "Unknown argument");
    } else if (isVamana && (name === "TRAINING_THRESHOLD" || name === "REDUCE"))
      shape.hints[lowerText(name)] = reader.integer(option);
    else badArgument(`algorithm ${algorithm}`, name);
  }
  const { dimensions, metric, type } = shape;
  if (type === "" || dimensions === 0 || metric === "")
    refuse("Missing mandatory parameter: a vector field needs TYPE, DIM and DISTANCE_METRIC");
  if (!Object.hasOwn(ELEMENT_TYPES, type)) unsupported(`the vector type ${type}`);
  if (!["L2", "IP", "COSINE"].includes(metric)) unsupported(`the distance metric ${metric}`);
  return shape;
}

export function locatorOf({ isJson }: Definition, identifier: string): Locator {
  // For an index, unlike for the JSON commands, $name is short for $.name.
  const path = isJson ? parsePath(identifier.replace(/^\$(?=\w)/, "$$.")) : null;
  if (typeof path === "string") refuse(`Invalid JSONPath '${identifier}'`);
  return { identifier, path };
}

export function fieldNamed({ fields }: Definition, name: string): Field | undefined {
  return fields.find((field) => field.name === name);
}

/** The slot of the text's hash tag; -1 if it has none. */
export function taggedSlot(text: string): number {
  const open = text.indexOf("{");
  const hasTag = open >= 0 && text.indexOf("}", open) > open + 1;
  return hasTag ? keySlot(latin1Bytes(text), 0, text.length) : -1;
}
