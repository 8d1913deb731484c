/** PUBLISH, SPUBLISH, and PUBSUB, which tells of channels and patterns. */

import type { Args } from "../../base/args.ts";
import type { Reply } from "../../protocol/reply.ts";
import { ROUTE_WRITES } from "../../topology/route-bits.ts";
import type { CommandFlag } from "../core/flags.ts";
import { multiple, opt, pattern, str } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import { CHANNEL, type ChannelKind, PATTERN, SHARD_CHANNEL } from "../core/hosts/pubsub.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";
import { namesSentinelChannel } from "../quorum/sentinel-port.ts";
import { loggedName } from "./relayed.ts";
import { redirectOfChannels } from "./subscribe.ts";

const FLAGS: readonly CommandFlag[] = ["pubsub", "loading", "stale"];

/** Publishes locally, to replicas and to the cluster. Returns the number of local receivers. */
function publish(session: Session, args: Args, kind: ChannelKind): number {
  if (session.isReplayingFile === true) return 0;
  const { db, isApplying, isNested, server } = session;
  const isSharded = kind === SHARD_CHANNEL;
  if (server.cluster?.hasOthers(isSharded) === true) {
    server.services.cluster.publish(args.take(1), args.take(2), isSharded);
  }
  if (server.cluster === null && server.replication.hasBacklog) {
    server.store.effects?.published(loggedName(isSharded, isApplying), db, args);
  }
  return server.services.channels.publish(kind, args, isNested);
}

/**
 * Cluster clients publish at any node. But a removed node, and the shard owners of a replica, reach
 * only their own subscribers.
 */
function redirectIfUnheard(session: Session, args: Args): string | null {
  const { cluster, topology } = session.server;
  const isUnheard = Boolean(cluster?.former) || (topology?.isUp === false && !session.isNested);
  return isUnheard ? redirectOfChannels(session, args, 1, ROUTE_WRITES) : null;
}

export const PUBLISH: CommandSpec = {
  name: "PUBLISH",
  since: "2.0.0",
  complexity: "O(N+M) for N subscribers and M patterns in use on the server.",
  summary: "Sends a message to the subscribers of a channel.",
  flags: [...FLAGS, "fast", "may_replicate"],
  args: [str("channel"), str("message")],
  locks: "none",
  run(session, args, reply) {
    const isReserved = session.server.groups !== null && namesSentinelChannel(args, 1);
    const redirect = redirectIfUnheard(session, args);
    if (redirect !== null) reply.error(redirect);
    else if (!isReserved) reply.integer(publish(session, args, CHANNEL));
    else reply.error("ERR this channel is reserved for the events of the quorum");
  },
};

export const SPUBLISH: CommandSpec = {
  name: "SPUBLISH",
  since: "7.0.0",
  complexity: "O(N) for N subscribers.",
  summary: "Sends a message to the subscribers of a shard channel.",
  flags: [...FLAGS, "fast", "may_replicate"],
  args: [str("shardchannel"), str("message")],
  keys: [
    {
      flags: ["not_key"],
      begin: { type: "index", index: 1 },
      find: { type: "range", last: 0, step: 1, limit: 0 },
    },
  ],
  locks: "none",
  run(session, args, reply) {
    const redirect = redirectIfUnheard(session, args) ?? redirectOfChannels(session, args, 1);
    if (redirect !== null) reply.error(redirect);
    else reply.integer(publish(session, args, SHARD_CHANNEL));
  },
};

export const PUBSUB: CommandSpec = {
  name: "PUBSUB",
  since: "2.8.0",
  complexity: "That of the subcommand.",
  summary: "Groups the subcommands that inspect subscriptions.",
  flags: [],
  locks: "container",
};

function replyActive(session: Session, args: Args, reply: Reply, kind: ChannelKind): void {
  const wanted = args.count > 2 ? args.take(2) : null;
  const names = session.server.services.channels.active(kind, session.ownerPort, wanted);
  reply.array(names.length);
  for (const name of names) reply.text(name);
}

function replyCounts(session: Session, args: Args, reply: Reply, kind: ChannelKind): void {
  reply.array(2 * (args.count - 2));
  for (let i = 2; i < args.count; i++) {
    const name = args.text(i);
    reply.text(name);
    reply.integer(session.server.services.channels.subscribers(kind, name, session.ownerPort));
  }
}

export const PUBSUB_CHANNELS: CommandSpec = {
  name: "PUBSUB CHANNELS",
  since: "2.8.0",
  complexity: "O(N) for N channels with subscribers.",
  summary: "Lists the channels that have subscribers.",
  flags: FLAGS,
  args: [opt(pattern("pattern"))],
  locks: "none",
  run: (session, args, reply) => replyActive(session, args, reply, CHANNEL),
};

export const PUBSUB_SHARDCHANNELS: CommandSpec = {
  name: "PUBSUB SHARDCHANNELS",
  since: "7.0.0",
  complexity: "O(N) for N shard channels with subscribers.",
  summary: "Lists the shard channels that have subscribers.",
  flags: FLAGS,
  args: [opt(pattern("pattern"))],
  locks: "none",
  run: (session, args, reply) => replyActive(session, args, reply, SHARD_CHANNEL),
};

export const PUBSUB_NUMSUB: CommandSpec = {
  name: "PUBSUB NUMSUB",
  since: "2.8.0",
  complexity: "O(N) for N channels.",
  summary: "Counts the subscribers of each given channel.",
  flags: FLAGS,
  args: [opt(multiple(str("channel")))],
  locks: "none",
  run: (session, args, reply) => replyCounts(session, args, reply, CHANNEL),
};

export const PUBSUB_SHARDNUMSUB: CommandSpec = {
  name: "PUBSUB SHARDNUMSUB",
  since: "7.0.0",
  complexity: "O(N) for N channels.",
  summary: "Counts the subscribers of each given shard channel.",
  flags: FLAGS,
  args: [opt(multiple(str("shardchannel")))],
  locks: "none",
  run: (session, args, reply) => replyCounts(session, args, reply, SHARD_CHANNEL),
};

export const PUBSUB_NUMPAT: CommandSpec = {
  name: "PUBSUB NUMPAT",
  since: "2.8.0",
  complexity: "O(1)",
  summary: "Counts the distinct patterns that have subscribers.",
  flags: FLAGS,
  locks: "none",
  run: ({ ownerPort, server }, _args, reply) =>
    reply.integer(server.services.channels.count(PATTERN, ownerPort)),
};

export const PUBSUB_HELP: CommandSpec = helpCommand("PUBSUB", { since: "6.2.0" }, [
  "CHANNELS [<pattern>]",
  "    Lists the channels that have subscribers.",
  "NUMPAT",
  "    Counts the distinct patterns that have subscribers.",
  "NUMSUB [<channel> ...]",
  "    Counts the subscribers of each given channel.",
  "SHARDCHANNELS [<pattern>]",
  "    Lists the shard channels that have subscribers.",
  "SHARDNUMSUB [<shardchannel> ...]",
  "    Counts the subscribers of each given shard channel.",
]);
