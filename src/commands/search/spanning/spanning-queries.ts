/**
 * The commands that read an index, with the way in which they span the primaries of a cluster: the
 * node that gets the command sends FT._PART to each primary, and merges the answers. If a primary
 * has another definition, the definitions are reconciled and the query begins again.
 */
import { type Packable, pack, unpack } from "../../../protocol/packed.ts";
import type { Index, NamedIndex } from "../../../search/definitions/index-catalog.ts";
import { isSpanning, namesOf } from "../../../search/definitions/index-sets.ts";
import { slotFilterOf } from "../../../search/query/slot-filter.ts";
import type { Steps } from "../../../search/steps.ts";
import { refuse } from "../../../search/word-reader.ts";
import {
  addressOf,
  askPrimaries,
  type Caller,
  coordinate,
  type Flow,
  NodeRefusal,
  openShare,
  replyShare,
  type Share,
} from "../../core/all-primaries.ts";
import { multiple, opt, str } from "../../core/grammar.ts";
import type { Session } from "../../core/session.ts";
import type { CommandSpec } from "../../core/spec.ts";
import { checkPermission } from "../index-access.ts";
import {
  type Answer,
  noSuchIndex,
  type Opener,
  QueryRun,
  requestOf,
  steppedCommand,
} from "../query-command.ts";
import { reconcile } from "./agreed-definitions.ts";
import {
  digestOfDefinition,
  INTERNAL,
  NO_INDEX,
  namesSpanning,
  requestedIndex,
} from "./spanned-index.ts";
import { SPLIT_AGGREGATE } from "./split-aggregate.ts";
import { SPLIT_HYBRID } from "./split-hybrid.ts";
import { SPLIT_INFO, SPLIT_TAGVALS } from "./split-info.ts";
import type { SplitQuery } from "./split-query.ts";
import { SPLIT_SEARCH } from "./split-search.ts";

const QUERIES: readonly SplitQuery[] = [
  SPLIT_AGGREGATE,
  SPLIT_HYBRID,
  SPLIT_INFO,
  SPLIT_SEARCH,
  SPLIT_TAGVALS,
];

/** A definition may change again between two attempts. */
const ATTEMPTS = 3;

function* agreedIndex(caller: Caller, { command }: SplitQuery, name: string): Flow<NamedIndex> {
  const { copies, indexes } = yield* reconcile(caller);
  const index = indexes.find((one) => namesOf(one).includes(name));
  if (index !== undefined) return index;
  const owner = copies.find(({ reserved }) => reserved.includes(name))?.node;
  if (owner === undefined || command.unknown !== noSuchIndex) refuse(command.unknown(name, caller));
  const why = `its prefixes have a hash tag, so only ${addressOf(caller, owner)} has it`;
  return refuse(`${noSuchIndex(name)} on this node: ${why}. Put the tag into its name too`);
}

function* askForParts(caller: Caller, words: readonly string[]): Flow<Packable[]> {
  return (yield* askPrimaries(caller, "FT._PART", words)).map(({ value }) => value);
}

function* query(
  session: Session,
  caller: Caller,
  split: SplitQuery,
  [name, ...words]: readonly [string, ...string[]],
): Flow<Answer> {
  const { server } = caller;
  const { command } = split;
  const own = server.services.indexes.catalog.find(name);
  let known: Index | undefined = own && isSpanning(own) ? own : undefined;
  for (let left = ATTEMPTS; ; left--) {
    try {
      const index = known ?? { ...(yield* agreedIndex(caller, split, name)), id: 0 };
      checkPermission(session, command.name.toLowerCase(), index.definition, "read");
      const head = [command.name, name, digestOfDefinition(index.definition)];
      return yield* split.merge({
        caller,
        request: requestOf(session, index, words),
        ask: (hint = null) => askForParts(caller, [...head, pack(hint), ...words]),
      });
    } catch (error) {
      if (!(error instanceof NodeRefusal)) throw error;
      // No index can span a cluster with such a node.
      if (error.isUnsupported && own === undefined) refuse(command.unknown(name, caller));
      if (error.text !== NO_INDEX) throw error;
      const what = `The primary ${addressOf(caller, error.node)} lacks the definition of ${name}`;
      if (left === 1) refuse(`ERR ${what}: send it again, or run zerohop cluster fix`);
      known = undefined;
    }
  }
}

function spanning(split: SplitQuery): CommandSpec {
  const { command } = split;
  const open: Opener = (session, words) => (reply) =>
    coordinate(session, reply, (caller) =>
      query(session, caller, split, words as [string, ...string[]]),
    );
  return {
    ...command,
    begin: (db, args, session) =>
      session.server.cluster !== null && namesSpanning(session, args.text(1))
        ? new QueryRun(open, args, session)
        : command.begin(db, args, session),
  };
}

function* answerOfPart(share: Share, part: Steps<Packable>): Steps<Answer> {
  const value = yield* part;
  return (reply) => replyShare(reply, share, value);
}

const openPart: Opener = (session, [user, verb, name, digest, hint, ...words]) => {
  const { server } = session;
  const share = openShare(session, user!);
  if (typeof share === "string") refuse(share);
  const split = QUERIES.find(({ command }) => command.name === verb) ?? refuse("ERR syntax error");
  const index = requestedIndex(server, name!, digest!);
  checkPermission(share, verb!.toLowerCase(), index.definition, "read");
  const filter = slotFilterOf(server.services.indexes.db, share.slots);
  const request = requestOf(session, index, words, filter);
  const part = split.part(request, unpack(hint!) ?? null);
  return { index, steps: answerOfPart(share, part) };
};

const FT_PART: CommandSpec = steppedCommand(
  {
    ...INTERNAL,
    name: "FT._PART",
    complexity: "That of the query.",
    summary: "Runs a query on this primary's part of a spanning index, for another node.",
    args: [
      ...["user", "command", "index", "digest", "hint"].map((name) => str(name)),
      opt(multiple(str("argument"))),
    ],
  },
  openPart,
);

export const QUERY_COMMANDS: readonly CommandSpec[] = [...QUERIES.map(spanning), FT_PART];
