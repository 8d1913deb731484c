/** Commands for a connection's handshake, pings, database selection and closing. */

import type { Args } from "../../base/args.ts";
import { cString } from "../../base/bytes.ts";
import { int64, int64ToNumber, isInt32 } from "../../base/int64.ts";
import { ARGUMENT_SHOWN_BYTES_MAX } from "../../limits.ts";
import {
  AUTH_WITHOUT_PASSWORD,
  DB_OUT_OF_RANGE,
  NOPROTO,
  NOT_AN_INTEGER,
  SELECT_IN_CLUSTER,
  SYNTAX_ERROR,
  WRONGPASS,
  wrongArity,
} from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { block, int, opt, since, str, token } from "../core/grammar.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";
import { shownPrimary } from "../server/shown-role.ts";
import { DEFAULT_USER, nameError } from "./client-names.ts";

function replyArgument(args: Args, i: number, reply: Reply): void {
  reply.bulk(args.source(i), args.start[i]!, args.end[i]!);
}

export const PING: CommandSpec = {
  name: "PING",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Replies with PONG, or with its argument.",
  flags: ["fast"],
  traits: { isForSubscribers: true, reportsDiskErrors: true },
  args: [opt(str("message"))],
  tips: ["request_policy:all_shards", "response_policy:all_succeeded"],
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    if (args.count > 2) reply.error(wrongArity("ping"));
    else if (session.proto === 2 && !session.subscriptions.isEmpty) {
      // In subscriber mode, the reply must have the shape of a message.
      reply.array(2);
      reply.text("pong");
      if (args.count === 2) replyArgument(args, 1, reply);
      else reply.text("");
    } else if (args.count === 2) replyArgument(args, 1, reply);
    else reply.simple("PONG");
  },
};

export const ECHO: CommandSpec = {
  name: "ECHO",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Replies with its argument.",
  flags: ["loading", "stale", "fast"],
  args: [str("message")],
  locks: "none",
  run: (_session, args, reply) => replyArgument(args, 1, reply),
};

const HELLO_NEEDS_AUTH =
  "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> " +
  "AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol " +
  "version at the same time";

type Hello = { proto: number; name: string | null };

/** Parses HELLO's arguments; null after an error reply. */
function parseHelloOrReply(session: Session, args: Args, reply: Reply): Hello | null {
  const hello: Hello = { proto: session.proto, name: null };
  let userAt = 0;
  if (args.count > 1) {
    if (!args.int64(1)) {
      reply.error("ERR Protocol version is not an integer or out of range");
      return null;
    }
    hello.proto = int64ToNumber(int64.hi, int64.lo);
    if (hello.proto < 2 || hello.proto > 3) {
      reply.error(NOPROTO);
      return null;
    }
  }
  for (let i = 2; i < args.count; i++) {
    const more = args.count - 1 - i;
    if (args.is(i, "AUTH") && more >= 2) {
      userAt = i + 1;
      i += 2;
    } else if (args.is(i, "SETNAME") && more >= 1) {
      i++;
      const wrong = nameError(args, i);
      if (wrong !== null) {
        reply.error(wrong);
        return null;
      }
      hello.name = args.text(i);
    } else {
      const option = cString(args.head(i, ARGUMENT_SHOWN_BYTES_MAX));
      reply.error(`ERR Syntax error in HELLO option '${option}'`);
      return null;
    }
  }
  if (userAt > 0 && !loginOrReply(session, args.text(userAt), args.text(userAt + 1), reply)) {
    return null;
  }
  const { users } = session.server.services;
  if (session.isAuthenticated || users.initial.isOpen) return hello;
  reply.error(HELLO_NEEDS_AUTH);
  return null;
}

/** Authenticates a session; false after an error reply. */
function loginOrReply(session: Session, name: string, password: string, reply: Reply): boolean {
  const user = session.server.services.users.login(name, password);
  if (user === null) {
    session.server.services.clients.loginFailed(session.id, name);
    reply.error(WRONGPASS);
    return false;
  }
  session.login(user);
  return true;
}

/** The two words after each AUTH, even in a call that is malformed. */
function helloSecrets(args: Args): number[] {
  const found: number[] = [];
  for (let i = 1; i < args.count; i++) {
    // The name may be missing, unless another AUTH follows it.
    if (args.is(i, "SETNAME") && i + 2 < args.count && args.is(i + 2, "AUTH")) i++;
    else if (args.is(i, "AUTH")) found.push(i + 1, i + 2);
  }
  return found;
}

