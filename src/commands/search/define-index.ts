/**
 * Commands that change definitions and aliases. They lock all shards. Most have a lenient twin,
 * which a Redis primary sends to its replicas: for it, a repeated change is no error.
 *
 * An edit is a function of a list of indexes: this server's, or those that span its cluster.
 */

import type { Args } from "../../base/args.ts";
import { attempt, Refusal } from "../../base/refuse.ts";
import type { Database } from "../../keyspace/database.ts";
import { isAnyMigrating } from "../../keyspace/watch/migrating-keys.ts";
import { SLOTS } from "../../limits.ts";
import { dataError, isDataError } from "../../protocol/data-errors.ts";
import { oneLine, READONLY } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { Revision } from "../../rdb/indexes-aux.ts";
import {
  type Definition,
  fieldNamed,
  parseDefinition,
  readField,
  withKeyDeletion,
} from "../../search/definitions/definition.ts";
import {
  decodeCatalog,
  type Index,
  type NamedIndex,
} from "../../search/definitions/index-catalog.ts";
import { areSame, isSpanning, namesOf, withoutNames } from "../../search/definitions/index-sets.ts";
import { NO_SYNONYMS } from "../../search/definitions/redis-record.ts";
import { refuse, unsupported, WordReader } from "../../search/word-reader.ts";
import {
  type Caller,
  coordinate,
  type Flow,
  hasOtherPrimaries,
  NodeRefusal,
} from "../core/all-primaries.ts";
import { ZEROHOP_ONLY } from "../core/availability.ts";
import { block, int, multiple, oneOf, opt, str, token } from "../core/grammar.ts";
import type { Session } from "../core/session.ts";
import type { CommandMeta, CommandSpec } from "../core/spec.ts";
import { propagateSelect } from "../server/propagate-databases.ts";
import { deleteDocuments, KEYS_MIGRATING } from "./delete-documents.ts";
import { checkPermission, checkPlacement, checkSlot, findIndex, ownsKeys } from "./index-access.ts";
import { UNKNOWN_INDEX, unknownIndex, wordsOfRequest } from "./query-command.ts";
import { countedList } from "./query-options.ts";
import { changeEverywhere, type Edited } from "./spanning/agreed-definitions.ts";
import { namesSpanning, replyOk } from "./spanning/spanned-index.ts";

const INDEX_EXISTS = dataError("Index already exists");
const NOTHING_TO_DROP = dataError("Unknown Index name");
const ALIAS_IS_INDEX = dataError("Alias conflicts with an existing index name");
const ALIAS_EXISTS = dataError("Alias already exists");
const UNKNOWN_TARGET = dataError(`${UNKNOWN_INDEX} (or name is an alias itself)`);
const UNKNOWN_ALIAS = dataError("Alias does not exist");

type Call = {
  readonly db: Database;
  readonly session: Session;
  readonly command: string;
  readonly words: readonly string[];
  readonly isLenient: boolean;
};

type Change = Call & {
  /** By name or alias. */
  find(name: string): Index | undefined;
  /** Refuses a new index that cannot be defined here. */
  checkPlace(definition: Definition): void;
  deleteKeys(index: Index): void;
  /** Logs the removal of the definition alone, in place of the request. */
  logDrop(index: Index): void;
};

/** Returns all indexes as they will be. */
type Edit = (change: Change, all: readonly Index[]) => readonly NamedIndex[];

const hasName = (all: readonly Index[], name: string): boolean =>
  all.some(({ definition }) => definition.name === name);
const hasAlias = (all: readonly Index[], alias: string): boolean =>
  all.some(({ aliases }) => aliases.includes(alias));

/** An index that has become unusable here can still be dropped, so only its slot is checked. */
function checkAccess({ command, session }: Change, definition: Definition): void {
  checkPermission(session, command, definition, "define");
  if (definition.slot >= 0) checkSlot(session, definition.slot, "define");
}

/** An index of Redis may have been skipped, and its changes must not stop the stream. */
function mayLackIndex({ isLenient, session }: Change): boolean {
  return isLenient || session.isApplying;
}

