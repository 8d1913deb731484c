/** FUNCTION: libraries for FCALL. Subcommands that change or list libraries lock all shards. */

import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { globMatch } from "../../base/glob.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { unknownSubcommandOrArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { isPayload, RdbReader } from "../../rdb/reader.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import type { Tip } from "../core/flags.ts";
import { oneOf, opt, str, token } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import type { LibraryInfo } from "../core/hosts/scripting.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

const NO_LIBRARY: string = dataError("ERR Library not found");

const HELP: readonly string[] = [
  "LOAD [REPLACE] <FUNCTION CODE>",
  "    Compiles a library and registers its functions.",
  "DELETE <LIBRARY NAME>",
  "    Unloads one library.",
  "LIST [LIBRARYNAME PATTERN] [WITHCODE]",
  "    Describes the loaded libraries and their functions.",
  "    LIBRARYNAME filters by a glob pattern, and WITHCODE adds the source.",
  "STATS",
  "    Shows the running function and counts the loaded ones.",
  "KILL",
  "    Stops the running function, unless it has written.",
  "FLUSH [ASYNC|SYNC]",
  "    Unloads all libraries.",
  "DUMP",
  "    Serializes all libraries in the format that FUNCTION RESTORE reads.",
  "RESTORE <PAYLOAD> [FLUSH|APPEND|REPLACE]",
  "    Loads the libraries in a payload of FUNCTION DUMP.",
  "    APPEND, the default, fails if a library exists. REPLACE overwrites it.",
  "    FLUSH unloads all libraries first.",
];

const TO_ALL: readonly Tip[] = ["request_policy:all_shards", "response_policy:all_succeeded"];
/** Opcodes of a library in a payload: the current one, and the one used before Redis 7.0. */
const LIBRARY = 245;
const EARLY_LIBRARY = 246;
const FOOTER_BYTES = 10;

/**
 * On a shard owner's port, the library that has this very text. Cluster clients send a library to
 * every owner, and the owners share theirs.
 */
function loadedByOwners({ ownerPort, server }: Session, text: string): LibraryInfo | undefined {
  if (ownerPort < 0) return undefined;
  return server.services.functions.libraries().find((library) => library.text === text);
}

const FUNCTION_LOAD: CommandSpec = {
  name: "FUNCTION LOAD",
  since: "7.0.0",
  complexity: "O(1) plus the time to compile.",
  summary: "Compiles a library and registers its functions.",
  flags: ["write", "denyoom", "noscript"],
  traits: { libraries: "changes" },
  tips: TO_ALL,
  args: [opt(token("REPLACE")), str("function-code")],
  locks: "all",
  run(db, args, reply, session) {
    const last = args.count - 1;
    for (let i = 2; i < last; i++) {
      if (args.is(i, "REPLACE")) continue;
      reply.error(`ERR Unknown option given: ${args.text(i)}`);
      return;
    }
    const same = last > 2 ? undefined : loadedByOwners(session, args.text(last));
    if (same !== undefined) {
      reply.text(same.name);
      return;
    }
    const isRedisOnly = !session.isHttp && !session.isApplying;
    const loaded = session.server.services.functions.load(args.text(last), last > 2, isRedisOnly);
    if ("error" in loaded) {
      reply.error(loaded.error);
      return;
    }
    db.changes.withoutKey();
    reply.text(loaded.name);
  },
};

const FUNCTION_DELETE: CommandSpec = {
  name: "FUNCTION DELETE",
  since: "7.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Unloads one library.",
  flags: ["write", "noscript"],
  traits: { libraries: "changes" },
  tips: TO_ALL,
  args: [str("library-name")],
  locks: "all",
  run(db, args, reply, session) {
    const { services, topology } = session.server;
    const owners = session.ownerPort < 0 ? 0 : topology!.nodes.length;
    const name = args.text(2);
    let outcome: "deleted" | "repeated" | "missing" = "missing";
    if (owners > 0) outcome = services.functions.deleteAsOwner(name, owners);
    else if (services.functions.delete(name)) outcome = "deleted";
    if (outcome === "deleted") db.changes.withoutKey();
    if (outcome === "missing") reply.error(NO_LIBRARY);
    else reply.ok();
  },
};