export const HELLO: CommandSpec = {
  name: "HELLO",
  since: "6.0.0",
  forms: [{ redis: "6.2", isUsed: (args) => args.count === 1, error: wrongArity("hello") }],
  complexity: "O(1)",
  summary: "Chooses the protocol version, optionally logs in, and describes the server.",
  flags: ["noscript", "loading", "stale", "fast", "no_auth", "allow_busy"],
  args: [
    opt(
      block(
        "arguments",
        int("protover"),
        opt(token("AUTH", block("auth", str("username"), str("password")))),
        opt(token("SETNAME", str("clientname"))),
      ),
    ),
  ],
  history: [["6.2.0", "Without `protover`, it only describes the connection."]],
  hidden: helloSecrets,
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const hello = parseHelloOrReply(session, args, reply);
    if (hello === null) return;
    if (hello.name !== null) session.name = hello.name;
    session.proto = hello.proto;
    reply.proto = hello.proto;
    session.publish();
    const zone = session.server.config.text("availability-zone");
    reply.map(zone === "" ? 7 : 8);
    reply.text("server");
    const { redisVersion, valkeyVersion } = session.server.config;
    reply.text(valkeyVersion === undefined ? "redis" : "valkey");
    reply.text("version");
    reply.text(valkeyVersion ?? redisVersion);
    reply.text("proto");
    reply.integer(hello.proto);
    reply.text("id");
    reply.integer(session.id);
    reply.text("mode");
    const mode = session.node >= 0 ? "cluster" : "standalone";
    reply.text(session.isSentinel === true ? "sentinel" : mode);
    reply.text("role");
    reply.text(shownPrimary(session.server) === null ? "master" : "replica");
    reply.text("modules");
    reply.array(0);
    if (zone === "") return;
    reply.text("availability_zone");
    reply.text(zone);
  },
};

export const AUTH: CommandSpec = {
  name: "AUTH",
  since: "1.0.0",
  complexity: "O(N) for a user with N passwords.",
  summary: "Logs the connection in as a user.",
  flags: ["noscript", "loading", "stale", "fast", "no_auth", "allow_busy"],
  args: [opt(since("6.0.0", str("username"))), str("password")],
  history: [["6.0.0", "Takes the name of an ACL user before the password."]],
  hidden: (args) => Array.from({ length: args.count - 1 }, (_, i) => i + 1),
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const isNamed = args.count === 3;
    const name = isNamed ? args.text(1) : DEFAULT_USER;
    if (args.count > 3) reply.error(SYNTAX_ERROR);
    else if (!isNamed && session.server.services.users.initial.isOpen) {
      reply.error(AUTH_WITHOUT_PASSWORD);
    } else if (loginOrReply(session, name, args.text(isNamed ? 2 : 1), reply)) reply.ok();
  },
};

export const SELECT: CommandSpec = {
  name: "SELECT",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Switches this connection to another database.",
  flags: ["loading", "stale", "fast"],
  args: [int("index")],
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    if (!args.int64(1)) {
      reply.error(NOT_AN_INTEGER);
      return;
    }
    const { hi, lo } = int64;
    if (!isInt32(hi, lo)) {
      reply.error("ERR value is out of range, value must between -2147483648 and 2147483647");
      return;
    }
    const index = lo | 0;
    if (session.node >= 0 && index !== 0) {
      reply.error(SELECT_IN_CLUSTER);
    } else if (index < 0 || index >= session.server.config.databases) {
      reply.error(DB_OUT_OF_RANGE);
    } else {
      session.db = index;
      session.publish();
      reply.ok();
    }
  },
};

export const QUIT: CommandSpec = {
  name: "QUIT",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Asks the server to hang up after its reply.",
  flags: ["noscript", "loading", "stale", "fast", "no_auth", "allow_busy"],
  traits: { isNeverQueued: true, isForSubscribers: true },
  arity: -1,
  deprecated: { since: "7.2.0", replacedBy: "a plain disconnect" },
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    reply.ok();
    session.closeAfterReply();
  },
};

export const RESET: CommandSpec = {
  name: "RESET",
  since: "6.2.0",
  complexity: "O(1)",
  summary: "Puts the connection back into the state of a new one.",
  flags: ["noscript", "loading", "stale", "fast", "no_auth", "allow_busy"],
  traits: { isNeverQueued: true, isForSubscribers: true },
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    session.reset();
    reply.simple("RESET");
  },
};
