/** What a server's COMMAND says about each command: its flags, and where its keys are. */
import { toBinary } from "../base/bytes.ts";
import { type ElementReader, ERROR, INTEGER, STATUS } from "../base/element-reader.ts";
import type { Word } from "./connection.ts";
import type { Request } from "./peers.ts";
import type { ServerReply } from "./reply-reader.ts";
import { type Fields, fieldsOf, itemsOf, mapOf, numberOf, stringOf } from "./reply-values.ts";

/** The fields of a key specification's `begin_search` and `find_keys`. A missing number is -1. */
type KeySpec = Readonly<Record<(typeof SPEC_NUMBERS)[number], number>> & {
  readonly keyword: string | undefined;
};

export type Info = {
  /** In lower case; "config|get" for a subcommand. */
  readonly name: string;
  /** Flags and ACL categories. */
  readonly marks: ReadonlySet<string>;
  readonly keySpecs: readonly KeySpec[];
  readonly isRead: boolean;
  readonly mayWrite: boolean;
  /** It changes nothing, although it has no flag that says so. */
  readonly isInquiry: boolean;
  /** It touches no other keys than those of `keySpecs`. */
  readonly namesAllKeys: boolean;
  /** It changes the state of a connection, which others share. */
  readonly isStateful: boolean;
  readonly mayBlock: boolean;
  /** It runs the application's code. */
  readonly isScript: boolean;
};

const SPEC_NUMBERS = [
  "index",
  "startfrom",
  "lastkey",
  "keystep",
  "limit",
  "keynumidx",
  "firstkey",
] as const;

const STATEFUL =
  /^(multi|exec|discard|(un)?watch|[ps]?(un)?subscribe|monitor|p?sync|replconf|select|hello|auth|reset|quit|asking|read(only|write)|client\|(reply|tracking)|script\|debug)$/;

const INQUIRY = /^(?:ping|echo|time|info|role)$/;
const WITHOUT_KEYS = /^(?:ping|echo|time|role|publish|multi|exec)$/;
/**
 * Patterns, indexes and compaction rules lead to further keys. Redis's JSON.MGET declares only its
 * first.
 */
const REACHES_FURTHER = /^(?:sort|migrate$|ft\.|ts\.|json\.mget$)/;

/** For a server that does not tell. */
const BLOCKING = /^b(?:[lr]pop|lmove|rpoplpush|[lz]mpop|zpopm(?:in|ax))$/;

/** By command, the kind of reply that proves a write. */
const PROOFS: ReadonlyMap<unknown, string> = new Map(
  Object.entries({
    any: "SETEX PSETEX MSET HMSET HSET LPUSH RPUSH",
    number: "INCR DECR INCRBY DECRBY HINCRBY INCRBYFLOAT HINCRBYFLOAT",
    count: "DEL UNLINK HDEL SADD SREM ZADD ZREM SETNX HSETNX EXPIRE PEXPIRE",
    status: "SET",
    id: "XADD",
  }).flatMap(([proof, names]) => names.split(" ").map((name) => [name, proof] as const)),
);
/** Options of SET and XADD: a time in the past, or an entry that the stream has had. */
const MAY_SKIP_WRITE = /^(?:[ep]xat|idmp|idmpauto)$/i;

const ZERO = 48;
const LOWER_CASE = 32;
const LOWER_A = 97;
const LOWER_D = 100;
const LOWER_X = 120;

function asText(word: Word | undefined): unknown {
  return typeof word === "object" ? Buffer.from(word) : word;
}

export function lowerWord(word: Word | undefined): string {
  return (typeof word === "string" ? word : String(asText(word))).toLowerCase();
}

export function commandName(words: Request): string {
  return lowerWord(words[0]).toUpperCase();
}

function placeOf(keyword: string, words: Request, from: number): number {
  return words.findIndex((word, i) => i >= from && lowerWord(word) === keyword);
}