const FUNCTION_FLUSH: CommandSpec = {
  name: "FUNCTION FLUSH",
  since: "7.0.0",
  complexity: "O(N) for N functions.",
  summary: "Unloads all libraries.",
  flags: ["write", "noscript"],
  traits: { libraries: "changes" },
  tips: TO_ALL,
  args: [opt(oneOf("flush-type", token("ASYNC"), token("SYNC")))],
  locks: "all",
  run(db, args, reply, session) {
    if (args.count > 3) {
      reply.error(unknownSubcommandOrArity(args));
      return;
    }
    if (args.count === 3 && !args.is(2, "ASYNC") && !args.is(2, "SYNC")) {
      reply.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
      return;
    }
    session.server.services.functions.flush();
    db.changes.withoutKey();
    reply.ok();
  },
};

const FUNCTION_RESTORE: CommandSpec = {
  name: "FUNCTION RESTORE",
  since: "7.0.0",
  complexity: "O(N) for N functions.",
  summary: "Loads the libraries in a payload of FUNCTION DUMP.",
  flags: ["write", "denyoom", "noscript"],
  traits: { libraries: "changes" },
  tips: TO_ALL,
  args: [
    str("serialized-value"),
    opt(oneOf("policy", token("FLUSH"), token("APPEND"), token("REPLACE"))),
  ],
  locks: "all",
  run(db, args, reply, session) {
    if (args.count > 4) {
      reply.error(unknownSubcommandOrArity(args));
      return;
    }
    const flushes = args.count === 4 && args.is(3, "FLUSH");
    const replaces = args.count === 4 && args.is(3, "REPLACE");
    if (args.count === 4 && !flushes && !replaces && !args.is(3, "APPEND")) {
      reply.error(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.",
      );
      return;
    }
    const texts = librariesIn(args.take(2));
    const isRepeat = (text: string): boolean => loadedByOwners(session, text) !== undefined;
    if (
      !flushes &&
      !replaces &&
      typeof texts !== "string" &&
      texts.length > 0 &&
      texts.every(isRepeat)
    ) {
      reply.ok();
      return;
    }
    const problem =
      typeof texts === "string"
        ? texts
        : session.server.services.functions.restore(texts, replaces, flushes);
    if (problem !== null) {
      reply.error(problem);
      return;
    }
    db.changes.withoutKey();
    reply.ok();
  },
};

/** The library sources in a payload, or an error message. */
function librariesIn(payload: Uint8Array): string[] | string {
  if (!isPayload(payload, 0, payload.length)) {
    return "ERR DUMP payload version or checksum are wrong";
  }
  const reader = new RdbReader();
  const end = payload.length - FOOTER_BYTES;
  reader.open(payload, new DataView(payload.buffer, payload.byteOffset, payload.length), 0, end);
  const texts: string[] = [];
  while (reader.at < end) {
    const kind = reader.byte();
    if (kind === EARLY_LIBRARY) return "ERR Pre-GA function format not supported";
    if (kind !== LIBRARY) return "ERR given type is not a function";
    if (!reader.string()) return "ERR Failed loading library payload";
    texts.push(latin1(reader.source, reader.start, reader.end));
  }
  return texts;
}

const FUNCTION_DUMP: CommandSpec = {
  name: "FUNCTION DUMP",
  since: "7.0.0",
  complexity: "O(N) for N functions.",
  summary: "Serializes all libraries in the format that FUNCTION RESTORE reads.",
  flags: ["noscript"],
  traits: { libraries: "shows" },
  locks: "all",
  run(_db, _args, reply, { server }) {
    const { services, store } = server;
    const writer = new RdbWriter();
    writer.isCompressing = store.rdbFormat.isCompressing;
    for (const { text } of services.functions.libraries()) {
      const bytes = latin1Bytes(text);
      writer.byte(LIBRARY);
      writer.string(bytes, 0, bytes.length);
    }
    writer.footer(store.rdbFormat.version);
    reply.bulk(writer.bytes, 0, writer.length);
  },
};

