/** The commands behind `agreed-definitions.ts`. */

import { attempt, Refusal } from "../../../base/refuse.ts";
import { isAnyMigrating } from "../../../keyspace/watch/migrating-keys.ts";
import { type Packable, pack } from "../../../protocol/packed.ts";
import type { Reply } from "../../../protocol/reply.ts";
import { precedes } from "../../../rdb/indexes-aux.ts";
import { decodeCatalog, encodeIndexes } from "../../../search/definitions/index-catalog.ts";
import {
  areSame,
  isSpanning,
  namesOf,
  withoutNames,
} from "../../../search/definitions/index-sets.ts";
import { refuse } from "../../../search/word-reader.ts";
import {
  coordinate,
  hasOtherPrimaries,
  openShare,
  refusalOfRole,
  replyShare,
  userOfRequest,
} from "../../core/all-primaries.ts";
import { ZEROHOP_ONLY } from "../../core/availability.ts";
import { multiple, oneOf, opt, str, token } from "../../core/grammar.ts";
import type { Server, Session } from "../../core/session.ts";
import type { CommandSpec } from "../../core/spec.ts";
import { deleteDocuments, KEYS_MIGRATING } from "../delete-documents.ts";
import { checkPermission } from "../index-access.ts";
import { wordsOfRequest } from "../query-command.ts";
import { changeEverywhere } from "./agreed-definitions.ts";
import { INTERNAL, replyOk, requestedIndex } from "./spanned-index.ts";

const CONFLICT = "TRYAGAIN Another client is changing the indexes";

function answerNode(session: Session, userName: string, reply: Reply, run: () => Packable): void {
  const user = userOfRequest(session, userName);
  const refusal = typeof user === "string" ? user : refusalOfRole(session.server);
  const outcome = refusal === null ? attempt(run) : new Refusal(refusal);
  if (outcome instanceof Refusal) reply.error(outcome.text);
  else reply.text(pack(outcome));
}

function reservedNames({ cluster, services }: Server): string[] {
  return services.indexes.catalog.all
    .filter(({ definition: { slot } }) => slot >= 0 && cluster!.isOfShard(slot))
    .flatMap(namesOf);
}

const FT_DEFINITIONS: CommandSpec = {
  ...INTERNAL,
  name: "FT._DEFINITIONS",
  complexity: "O(N) for N indexes.",
  summary: "Tells another node which spanning indexes this primary has.",
  flags: ["admin", "module"],
  args: [str("user")],
  locks: "none",
  run(session, args, reply) {
    answerNode(session, args.text(1), reply, () => {
      const { all, revision } = session.server.services.indexes.catalog.contents;
      return [encodeIndexes(all.filter(isSpanning), revision), reservedNames(session.server)];
    });
  },
};

/** `read` is the revision that the coordinator has seen here. */
function adopt(server: Server, [, mode, read, text, ...created]: readonly string[]): null {
  const { indexes } = server.services;
  const { catalog, db, store } = indexes;
  const { all, revision: own } = catalog.contents;
  const { indexes: arrived, revision } = decodeCatalog(text!);
  if (JSON.stringify(own) !== read) {
    if (mode === "FIRST") refuse(CONFLICT);
    // Another coordinator may have brought this revision, or a later one.
    const hasIt = String(own) === String(revision) && areSame(all.filter(isSpanning), arrived);
    if (hasIt || precedes(revision, own)) return null;
    if (!precedes(own, revision)) refuse(CONFLICT);
  }
  const names = new Set(arrived.flatMap(namesOf));
  const clash = reservedNames(server).find((name) => names.has(name));
  if (clash !== undefined)
    refuse(`ERR a spanning index and one with a hash tag are both named ${clash}: drop one`);
  const tagged = all.filter((index) => !isSpanning(index));
  const unscanned = arrived
    .map(({ definition }) => definition)
    .filter((one) => one.skipsInitialScan && created.includes(one.name))
    .filter((one) => catalog.named(one.name) === undefined);
  if (!indexes.define([...withoutNames(tagged, names), ...arrived], revision)) return null;
  for (const { name, words } of unscanned) {
    indexes.skipFirstPass(catalog.named(name)!);
    // Only this form makes a replica skip its keys too.
    const writer = store.effects?.command("FT._CREATEIFNX", 1 + words.length);
    for (const word of words) writer?.text(word);
  }
  store.effects?.command("FT._RESTORE", 2).text(catalog.saved);
  db.changes.withoutKey();
  indexes.settle();
  return null;
}

const FT_ADOPT: CommandSpec = {
  ...INTERNAL,
  name: "FT._ADOPT",
  complexity: "O(N) for N indexes.",
  summary: "Gives this primary a later revision of the spanning indexes.",
  flags: ["write", "admin", "module", "slow_clock"],
  args: [
    str("user"),
    oneOf("mode", token("FIRST"), token("FOLLOWING")),
    str("revision"),
    str("definitions"),
    opt(multiple(str("created"))),
  ],
  locks: "all",
  run(_db, args, reply, session) {
    answerNode(session, args.text(1), reply, () => adopt(session.server, wordsOfRequest(args)));
  },
};

const FT_DELETEDOCS: CommandSpec = {
  ...INTERNAL,
  name: "FT._DELETEDOCS",
  complexity: "O(N) for N keys.",
  summary: "Deletes this primary's documents of a spanning index.",
  flags: ["write", "admin", "module", "slow_clock"],
  args: [str("user"), str("index"), str("digest")],
  locks: "all",
  run(db, args, reply, session) {
    const { server } = session;
    const outcome = attempt(() => {
      const share = openShare(session, args.text(1));
      if (typeof share === "string") refuse(share);
      const index = requestedIndex(server, args.text(2), args.text(3));
      const { definition } = index;
      // The request does not say which of the two commands the client sent.
      const mayDrop = share.user.mayUsePrefixes?.("ft.drop", definition.prefixes, true);
      checkPermission(share, mayDrop ? "ft.drop" : "ft.dropindex", definition, "delete");
      if (isAnyMigrating(db.store)) refuse(KEYS_MIGRATING);
      deleteDocuments(server.services.indexes, index, share.slots);
      replyShare(reply, share, null);
    });
    if (outcome instanceof Refusal) reply.error(outcome.text);
  },
};

const FT_REPAIR: CommandSpec = {
  name: "FT._REPAIR",
  since: "8.0.0",
  complexity: "O(N) for N indexes on each primary.",
  summary: "Gives every primary of a cluster the definitions of all spanning indexes.",
  differs: "Only ZeroHop has it.",
  availability: ZEROHOP_ONLY,
  system: true,
  flags: ["admin", "module", "noscript"],
  locks: "none",
  run(session, _args, reply) {
    const all = { prefixes: [""] };
    const outcome = attempt(() => checkPermission(session, "ft._repair", all, "define"));
    if (outcome instanceof Refusal) reply.error(outcome.text);
    else if (!hasOtherPrimaries(session.server)) reply.ok();
    else {
      coordinate(session, reply, function* (caller) {
        yield* changeEverywhere(caller, (indexes) => ({ indexes, doomed: null }));
        return replyOk;
      });
    }
  },
};

export const AGREEING_COMMANDS: readonly CommandSpec[] = [
  FT_ADOPT,
  FT_DEFINITIONS,
  FT_DELETEDOCS,
  FT_REPAIR,
];