/** Appends the keys of one specification to `keys`, or without that list returns the first. */
function findKeys(spec: KeySpec, words: Request, keys: Word[] | null): Word | undefined {
  const { keystep, keyword } = spec;
  let first = spec.index;
  if (keyword !== undefined) first = placeOf(keyword, words, spec.startfrom) + 1;
  if (!(first > 0 && keystep > 0)) return undefined;
  const share = Math.floor((words.length - first) / Math.max(spec.limit, 1));
  let last = first + spec.lastkey + (spec.lastkey < 0 ? share : 0);
  if (spec.keynumidx >= 0) {
    const word = words[first + spec.keynumidx];
    const count = typeof word === "number" ? word : Number(lowerWord(word));
    first += spec.firstkey;
    last = first + (count - 1) * keystep;
  }
  if (keys === null) return first <= last ? words[first] : undefined;
  for (let at = first; at <= last && at < words.length; at += keystep) keys.push(words[at]!);
  return undefined;
}

/** Appends the keys of a command to `keys`. */
export function keysOf({ keySpecs }: Info, words: Request, keys: Word[] = []): Word[] {
  for (const spec of keySpecs) findKeys(spec, words, keys);
  return keys;
}

export function firstKeyOf({ keySpecs }: Info, words: Request): Word | undefined {
  let key: Word | undefined;
  for (let i = 0; key === undefined && i < keySpecs.length; i++)
    key = findKeys(keySpecs[i]!, words, null);
  return key;
}

export function blocks({ mayBlock, name }: Info, words: Request): boolean {
  if (!mayBlock || !name.startsWith("xread")) return mayBlock;
  let hasBlock = false;
  // A group, a consumer or a key may be called "block" or "streams" too.
  for (let i = 1; i < words.length; i++) {
    const word = lowerWord(words[i]);
    if (word === "block") hasBlock = true;
    if (word === "group") i += 2;
    if (word !== "streams") continue;
    // XREADGROUP answers at once if it reads the history of any stream.
    const ids = words.slice((words.length + i + 1) / 2);
    return hasBlock && (name === "xread" || ids.every((id) => lowerWord(id) === ">"));
  }
  return false;
}

/** A blocking command's timeout: its place among the words, and the milliseconds of its unit. */
export type Timeout = { readonly at: number; readonly unitMs: number };

/** For a call that `blocks`. Null for a command of a module, whose syntax is unknown. */
export function timeoutIn({ name }: Info, words: Request): Timeout | null {
  if (name.startsWith("xread")) {
    let at = 0;
    for (let i = 1; i < words.length && lowerWord(words[i]) !== "streams"; i++) {
      if (lowerWord(words[i]) === "block") at = i + 1;
      if (lowerWord(words[i]) === "group") i += 2;
    }
    return { at, unitMs: 1 };
  }
  if (name === "blmpop" || name === "bzmpop") return { at: 1, unitMs: 1000 };
  if (name === "blmovem") return { at: 5, unitMs: 1000 };
  return BLOCKING.test(name) ? { at: words.length - 1, unitMs: 1000 } : null;
}

/** Whether the element that was just read proves that the server has logged a write. */
export function provesWrite(words: Request, reply: ElementReader): boolean {
  const { bytes, mark, start } = reply;
  if (mark === ERROR || reply.isNil) return false;
  const [name] = words;
  // Most names are in upper case already.
  const isUpper = typeof name === "string" && name.charCodeAt(name.length - 1) < LOWER_A;
  const proof = PROOFS.get(isUpper ? name : commandName(words));
  if (proof === "status" || proof === "id")
    return (proof === "id" || mark === STATUS) && !words.some(maySkipWrite);
  return proof === "count" ? mark === INTEGER && bytes[start]! > ZERO : proof !== undefined;
}

function maySkipWrite(word: Word, at: number): boolean {
  if (at < 2 || typeof word === "number" || typeof word === "bigint") return false;
  if (word.length !== 4 && word.length !== 8) return false;
  // Most values fail at their second letter.
  const letter = (typeof word === "string" ? word.charCodeAt(1) : word[1]!) | LOWER_CASE;
  return (letter === LOWER_X || letter === LOWER_D) && MAY_SKIP_WRITE.test(String(asText(word)));
}

