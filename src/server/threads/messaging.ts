/** Connects channels and client tracking to the events and sessions of a thread. */
import type { SideTables } from "../../keyspace/tables/side-table.ts";
import { Channels } from "../../pubsub/channels.ts";
import {
  type ClientEvents,
  EVENT_CHANGES,
  EVENT_INVALIDATION,
  EVENT_MESSAGE,
  EVENT_REDIRECTED,
} from "../../pubsub/client-events.ts";
import { invalidationMessageOf } from "../../pubsub/messages.ts";
import { Tracking } from "../../pubsub/tracking.ts";
import type { ThreadContext } from "../context.ts";
import type { SessionRegistry } from "../session/registry.ts";

export function openChannels(
  context: ThreadContext,
  events: ClientEvents,
  tables: SideTables,
): Channels {
  const { store, thread, threads } = context;
  const { control } = store;
  const topology = () => context.topology;
  const channels = new Channels({ thread, threads, control, tables, events, topology });
  events.register(EVENT_MESSAGE, {
    receive: (bytes) => channels.receive(bytes),
    lost: () => channels.lost(),
  });
  return channels;
}

export function openTracking(
  registry: SessionRegistry,
  tables: SideTables,
  host: { soon(run: () => void): void },
): Tracking {
  const { context, dispatcher, events, sessions } = registry;
  const { clients, config, stats, store, thread, threads } = context;
  const tracking = new Tracking({
    thread,
    threads,
    store,
    clients,
    events,
    side: tables,
    stats,
    keysMax: () => config.number("tracking-table-max-keys"),
    tryShard: (shard, run) => dispatcher.locks.tryShard(shard, run),
    soon: (run) => host.soon(run),
  });
  store.tracker = tracking;
  const lost = (): void => tracking.invalidateAll();
  events.register(EVENT_CHANGES, { receive: (bytes) => tracking.receiveChanges(bytes), lost });
  events.register(EVENT_INVALIDATION, {
    receive(bytes, id) {
      const session = sessions.get(id);
      if (session?.proto === 3 && session.tracking !== null) session.queuePush(bytes);
    },
    lost,
  });
  events.register(EVENT_REDIRECTED, {
    receive(bytes, id) {
      const session = registry.find(id);
      if (session?.proto === 3) session.queuePush(bytes);
      // In RESP2 only a subscriber expects unsolicited messages.
      else if (session?.subscriptions.isEmpty === false)
        session.queuePush(invalidationMessageOf(bytes));
    },
    lost,
  });
  return tracking;
}
