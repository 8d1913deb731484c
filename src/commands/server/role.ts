/** ROLE: who follows this server, or whom it follows. */
import type { Reply } from "../../protocol/reply.ts";
import type { ShownPrimary } from "../core/hosts/replication.ts";
import { replyWhole } from "../core/integer-arguments.ts";
import type { Server } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";
import { sentinelNames } from "../quorum/sentinel-names.ts";
import { shownPrimary } from "./shown-role.ts";

function replyAsReplica(server: Server, primary: ShownPrimary, reply: Reply): void {
  const isUp = primary.state === "connected";
  reply.array(5);
  reply.text("slave");
  reply.text(primary.host);
  reply.integer(primary.port);
  reply.text(primary.state);
  replyWhole(reply, isUp ? server.replicationStatus.get("log_end") : -1);
}

export const ROLE: CommandSpec = {
  name: "ROLE",
  since: "2.8.12",
  complexity: "O(1)",
  summary: "Tells whether this server is a primary or a replica, with its offsets.",
  flags: ["noscript", "loading", "stale", "fast"],
  categories: ["admin", "dangerous"],
  locks: "none",
  run({ isSentinel, server }, _args, reply) {
    if (isSentinel === true) {
      reply.array(2);
      reply.text("sentinel");
      const names = sentinelNames(server.config, server.groups!.roster);
      reply.array(names.length);
      for (const name of names) reply.text(name);
      return;
    }
    const { replication, replicationStatus: status } = server;
    const primary = shownPrimary(server);
    if (primary !== null) {
      replyAsReplica(server, primary, reply);
      return;
    }
    const online = replication.replicas.filter(({ state }) => state === "online");
    reply.array(3);
    reply.text("master");
    replyWhole(reply, status.get("log_end"));
    reply.array(online.length);
    for (const { address, port, row } of online) {
      reply.array(3);
      reply.text(address);
      reply.text(String(port));
      reply.text(String(status.shownOffset(row)));
    }
  },
};