/** A definition that only the primary understands must not cost a replica its link. */
function parseOrSkip({ session, words }: Change, full: readonly string[]): Definition | null {
  const parsed = attempt(() => parseDefinition(full));
  if (!(parsed instanceof Refusal)) return parsed;
  if (!session.isApplying || isDataError(parsed.text)) throw parsed;
  const what = `Skipping a definition of the search index ${words[0]}: ${parsed.text}`;
  session.server.log("warning", oneLine(what));
  return null;
}

const create: Edit = (change, all) => {
  const { command, db, isLenient, session, words } = change;
  if (db.index !== 0) refuse("Cannot create index on db != 0");
  const parsed = parseOrSkip(change, words);
  if (parsed === null) return all;
  const definition = session.isApplying ? parsed : withKeyDeletion(parsed);
  checkPermission(session, command, definition, definition.deletesKeys ? "delete" : "define");
  change.checkPlace(definition);
  if (!hasName(all, definition.name)) return [...all, { definition, aliases: [] }];
  return isLenient ? all : refuse(INDEX_EXISTS);
};

const alter: Edit = (change, all) => {
  const { isLenient, session, words } = change;
  const reader = new WordReader(words);
  const index = change.find(reader.text("the index"));
  if (index === undefined)
    return mayLackIndex(change) ? all : refuse(unknownIndex(words[0]!, session));
  const { aliases, definition } = index;
  checkAccess(change, definition);
  if (reader.take("SKIPINITIALSCAN") && !session.isApplying)
    unsupported("SKIPINITIALSCAN of FT.ALTER");
  if (!reader.take("SCHEMA")) refuse("ALTER must be followed by SCHEMA");
  if (!reader.take("ADD")) refuse("Unknown action passed to ALTER SCHEMA");
  const added = words.slice(reader.at);
  const first = attempt(() => readField(reader, definition));
  if (first instanceof Refusal && !session.isApplying) throw first;
  if (isLenient && !(first instanceof Refusal) && fieldNamed(definition, first.name)) return all;
  const whole = parseOrSkip(change, [...definition.words, ...added]);
  if (whole === null) return all;
  const altered = { aliases, definition: whole };
  return all.map((one) => (one === index ? altered : one));
};

/**
 * As in RediSearch, any drop of an index with an idle time deletes its documents, even with
 * KEEPDOCS. A log names the keys that a drop has deleted, so its drops take none along.
 */
function takesKeysAlong({ isApplying, server }: Session, definition: Definition): boolean {
  return definition.deletesKeys && !isApplying && ownsKeys(server.groups, definition);
}

const drop: Edit = (change, all) => {
  const { command, isLenient, session, words } = change;
  const reader = new WordReader(words);
  const index = change.find(reader.text("the index"));
  const isAsked =
    command === "ft.drop"
      ? !reader.take("KEEPDOCS") && !reader.take("_FORCEKEEPDOCS")
      : reader.take("DD");
  reader.take("_FORCEKEEPDOCS");
  // redis-py sends an empty word in place of an option that is not wanted.
  reader.take("");
  if (reader.hasMore) refuse(`Unknown argument \`${reader.text(command)}\``);
  if (index === undefined)
    return isLenient ? all : refuse(unknownIndex(change.words[0]!, session, NOTHING_TO_DROP));
  checkAccess(change, index.definition);
  const deletesKeys = isAsked || takesKeysAlong(session, index.definition);
  if (deletesKeys) {
    checkPermission(session, command, index.definition, "delete");
    change.deleteKeys(index);
  }
  // The keys are logged by name, and not every Redis knows FT.DROP.
  if (deletesKeys || command === "ft.drop") change.logDrop(index);
  return all.filter((one) => one !== index);
};

/** For FT.SYNUPDATE, which only a log can send: see `CommandTable.logged`. */
const skipForSynonyms: Edit = (change, all) => {
  const index = change.find(change.words[0]!);
  if (index === undefined) return all;
  const what = `Skipping the search index ${index.definition.name}: ${NO_SYNONYMS}`;
  change.session.server.log("warning", oneLine(what));
  change.logDrop(index);
  return all.filter((one) => one !== index);
};

