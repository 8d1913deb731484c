/** Parses and applies the filters of CLIENT LIST and CLIENT KILL. */

import type { Args } from "../../base/args.ts";
import { cString } from "../../base/bytes.ts";
import { hostOf } from "../../base/ip-address.ts";
import { ARGUMENT_SHOWN_BYTES_MAX } from "../../limits.ts";
import {
  CLASS_MASTER,
  CLASS_NORMAL,
  CLASS_PUBSUB,
  CLASS_REPLICA,
  type ClientRow,
} from "../../observe/client-table.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import { type Form, hasToken, valkeyOnly } from "../core/availability.ts";
import type { Server } from "../core/session.ts";
import { capabilityLetters, flagLetters } from "./client-line.ts";

const INVALID_ID = "ERR Invalid client ID";

const TYPES: readonly (readonly [name: string, kind: number])[] = [
  ["NORMAL", CLASS_NORMAL],
  ["MASTER", CLASS_MASTER],
  ["PRIMARY", CLASS_MASTER],
  ["SLAVE", CLASS_REPLICA],
  ["REPLICA", CLASS_REPLICA],
  ["PUBSUB", CLASS_PUBSUB],
];

/** Index of the first argument after the subcommand. */
const REST = 2;

type Test = (client: ClientRow) => boolean;

/** A client must pass all tests. As in Redis, the last of a repeated filter wins. */
export type ClientFilter = {
  readonly tests: Map<string, Test>;
  skipsCaller: boolean;
  /** The IDs given to the ID filter, in order. */
  ids: number[] | null;
  /** The class given to the TYPE filter. */
  kind: number | null;
};

/** Filters that compare a text field of the client. */
const TEXTS: Readonly<Record<string, (client: ClientRow) => string>> = {
  ADDR: (client) => client.remote,
  LADDR: (client) => client.local,
  NAME: (client) => client.name,
  "LIB-NAME": (client) => client.libName,
  "LIB-VER": (client) => client.libVersion,
  IP: (client) => hostOf(client.remote),
};
/** The filters that NOT- can invert. */
const INVERTIBLE = [...Object.keys(TEXTS), "ID", "TYPE", "USER", "DB", "FLAGS", "CAPA"];
const FILTERS = [
  ...INVERTIBLE,
  ...INVERTIBLE.map((name) => `NOT-${name}`),
  "MAXAGE",
  "IDLE",
  "SKIPME",
];
const OLDER_FILTERS = ["ADDR", "ID", "LADDR", "MAXAGE", "SKIPME", "TYPE", "USER"];

export const NEWEST_FILTERS: Form = {
  ...valkeyOnly("9.0"),
  isUsed: (args) =>
    hasToken(
      args,
      2,
      2,
      FILTERS.filter((name) => !OLDER_FILTERS.includes(name)),
    ),
};

function textOf(args: Args, i: number): string {
  return cString(args.head(i, ARGUMENT_SHOWN_BYTES_MAX));
}

/** The class of clients that argument `i` names, -1 if none. */
function kindOf(args: Args, i: number): number {
  for (const [name, kind] of TYPES) if (args.is(i, name)) return kind;
  return -1;
}

/**
 * Builds a filter's predicate from argument `i`, or returns an error. `word` includes any NOT-
 * prefix.
 */
function testOf(server: Server, word: string, args: Args, i: number): Test | string {
  const name = word.replace("NOT-", "");
  const text = name in TEXTS || name === "USER" ? args.text(i) : textOf(args, i);
  if (name in TEXTS) return (client) => TEXTS[name]!(client) === cString(text);
  if (name === "TYPE") {
    const kind = kindOf(args, i);
    return kind < 0 ? `ERR Unknown client type '${text}'` : (client) => client.kind === kind;
  }
  if (name === "USER") {
    const isKnown = server.services.users.names().includes(text);
    return isKnown ? (client) => client.user === text : `ERR No such user '${textOf(args, i)}'`;
  }
  if (name === "FLAGS" || name === "CAPA") {
    const known = name === "FLAGS" ? /^[OSMPxbtRBdcuAUreTIiEN]*$/ : /^r*$/;
    const lettersOf = name === "FLAGS" ? flagLetters : capabilityLetters;
    if (known.test(text))
      return ({ flags, kind }) => [...text].every((one) => lettersOf(flags, kind).includes(one));
    const where = word === name ? "provided" : word;
    return `ERR Unknown ${name.toLowerCase()} found in the ${where} filter: ${text}`;
  }
  const n = args.integer(i);
  if (n === null)
    return `ERR ${name === "DB" ? word : name.toLowerCase()} is not an integer or out of range`;
  if (name === "DB") {
    const last = server.store.databases.length - 1;
    return n < 0 || n > last
      ? `ERR ${word} number should be between 0 and ${last}`
      : (client) => client.db === n;
  }
  if (n <= 0) return `ERR ${name.toLowerCase()} should be greater than 0`;
  const latestMs = server.store.clock.unixMs - 1000 * n;
  return (client) => (name === "IDLE" ? client.lastMs : client.createdMs) <= latestMs;
}

/** Parses integers from argument `i` up to the first non-integer. */
function idsFrom(args: Args, i: number): number[] {
  const ids: number[] = [];
  while (i + ids.length < args.count && args.integer(i + ids.length) !== null)
    ids.push(args.integer(i + ids.length)!);
  return ids;
}

/** The filter of CLIENT KILL or CLIENT LIST, or the error. */
export function filterOf(server: Server, args: Args, isKill: boolean): ClientFilter | string {
  const filter: ClientFilter = { tests: new Map(), skipsCaller: isKill, ids: null, kind: null };
  if (isKill && args.count === REST + 1) {
    // The old form takes one address, which may be the caller's own.
    filter.tests.set("ADDR", testOf(server, "ADDR", args, REST) as Test);
    return { ...filter, skipsCaller: false };
  }
  for (let i = REST; i < args.count; i += 2) {
    const word = FILTERS.find((one) => args.is(i, one));
    if (word === undefined) return filter.ids === null || isKill ? SYNTAX_ERROR : INVALID_ID;
    if (i + 1 === args.count) return SYNTAX_ERROR;
    if (word === "SKIPME") {
      if (!args.is(i + 1, "YES") && !args.is(i + 1, "NO")) return SYNTAX_ERROR;
      filter.skipsCaller = args.is(i + 1, "YES");
      continue;
    }
    let test: Test | string;
    if (word === "ID" || word === "NOT-ID") {
      const ids = idsFrom(args, i + 1);
      if (isKill && (ids.length === 0 || ids.some((id) => id < 1)))
        return "ERR client-id should be greater than 0";
      if (ids.length === 0) return INVALID_ID;
      if (word === "ID") filter.ids = ids;
      const all = new Set(ids);
      test = (client) => all.has(client.id);
      i += ids.length - 1;
    } else {
      test = testOf(server, word, args, i + 1);
      if (word === "TYPE") filter.kind = kindOf(args, i + 1);
    }
    if (typeof test === "string") return test;
    const passes = test;
    filter.tests.set(word, word.startsWith("NOT-") ? (client) => !passes(client) : passes);
  }
  return filter;
}

export function isMeant(filter: ClientFilter, client: ClientRow, callerId: number): boolean {
  if (filter.skipsCaller && client.id === callerId) return false;
  return [...filter.tests.values()].every((passes) => passes(client));
}
