/** XREAD and XREADGROUP, which may wait for entries. */

import { Args } from "../../base/args.ts";
import { V_TREE, valueWord } from "../../keyspace/values/large-value.ts";
import { STREAM } from "../../structures/record.ts";
import { ID_CHARS_MAX } from "../../structures/stream-id.ts";
import { hasToken, type UsedArguments } from "../core/availability.ts";
import { available, block, int, key, multiple, opt, str, token } from "../core/grammar.ts";
import type { CommandMeta, CommandSpec } from "../core/spec.ts";
import { type Wait, waitingCommand } from "../core/waiting.ts";
import { firstIdleAt, mayHaveNew } from "./deliver.ts";
import { findGroup, V_BY_TIME } from "./groups.ts";
import { INVALID_ID } from "./id-argument.ts";
import { findReadKeys, newReadRequest, readRequestOrReply } from "./read-request.ts";
import { lookedAfter, readOrReply } from "./read-streams.ts";

/** The last parsed request. */
const request = newReadRequest();

/**
 * The arguments of a request that found nothing, with its IDs resolved, since $ would mean a
 * different ID on retry. As in Redis, + stays, and so means the last entry at that time.
 */
function withRealIds(args: Args): Args {
  const firstId = request.firstKey + request.keys;
  const words = new Args();
  words.reserve(args.count);
  words.count = args.count;
  let bytes = request.keys * ID_CHARS_MAX;
  for (let i = 0; i < firstId; i++) bytes += args.length(i);
  words.buffer = new Uint8Array(bytes);
  words.view = new DataView(words.buffer.buffer);
  let at = 0;
  for (let i = 0; i < args.count; i++) {
    words.start[i] = at;
    if (i < firstId || args.is(i, "+")) {
      words.buffer.set(args.source(i).subarray(args.start[i]!, args.end[i]!), at);
      at += args.length(i);
    } else {
      at = lookedAfter(i - firstId).format(words.buffer, at);
    }
    words.end[i] = at;
    words.slot[i] = args.slot[i]!;
    words.hash[i] = args.hash[i]!;
  }
  return words;
}

/** The earliest time at which the group in argument 1 may have an entry to claim. */
function claimableAt(name: Args, idleMs: number): Wait["dueMs"] {
  return (db, p) => {
    const { heap, stampMs } = db.store;
    const head = p !== 0 && db.kindOf(p) === STREAM ? db.blockOf(p) : 0;
    const group = head === 0 ? 0 : findGroup(db, head, name, 1);
    // An entry delivered from now on cannot be claimed before this time.
    const latestMs = stampMs + Math.max(idleMs, 1);
    if (group === 0 || valueWord(heap, group, V_TREE) === 0) return latestMs;
    // The group has no time index yet. Retry at once, which builds it.
    if (valueWord(heap, group, V_BY_TIME) === 0) return stampMs;
    return Math.min(firstIdleAt(db, head, group, idleMs), latestMs);
  };
}

function readingCommand(meta: CommandMeta, isGroup: boolean): CommandSpec {
  const blocking = waitingCommand(meta, {
    // The request is already parsed, and found no entries.
    read: (_db, args) => ({
      firstKey: request.firstKey,
      keys: request.keys,
      forMs: request.blockMs,
      args: isGroup ? args : withRealIds(args),
      dueMs:
        request.claimMs < 0 ? undefined : claimableAt(args.keep(request.group), request.claimMs),
    }),
    take: (db, args, firstKey, keys, reply) =>
      !readRequestOrReply(args, isGroup, db.store.now, reply, request) ||
      readOrReply(db, args, request, firstKey, keys, reply),
    hasIds: true,
    // A consumer whose group was deleted must wake up to get the error.
    isReady: (db, p) => isGroup || (p !== 0 && db.kindOf(p) === STREAM),
    mayTake(db, p, args, reply) {
      if (p === 0 || db.kindOf(p) !== STREAM) return true;
      if (!readRequestOrReply(args, isGroup, db.store.now, reply, request)) return true;
      if (request.group === 0 || request.claimMs >= 0) return true;
      const group = findGroup(db, db.blockOf(p), args, request.group);
      return group === 0 || mayHaveNew(db, db.blockOf(p), group);
    },
  });
  return {
    ...blocking,
    run(db, args, reply, session) {
      if (!readRequestOrReply(args, isGroup, db.store.now, reply, request)) return;
      const { blockMs, firstKey, keys } = request;
      if (readOrReply(db, args, request, firstKey, keys, reply)) return;
      if (blockMs < 0) reply.nilArray();
      else blocking.run(db, args, reply, session);
    },
  };
}

export const XREAD: CommandSpec = readingCommand(
  {
    name: "XREAD",
    since: "5.0.0",
    forms: [{ redis: "7.4", valkey: "8.0", isUsed: asksForLastEntry, error: INVALID_ID }],
    complexity: "",
    summary:
      "Reads the entries after given IDs from several streams, optionally waiting for new ones.",
    flags: ["blocking", "readonly"],
    args: [
      opt(token("COUNT", int("count"))),
      opt(token("BLOCK", int("milliseconds"))),
      token("STREAMS", block("streams", multiple(key(["RO", "access"])), multiple(str("id")))),
    ],
    findKeys: findReadKeys,
  },
  false,
);

export const XREADGROUP: CommandSpec = readingCommand(
  {
    name: "XREADGROUP",
    since: "5.0.0",
    complexity: "O(N) for N entries returned. Waiting consumers add to the time of XADD.",
    summary: "Reads stream entries as a consumer of a group, optionally waiting for new ones.",
    flags: ["blocking", "write"],
    traits: { changesReadKeys: true },
    args: [
      token("GROUP", block("group-block", str("group"), str("consumer"))),
      opt(token("COUNT", int("count"))),
      opt(token("BLOCK", int("milliseconds"))),
      opt(available({ redis: "8.4" }, token("CLAIM", int("min-idle-time")))),
      opt(token("NOACK")),
      token("STREAMS", block("streams", multiple(key(["RO", "access"])), multiple(str("id")))),
    ],
    findKeys: findReadKeys,
  },
  true,
);

/**
 * True if one of XREAD's IDs is "+". The IDs are the second half of the arguments after STREAMS.
 */
function asksForLastEntry(args: Args, used: UsedArguments): boolean {
  const firstKey = (used.get("streams") ?? args.count) + 1;
  return hasToken(args, Math.ceil((firstKey + args.count) / 2), 1, ["+"]);
}
