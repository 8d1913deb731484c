/** SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE and their opposites: one answer for each channel. */
import type { Args } from "../../base/args.ts";
import { keySlot } from "../../base/crc16.ts";
import { CROSSSLOT, OOM } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { redirectOf } from "../../topology/redirect.ts";
import { ROUTE_CHANNEL } from "../../topology/route-bits.ts";
import type { CommandFlag } from "../core/flags.ts";
import { type KeySpec, multiple, opt, pattern, str } from "../core/grammar.ts";
import { CHANNEL, type ChannelKind, PATTERN, SHARD_CHANNEL } from "../core/hosts/pubsub.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

const FLAGS: readonly CommandFlag[] = ["pubsub", "noscript", "loading", "stale"];
const CHANNELS_FROM_1: KeySpec = {
  flags: ["not_key"],
  begin: { type: "index", index: 1 },
  find: { type: "range", last: -1, step: 1, limit: 0 },
};
const JOINED = ["subscribe", "psubscribe", "ssubscribe"] as const;
const LEFT = ["unsubscribe", "punsubscribe", "sunsubscribe"] as const;

function answer(
  reply: Reply,
  session: Session,
  word: string,
  name: string | null,
  kind: ChannelKind,
): void {
  reply.push(3);
  reply.text(word);
  if (name === null) reply.nil();
  else reply.text(name);
  reply.integer(session.subscriptions.count(kind));
}

function subscribe(session: Session, args: Args, reply: Reply, kind: ChannelKind): void {
  const { channels } = session.server.services;
  for (let i = 1; i < args.count; i++) {
    const name = args.text(i);
    const isThere = session.subscriptions.names[kind].has(name);
    if (!isThere && !channels.subscribe(session, kind, name)) {
      reply.error(OOM);
      return;
    }
    answer(reply, session, JOINED[kind], name, kind);
  }
  session.subscriptionsChanged();
}

function unsubscribe(session: Session, args: Args, reply: Reply, kind: ChannelKind): void {
  const { channels } = session.server.services;
  const names =
    args.count > 1
      ? Array.from({ length: args.count - 1 }, (_, i) => args.text(i + 1))
      : [...session.subscriptions.names[kind]];
  for (const name of names) {
    channels.unsubscribe(session, kind, name);
    answer(reply, session, LEFT[kind], name, kind);
  }
  if (names.length === 0) answer(reply, session, LEFT[kind], null, kind);
  session.subscriptionsChanged();
}

/** The redirection error if this node does not serve the shard channels' slot; otherwise null. */
export function redirectOfChannels(
  session: Session,
  args: Args,
  last: number,
  routing: number = ROUTE_CHANNEL,
): string | null {
  const { cluster, topology } = session.server;
  const router = topology ?? cluster;
  if (router === null || session.node < 0 || last < 1) return null;
  const slotOf = (i: number): number => keySlot(args.source(i), args.start[i]!, args.end[i]!);
  const slot = slotOf(1);
  for (let i = 2; i <= last; i++) if (slotOf(i) !== slot) return CROSSSLOT;
  return redirectOf(router, session, slot, routing);
}

export const SUBSCRIBE: CommandSpec = {
  name: "SUBSCRIBE",
  since: "2.0.0",
  complexity: "O(N) for N channels.",
  summary: "Subscribes to channels by name.",
  flags: ["denyoom", ...FLAGS],
  args: [multiple(str("channel"))],
  locks: "none",
  run: (session, args, reply) => subscribe(session, args, reply, CHANNEL),
};

export const PSUBSCRIBE: CommandSpec = {
  name: "PSUBSCRIBE",
  since: "2.0.0",
  complexity: "O(N) for N patterns.",
  summary: "Subscribes to every channel that matches a glob pattern.",
  flags: ["denyoom", ...FLAGS],
  args: [multiple(pattern("pattern"))],
  locks: "none",
  run: (session, args, reply) => subscribe(session, args, reply, PATTERN),
};

export const SSUBSCRIBE: CommandSpec = {
  name: "SSUBSCRIBE",
  since: "7.0.0",
  complexity: "O(N) for N channels.",
  summary: "Subscribes to shard channels, which belong to slots as keys do.",
  flags: ["denyoom", ...FLAGS],
  args: [multiple(str("shardchannel"))],
  keys: [CHANNELS_FROM_1],
  locks: "none",
  run(session, args, reply) {
    const redirect = redirectOfChannels(session, args, args.count - 1);
    if (redirect === null) subscribe(session, args, reply, SHARD_CHANNEL);
    else reply.error(redirect);
  },
};

export const UNSUBSCRIBE: CommandSpec = {
  name: "UNSUBSCRIBE",
  since: "2.0.0",
  complexity: "O(N) for N channels.",
  summary: "Ends the subscriptions to some or all channels.",
  flags: FLAGS,
  args: [opt(multiple(str("channel")))],
  locks: "none",
  run: (session, args, reply) => unsubscribe(session, args, reply, CHANNEL),
};

export const PUNSUBSCRIBE: CommandSpec = {
  name: "PUNSUBSCRIBE",
  since: "2.0.0",
  complexity: "O(N) for N patterns.",
  summary: "Ends the subscriptions to some or all patterns.",
  flags: FLAGS,
  args: [opt(multiple(pattern("pattern")))],
  locks: "none",
  run: (session, args, reply) => unsubscribe(session, args, reply, PATTERN),
};

export const SUNSUBSCRIBE: CommandSpec = {
  name: "SUNSUBSCRIBE",
  since: "7.0.0",
  complexity: "O(N) for N channels.",
  summary: "Ends the subscriptions to some or all shard channels.",
  flags: FLAGS,
  args: [opt(multiple(str("shardchannel")))],
  keys: [CHANNELS_FROM_1],
  locks: "none",
  run: (session, args, reply) => unsubscribe(session, args, reply, SHARD_CHANNEL),
};
