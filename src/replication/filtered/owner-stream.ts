/**
 * A follower's end of its stream from one owner's log (scope-protocol.ts). A group can leave at any
 * time, even if the owner is gone. Frames that still have its changes are then sifted here.
 */

import { mark } from "../../base/mark.ts";
import type { Done } from "../../env/files/disk.ts";
import type { Journal } from "../../journal/log/journal.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { type KeyChoice, NO_KEYS } from "../../keyspace/key-choice.ts";
import type { PrimaryEndpoint } from "../primary-endpoint.ts";
import { HEARTBEAT_MS, NO_BYTES } from "./feed.ts";
import { choiceOfAll, type Position } from "./filter.ts";
import type { FilteredReplica, FollowPlan } from "./filtered-replica.ts";
import { FollowedScope, type ScopeCarrier, type ScopePlan } from "./followed-scope.ts";
import { FrameQueue } from "./frame-queue.ts";
import {
  type Join,
  type Notice,
  parseChanges,
  SCOPES_OPTION,
  type ScopeSubscription,
} from "./scope-protocol.ts";
import { groupSelection, Sieve } from "./sieve.ts";
import { SourceConnection } from "./source-connection.ts";
import type { Frame } from "./source-link.ts";

/** A new group does not wait on a link that has been silent for this long. */
const DOUBTFUL_MS: number = 2 * HEARTBEAT_MS;
const NEVER: number = Number.NEGATIVE_INFINITY;

export type OwnerStreamHost = {
  follow(plan: FollowPlan): FilteredReplica;
  journal(): Journal;
  /** The positions of some groups have advanced. */
  advanced(): void;
};

export class OwnerStream implements ScopeCarrier {
  readonly endpoint: PrimaryEndpoint;
  readonly connection: SourceConnection;
  readonly queue: FrameQueue;
  private readonly parts: JournalDeps;
  private readonly host: OwnerStreamHost;
  private readonly scopes: Set<FollowedScope> = new Set();
  /** The joins of the last link whose groups still take frames. */
  private readonly tickets: Map<number, FollowedScope> = new Map();
  private lastTicket = 0;
  /** The tickets that the owner's frames are for, and those of their groups that are left. */
  private framed: readonly number[] = [];
  private active: FollowedScope[] = [];
  private readonly followed: { choice: KeyChoice } = { choice: NO_KEYS };
  /** The position of the active groups; null until their first frame. */
  private position: Position | null = null;
  /** The messages up to this offset have been published here. */
  private heard = 0;
  /** The groups that this turn has changed, and whether by a FLUSHALL. */
  private readonly changes: Map<FollowedScope, boolean> = new Map();
  /** The active groups that the last frame has changed, since the next is most often the same. */
  private named: { text: string; scopes: FollowedScope[]; hasFlushedAll: boolean } | null = null;
  /** The active groups that have yet to reach the owner's generation. */
  private entering: FollowedScope[] = [];
  /** The tickets that an acknowledgement speaks for; null if they must be listed anew. */
  private confirming: string | null = null;
  private readonly leaves: number[] = [];
  private isAsked = false;
  /** When the follower last spoke on this link. */
  private saidMs: number = NEVER;
  private readonly speakSoon: () => void;

  constructor(parts: JournalDeps, endpoint: PrimaryEndpoint, host: OwnerStreamHost) {
    this.parts = parts;
    this.endpoint = endpoint;
    this.host = host;
    this.connection = new SourceConnection(parts, {
      name: `of ${endpoint.member}`,
      endpoint,
      mayBatch: !parts.context.syncGuard.hasScopes,
      subscribe: () => this.subscribe(),
      frame: (frame) => this.queue.push(frame),
      read: () => {
        this.queue.run();
        if (this.saidMs === NEVER) this.speakSoon();
      },
      lost: () => {},
    });
    this.queue = new FrameQueue(parts, this.connection, {
      followed: this.followed,
      commandsOf: (frame) => this.commandsOf(frame),
      applied: (frame) => this.applied(frame),
      failed: (frame, problem) => this.failed(frame, problem),
      turned: () => this.turned(),
    });
    this.speakSoon = this.connection.socketDrain.deferring(() => this.speak());
  }