function deleteOwnKeys({ db: selected, session }: Call, index: Index): void {
  const { indexes } = session.server.services;
  const { db, store } = indexes;
  checkPlacement(session, index.definition, "delete");
  if (!session.isApplying && isAnyMigrating(store)) refuse(KEYS_MIGRATING);
  if (selected !== db) propagateSelect(db);
  deleteDocuments(indexes, index, null);
  if (selected !== db) propagateSelect(selected);
}

/** Gives the alias to one index, or to none. */
function withAlias(change: Change, all: readonly Index[], target: Index | null): NamedIndex[] {
  const alias = change.words[0]!;
  return all.map((index) => {
    const { definition } = index;
    if (index === target || index.aliases.includes(alias)) checkAccess(change, definition);
    const others = index.aliases.filter((one) => one !== alias);
    return { definition, aliases: index === target ? [...others, alias] : others };
  });
}

const updateAlias: Edit = (change, all) => {
  const [alias, name] = change.words as [string, string];
  const target = change.find(name);
  if (target === undefined && mayLackIndex(change)) return withAlias(change, all, null);
  if (target?.definition.name !== name) refuse(UNKNOWN_TARGET);
  if (hasName(all, alias)) refuse(ALIAS_IS_INDEX);
  return withAlias(change, all, target);
};

const addAlias: Edit = (change, all) => {
  const updated = updateAlias(change, all);
  if (!hasAlias(all, change.words[0]!)) return updated;
  return change.isLenient ? all : refuse(ALIAS_EXISTS);
};

const deleteAlias: Edit = (change, all) => {
  const { isLenient, words } = change;
  const exists = change.find(words[0]!) && hasAlias(all, words[0]!);
  return exists || isLenient ? withAlias(change, all, null) : refuse(UNKNOWN_ALIAS);
};

/** Only the importing primary refuses: its replicas and files repeat what it has accepted. */
function checkImport(session: Session, kept: readonly Index[], names: ReadonlySet<string>): void {
  const { cluster } = session.server;
  if (cluster === null || session.followed === undefined) return;
  const served = kept.filter(({ definition: { slot } }) => slot >= 0 && cluster.isOfShard(slot));
  const clash = served.flatMap(namesOf).find((name) => names.has(name));
  if (clash !== undefined) refuse(`ERR both nodes have an index or alias named ${clash}: drop one`);
}

/**
 * With ranges of slots, it replaces only their indexes, which take their names from leftovers
 * that this node cannot serve. An index without a slot is added if its name is free.
 */
const restore: Edit = ({ command, session, words }, all) => {
  checkPermission(session, command, { prefixes: [""] }, "define");
  const reader = new WordReader(words);
  const arrived = decodeCatalog(reader.text("the definitions")).indexes;
  if (!reader.hasMore) return arrived;
  const isMoved = new Uint8Array(SLOTS);
  while (reader.hasMore)
    isMoved.fill(1, reader.integer("slot", 0, SLOTS - 1), reader.integer("slot", 0, SLOTS - 1) + 1);
  const kept = all.filter(({ definition }) => isMoved[definition.slot] !== 1);
  const moved = arrived.filter(({ definition }) => isMoved[definition.slot] === 1);
  const names = new Set(moved.flatMap(namesOf));
  checkImport(session, kept, names);
  const placed = [...withoutNames(kept, names), ...moved];
  const untagged = arrived.filter(({ definition }) => definition.slot < 0);
  return [...placed, ...withoutNames(untagged, new Set(placed.flatMap(namesOf)))];
};

/** Among the words, of the index or alias that must exist. */
const placeOfName = (edit: Edit): number => (edit === addAlias || edit === updateAlias ? 1 : 0);

/** The drop of an idle index may be refused for a while, and must not renew the index. */
const countsAsUse = (edit: Edit, { isLenient }: Call): boolean => edit !== drop || !isLenient;