const FUNCTION_LIST: CommandSpec = {
  name: "FUNCTION LIST",
  since: "7.0.0",
  complexity: "O(N) for N functions.",
  summary: "Describes the loaded libraries and their functions.",
  flags: ["noscript"],
  traits: { libraries: "shows" },
  tips: ["nondeterministic_output_order"],
  args: [opt(token("LIBRARYNAME", str("library-name-pattern"))), opt(token("WITHCODE"))],
  locks: "all",
  run(_db, args, reply, { server }) {
    let hasCode = false;
    let pattern: Uint8Array | null = null;
    for (let i = 2; i < args.count; i++) {
      if (!hasCode && args.is(i, "WITHCODE")) {
        hasCode = true;
      } else if (pattern === null && args.is(i, "LIBRARYNAME")) {
        if (i === args.count - 1) {
          reply.error("ERR library name argument was not given");
          return;
        }
        pattern = args.take(++i);
      } else {
        reply.error(`ERR Unknown argument ${args.text(i)}`);
        return;
      }
    }
    const found = server.services.functions.libraries().filter(({ name }) => {
      return pattern === null || globMatch(pattern, latin1Bytes(name), 0, name.length, true);
    });
    reply.array(found.length);
    for (const library of found) writeLibrary(reply, library, hasCode);
  },
};

function writeLibrary(reply: Reply, library: LibraryInfo, hasCode: boolean): void {
  reply.map(hasCode ? 4 : 3);
  reply.text("library_name");
  reply.text(library.name);
  reply.text("engine");
  reply.text("LUA");
  reply.text("functions");
  reply.array(library.functions.length);
  for (const { description, flags, name } of library.functions) {
    reply.map(3);
    reply.text("name");
    reply.text(name);
    reply.text("description");
    if (description === null) reply.nil();
    else reply.text(description);
    reply.text("flags");
    reply.set(flags.size);
    for (const flag of flags) reply.simple(flag);
  }
  if (!hasCode) return;
  reply.text("library_code");
  reply.text(library.text);
}

const FUNCTION_STATS: CommandSpec = {
  name: "FUNCTION STATS",
  since: "7.0.0",
  complexity: "O(1)",
  summary: "Shows the running function and counts the loaded ones.",
  flags: ["noscript", "allow_busy"],
  tips: ["nondeterministic_output", "request_policy:all_shards", "response_policy:special"],
  differs: "A function is shown when it is past its time.",
  locks: "none",
  run({ server }, _args, reply) {
    const { functions, running } = server.services;
    const late = running.late();
    if (typeof late === "string") {
      reply.error(late);
      return;
    }
    reply.map(2);
    reply.text("running_script");
    if (late === null) {
      reply.nil();
    } else {
      reply.map(3);
      reply.text("name");
      reply.text(late.name);
      reply.text("command");
      reply.array(late.words.length);
      for (const word of late.words) reply.text(word);
      reply.text("duration_ms");
      reply.integer(late.ms);
    }
    const counts = functions.counts();
    reply.text("engines");
    reply.map(1);
    reply.text("LUA");
    reply.map(2);
    reply.text("libraries_count");
    reply.integer(counts.libraries);
    reply.text("functions_count");
    reply.integer(counts.functions);
  },
};

const FUNCTION_KILL: CommandSpec = {
  name: "FUNCTION KILL",
  since: "7.0.0",
  complexity: "O(1)",
  summary: "Stops the running function, unless it has written.",
  flags: ["noscript", "allow_busy"],
  tips: ["request_policy:all_shards", "response_policy:one_succeeded"],
  locks: "none",
  run({ server }, _args, reply) {
    const problem = server.services.running.kill(true);
    if (problem === null) reply.ok();
    else reply.error(problem);
  },
};

export const FUNCTION_COMMANDS: readonly CommandSpec[] = [
  {
    name: "FUNCTION",
    since: "7.0.0",
    complexity: "That of the subcommand.",
    summary: "Groups the subcommands that manage libraries of functions.",
    flags: [],
    locks: "container",
  },
  FUNCTION_DELETE,
  FUNCTION_DUMP,
  FUNCTION_FLUSH,
  FUNCTION_KILL,
  FUNCTION_LIST,
  FUNCTION_LOAD,
  FUNCTION_RESTORE,
  FUNCTION_STATS,
  helpCommand("FUNCTION", { since: "7.0.0" }, HELP),
];