  get isUnused(): boolean {
    return this.scopes.size === 0;
  }

  follow(plan: ScopePlan): FollowedScope {
    const { connection } = this;
    const scope = new FollowedScope(this.parts, plan, this);
    this.scopes.add(scope);
    connection.backoff.reset();
    connection.whenRead(() => {
      if (connection.silenceMs > DOUBTFUL_MS) connection.disconnect();
      this.tick();
    });
    return scope;
  }

  copy(plan: FollowPlan): FilteredReplica {
    return this.host.follow(plan);
  }

  changed(): void {
    this.confirming = null;
    this.speakSoon();
  }

  leave(scope: FollowedScope, done: () => void): void {
    this.scopes.delete(scope);
    if (this.isUnused) this.connection.disconnect();
    const [ticket] = this.tickets.entries().find(([, one]) => one === scope) ?? [];
    if (ticket === undefined) {
      done();
      return;
    }
    this.leaves.push(ticket);
    this.speakSoon();
    this.queue.whenRun(() => {
      this.forget(ticket);
      done();
    });
  }

  tick(): void {
    if (this.isUnused) return;
    const isDue = this.parts.context.store.clock.monotonicMs() - this.saidMs >= HEARTBEAT_MS;
    if (isDue || this.scopes.values().some(({ wantsToJoin }) => wantsToJoin)) this.speakSoon();
    this.connection.tick(!this.queue.isEmpty);
  }

  private subscribe(): ScopeSubscription {
    for (const scope of this.scopes) if (scope.phase === "joined") scope.phase = "waiting";
    this.tickets.clear();
    this.leaves.length = 0;
    this.saidMs = NEVER;
    this.position = null;
    this.select([]);
    return { member: this.parts.context.groups!.roster.self.id, heard: this.heard };
  }

  private forget(ticket: number): void {
    this.tickets.delete(ticket);
    this.select(this.framed);
  }

  private select(framed: readonly number[]): void {
    this.framed = framed;
    this.active = framed.flatMap((ticket) => this.tickets.get(ticket) ?? []);
    this.entering = this.active.filter(({ hasEntered }) => !hasEntered);
    this.named = null;
    this.followed.choice = choiceOfAll(this.active.map(({ plan }) => plan.filter));
    this.confirming = null;
  }

  private commandsOf({ commands }: Frame): Uint8Array | string {
    if (this.active.length === this.framed.length || commands.length === 0) return commands;
    mark("a follower skips the changes of a group that has left");
    const { commands: table, groups: map } = this.parts.context;
    const groups = this.active.map(({ plan }) => plan.group);
    let picked = NO_BYTES;
    const sifted = (bytes: Uint8Array): void => {
      picked = bytes.slice();
    };
    const start = { offset: 0, database: 0 };
    const sieve = new Sieve(table, groupSelection(map!, groups, 0), start, { sifted });
    sieve.sift(commands);
    return sieve.obstacle || picked;
  }

  private applied(frame: Frame): void {
    if (frame.kind === "at") this.advance(frame.position, frame.changes);
    else if ("tickets" in frame) this.take(frame);
  }

  private advance(position: Position, changes: string): void {
    this.position = position;
    this.heard = Math.max(this.heard, position.offset);
    for (const scope of this.active) scope.position = position;
    if (changes === "") return;
    if (this.named?.text !== changes) {
      const { groups, hasFlushedAll } = parseChanges(changes);
      const scopes = this.active.filter(({ plan }) => groups.includes(plan.group));
      this.named = { text: changes, scopes, hasFlushedAll };
    }
    const { hasFlushedAll, scopes } = this.named;
    for (const scope of scopes)
      this.changes.set(scope, hasFlushedAll || this.changes.get(scope) === true);
  }

