/** What a server's COMMAND says about each command: its flags, and where its keys are. */
import type { Word } from "./connection.ts";
import type { Request } from "./peers.ts";
import type { ServerReply } from "./reply-reader.ts";
import { type Fields, fieldsOf, itemsOf, mapOf, numberOf, stringOf } from "./reply-values.ts";

export type Info = {
  /** In lower case; "config|get" for a subcommand. */
  readonly name: string;
  /** Flags and ACL categories. */
  readonly marks: ReadonlySet<string>;
  /** Each has the fields of a key specification's `begin_search` and `find_keys`. */
  readonly keySpecs: readonly Fields[];
};

/** Commands that change the state of a connection, which others share. */
export const STATEFUL: RegExp =
  /^(multi|exec|discard|(un)?watch|[ps]?(un)?subscribe|monitor|p?sync|replconf|select|hello|auth|reset|quit|asking|read(only|write)|client\|(reply|tracking)|script\|debug)$/;

/** For a server that does not tell. */
const BLOCKING = /^b(?:[lr]pop|lmove|rpoplpush|[lz]mpop|zpopm(?:in|ax))$/;

const ALWAYS_WRITES = /^(?:p?setex|h?mset|hset|(?:de|h?in)cr(?:by|byfloat)?|[lr]push)$/;
const COUNTS_CHANGES = /^(?:del|unlink|hdel|[sz](?:add|rem)|h?setnx|p?expire)$/;
/** Options of SET and XADD: a time in the past, or an entry that the stream has had. */
const MAY_SKIP_WRITE = /^(?:[ep]xat|idmp|idmpauto)$/i;

function asText(word: Word | undefined): unknown {
  return typeof word === "object" ? Buffer.from(word) : word;
}

export function lowerWord(word: Word | undefined): string {
  return String(asText(word)).toLowerCase();
}

function keysBy(spec: Fields, words: Request): Word[] {
  const field = (name: string): number => Number(spec[name]);
  let first = field("index");
  if ("keyword" in spec) {
    const [keyword, from] = [lowerWord(spec["keyword"]), field("startfrom")];
    first = words.findIndex((word, i) => i >= from && lowerWord(word) === keyword) + 1;
  }
  if (!(first > 0)) return [];
  let last = first + field("lastkey");
  if ("keynumidx" in spec) {
    const count = Number(lowerWord(words[first + field("keynumidx")]));
    first += field("firstkey");
    last = first + (count - 1) * field("keystep");
  } else if (last < first) {
    last += Math.floor((words.length - first) / (field("limit") || 1));
  }
  return words.filter((_, i) => i >= first && i <= last && (i - first) % field("keystep") === 0);
}

export function keysOf(info: Info, words: Request): Word[] {
  return info.keySpecs.flatMap((spec) => keysBy(spec, words));
}

export function blocks({ name, marks }: Info, words: Request): boolean {
  if (!name.startsWith("xread")) return marks.has("@blocking") || BLOCKING.test(name);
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

export function mayWrite({ name, marks }: Info): boolean {
  const isHarmless = marks.has("readonly") || marks.has("@connection") || marks.has("@admin");
  return marks.has("write") || !(isHarmless || name === "info");
}

/** Whether the reply proves that the server has logged a write. False if it may not have. */
export function provesWrite(words: Request, reply: ServerReply | undefined): boolean {
  const name = lowerWord(words[0]);
  if (reply === undefined || reply.mark === "-" || reply.mark === "nil") return false;
  if (ALWAYS_WRITES.test(name)) return true;
  if (COUNTS_CHANGES.test(name)) return reply.mark === ":" && numberOf(reply) > 0;
  const isPlain = (): boolean => !words.slice(2).some((word) => isOption(word, MAY_SKIP_WRITE));
  return (name === "xadd" || (name === "set" && reply.mark === "+")) && isPlain();
}

function isOption(word: Word, names: RegExp): boolean {
  return (typeof word !== "object" || word.length <= 8) && names.test(String(asText(word)));
}

export function waitsForWrites({ name }: Info): boolean {
  return name === "wait" || name === "waitaof";
}

export class CommandInfo {
  readonly #byName = new Map<string, Info>();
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
    this.#byName.set(name, { name, marks, keySpecs });
    for (const subcommand of itemsOf(subcommands)) {
      this.#containers.add(name);
      this.#add(subcommand);
    }
  }

  /** An unknown command has no marks and no keys. */
  of(words: Request): Info {
    let name = lowerWord(words[0]);
    if (this.#containers.has(name) && words.length > 1) name += `|${lowerWord(words[1])}`;
    return this.#byName.get(name) ?? { name, marks: new Set(), keySpecs: [] };
  }
}
