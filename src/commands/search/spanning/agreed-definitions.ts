/**
 * Keeps the definitions of spanning indexes the same on all primaries.
 *
 * Each primary has a *copy* of all of them, with one `Revision`. A change reads every copy, edits
 * the latest, and writes the next revision: first to the owner of slot 0, which takes it only if
 * its copy is still the one that was read, and then to the others. So changes have one order, and
 * a copy with an earlier revision is simply replaced: a dropped index never comes back.
 *
 * A flush empties a copy and keeps its revision. Only a change or FT._REPAIR refills that copy, or
 * a client that flushes one primary after the other would see its indexes return.
 */

import { attempt, Refusal } from "../../../base/refuse.ts";
import { precedes, type Revision } from "../../../rdb/indexes-aux.ts";
import {
  decodeCatalog,
  encodeIndexes,
  type NamedIndex,
} from "../../../search/definitions/index-catalog.ts";
import {
  areSame,
  namesOf,
  signaturesOf,
  unionOf,
  withoutNames,
} from "../../../search/definitions/index-sets.ts";
import { refuse } from "../../../search/word-reader.ts";
import type { ClusterRow } from "../../../topology/cluster-map.ts";
import {
  addressOf,
  askNodes,
  askPrimaries,
  type Caller,
  type Flow,
  livePrimaries,
  retrying,
} from "../../core/all-primaries.ts";
import type { Server } from "../../core/session.ts";
import { digestOfDefinition } from "./spanned-index.ts";

/** How long a coordinator competes with other changes. */
const PATIENCE_MS = 5000;

type Copy = {
  readonly node: ClusterRow;
  readonly revision: Revision | null;
  readonly indexes: readonly NamedIndex[];
  /** The names of the indexes with a hash tag that the node serves. */
  readonly reserved: readonly string[];
};

export type Agreement = {
  /** Of the owners of slots, and then of the coordinator if it is a primary without any. */
  readonly copies: readonly Copy[];
  readonly indexes: readonly NamedIndex[];
  /** The latest one; null if no single revision stands for `indexes`. */
  readonly revision: Revision | null;
  readonly next: Revision;
};

/** What a command makes of the indexes. The documents of `doomed` are deleted first. */
export type Edited = {
  readonly indexes: readonly NamedIndex[];
  readonly doomed: NamedIndex | null;
};

type Edit = (all: readonly NamedIndex[]) => Edited;

function* readCopies(caller: Caller): Flow<Agreement> {
  const owners = livePrimaries(caller);
  const myself = caller.cluster.nodes[0]!;
  const isSpare = myself.primary < 0 && owners.every(({ index }) => index !== 0);
  const nodes = isSpare ? [...owners, myself] : owners;
  const answers = (yield* askNodes(caller, nodes, "FT._DEFINITIONS", [])) as [string, string[]][];
  const texts = new Set(answers.map(([text]) => text));
  const decoded = new Map([...texts].map((text) => [text, decodeCatalog(text)]));
  const copies = answers.map(([text, reserved], n) => ({
    ...decoded.get(text)!,
    node: nodes[n]!,
    reserved,
  }));
  return { copies, ...agree(copies.slice(0, owners.length), caller.server) };
}

export function newHistory({ random }: Server): string {
  return [0, 1].map(() => random.u32().toString(36)).join("");
}

/**
 * The union of the copies that no other one outdates. A copy has no revision if its indexes come
 * from a backup, from a cluster with one primary, or from an older release.
 */
function agree(copies: readonly Copy[], server: Server): Omit<Agreement, "copies"> {
  const current = copies.filter((a) => !copies.some((b) => precedes(a.revision, b.revision)));
  const revisions = current.flatMap(({ revision }) => (revision === null ? [] : [revision]));
  const reserved = new Set(copies.flatMap((copy) => copy.reserved));
  const loose = current
    .filter(({ indexes, revision }) => revision === null && indexes.length > 0)
    .map(({ indexes }) => withoutNames(indexes, reserved));
  const revised = current.filter(({ revision }) => revision !== null).map(({ indexes }) => indexes);
  const indexes = [...new Set([...revised, ...loose])].reduce(unionOf, []);
  // The history of most nodes goes on, so that it outdates their absent replicas.
  const votes = ([history]: Revision): number =>
    copies.filter(({ revision }) => revision?.[0] === history).length;
  const latest = revisions.toSorted((a, b) => votes(b) - votes(a) || b[1] - a[1])[0];
  if (latest === undefined) return { indexes, revision: null, next: [newHistory(server), 1] };
  const isOne = loose.length === 0 && revisions.every(([history]) => history === latest[0]);
  return { indexes, revision: isOne ? latest : null, next: [latest[0], latest[1] + 1] };
}

/** See FT._ADOPT. `created` names the indexes that are new to the cluster. */
function send(
  caller: Caller,
  copies: readonly Copy[],
  mode: "FIRST" | "FOLLOWING",
  text: string,
  created: readonly string[] = [],
): Flow<unknown> {
  const nodes = copies.map(({ node }) => node);
  return askNodes(caller, nodes, "FT._ADOPT", (node) => {
    const read = JSON.stringify(copies[nodes.indexOf(node)]!.revision);
    return [mode, read, text, ...created];
  });
}