  private take({ kind, tickets }: Notice): void {
    const [ticket = 0] = tickets;
    const scope = this.tickets.get(ticket);
    this.report();
    if (kind === "ASK") this.isAsked = true;
    else if (kind === "CURRENT") scope?.plan.caughtUp();
    else if (kind === "SCOPES") {
      this.position = null;
      this.select(tickets);
      for (const one of this.active) one.admitted();
      this.connection.worked();
    } else {
      this.forget(ticket);
      if (kind === "STALE") scope?.copy();
      else scope?.refused();
    }
  }

  private failed(frame: Frame, problem: string): void {
    const { groups } = parseChanges(frame.kind === "at" ? frame.changes : "");
    if (frame.kind === "at") this.heard = Math.max(this.heard, frame.position.offset);
    this.report();
    this.position = null;
    this.connection.lost(problem);
    for (const scope of this.active.filter(({ plan }) => groups.includes(plan.group))) {
      mark("a frame that fails costs only its own groups their copies");
      scope.tear();
    }
  }

  /** Tells the groups of their changes. No acknowledgement may precede this. */
  private report(): void {
    const { changes, position } = this;
    if (this.entering.length > 0 && position !== null) {
      for (const scope of this.entering) {
        scope.hasEntered = position.offset >= scope.plan.start;
        if (scope.hasEntered && !changes.has(scope)) changes.set(scope, false);
      }
      this.entering = this.entering.filter(({ hasEntered }) => !hasEntered);
    }
    if (changes.size === 0) return;
    this.host.journal().notes!.gather(() => {
      for (const scope of changes.keys()) scope.plan.advanced();
    });
    for (const [scope, isFlushed] of changes) if (isFlushed) scope.replaced();
    changes.clear();
  }

  private turned(): void {
    const { config, syncGuard } = this.parts.context;
    this.report();
    this.host.advanced();
    if (!this.isAsked && !syncGuard.hasScopes) return;
    this.isAsked = false;
    this.connection.batches?.interrupt();
    // A short read shows that the socket is empty, except with TLS: see `SocketDrain`.
    const isEmpty = this.connection.socketDrain.wasLastShort && !config.flag("tls-replication");
    if (isEmpty) this.acknowledge();
    else this.speakSoon();
  }

  private speak(): void {
    const { link } = this.connection;
    if (!link?.isOpen) return;
    for (const ticket of this.leaves.splice(0)) link.tell(SCOPES_OPTION, `LEAVE ${ticket}`);
    const joins: Join[] = [];
    for (const scope of this.scopes) {
      if (!scope.wantsToJoin) continue;
      const { group, name } = scope.plan;
      scope.phase = "joined";
      this.tickets.set(++this.lastTicket, scope);
      joins.push({ ticket: this.lastTicket, group, name, from: scope.position! });
    }
    if (joins.length > 0) link.tell(SCOPES_OPTION, `JOIN ${JSON.stringify(joins)}`);
    this.saidMs = this.parts.context.store.clock.monotonicMs();
    this.acknowledge();
  }

  /** With `min-sync-replicas`, the file gets the changes and their positions first. */
  private acknowledge(): void {
    const { link } = this.connection;
    if (link === null) return;
    const mayConfirm = (scope?: FollowedScope): boolean =>
      scope?.phase === "joined" && scope.unsaved === 0;
    this.confirming ??= this.framed.filter((one) => mayConfirm(this.tickets.get(one))).join();
    const tickets = this.position === null ? "" : this.confirming;
    const offset = this.position?.offset ?? -1;
    const send: Done = (error) =>
      link.tell(SCOPES_OPTION, `ACK ${error === null ? offset : -1} ${tickets}`);
    if (this.parts.context.syncGuard.hasScopes) this.host.journal().whenWritten(send);
    else send(null);
  }
}