export function waitsForWrites({ name }: Info): boolean {
  return name === "wait" || name === "waitaof";
}

function infoOf(name: string, marks: ReadonlySet<string>, specs: readonly Fields[]): Info {
  const isRead = marks.has("readonly");
  const isHarmless = isRead || marks.has("@connection") || marks.has("@admin") || name === "info";
  const keySpecs = specs.map((spec) => ({
    ...Object.fromEntries(SPEC_NUMBERS.map((field) => [field, Number(spec[field] ?? -1)])),
    keyword: spec["keyword"]?.toLowerCase(),
  })) as KeySpec[];
  const isScript = /^(?:eval|evalsha|fcall)(?:_ro)?$/.test(name);
  const isLocated = ({ index, keyword }: KeySpec): boolean => index > 0 || keyword !== undefined;
  const hasKeys = keySpecs.length > 0 && keySpecs.every(isLocated);
  return {
    name,
    marks,
    keySpecs,
    isRead,
    mayWrite: marks.has("write") || !isHarmless,
    isStateful: STATEFUL.test(name),
    isScript,
    isInquiry: INQUIRY.test(name),
    namesAllKeys: hasKeys ? !isScript && !REACHES_FURTHER.test(name) : WITHOUT_KEYS.test(name),
    mayBlock: marks.has("@blocking") || BLOCKING.test(name) || name.startsWith("xread"),
  };
}

export class CommandInfo {
  readonly #byName = new Map<string, Info>();
  /** The commands without subcommands, by their names as most calls write them. */
  readonly #plain = new Map<unknown, Info>();
  readonly #containers = new Set<string>(["client", "script"]);

  /** Takes the reply of COMMAND. If that is an error, all commands are unknown. */
  constructor(reply: ServerReply) {
    for (const entry of itemsOf(reply)) this.#add(entry);
  }

  #add(entry: ServerReply): void {
    const [word, , flags, first, last, step, categories, , specs, subcommands] = itemsOf(entry);
    const name = stringOf(word).toLowerCase();
    const keySpecs = itemsOf(specs)
      .map(mapOf)
      .map((spec) => {
        const part = (key: string): Fields => fieldsOf(mapOf(spec.get(key)).get("spec"));
        return { ...part("begin_search"), ...part("find_keys") };
      });
    // Before Redis 7 there are only the first key, the last key and a step.
    if (specs === undefined) {
      const lastkey = numberOf(last) - (numberOf(last) < 0 ? 0 : numberOf(first));
      keySpecs.push({ index: stringOf(first), lastkey: String(lastkey), keystep: stringOf(step) });
    }
    const marks = new Set([...itemsOf(flags), ...itemsOf(categories)].map(stringOf));
    let info = infoOf(name, marks, keySpecs);
    if (specs === undefined && marks.has("movablekeys")) info = { ...info, namesAllKeys: false };
    this.#byName.set(name, info);
    if (itemsOf(subcommands).length === 0 && !this.#containers.has(name))
      this.#plain.set(name.toUpperCase(), info);
    for (const subcommand of itemsOf(subcommands)) {
      this.#containers.add(name);
      this.#add(subcommand);
    }
  }

  /** The keys of some requests, as binary strings. Null if they may touch others too. */
  touchedBy(requests: readonly Request[]): string[] | null {
    const keys: Word[] = [];
    for (const words of requests) {
      const info = this.of(words);
      if (!info.namesAllKeys) return null;
      keysOf(info, words, keys);
    }
    return keys.map((key) => toBinary(typeof key === "object" ? key : String(key)));
  }

  /** An unknown command has no marks and no keys. */
  of(words: Request): Info {
    const plain = this.#plain.get(words[0]);
    if (plain !== undefined) return plain;
    let name = lowerWord(words[0]);
    if (this.#containers.has(name) && words.length > 1) name += `|${lowerWord(words[1])}`;
    return this.#byName.get(name) ?? infoOf(name, new Set(), []);
  }
}