/** Whether the edit is of the indexes that span the primaries of a cluster. */
function isForAll(edit: Edit, session: Session, args: Args): boolean {
  if (edit === restore || session.isApplying || !hasOtherPrimaries(session.server)) return false;
  if (edit === create) return attempt(() => parseDefinition(wordsOfRequest(args)).slot) === -1;
  return namesSpanning(session, args.text(1 + placeOfName(edit)));
}

function changeAll(edit: Edit, call: Call, reply: Reply): void {
  const apply = (named: readonly NamedIndex[]): Edited => {
    const all = named.map((one) => ({ ...one, id: 0 }));
    let doomed: Index | null = null;
    const change: Change = {
      ...call,
      find: (name) =>
        all.find(({ definition }) => definition.name === name) ??
        all.find(({ aliases }) => aliases.includes(name)),
      checkPlace: () => {},
      deleteKeys: (index) => void (doomed = index),
      logDrop: () => {},
    };
    return { indexes: edit(change, all), doomed };
  };
  const { session } = call;
  const { catalog, temporary } = session.server.services.indexes;
  const own = edit === create ? null : catalog.find(call.words[placeOfName(edit)]!);
  if (own && countsAsUse(edit, call)) temporary.useLocally(own.definition);
  function* run(caller: Caller): Flow<typeof replyOk> {
    try {
      yield* changeEverywhere(caller, apply);
    } catch (error) {
      // No index can span a cluster with such a node, so the name is unknown everywhere.
      if (error instanceof NodeRefusal && error.isUnsupported && own === undefined) apply([]);
      else throw error;
    }
    return replyOk;
  }
  coordinate(session, reply, run);
}

/** The only primary of a cluster counts its changes too: it may have company again. */
function revisionAfter(
  edit: Edit,
  { session, words }: Call,
  next: readonly NamedIndex[],
): Revision | null {
  const { all, revision } = session.server.services.indexes.catalog.contents;
  if (edit === restore)
    return (words.length === 1 && decodeCatalog(words[0]!).revision) || revision;
  const isShared = !session.isApplying && hasOtherPrimaries(session.server);
  if (revision === null && !isShared) return null;
  if (areSame(all.filter(isSpanning), next.filter(isSpanning))) return revision;
  if (isShared) refuse("ERR that would change an index which spans several primaries");
  return [revision![0], revision![1] + 1];
}

function changeOwn(edit: Edit, call: Call): void {
  const { db, session } = call;
  const { cluster, config, replication, services } = session.server;
  const { indexes } = services;
  // A replica admits a change for all primaries, which may have become another since.
  const isReplica = cluster !== null && replication.primary !== null && !session.isApplying;
  if (isReplica && config.flag("replica-read-only")) refuse(READONLY);
  const change: Change = {
    ...call,
    find: (name) => findIndex(session, name, "define", countsAsUse(edit, call)),
    checkPlace: (definition) => checkPlacement(session, definition, "define"),
    deleteKeys: (index) => deleteOwnKeys(call, index),
    logDrop: ({ definition }) =>
      void db.store.effects?.command("FT._DROPINDEXIFX", 2).text(definition.name),
  };
  const next = edit(change, indexes.catalog.all);
  if (!indexes.define(next, revisionAfter(edit, call, next))) return;
  const created = edit === create ? indexes.catalog.all.at(-1) : undefined;
  if (created?.definition.deletesKeys && !session.isApplying) {
    const { words } = created.definition;
    const logged = db.store.effects?.command(call.command.toUpperCase(), 1 + words.length);
    for (const word of words) logged?.text(word);
  }
  if (created?.definition.skipsInitialScan) indexes.skipFirstPass(created);
  db.changes.withoutKey();
  if (!session.isNested) indexes.settle();
}

type Meta = Pick<CommandMeta, "name" | "summary"> & Partial<CommandMeta>;

