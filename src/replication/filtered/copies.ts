/**
 * Manages filtered replication in both directions: this server's filtered replicas, and its feeds
 * to other servers. Runs on the journal's thread.
 */

import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { dropKeys } from "../../server/drop-keys.ts";
import type { StreamClient } from "../../server/session/stream-client.ts";
import { Feed, type FeedSource } from "./feed.ts";
import { choiceOf, type Filter, type Position, parseSubscription } from "./filter.ts";
import { FilteredReplica, type FollowPlan } from "./filtered-replica.ts";
import { ScopeMessages } from "./scope-messages.ts";

export class Copies {
  /** Returns an error if the replica may not copy these keys from this server, or null. */
  refusal: (filter: Filter, name: string) => string | null = () => null;
  /** Called when a replica acknowledges an offset. */
  heard: () => void = () => {};
  private readonly parts: JournalDeps;
  private readonly source: FeedSource;
  private readonly feedsByClient: Map<number, Feed> = new Map();
  private replicas: FilteredReplica[] = [];
  private readonly messagesByMember: Map<string, ScopeMessages> = new Map();

  constructor(parts: JournalDeps, source: FeedSource) {
    this.parts = parts;
    this.source = source;
  }

  /** The filtered replicas that follow this server. */
  get feeds(): readonly Feed[] {
    return [...this.feedsByClient.values()];
  }

  follow(plan: FollowPlan): FilteredReplica {
    const replica = new FilteredReplica(this.parts, plan, () => this.replicas);
    this.replicas.push(replica);
    return replica;
  }

  /** The receiver of what is published on a member of the quorum. */
  messagesOf(member: string): ScopeMessages {
    const least = (id: string): number => Math.min(...this.replicas.map((one) => one.offsetIn(id)));
    const messages = this.messagesByMember.get(member) ?? new ScopeMessages(this.parts, least);
    this.messagesByMember.set(member, messages);
    return messages;
  }

  /** Calls back once every filtered replica here has applied all data that reached this machine. */
  whenApplied(done: () => void, [first, ...rest]: FilteredReplica[] = this.replicas): void {
    if (first === undefined) done();
    else first.whenApplied(() => this.whenApplied(done, rest));
  }

  /** Finds the position in this server's log after every write that has begun. */
  here(done: (position: Position) => void): void {
    const { afterInFlightWrites, context, soon } = this.parts;
    const journal = this.source.keepBacklog();
    const found = (): void => {
      journal.merge.forgetDatabase();
      const position = { id: context.replication.id, offset: journal.log.end, database: 0 };
      soon(() => done(position));
    };
    afterInFlightWrites(() => journal.mark(found));
  }

  /** Deletes the keys of a filter that this server has stopped following or writing. */
  drop(filter: Filter, done: () => void): void {
    dropKeys(this.parts.context.store, choiceOf(filter), this.parts, done);
  }

  /** Makes a client a filtered replica. Returns the error, or null. */
  attach(client: StreamClient, subscription: string): string | null {
    const { feedsByClient, parts } = this;
    if (feedsByClient.has(client.id)) return null;
    const wanted = parseSubscription(subscription);
    if (wanted === null) return "ERR Invalid zerohop-filter";
    if (parts.context.replication.primary !== null) return "ERR A replica serves no filter";
    const refusal = this.refusal(wanted.filter, wanted.name);
    if (refusal !== null) return refusal;
    const feed = new Feed(parts, this.source, client, wanted);
    feedsByClient.set(client.id, feed);
    client.beginStream({
      drained: () => feed.drained(),
      closed: () => {
        feedsByClient.delete(client.id);
        feed.close();
        if (feed.kind === "scope") parts.soon(this.heard);
      },
    });
    parts.soon(() => feed.begin(wanted.from));
    return null;
  }

  acknowledged(client: number, offset: number): void {
    const feed = this.feedsByClient.get(client);
    if (feed === undefined) return;
    feed.heard(offset);
    this.heard();
  }

  tick(): void {
    if (this.feedsByClient.size > 0) this.source.keepBacklog();
    for (const feed of this.feedsByClient.values()) feed.tick();
    this.replicas = this.replicas.filter(({ state }) => state !== "stopped");
    for (const replica of this.replicas) replica.tick();
    for (const messages of this.messagesByMember.values()) messages.publish();
  }

  /** Called when the whole server becomes a replica. */
  closeAll(): void {
    for (const feed of this.feeds) feed.close();
    for (const replica of this.replicas) replica.stop();
  }
}
