/** XGROUP: groups of streams and their consumers. */

import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { OOM, oldSubcommandError, unknownSubcommandOrArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { available, display, int, key, oneOf, opt, str, token } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import {
  addConsumer,
  addGroup,
  findGroup,
  findNamed,
  noGroupOfKey,
  setEntriesRead,
  UNKNOWN,
  V_DELIVERED,
} from "./groups.ts";
import { anyIdOrReply, idOrReply, isCharacter } from "./id-argument.ts";
import {
  createStream,
  entriesAdded,
  isStreamOrReply,
  readId,
  V_LAST_ID,
  writeId,
} from "./value.ts";
import { removeConsumer, removeGroup } from "./whole-groups.ts";

const NO_KEY: string = dataError(
  "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to " +
    "use the MKSTREAM option to create an empty stream automatically.",
);
const GROUP_EXISTS = "BUSYGROUP Consumer Group name already exists";
const NEGATIVE_READ = "ERR value for ENTRIESREAD must be positive or -1";

/** Argument indexes, shared by all subcommands. */
const KEY = 2;
const GROUP = 3;
const CONSUMER = 4;
const ID = 4;

const HELP: readonly string[] = [
  "CREATE <key> <groupname> <id|$> [option]",
  "    Adds a consumer group to a stream, starting after an ID. Options:",
  "    * MKSTREAM",
  "      Starts an empty stream if the key is missing.",
  "    * ENTRIESREAD entries_read",
  "      How many entries count as read, for the lag.",
  "CREATECONSUMER <key> <groupname> <consumer>",
  "    Adds a consumer to a group.",
  "DELCONSUMER <key> <groupname> <consumer>",
  "    Removes a consumer, and its pending entries, from a group.",
  "DESTROY <key> <groupname>",
  "    Removes a consumer group from a stream.",
  "SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]",
  "    Moves the position from which a group reads new entries.",
];

const DOLLAR = 36;

const id = new StreamId();

type Options = { makesStream: boolean; entriesRead: number };

/** Parses the options after the ID; null after an error reply. */
function optionsOrReply(args: Args, takesStream: boolean, reply: Reply): Options | null {
  const options: Options = { makesStream: false, entriesRead: UNKNOWN };
  for (let i = ID + 1; i < args.count; i++) {
    if (takesStream && args.is(i, "MKSTREAM")) {
      options.makesStream = true;
    } else if (i + 1 < args.count && args.is(i, "ENTRIESREAD")) {
      if (!int64OrReply(args, ++i, reply)) return null;
      options.entriesRead = int64ToNumber(int64.hi, int64.lo);
      if (options.entriesRead >= UNKNOWN) continue;
      reply.error(NEGATIVE_READ);
      return null;
    } else {
      reply.error(unknownSubcommandOrArity(args));
      return null;
    }
  }
  return options;
}

/** The stream's header; 0 after an error reply, including for a missing key. */
function streamOrReply(db: Database, args: Args, reply: Reply): number {
  const p = db.findWrite(args, KEY);
  if (p === 0) reply.error(NO_KEY);
  return p === 0 || !isStreamOrReply(db, p, reply) ? 0 : db.blockOf(p);
}

/** The group of the stream; 0 after an error reply. */
function groupOrReply(db: Database, head: number, args: Args, reply: Reply): number {
  const group = head === 0 ? 0 : findGroup(db, head, args, GROUP);
  if (head !== 0 && group === 0) reply.error(noGroupOfKey(args, KEY, GROUP));
  return group;
}

function create(db: Database, args: Args, reply: Reply): void {
  const options = optionsOrReply(args, true, reply);
  if (options === null) return;
  const { heap } = db.store;
  const found = db.findWrite(args, KEY);
  if (!isStreamOrReply(db, found, reply)) return;
  if (found === 0 && !options.makesStream) {
    reply.error(NO_KEY);
    return;
  }
  if (args.count > 8) {
    reply.error(unknownSubcommandOrArity(args));
    return;
  }
  if (!isCharacter(args, ID, DOLLAR)) {
    if (!idOrReply(args, ID, reply, id)) return;
  } else if (found === 0) id.toFirst();
  else readId(heap, db.blockOf(found), V_LAST_ID, id);
  const p = found === 0 ? createStream(db, args, KEY) : found;
  const head = p === 0 ? 0 : db.blockOf(p);
  if (head !== 0 && findGroup(db, head, args, GROUP) !== 0) {
    reply.error(GROUP_EXISTS);
    return;
  }
  const before = heap.balance;
  const group = head === 0 ? 0 : addGroup(db, db.store.shardOf(args.slot[KEY]!), head);
  if (head !== 0) db.writer.settle(args.slot[KEY]!, head, before);
  if (group === 0) {
    if (found === 0 && p !== 0) db.remove(args, KEY, p);
    reply.error(OOM);
    return;
  }
  writeId(heap, group, V_DELIVERED, id);
  setEntriesRead(heap, group, Math.min(options.entriesRead, entriesAdded(heap, head)));
  reply.ok();
  if (found === 0) db.changes.key("xgroup-create", args, KEY);
  else db.changes.streamGroups("xgroup-create", args, KEY);
}

function setId(db: Database, args: Args, reply: Reply): void {
  const options = optionsOrReply(args, false, reply);
  if (options === null) return;
  const { heap } = db.store;
  const head = streamOrReply(db, args, reply);
  const group = groupOrReply(db, head, args, reply);
  if (group === 0) return;
  if (args.count > 7) {
    reply.error(unknownSubcommandOrArity(args));
    return;
  }
  if (isCharacter(args, ID, DOLLAR)) readId(heap, head, V_LAST_ID, id);
  else if (!anyIdOrReply(args, ID, reply, "first", id)) return;
  writeId(heap, group, V_DELIVERED, id);
  setEntriesRead(heap, group, Math.min(options.entriesRead, entriesAdded(heap, head)));
  reply.ok();
  db.changes.streamGroups("xgroup-setid", args, KEY);
}

function destroy(db: Database, args: Args, reply: Reply): void {
  const head = streamOrReply(db, args, reply);
  if (head === 0) return;
  const element = findNamed(db, head, args, GROUP);
  reply.integer(element === 0 ? 0 : 1);
  if (element === 0) return;
  const slot = args.slot[KEY]!;
  const before = db.store.heap.balance;
  removeGroup(db, db.store.shardOf(slot), head, element);
  db.writer.settle(slot, head, before);
  db.changes.streamGroups("xgroup-destroy", args, KEY);
  // Wake blocked consumers, so that they see that their group is gone.
  db.changes.wake(args, KEY);
}

function createConsumer(db: Database, args: Args, reply: Reply): void {
  const head = streamOrReply(db, args, reply);
  const group = groupOrReply(db, head, args, reply);
  if (group === 0) return;
  if (findNamed(db, group, args, CONSUMER) !== 0) {
    reply.integer(0);
    return;
  }
  const slot = args.slot[KEY]!;
  const before = db.store.heap.balance;
  const consumer = addConsumer(db, db.store.shardOf(slot), head, group);
  db.writer.settle(slot, head, before);
  if (consumer === 0) {
    reply.error(OOM);
    return;
  }
  reply.integer(1);
  db.changes.streamGroups("xgroup-createconsumer", args, KEY);
}

function deleteConsumer(db: Database, args: Args, reply: Reply): void {
  const head = streamOrReply(db, args, reply);
  const group = groupOrReply(db, head, args, reply);
  if (group === 0) return;
  const consumer = findNamed(db, group, args, CONSUMER);
  if (consumer === 0) {
    reply.integer(0);
    return;
  }
  const slot = args.slot[KEY]!;
  const before = db.store.heap.balance;
  reply.integer(removeConsumer(db, db.store.shardOf(slot), head, group, consumer));
  db.writer.settle(slot, head, before);
  db.changes.streamGroups("xgroup-delconsumer", args, KEY);
}

export const XGROUP: CommandSpec = {
  name: "XGROUP",
  since: "5.0.0",
  complexity: "That of the subcommand.",
  summary: "Groups the subcommands that manage consumer groups.",
  flags: [],
  locks: "container",
};

export const XGROUP_CREATE: CommandSpec = {
  name: "XGROUP CREATE",
  since: "5.0.0",
  optionError: oldSubcommandError("XGROUP", "CREATE"),
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Adds a consumer group to a stream, starting after an ID.",
  flags: ["write", "denyoom"],
  args: [
    key(["RW", "insert"]),
    str("group"),
    oneOf("id-selector", str("id"), token("$", "new-id")),
    opt(token("MKSTREAM")),
    opt(
      available(
        { redis: "7.0" },
        token("ENTRIESREAD", display("entries-read", int("entriesread"))),
      ),
    ),
  ],
  history: [["7.0.0", "Takes `ENTRIESREAD`."]],
  locks: "keys",
  run: create,
};

export const XGROUP_CREATECONSUMER: CommandSpec = {
  name: "XGROUP CREATECONSUMER",
  since: "6.2.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Adds a consumer to a group.",
  flags: ["write", "denyoom"],
  args: [key(["RW", "insert"]), str("group"), str("consumer")],
  locks: "keys",
  run: createConsumer,
};

export const XGROUP_DELCONSUMER: CommandSpec = {
  name: "XGROUP DELCONSUMER",
  since: "5.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Removes a consumer, and its pending entries, from a group.",
  flags: ["write"],
  args: [key(["RW", "delete"]), str("group"), str("consumer")],
  locks: "keys",
  run: deleteConsumer,
};

export const XGROUP_DESTROY: CommandSpec = {
  name: "XGROUP DESTROY",
  since: "5.0.0",
  complexity: "O(N) for N pending entries.",
  summary: "Removes a consumer group from a stream.",
  flags: ["write"],
  args: [key(["RW", "delete"]), str("group")],
  locks: "keys",
  run: destroy,
};

export const XGROUP_HELP: CommandSpec = helpCommand("XGROUP", { since: "5.0.0" }, HELP);

export const XGROUP_SETID: CommandSpec = {
  name: "XGROUP SETID",
  since: "5.0.0",
  optionError: oldSubcommandError("XGROUP", "SETID"),
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Moves the position from which a group reads new entries.",
  flags: ["write"],
  args: [
    key(["RW", "update"]),
    str("group"),
    oneOf("id-selector", str("id"), token("$", "new-id")),
    opt(
      available(
        { redis: "7.0" },
        token("ENTRIESREAD", display("entries-read", int("entriesread"))),
      ),
    ),
  ],
  history: [["7.0.0", "Takes `ENTRIESREAD`."]],
  locks: "keys",
  run: setId,
};