function command(edit: Edit, meta: Meta, isLenient = false): CommandSpec {
  return {
    since: "8.0.0",
    complexity: "O(N) for N indexes.",
    ...meta,
    flags: ["write", "module", "slow_clock", ...(meta.flags ?? [])],
    locks: "all",
    writesElsewhere: (session, args) => isForAll(edit, session, args),
    run(db, args, reply, session) {
      const outcome = attempt(() => {
        const words = wordsOfRequest(args);
        const call = { db, session, words, isLenient, command: meta.name.toLowerCase() };
        if (isForAll(edit, session, args)) return changeAll(edit, call, reply);
        changeOwn(args.lower(0) === "ft.synupdate" ? skipForSynonyms : edit, call);
        reply.ok();
      });
      if (outcome instanceof Refusal) reply.error(outcome.text);
    },
  };
}

function twins(edit: Edit, twin: string, meta: Meta): CommandSpec[] {
  const summary = `The form of ${meta.name} that a Redis primary sends to its replicas.`;
  return [command(edit, meta), command(edit, { ...meta, name: twin, summary, system: true }, true)];
}

const FIELDS = multiple(
  block(
    "field",
    str("identifier"),
    opt(token("AS", str("name"))),
    oneOf("type", ...["TEXT", "TAG", "NUMERIC", "GEO", "VECTOR"].map((type) => token(type))),
    opt(multiple(str("option"))),
  ),
);

export const DEFINING_COMMANDS: readonly CommandSpec[] = [
  ...twins(create, "FT._CREATEIFNX", {
    name: "FT.CREATE",
    summary: "Defines an index over hashes or JSON documents.",
    flags: ["denyoom"],
    args: [
      str("index"),
      opt(token("ON", oneOf("type", token("HASH"), token("JSON")))),
      countedList("PREFIX", "prefix"),
      opt(token("FILTER", str("expression"))),
      opt(token("LANGUAGE", str("language"))),
      opt(token("TEMPORARY", int("seconds"))),
      countedList("STOPWORDS", "word"),
      opt(token("SKIPINITIALSCAN")),
      token("SCHEMA"),
      FIELDS,
    ],
  }),
  ...twins(alter, "FT._ALTERIFNX", {
    name: "FT.ALTER",
    summary: "Adds fields to an index.",
    flags: ["denyoom"],
    args: [str("index"), token("SCHEMA"), token("ADD"), FIELDS],
  }),
  ...twins(drop, "FT._DROPINDEXIFX", {
    name: "FT.DROPINDEX",
    summary: "Deletes an index, and with DD, or if it is TEMPORARY, its documents.",
    complexity: "O(N) for N indexes; with DD, for N keys.",
    categories: ["dangerous"],
    args: [str("index"), opt(token("DD"))],
  }),
  command(drop, {
    name: "FT.DROP",
    summary: "Deletes an index and its documents. KEEPDOCS keeps them, unless it is TEMPORARY.",
    complexity: "O(N) for N keys; with KEEPDOCS, for N indexes.",
    deprecated: { since: "8.0.0", replacedBy: "`FT.DROPINDEX`" },
    categories: ["dangerous"],
    args: [str("index"), opt(token("KEEPDOCS"))],
  }),
  ...twins(addAlias, "FT._ALIASADDIFNX", {
    name: "FT.ALIASADD",
    summary: "Gives an index another name.",
    flags: ["denyoom"],
    args: [str("alias"), str("index")],
  }),
  ...twins(deleteAlias, "FT._ALIASDELIFX", {
    name: "FT.ALIASDEL",
    summary: "Removes an alias.",
    args: [str("alias")],
  }),
  command(updateAlias, {
    name: "FT.ALIASUPDATE",
    summary: "Adds an alias, or moves it to another index.",
    flags: ["denyoom"],
    args: [str("alias"), str("index")],
  }),
  command(restore, {
    name: "FT._RESTORE",
    availability: ZEROHOP_ONLY,
    summary: "Replaces the definitions of all indexes, or of those in some slots.",
    differs: "Only ZeroHop has it.",
    system: true,
    flags: ["admin"],
    args: [str("definitions"), opt(multiple(block("slots", int("first"), int("last"))))],
  }),
];
