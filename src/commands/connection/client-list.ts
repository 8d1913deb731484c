/**
 * CLIENT LIST, INFO and KILL. The clients of all threads are rows in shared memory, so nothing here
 * asks another thread. KILL writes a word into the client's row and wakes its thread.
 */

import type { Args } from "../../base/args.ts";
import type { ClientRow } from "../../observe/client-table.ts";
import type { Reply } from "../../protocol/reply.ts";
import { hasToken, valkeyOnly } from "../core/availability.ts";
import {
  available,
  deprecatedSince,
  display,
  int,
  multiple,
  oneOf,
  opt,
  since,
  str,
  token,
} from "../core/grammar.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";
import { type ClientFilter, filterOf, isMeant, NEWEST_FILTERS } from "./client-filters.ts";
import { clientLine } from "./client-line.ts";

/** Index of the first argument after the subcommand. */
const REST = 2;

/** Connected clients that have not been killed, by ascending ID. */
function livingClients(session: Session, { ids, kind }: ClientFilter): ClientRow[] {
  const { clients } = session.server;
  return clients.list(ids, kind).filter(({ row, id }) => !clients.isKilled(row, id));
}

/** Rows are updated only at the end of a turn, so the caller's line uses its live state. */
function lineOf(session: Session, client: ClientRow, command: string, args: Args): string {
  const { server } = session;
  if (client.id !== session.id) return clientLine(server, client);
  let argumentBytes = 0;
  for (let i = 0; i < args.count; i++) argumentBytes += args.length(i);
  return clientLine(server, {
    ...client,
    argumentBytes,
    command: server.commands.declared(command)?.id ?? client.command,
    lastMs: server.store.clock.unixMs,
  });
}

export const CLIENT_INFO: CommandSpec = {
  name: "CLIENT INFO",
  since: "6.2.0",
  complexity: "O(1)",
  summary: "Describes this connection as a line of CLIENT LIST.",
  flags: ["noscript", "loading", "stale"],
  tips: ["nondeterministic_output"],
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const own = session.server.clients.read(session.row);
    reply.verbatim(own === null ? "\n" : `${lineOf(session, own, "client|info", args)}\n`, "txt");
  },
};

export const CLIENT_LIST: CommandSpec = {
  name: "CLIENT LIST",
  since: "2.4.0",
  forms: [
    { ...valkeyOnly("8.1"), isUsed: (args) => args.count > 4 && args.is(2, "TYPE") },
    {
      ...valkeyOnly("8.1"),
      isUsed: (args) => hasToken(args, 2, 1, ["ADDR", "LADDR", "MAXAGE", "SKIPME", "USER"]),
    },
    NEWEST_FILTERS,
  ],
  complexity: "O(N) for N connections.",
  summary: "Describes each connection on a line.",
  flags: ["admin", "noscript", "loading", "stale"],
  args: [
    opt(
      since(
        "5.0.0",
        token(
          "TYPE",
          oneOf("client-type", token("NORMAL"), token("MASTER"), token("REPLICA"), token("PUBSUB")),
        ),
      ),
    ),
    opt(multiple(since("6.2.0", token("ID", int("client-id"))))),
  ],
  tips: ["nondeterministic_output"],
  history: [
    ["2.8.12", "Shows `id`, which no two clients share."],
    ["5.0.0", "Can select clients by `TYPE`."],
    ["6.0.0", "Shows `user`."],
    ["6.2.0", "Shows `argv-mem`, `tot-mem`, `laddr` and `redir`, and can select clients by `ID`."],
    ["7.0.0", "Shows `resp`, `multi-mem`, `rbs` and `rbp`."],
    ["7.0.3", "Shows `ssub`."],
    ["7.2.0", "Shows `lib-name` and `lib-ver`."],
    ["7.4.0", "Shows `watch`."],
    ["8.0.0", "Shows `io-thread`."],
  ],
  differs:
    "Takes all filters of CLIENT KILL, as Valkey does. " +
    "`rbs`, `rbp` and `obl` are always 0, since the clients of a thread share a reply buffer.",
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const clients = clientsAskedFor(session, args, reply);
    if (clients === null) return;
    let text = "";
    for (const client of clients) text += `${lineOf(session, client, "client|list", args)}\n`;
    reply.verbatim(text, "txt");
  },
};

