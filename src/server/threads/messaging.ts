import type { SideTables } from "../../keyspace/side-table.ts";
import { MAIL_INVALIDATION, MAIL_PUBLISHED } from "../../memory/mail-kinds.ts";
import type { Mailboxes } from "../../memory/mailbox.ts";
import { Channels } from "../../pubsub/channels.ts";
import { Tracking } from "../../pubsub/tracking.ts";
import type { ThreadContext } from "../context.ts";
import type { SessionRegistry } from "../session/registry.ts";

export function openChannels(
  context: ThreadContext,
  mailboxes: Mailboxes,
  tables: SideTables,
): Channels {
  const { store, thread, threads } = context;
  const channels = new Channels({
    thread,
    threads,
    control: store.control,
    tables,
    post: (to, bytes) => {
      if (threads === 1) channels.receive(bytes);
      else mailboxes.post(to, MAIL_PUBLISHED, bytes, bytes.length);
    },
  });
  mailboxes.register(MAIL_PUBLISHED, {
    message: (_sender, bytes) => channels.receive(bytes),
    lost: () => channels.lost(),
  });
  return channels;
}

export function openTracking(
  context: ThreadContext,
  mailboxes: Mailboxes,
  registry: SessionRegistry,
  host: { soon(run: () => void): void },
): Tracking {
  const { config, shards, store, thread, threads } = context;
  const tracking = new Tracking({
    thread,
    threads,
    shards,
    control: store.control,
    keysMax: () => config.number("tracking-table-max-keys"),
    stats: context.stats,
    soon: (run) => host.soon(run),
    post: (to, bytes) => mailboxes.post(to, MAIL_INVALIDATION, bytes, bytes.length),
    push: (client, resp3, resp2) => registry.push(client, resp3, resp2),
  });
  store.tracker = tracking;
  mailboxes.register(MAIL_INVALIDATION, {
    message: (_sender, bytes) => tracking.receive(bytes),
    lost: () => tracking.lost(),
  });
  return tracking;
}
