/** The methods of `api/methods.ts` on a database: they run the command in place. */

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
import { listOf, type Text } from "../api/words.ts";
import { warnOnce } from "../env/warn-once.ts";
import type { Caller } from "./caller.ts";
import type { ReplyReader } from "./reader.ts";
import { type CommandName, commandName } from "./request.ts";

type View = { readonly caller: Caller };
type Elements = (Text | readonly Text[])[];
type Method = (this: View, ...args: unknown[]) => unknown;

function methodOf(name: MethodName): Method {
  const { asBuffers, command, decode, encode } = CODECS[name];
  const id = commandName(command);
  const arity = arityOf(name);
  return function (...args) {
    const words = encode(...args);
    if (args.length > arity) checkSurplus(name, args, warnOnce);
    return decode(this.caller.reply(id, asBuffers, words) as never, args);
  };
}

function iteratorOf(name: MethodName): Method {
  return function* (...args) {
    const step = (this as View & Record<MethodName, Method>)[name];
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

const set = methodOf("set");
const hset = methodOf("hset");
const lpop = methodOf("lpop");
const rpop = methodOf("rpop");

function runWithKey(caller: Caller, command: CommandName, key: Text): ReplyReader {
  caller.begin(command);
  caller.add(key);
  caller.runTimeless();
  return caller.reader;
}

function runWithTwo(caller: Caller, command: CommandName, key: Text, word: Text): ReplyReader {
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

/** A fast path takes two more arguments than its method, to tell a mistake from a callback. */
function checkMore(name: MethodName, ...args: unknown[]): void {
  checkSurplus(name, args, warnOnce);
}

/** The most frequent calls skip their codecs, so that they allocate nothing but their results. */
const FAST_PATHS: { [Name in keyof Methods]?: (this: View, ...args: never[]) => unknown } = {
  get(key: Text, more: unknown = undefined, last: unknown = undefined) {
    if (more !== undefined) checkMore("get", key, more, last);
    return runWithKey(this.caller, GET, key).text();
  },
  getBuffer(key: Text, more: unknown = undefined, last: unknown = undefined) {
    if (more !== undefined) checkMore("getBuffer", key, more, last);
    return runWithKey(this.caller, GET, key).buffer();
  },
  set(key: Text, value: Text, options?: object, more: unknown = undefined) {
    if (options !== undefined) return set.call(this, key, value, options, more);
    return runWithTwo(this.caller, SET, key, value).isOk() ? "OK" : null;
  },
  incr(key: Text, more: unknown = undefined, last: unknown = undefined) {
    if (more !== undefined) checkMore("incr", key, more, last);
    return this.caller.integer(INCR, key);
  },
  hget(key: Text, field: Text, more: unknown = undefined, last: unknown = undefined) {
    if (more !== undefined) checkMore("hget", key, field, more, last);
    return runWithTwo(this.caller, HGET, key, field).text();
  },
  hgetBuffer(key: Text, field: Text, more: unknown = undefined, last: unknown = undefined) {
    if (more !== undefined) checkMore("hgetBuffer", key, field, more, last);
    return runWithTwo(this.caller, HGET, key, field).buffer();
  },
  hset(key: Text, field: Text, value?: Text, surplus?: unknown) {
    if (value === undefined || surplus !== undefined)
      return hset.call(this, key, field, value, surplus);
    const { caller } = this;
    caller.begin(HSET);
    caller.add(key);
    caller.add(field);
    caller.add(value);
    caller.runTimeless();
    return caller.reader.integer();
  },
  lpush(key: Text, ...elements: Elements) {
    return push(this.caller, LPUSH, key, elements);
  },
  rpush(key: Text, ...elements: Elements) {
    return push(this.caller, RPUSH, key, elements);
  },
  lpushx(key: Text, ...elements: Elements) {
    return push(this.caller, LPUSHX, key, elements);
  },
  rpushx(key: Text, ...elements: Elements) {
    return push(this.caller, RPUSHX, key, elements);
  },
  lpop(key: Text, count?: number, more: unknown = undefined) {
    if (count !== undefined) return lpop.call(this, key, count, more);
    return runWithKey(this.caller, LPOP, key).text();
  },
  rpop(key: Text, count?: number, more: unknown = undefined) {
    if (count !== undefined) return rpop.call(this, key, count, more);
    return runWithKey(this.caller, RPOP, key).text();
  },
  sismember(key: Text, member: Text, more: unknown = undefined, last: unknown = undefined) {
    if (more !== undefined) checkMore("sismember", key, member, more, last);
    return runWithTwo(this.caller, SISMEMBER, key, member).integer() === 1;
  },
  zscore(key: Text, member: Text, more: unknown = undefined, last: unknown = undefined) {
    if (more !== undefined) checkMore("zscore", key, member, more, last);
    return runWithTwo(this.caller, ZSCORE, key, member).value(false);
  },
};

export const TYPED_METHODS: readonly (readonly [name: string, method: unknown])[] = [
  ...METHOD_NAMES.map((name) => [name, FAST_PATHS[name] ?? methodOf(name)] as const),
  ...SCAN_NAMES.map((name) => [`${name}Iterator`, iteratorOf(name)] as const),
];
