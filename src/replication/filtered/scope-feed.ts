/**
 * An owner's end of its stream to one member (scope-protocol.ts). A group counts as followed from
 * its join until its leave, and only as far as the member has acknowledged that join's ticket.
 */

import { mark } from "../../base/mark.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import type { StreamClient } from "../../server/session/stream-client.ts";
import type { Downstream } from "../progress.ts";
import { Feed, type FeedSource, NO_BYTES } from "./feed.ts";
import {
  changesText,
  type Join,
  parseJoins,
  parseList,
  type ScopeSubscription,
} from "./scope-protocol.ts";
import { type Changes, groupSelection, type Place, Sieve } from "./sieve.ts";
import { throttle } from "./throttle.ts";

/** Under load, a frame without commands is sent this often, unless something waits for it. */
const REPORT_MS = 10;
const NEVER: number = Number.POSITIVE_INFINITY;

export type ScopeFeedHost = {
  /** The streams to all members, including this one. */
  readonly scopeFeeds: ReadonlyMap<string, ScopeFeed>;
  admits(name: string): boolean;
  /** A group's follower has acknowledged an offset, or has left. */
  heard(acknowledged?: number): void;
};

/** One group in the stream. */
export type JoinedGroup = Downstream & {
  readonly ticket: number;
  readonly group: number;
  readonly name: string;
  /** While the group is out of the frames: where it enters them. */
  from: Place;
  /** The follower is sent +CURRENT once it has been sent the log up to this offset. */
  currentAt: number;
  close(): void;
};

export class ScopeFeed extends Feed {
  readonly joined: Map<number, JoinedGroup> = new Map();
  private readonly host: ScopeFeedHost;
  private readonly reportSoon: () => void;
  /** Joins that wait until the sieve can be replaced. */
  private readonly requested: Join[] = [];
  /** The groups that are ahead of the sieve, in the order of their offsets. */
  private ahead: JoinedGroup[] = [];
  /** The others, as of the last +SCOPES. */
  private active: JoinedGroup[] = [];
  /** Groups have asked to join or have left since then. */
  private mustRegroup = false;
  /** Equal for feeds whose sieves select the same groups. */
  private selectionKey = "";
  private messagesFrom: number;
  private reportedOffset = -1;
  /** The follower is sent +ASK, or some +CURRENT, once it has been sent the log up to here. */
  private askAt: number = NEVER;
  private currentAt: number = NEVER;
  /** The last list of tickets that was acknowledged, since the next is most often the same. */
  private acknowledged: { readonly text: string; readonly groups: JoinedGroup[] } | null = null;

  constructor(
    parts: JournalDeps,
    source: FeedSource,
    client: StreamClient,
    host: ScopeFeedHost,
    { heard, member }: ScopeSubscription,
  ) {
    super(parts, source, client, member);
    this.host = host;
    this.messagesFrom = heard;
    this.reportSoon = throttle(parts, REPORT_MS, () => this.report());
  }

  /** The first line tells the follower that it may send requests. */
  begin(): void {
    if (this.state !== "closed") this.send("");
  }

  request(text: string): void {
    const [, verb, number, rest = ""] = /^(ACK|LEAVE|JOIN)(?: (-?\d+))? ?(.*)$/.exec(text) ?? [];
    const joins = verb === "JOIN" ? parseJoins(rest) : null;
    this.heard();
    if (this.state === "closed") return;
    if (verb === "ACK") this.acknowledge(Number(number), rest);
    else if (verb === "LEAVE") this.leave(Number(number));
    else if (joins !== null) this.requested.push(...joins);
    else this.fail("its request is malformed");
    if (verb !== "ACK") this.regroup();
  }

  private acknowledge(offset: number, text: string): void {
    if (this.acknowledged?.text !== text) {
      const tickets = parseList(text);
      const groups = this.joined.values().filter(({ ticket }) => tickets.includes(ticket));
      this.acknowledged = { text, groups: groups.toArray() };
    }
    this.source.progress.acknowledgeAll(this.acknowledged.groups, offset);
    this.host.heard(offset);
  }

  private leave(ticket: number): void {
    const index = this.requested.findIndex((one) => one.ticket === ticket);
    if (index >= 0) this.requested.splice(index, 1);
    this.remove(this.joined.values().find((one) => one.ticket === ticket));
  }

  private remove(one: JoinedGroup | undefined, notice?: "STALE" | "REFUSED"): void {
    if (one === undefined || this.joined.get(one.group) !== one) return;
    this.joined.delete(one.group);
    this.ahead = this.ahead.filter((other) => other !== one);
    this.source.progress.remove(one);
    if (notice !== undefined) this.send(`+${notice} ${one.ticket}`);
    this.parts.soon(() => this.host.heard());
  }

  private admit({ from, group, name, ticket }: Join): void {
    const { context } = this.parts;
    const isGroup = name.startsWith(`${this.name}/${group}/`);
    if (!isGroup || !this.host.admits(name)) this.send(`+REFUSED ${ticket}`);
    else if (!this.isKept(from)) this.send(`+STALE ${ticket}`);
    else {
      const currentAt = context.syncGuard.hasScopes ? this.journal.log.end : NEVER;
      const close = (): void => {
        this.report();
        this.remove(one, "REFUSED");
        this.regroup();
      };
      const one: JoinedGroup = { kind: "scope", ticket, group, name, from, currentAt, close };
      this.remove(this.joined.get(group));
      this.joined.set(group, one);
      this.source.progress.add(one);
      this.source.progress.pollSoon();
    }
  }

