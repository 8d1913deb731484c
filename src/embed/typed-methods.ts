/**
 * The methods of `api/methods.ts` on a database: they run the command in place. A method that is
 * called without a database, as in `keys.map(store.get)`, uses the caller `own`.
 */

import { ownArguments } from "../api/callbacks.ts";
import {
  CODECS,
  METHOD_NAMES,
  type MethodName,
  type Methods,
  type Page,
  SCAN_NAMES,
  withCursor,
} from "../api/methods.ts";
import { arityOf, checkSurplus } from "../api/surplus.ts";
import { isUint8Array, listOf, type Text } from "../api/words.ts";
import type { Caller } from "./caller.ts";
import type { CallReader } from "./reader.ts";
import { type CommandName, commandName } from "./request.ts";

/** `this` of a method: a database, or anything at all in a callback. */
type Self = { readonly caller?: Caller } | undefined;
type Elements = (Text | readonly Text[])[];
type Method = (this: Self, ...args: unknown[]) => unknown;
type MethodTable = Record<MethodName, Method>;
type FastPaths = { [Name in keyof Methods]?: (this: Self, ...args: never[]) => unknown };

/** The room for names is fixed, so each is stored once. */
const IDS = new Map(METHOD_NAMES.map((name) => [name, commandName(CODECS[name].command)]));

function methodOf(own: Caller, name: MethodName): Method {
  const { encode, read } = CODECS[name];
  const id = IDS.get(name)!;
  const arity = arityOf(name);
  return function (...given) {
    const args = ownArguments(name, given);
    const words = encode(...args);
    if (args.length > arity) checkSurplus(name, args);
    return (this?.caller ?? own).send(id, words).read(read, args);
  };
}

/** For the methods of the class, which need `this`. */
const NO_CALLER = undefined as never as Caller;
const GENERAL = Object.fromEntries(
  METHOD_NAMES.map((name) => [name, methodOf(NO_CALLER, name)]),
) as MethodTable;

/** Leaves a fast path. */
function general(self: Self, own: Caller, name: MethodName, ...args: unknown[]): unknown {
  while (args.length > 0 && args[args.length - 1] === undefined) args.pop();
  return GENERAL[name].apply(self?.caller === undefined ? { caller: own } : self, args);
}

function iteratorOf(own: Caller, name: MethodName): Method {
  return function* (...args) {
    const step = this?.caller === undefined ? methodOf(own, name) : (this as MethodTable)[name];
    let cursor = "0";
    do {
      const page = step.apply(this, withCursor(name, args, cursor)) as Page;
      yield* page.keys ?? page.elements!;
      cursor = page.cursor;
    } while (cursor !== "0");
  };
}

const GET = commandName("GET");
const HGET = commandName("HGET");
const HSET = commandName("HSET");
const INCR = commandName("INCR");
const LPOP = commandName("LPOP");
const LPUSH = commandName("LPUSH");
const LPUSHX = commandName("LPUSHX");
const RPOP = commandName("RPOP");
const RPUSH = commandName("RPUSH");
const RPUSHX = commandName("RPUSHX");
const SET = commandName("SET");
const SISMEMBER = commandName("SISMEMBER");
const ZSCORE = commandName("ZSCORE");

function runWithKey(caller: Caller, command: CommandName, key: Text): CallReader {
  caller.begin(command);
  caller.add(key);
  caller.runTimeless();
  return caller.reader;
}

function runWithTwo(caller: Caller, command: CommandName, key: Text, word: Text): CallReader {
  caller.begin(command);
  caller.add(key);
  caller.add(word);
  caller.runTimeless();
  return caller.reader;
}

function push(caller: Caller, command: CommandName, key: Text, elements: Elements): number {
  caller.begin(command);
  caller.add(key);
  for (const element of listOf(elements)) caller.add(element);
  caller.runTimeless();
  return caller.reader.integer() as number;
}

/** Whether the last of several elements may be the collection that `forEach` passes. */
function endsInObject(elements: Elements): boolean {
  if (elements.length < 2) return false;
  const last = elements[elements.length - 1];
  return typeof last === "object" && !isUint8Array(last);
}

/**
 * The most frequent calls skip their codecs, so that they allocate nothing but their results. They
 * take two more arguments than their methods, to tell a mistake from a callback.
 */
