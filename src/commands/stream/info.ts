/** XINFO. */

import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { V_TREE, valueWord } from "../../keyspace/values/large-value.ts";
import { NO_SUCH_KEY, unknownSubcommandOrArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { block, int, key, opt, str, token } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import { int64OrReply, replyWhole } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import { replyId, StreamEntries } from "./entries.ts";
import {
  activeAt,
  consumerTree,
  countNamed,
  entriesRead,
  findGroup,
  inOrder,
  noGroupOfKey,
  replyName,
  seenAt,
  UNKNOWN,
  V_DELIVERED,
  V_RELEASED,
} from "./groups.ts";
import { consumerOf, deliveredAt, deliveriesOf } from "./pending-entries.ts";
import { ADDED, countLive, DUPLICATES, DURATION, figureOf, MAX_SIZE } from "./producers.ts";
import { lagOf } from "./progress.ts";
import { radixNodes } from "./radix-nodes.ts";
import { replyEntries } from "./read-streams.ts";
import {
  countBlocks,
  entriesAdded,
  isStreamOrReply,
  readId,
  streamLength,
  V_FIRST_ID,
  V_LAST_ID,
  V_MAX_DELETED,
} from "./value.ts";

/** Index of the key, in all subcommands. */
const KEY = 2;
/** Entries and pending entries that XINFO STREAM FULL shows. */
const COUNT_DEFAULT = 10;

const HELP: readonly string[] = [
  "CONSUMERS <key> <groupname>",
  "    Describes each consumer of a group.",
  "GROUPS <key>",
  "    Describes each consumer group of a stream, with its lag.",
  "STREAM <key> [FULL [COUNT <count>]",
  "    Describes a stream: its length, its ends and its groups.",
];

const id = new StreamId();
const first = new StreamId();
const last = new StreamId();
last.toLast();
const entries = new StreamEntries();

/** Header of the stream; 0 after an error reply. */
function streamOrReply(db: Database, args: Args, reply: Reply): number {
  const p = db.findRead(args, KEY);
  if (p === 0) reply.error(NO_SUCH_KEY);
  return p === 0 || !isStreamOrReply(db, p, reply) ? 0 : db.blockOf(p);
}

function replyIdAt(db: Database, head: number, word: number, reply: Reply): void {
  readId(db.store.heap, head, word, id);
  replyId(id, reply);
}

/** Replies with a group's last delivered ID, entries read and lag. */
function replyProgress(db: Database, head: number, group: number, reply: Reply): void {
  const read = entriesRead(db.store.heap, group);
  const lag = lagOf(db, head, group);
  reply.text("last-delivered-id");
  replyIdAt(db, group, V_DELIVERED, reply);
  reply.text("entries-read");
  if (read === UNKNOWN) reply.nil();
  else replyWhole(reply, read);
  reply.text("lag");
  if (Number.isNaN(lag)) reply.nil();
  else replyWhole(reply, lag);
}

function replyConsumers(db: Database, group: number, reply: Reply): void {
  const { now } = db.store;
  const { idTree } = db.store.ordered;
  const consumers = inOrder(db, group);
  reply.array(consumers.length);
  for (const consumer of consumers) {
    const active = activeAt(db, consumer);
    reply.map(4);
    reply.text("name");
    replyName(db, consumer, reply);
    reply.text("pending");
    reply.integer(idTree.total(consumerTree(db, consumer)));
    reply.text("idle");
    replyWhole(reply, Math.max(now - seenAt(db, consumer), 0));
    reply.text("inactive");
    replyWhole(reply, active < 0 ? -1 : Math.max(now - active, 0));
  }
}

function replyGroups(db: Database, head: number, reply: Reply): void {
  const { elements, heap } = db.store;
  const { idTree } = db.store.ordered;
  const groups = inOrder(db, head);
  reply.array(groups.length);
  for (const element of groups) {
    const group = elements.pointerOf(element);
    reply.map(6);
    reply.text("name");
    replyName(db, element, reply);
    reply.text("consumers");
    reply.integer(countNamed(db, group));
    reply.text("pending");
    reply.integer(idTree.total(valueWord(heap, group, V_TREE)));
    replyProgress(db, head, group, reply);
  }
}

/** The 13 pairs that XINFO STREAM begins with. */
function replyCounters(db: Database, head: number, reply: Reply): void {
  const { heap } = db.store;
  reply.text("length");
  reply.integer(streamLength(heap, head));
  reply.text("radix-tree-keys");
  reply.integer(countBlocks(db, head));
  reply.text("radix-tree-nodes");
  reply.integer(radixNodes(db, head));
  reply.text("last-generated-id");
  replyIdAt(db, head, V_LAST_ID, reply);
  reply.text("max-deleted-entry-id");
  replyIdAt(db, head, V_MAX_DELETED, reply);
  reply.text("entries-added");
  replyWhole(reply, entriesAdded(heap, head));
  reply.text("recorded-first-entry-id");
  replyIdAt(db, head, V_FIRST_ID, reply);
  const { producers, tokens } = countLive(db, head);
  for (const [name, value] of [
    ["idmp-duration", figureOf(db, head, DURATION)],
    ["idmp-maxsize", figureOf(db, head, MAX_SIZE)],
    ["pids-tracked", producers],
    ["iids-tracked", tokens],
    ["iids-added", figureOf(db, head, ADDED)],
    ["iids-duplicates", figureOf(db, head, DUPLICATES)],
  ] as const) {
    reply.text(name);
    replyWhole(reply, value);
  }
}

function replyStream(db: Database, head: number, reply: Reply): void {
  reply.map(16);
  replyCounters(db, head, reply);
  reply.text("groups");
  reply.integer(countNamed(db, head));
  for (const isLast of [false, true]) {
    reply.text(isLast ? "last-entry" : "first-entry");
    entries.begin(db, head, first, last, isLast);
    if (entries.next()) entries.reply(reply);
    else reply.nil();
  }
}

/** Replies with the first `count` pending entries of a tree (0: all). */
function replyPending(
  db: Database,
  root: number,
  count: number,
  hasConsumers: boolean,
  reply: Reply,
): void {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const total = idTree.total(root);
  const shown = count === 0 ? total : Math.min(count, total);
  reply.array(shown);
  let pending = idTree.first(root);
  for (let n = shown; n > 0; n--) {
    id.readItem(heap, pending);
    reply.array(hasConsumers ? 4 : 3);
    replyId(id, reply);
    if (hasConsumers) replyName(db, consumerOf(heap, pending), reply);
    replyWhole(reply, deliveredAt(heap, pending));
    replyWhole(reply, deliveriesOf(heap, pending));
    pending = idTree.next();
  }
}

function replyFullStream(db: Database, head: number, count: number, reply: Reply): void {
  const { elements, heap } = db.store;
  const { idTree } = db.store.ordered;
  reply.map(15);
  replyCounters(db, head, reply);
  reply.text("entries");
  entries.begin(db, head, first, last);
  if (entries.next()) replyEntries(entries, count, reply);
  else reply.array(0);
  reply.text("groups");
  const groups = inOrder(db, head);
  reply.array(groups.length);
  for (const element of groups) {
    const group = elements.pointerOf(element);
    const root = valueWord(heap, group, V_TREE);
    reply.map(8);
    reply.text("name");
    replyName(db, element, reply);
    replyProgress(db, head, group, reply);
    reply.text("pel-count");
    reply.integer(idTree.total(root));
    reply.text("nacked-count");
    reply.integer(idTree.total(valueWord(heap, group, V_RELEASED)));
    reply.text("pending");
    replyPending(db, root, count, true, reply);
    reply.text("consumers");
    replyFullConsumers(db, group, count, reply);
  }
}

function replyFullConsumers(db: Database, group: number, count: number, reply: Reply): void {
  const consumers = inOrder(db, group);
  reply.array(consumers.length);
  for (const consumer of consumers) {
    const root = consumerTree(db, consumer);
    reply.map(5);
    reply.text("name");
    replyName(db, consumer, reply);
    reply.text("seen-time");
    replyWhole(reply, seenAt(db, consumer));
    reply.text("active-time");
    replyWhole(reply, activeAt(db, consumer));
    reply.text("pel-count");
    reply.integer(db.store.ordered.idTree.total(root));
    reply.text("pending");
    replyPending(db, root, count, false, reply);
  }
}

export const XINFO: CommandSpec = {
  name: "XINFO",
  since: "5.0.0",
  complexity: "That of the subcommand.",
  summary: "Groups the subcommands that inspect streams.",
  flags: [],
  locks: "container",
};

export const XINFO_CONSUMERS: CommandSpec = {
  name: "XINFO CONSUMERS",
  since: "5.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Describes each consumer of a group.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), str("group")],
  tips: ["nondeterministic_output"],
  history: [["7.2.0", "Shows `inactive`. `idle` counts from the last attempt, successful or not."]],
  locks: "keys",
  run(db, args, reply) {
    const head = streamOrReply(db, args, reply);
    if (head === 0) return;
    const group = findGroup(db, head, args, KEY + 1);
    if (group === 0) reply.error(noGroupOfKey(args, KEY, KEY + 1));
    else replyConsumers(db, group, reply);
  },
};

export const XINFO_GROUPS: CommandSpec = {
  name: "XINFO GROUPS",
  since: "5.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Describes each consumer group of a stream, with its lag.",
  flags: ["readonly"],
  args: [key(["RO", "access"])],
  history: [["7.0.0", "Shows `entries-read` and `lag`."]],
  locks: "keys",
  run(db, args, reply) {
    const head = streamOrReply(db, args, reply);
    if (head !== 0) replyGroups(db, head, reply);
  },
};

export const XINFO_HELP: CommandSpec = helpCommand("XINFO", { since: "5.0.0" }, HELP);

export const XINFO_STREAM: CommandSpec = {
  name: "XINFO STREAM",
  since: "5.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Describes a stream: its length, its ends and its groups.",
  flags: ["readonly"],
  args: [
    key(["RO", "access"]),
    opt(block("full-block", token("FULL"), opt(token("COUNT", int("count"))))),
  ],
  history: [
    ["6.0.0", "Takes `FULL`."],
    [
      "7.0.0",
      "Shows `max-deleted-entry-id`, `entries-added`, `recorded-first-entry-id`, " +
        "`entries-read` and `lag`.",
    ],
    [
      "7.2.0",
      "Shows `active-time`. `seen-time` is the time of the last attempt, successful or not.",
    ],
    ["8.6.0", "Shows the limits and counters of idempotent XADD."],
    ["8.8.0", "Shows `nacked-count`."],
  ],
  locks: "keys",
  run(db, args, reply) {
    const head = streamOrReply(db, args, reply);
    if (head === 0) return;
    const isFull = args.count === KEY + 2 || (args.count === KEY + 4 && args.is(KEY + 2, "COUNT"));
    if (args.count === KEY + 1) {
      replyStream(db, head, reply);
    } else if (!isFull || !args.is(KEY + 1, "FULL")) {
      reply.error(unknownSubcommandOrArity(args));
    } else {
      let count = COUNT_DEFAULT;
      if (args.count > KEY + 2) {
        if (!int64OrReply(args, KEY + 3, reply)) return;
        if (int64.hi >= 0) count = int64ToNumber(int64.hi, int64.lo);
      }
      replyFullStream(db, head, count, reply);
    }
  },
};
