import type { Args } from "../../../base/args.ts";
import type { SessionUser } from "./server.ts";

export const CHANNEL = 0;
export const PATTERN = 1;
export const SHARD_CHANNEL = 2;
export type ChannelKind = typeof CHANNEL | typeof PATTERN | typeof SHARD_CHANNEL;

/** About what a thread's sets and maps take for a name that a client listens to. */
export function listeningBytes(name: string): number {
  return 256 + name.length;
}

/** What a client subscribes to, by kind: names with one character per byte. */
export class Subscriptions {
  readonly names: readonly [Set<string>, Set<string>, Set<string>] = [
    new Set(),
    new Set(),
    new Set(),
  ];
  /** JavaScript heap for these names, and for the prefixes that the client tracks. */
  bytes = 0;
  /** By kind and name: the users of the subscriptions that were made before the last login. */
  private earlierUsers: readonly Map<string, SessionUser>[] | null = null;

  /** The client logs in again. Its subscriptions go on resting on the rights of this user. */
  leaveUser(user: SessionUser): void {
    if (this.isEmpty) return;
    this.earlierUsers ??= this.names.map(() => new Map());
    for (const [kind, users] of this.earlierUsers.entries())
      for (const name of this.names[kind]!) users.getOrInsert(name, user);
  }

  /** Undefined if the client's current user has subscribed. */
  earlierUser(kind: ChannelKind, name: string): SessionUser | undefined {
    return this.earlierUsers?.[kind]?.get(name);
  }

  delete(kind: ChannelKind, name: string): void {
    this.names[kind].delete(name);
    this.earlierUsers?.[kind]?.delete(name);
  }

  /** Channels and patterns, as replies count them; shard channels are counted apart. */
  count(kind: ChannelKind): number {
    const [channels, patterns, shardChannels] = this.names;
    return kind === SHARD_CHANNEL ? shardChannels.size : channels.size + patterns.size;
  }

  get isEmpty(): boolean {
    const { names } = this;
    return names[0].size + names[1].size + names[2].size === 0;
  }
}

/** A client that messages go to. */
export type Subscriber = {
  readonly proto: number;
  readonly subscriptions: Subscriptions;
  /** The shard owner whose port it came by; -1 or absent for any other. */
  readonly ownerPort?: number;
  /** It gets only Sentinel's events. */
  readonly isSentinel?: boolean;
  /** Sends bytes that answer no request. They must stay as they are. */
  queuePush(bytes: Uint8Array): void;
  /** Whether it is shown the key events of a slot; without this, of all. */
  seesSlot?(slot: number): boolean;
  /** It subscribes to more, or to less. */
  subscriptionsChanged(): void;
  /** Closes it, because it has missed messages. */
  closeForLoss(): void;
};

/** Channels and patterns of all threads. */
export type ChannelsHost = {
  /** False when memory is out. It is not subscribed yet. */
  subscribe(client: Subscriber, kind: ChannelKind, name: string): boolean;
  unsubscribe(client: Subscriber, kind: ChannelKind, name: string): void;
  /** Ends all subscriptions of a client. */
  leave(client: Subscriber): void;
  /**
   * Sends argument 2 to the channel in argument 1. Returns how many get it. A nested call's message
   * leaves when its transaction or script ends.
   */
  publish(kind: ChannelKind, args: Args, isNested: boolean): number;
  /**
   * Clients that subscribe to one. With an `owner` other than -1, this and the next two count only
   * that shard owner's subscribers.
   */
  subscribers(kind: ChannelKind, name: string, owner: number): number;
  /** The channels or shard channels that have subscribers, and match the pattern if there is one. */
  active(kind: ChannelKind, owner: number, pattern: Uint8Array | null): string[];
  /** How many of a kind have subscribers. */
  count(kind: ChannelKind, owner: number): number;
};