/**
 * The clients that the arguments of CLIENT LIST name, or null after an error reply.
 * A shard owner lists only the clients of its own port, as a node of a cluster does.
 */
function clientsAskedFor(session: Session, args: Args, reply: Reply): ClientRow[] | null {
  const filter = filterOf(session.server, args, false);
  if (typeof filter === "string") {
    reply.error(filter);
    return null;
  }
  const { id, ownerPort } = session;
  const clients = livingClients(session, filter).filter(
    (client) => (ownerPort < 0 || client.owner === ownerPort) && isMeant(filter, client, id),
  );
  if (filter.ids === null) return clients;
  const byId = new Map(clients.map((client) => [client.id, client]));
  return filter.ids.map((asked) => byId.get(asked)).filter((client) => client !== undefined);
}

export const CLIENT_KILL: CommandSpec = {
  name: "CLIENT KILL",
  since: "2.4.0",
  forms: [
    {
      ...valkeyOnly("8.1"),
      isUsed: (args) => args.count > 4 && args.is(2, "ID") && args.integer(4) !== null,
    },
    NEWEST_FILTERS,
  ],
  complexity: "O(N) for N connections.",
  summary: "Closes the connections that match an address or filters.",
  flags: ["admin", "noscript", "loading", "stale"],
  args: [
    oneOf(
      "filter",
      deprecatedSince("2.8.12", display("ip:port", str("old-format"))),
      multiple(
        oneOf(
          "new-format",
          opt(since("2.8.12", token("ID", int("client-id")))),
          opt(
            since(
              "2.8.12",
              token(
                "TYPE",
                oneOf(
                  "client-type",
                  token("NORMAL"),
                  since("3.2.0", token("MASTER")),
                  token("SLAVE"),
                  since("5.0.0", token("REPLICA")),
                  token("PUBSUB"),
                ),
              ),
            ),
          ),
          opt(token("USER", str("username"))),
          opt(token("ADDR", display("ip:port", str("addr")))),
          opt(since("6.2.0", token("LADDR", display("ip:port", str("laddr"))))),
          opt(token("SKIPME", oneOf("skipme", token("YES"), token("NO")))),
          opt(since("7.4.0", available({ valkey: "8.0" }, token("MAXAGE", int("maxage"))))),
        ),
      ),
    ),
  ],
  arity: -3,
  history: [
    ["2.8.12", "Takes filters as pairs of name and value."],
    ["2.8.12", "Can select a client by `ID`."],
    ["3.2.0", "`TYPE` can be `master`."],
    ["5.0.0", "`TYPE` can be `replica`, the new name of `slave`. Both work."],
    ["6.2.0", "Can select clients by `LADDR`."],
    ["7.4.0", "Can select clients by `MAXAGE`."],
  ],
  differs:
    "Takes the filters of Valkey too: several IDs, IDLE, NAME, LIB-NAME, LIB-VER, DB, IP, FLAGS " +
    "and CAPA, and NOT- in front of any but MAXAGE, IDLE and SKIPME.",
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const filter = filterOf(session.server, args, true);
    if (typeof filter === "string") {
      reply.error(filter);
      return;
    }
    const killed = kill(session, filter);
    if (args.count > REST + 1) reply.integer(killed);
    else if (killed === 0) reply.error("ERR No such client");
    else reply.ok();
  },
};

/** Kills the clients that match the filter. Returns how many. */
function kill(session: Session, filter: ClientFilter): number {
  const { server } = session;
  let killed = 0;
  for (const client of livingClients(session, filter)) {
    if (!isMeant(filter, client, session.id)) continue;
    if (client.id === session.id) {
      session.closeAfterReply();
    } else {
      if (!server.clients.kill(client)) continue;
      server.services.clients.closeKilled(client);
    }
    killed++;
  }
  return killed;
}