function keyPaths(own: Caller): FastPaths {
  return {
    get(key: Text, more: unknown = undefined, last: unknown = undefined) {
      if (more !== undefined) return general(this, own, "get", key, more, last);
      return runWithKey(this?.caller ?? own, GET, key).text();
    },
    getBuffer(key: Text, more: unknown = undefined, last: unknown = undefined) {
      if (more !== undefined) return general(this, own, "getBuffer", key, more, last);
      return runWithKey(this?.caller ?? own, GET, key).buffer();
    },
    set(key: Text, value: Text, options?: object, more: unknown = undefined) {
      if (options !== undefined || more !== undefined)
        return general(this, own, "set", key, value, options, more);
      return runWithTwo(this?.caller ?? own, SET, key, value).isOk() ? "OK" : null;
    },
    incr(key: Text, more: unknown = undefined, last: unknown = undefined) {
      if (more !== undefined) return general(this, own, "incr", key, more, last);
      return (this?.caller ?? own).integer(INCR, key);
    },
    hget(key: Text, field: Text, more: unknown = undefined, last: unknown = undefined) {
      if (more !== undefined) return general(this, own, "hget", key, field, more, last);
      return runWithTwo(this?.caller ?? own, HGET, key, field).text();
    },
    hgetBuffer(key: Text, field: Text, more: unknown = undefined, last: unknown = undefined) {
      if (more !== undefined) return general(this, own, "hgetBuffer", key, field, more, last);
      return runWithTwo(this?.caller ?? own, HGET, key, field).buffer();
    },
    hset(key: Text, field: Text, value?: Text, more?: unknown, last: unknown = undefined) {
      if (value === undefined || more !== undefined)
        return general(this, own, "hset", key, field, value, more, last);
      const caller = this?.caller ?? own;
      caller.begin(HSET);
      caller.add(key);
      caller.add(field);
      caller.add(value);
      caller.runTimeless();
      return caller.reader.integer();
    },
  };
}

/** Like `keyPaths`, for lists, sets and sorted sets. */
function elementPaths(own: Caller): FastPaths {
  return {
    lpush(key: Text, ...elements: Elements) {
      if (endsInObject(elements)) return general(this, own, "lpush", key, ...elements);
      return push(this?.caller ?? own, LPUSH, key, elements);
    },
    rpush(key: Text, ...elements: Elements) {
      if (endsInObject(elements)) return general(this, own, "rpush", key, ...elements);
      return push(this?.caller ?? own, RPUSH, key, elements);
    },
    lpushx(key: Text, ...elements: Elements) {
      if (endsInObject(elements)) return general(this, own, "lpushx", key, ...elements);
      return push(this?.caller ?? own, LPUSHX, key, elements);
    },
    rpushx(key: Text, ...elements: Elements) {
      if (endsInObject(elements)) return general(this, own, "rpushx", key, ...elements);
      return push(this?.caller ?? own, RPUSHX, key, elements);
    },
    lpop(key: Text, count?: number, more: unknown = undefined) {
      if (count !== undefined) return general(this, own, "lpop", key, count, more);
      return runWithKey(this?.caller ?? own, LPOP, key).text();
    },
    rpop(key: Text, count?: number, more: unknown = undefined) {
      if (count !== undefined) return general(this, own, "rpop", key, count, more);
      return runWithKey(this?.caller ?? own, RPOP, key).text();
    },
    sismember(key: Text, member: Text, more: unknown = undefined, last: unknown = undefined) {
      if (more !== undefined) return general(this, own, "sismember", key, member, more, last);
      return runWithTwo(this?.caller ?? own, SISMEMBER, key, member).integer() === 1;
    },
    zscore(key: Text, member: Text, more: unknown = undefined, last: unknown = undefined) {
      if (more !== undefined) return general(this, own, "zscore", key, member, more, last);
      return runWithTwo(this?.caller ?? own, ZSCORE, key, member).value(false);
    },
  };
}

const KEY_PATHS = keyPaths(NO_CALLER);
const ELEMENT_PATHS = elementPaths(NO_CALLER);

export const TYPED_METHODS: readonly (readonly [name: string, method: unknown])[] = [
  ...METHOD_NAMES.map(
    (name) => [name, KEY_PATHS[name] ?? ELEMENT_PATHS[name] ?? GENERAL[name]] as const,
  ),
  ...SCAN_NAMES.map((name) => [`${name}Iterator`, iteratorOf(NO_CALLER, name)] as const),
];

/** One of `TYPED_METHODS`, for the database of `own`. */
export function typedMethodOf(own: Caller, name: string): Method {
  const method = name.replace(/Iterator$/, "") as MethodName;
  if (method !== name) return iteratorOf(own, method);
  if (method in KEY_PATHS) return keyPaths(own)[method] as Method;
  if (method in ELEMENT_PATHS) return elementPaths(own)[method] as Method;
  return methodOf(own, method);
}