/** Writes the next revision. It throws TRYAGAIN only if nothing has changed. */
function* revise(caller: Caller, agreement: Agreement, indexes: readonly NamedIndex[]): Flow {
  const { copies, next } = agreement;
  const text = encodeIndexes(indexes, next);
  const known = new Set(agreement.indexes.flatMap(namesOf));
  const created = indexes.map(({ definition }) => definition.name).filter((one) => !known.has(one));
  yield* send(caller, copies.slice(0, 1), "FIRST", text, created);
  try {
    yield* send(caller, copies.slice(1), "FOLLOWING", text, created);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    const reason = error.text.replace(/^[A-Z]+ /, "");
    throw new Refusal(`ERR The change has reached only some primaries; send it again. ${reason}`);
  }
}

function catchUp(caller: Caller, agreement: Agreement): Flow<unknown> {
  const { copies, indexes, revision } = agreement;
  const behind = copies.filter((copy) => isBehind(copy, agreement));
  return send(caller, behind, "FOLLOWING", encodeIndexes(indexes, revision));
}

/** Brings outdated copies and new primaries up to date, and returns what the primaries define. */
export function reconcile(caller: Caller): Flow<Agreement> {
  return retrying(caller, PATIENCE_MS, function* () {
    const agreement = yield* readCopies(caller);
    const { copies, indexes, revision } = agreement;
    if (revision !== null) {
      yield* catchUp(caller, agreement);
    } else if (copies.some((copy) => copy.indexes.length > 0)) {
      yield* revise(caller, agreement, indexes);
    }
    return agreement;
  });
}

/** The copies that lack just what the edit does, so the edit repeats an earlier change. */
function copiesLacking({ copies, indexes }: Agreement, edit: Edit): Copy[] {
  const agreed = signaturesOf(indexes);
  return copies.filter((copy) => {
    const edited = attempt(() => edit(copy.indexes));
    if (edited instanceof Refusal || edited.doomed !== null) return false;
    const [before, after] = [signaturesOf(copy.indexes), signaturesOf(edited.indexes)];
    const changed = [...before, ...after].filter((one) => before.has(one) !== after.has(one));
    return changed.length > 0 && changed.every((one) => agreed.has(one) === after.has(one));
  });
}

function isBehind(copy: Copy, { revision }: Agreement): boolean {
  return revision !== null && String(copy.revision) !== String(revision);
}

function checkNames(caller: Caller, { copies }: Agreement, indexes: readonly NamedIndex[]): void {
  const names = new Set(indexes.flatMap(namesOf));
  for (const { node, reserved } of copies) {
    const clash = reserved.find((name) => names.has(name));
    if (clash !== undefined)
      refuse(`Index already exists: ${addressOf(caller, node)} has one named ${clash}`);
  }
}

/** For each thread, the changes that wait for its current one. Absent while it has none. */
const queues = new WeakMap<Server, (() => void)[]>();

/**
 * Applies an edit to the indexes of all primaries, and gives each of them the whole result. Only
 * one of several competing changes can win, so a thread runs its own in turn.
 */
export function* changeEverywhere(caller: Caller, edit: Edit): Flow {
  const { server } = caller;
  const queue = queues.get(server) ?? [];
  if (queues.has(server)) yield (resume) => queue.push(resume);
  else queues.set(server, queue);
  try {
    yield* change(caller, edit);
  } finally {
    const next = queue.shift();
    if (next === undefined) queues.delete(server);
    else server.services.nodes.after(0, next);
  }
}

function change(caller: Caller, edit: Edit): Flow {
  return retrying(caller, PATIENCE_MS, function* () {
    const agreement = yield* readCopies(caller);
    const isEverywhere = (indexes: readonly NamedIndex[]): boolean =>
      agreement.copies.every((copy) => areSame(copy.indexes, indexes));
    let edited = attempt(() => edit(agreement.indexes));
    if (edited instanceof Refusal) {
      const lacking = copiesLacking(agreement, edit);
      if (lacking.every((copy) => isBehind(copy, agreement))) {
        // The earlier change may still be under way, and only its client gets OK.
        if (lacking.length > 0) yield* catchUp(caller, agreement);
        throw edited;
      }
      edited = { indexes: agreement.indexes, doomed: null };
    }
    const { doomed, indexes } = edited;
    checkNames(caller, agreement, indexes);
    if (doomed !== null) {
      if (!isEverywhere(agreement.indexes)) {
        yield* revise(caller, agreement, agreement.indexes);
        throw new Refusal("TRYAGAIN The primaries have only now agreed on the index");
      }
      // The index goes last, so that the command can be sent again after a failure.
      const { definition } = doomed;
      const words = [definition.name, digestOfDefinition(definition)];
      yield* askPrimaries(caller, "FT._DELETEDOCS", words);
    }
    if (!isEverywhere(indexes)) yield* revise(caller, agreement, indexes);
  });
}