  /** Moves to the earliest place that a group needs. Must not run within the log's `feed`. */
  private regroup(): void {
    const { sieve } = this;
    this.mustRegroup = sieve?.isWhole === false;
    if (this.state === "closed" || this.mustRegroup) return;
    this.report();
    if (sieve !== null) {
      for (const one of this.active) one.from = { offset: sieve.offset, database: sieve.database };
      this.messagesFrom = Math.max(this.messagesFrom, sieve.offset);
    }
    for (const join of this.requested.splice(0)) this.admit(join);
    // A write that fails closes the link.
    if ((this.state as string) === "closed") return;
    this.active = [];
    this.ahead = [...this.joined.values()].sort((a, b) => a.from.offset - b.from.offset);
    const from = this.ahead[0]?.from;
    if (from === undefined) {
      this.stopReading();
      return;
    }
    if (sieve !== null && from.offset < sieve.offset) mark("a stream goes back for a group");
    this.keepLogFrom(from.offset);
    this.state = "streaming";
    this.askAt = this.journal.log.end;
    this.select(from);
    this.sendMore();
  }

  /** Continues at this place, with the groups that have reached it. */
  private select(place: Place): void {
    const { commands, groups: map } = this.parts.context;
    const all = this.joined.values().toArray();
    this.ahead = this.ahead.filter(({ from }) => from.offset > place.offset);
    this.active = all.filter((one) => !this.ahead.includes(one));
    const groups = this.active.map(({ group }) => group).sort((a, b) => a - b);
    this.selectionKey = groups.join();
    this.sieve = new Sieve(commands, groupSelection(map!, groups, this.messagesFrom), place, this);
    this.currentAt = Math.min(...this.active.map(({ currentAt }) => currentAt));
    this.send(`+SCOPES ${this.active.map(({ ticket }) => ticket).join()}`);
    this.sendFrame(NO_BYTES, "");
  }

  override take(source: Uint8Array, start: number, end: number): number {
    const entry = this.ahead[0]?.from.offset ?? NEVER;
    const taken = super.take(source, start, Math.min(end, start + entry - this.offset));
    if (this.offset + taken < entry || this.state !== "streaming") return taken;
    if (this.sieve!.isWhole) this.select(this.sieve!);
    else for (const one of this.ahead) if (one.from.offset === entry) this.remove(one, "STALE");
    return taken;
  }

  /** Gives the frame to each feed that would make the same, so that the log is parsed once. */
  sifted(commands: Uint8Array, changes: Changes, from: number): void {
    const suffix = changesText(changes);
    const sieve = this.sieve!;
    this.pass(commands, suffix);
    if (!this.isSteadyAt(from)) return;
    for (const other of this.host.scopeFeeds.values()) {
      const isLevel = other.state === "streaming" && other.sieve!.offset === from;
      const isAlike = other.selectionKey === this.selectionKey && other.isSteadyAt(from);
      if (!isLevel || !isAlike || other.isFull) continue;
      mark("two followers get one frame");
      other.sieve!.moveTo(sieve);
      other.offset = sieve.offset;
      other.pass(commands, suffix);
    }
  }

  private isSteadyAt(offset: number): boolean {
    return this.ahead.length === 0 && offset >= this.messagesFrom;
  }

  private pass(commands: Uint8Array, suffix: string): void {
    if (this.mustRegroup) this.parts.soon(() => this.mustRegroup && this.regroup());
    // This log also grows by the groups that this member follows, which give empty frames.
    const isAwaited = this.askAt !== NEVER || this.parts.context.syncGuard.hasScopes;
    if (commands.length > 0 || suffix !== "" || isAwaited) this.sendFrame(commands, suffix);
    else this.reportSoon();
  }

  private report(): void {
    if (this.state === "streaming" && this.sieve!.offset !== this.reportedOffset)
      this.sendFrame(NO_BYTES, "");
  }

  private sendFrame(commands: Uint8Array, suffix: string): void {
    const sieve = this.sieve!;
    this.reportedOffset = sieve.offset;
    this.sendAt(sieve, commands, suffix);
    this.sendNotices();
  }

  private sendNotices(): void {
    const { active, reportedOffset } = this;
    if (reportedOffset >= this.askAt) {
      this.askAt = NEVER;
      this.send("+ASK");
    }
    if (reportedOffset < this.currentAt) return;
    for (const one of active.filter(({ currentAt }) => currentAt <= reportedOffset)) {
      one.currentAt = NEVER;
      this.send(`+CURRENT ${one.ticket}`);
    }
    this.currentAt = Math.min(...active.map(({ currentAt }) => currentAt));
  }

  /** Has the follower reach the end of the log, and acknowledge it, without delay. */
  ask(): void {
    if (this.state !== "streaming") return;
    this.askAt = this.journal.log.end;
    this.report();
    this.sendNotices();
  }

  protected obstructed(): void {
    for (const one of this.active) this.remove(one, "STALE");
    if (this.state === "closed") return;
    this.state = "waiting";
    this.sieve = null;
    this.parts.soon(() => this.regroup());
  }

  protected closed(): void {
    for (const one of this.joined.values()) this.remove(one);
  }
}
