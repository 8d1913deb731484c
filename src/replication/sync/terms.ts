/**
 * The terms of `min-sync-replicas` on the thread that keeps the journal: the term that this node
 * has promised, whether its data is intact, and the sets of replicas that it proposes as a primary.
 */

import { verify } from "../../base/assert.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { type GroupNote, isFlushedReplica } from "../../journal/position-notes.ts";
import { LOADING } from "../../server/dispatch/gate.ts";
import type { RpcServer } from "../../server/threads/control/rpc.ts";
import { type GroupMap, PRIMARY_GROUP } from "../../topology/group-map.ts";
import {
  ENDLESS,
  type LeaseEnd,
  NO_LEASE,
  nodeLeases,
  SYNC_LEASE,
  storeLease,
} from "../../topology/lease.ts";
import type { Follower, FollowerTerms } from "../follower.ts";
import type { SyncOffer } from "../handshake.ts";
import type { Primary } from "../primary.ts";
import { NOTHING } from "../rank.ts";
import { DataTerm, type DataTermHost } from "./data-term.ts";
import {
  type DataReport,
  type SetQuestion,
  SYNC_BEGIN,
  SYNC_FORGET,
  SYNC_NEXT_SET,
  SYNC_PROMISE,
  type SyncSet,
  type TermPromise,
} from "./topics.ts";

export type TermsHost = DataTermHost & {
  readonly primary: Primary;
  readonly follower: Follower;
  findOffset(found: (offset: number) => void): void;
};

type OpenQuestion = SetQuestion & { answer(set: SyncSet | null): void };

export class Terms implements FollowerTerms {
  private readonly parts: JournalDeps;
  private readonly host: TermsHost;
  private readonly data: DataTerm;
  private shard = "";
  private promised = 0;
  /** Once the log reaches this offset, it has every write that this node ever acknowledged. */
  private intactFrom: number = Number.POSITIVE_INFINITY;
  private isRestored = false;
  private question: OpenQuestion | null = null;
  /** The number of sets proposed in this term. */
  private changes = 0;

  constructor(parts: JournalDeps, host: TermsHost) {
    this.parts = parts;
    this.host = host;
    this.data = new DataTerm(host);
  }

  /** On a cluster node, registers the handlers for the requests in `topics.ts`. */
  serve(rpcServer: RpcServer): void {
    this.host.primary.syncReplicas.onProgress = () => this.propose();
    rpcServer.on(SYNC_PROMISE, (promise, answer) => {
      this.promise(promise);
      answer(this.report(promise.about));
    });
    rpcServer.on(SYNC_BEGIN, (term, answer) => this.beginPromised(term, answer));
    rpcServer.on(SYNC_NEXT_SET, (question, answer) => this.ask({ ...question, answer }));
    rpcServer.on(SYNC_FORGET, (_, answer) => {
      this.emptied();
      answer(null);
    });
  }

  /** Sets up a member of a quorum. Its set of replicas is always all other members. */
  serveQuorum(groups: GroupMap): void {
    const { syncGuard } = this.parts.context;
    const { primary } = this.host;
    const { syncReplicas } = primary;
    const { members, self } = groups.roster;
    const others = members.filter((member) => member !== self).map(({ id }) => id);
    // Count only members that have promised not to vote. Any other member may have voted for a
    // candidate that lacks the write.
    syncReplicas.isPromised = (id) =>
      groups.leaseLeftMs(PRIMARY_GROUP) > 0 && groups.hasPromiseOf(id, PRIMARY_GROUP);
    syncReplicas.onProgress = () => {
      if (syncReplicas.term === 0 || syncReplicas.sets.length > 0) return;
      const set = { needed: syncGuard.needed, members: others };
      if (!syncReplicas.isSatisfied(set)) return;
      this.serveUntil(ENDLESS);
      primary.useSets([set]);
    };
  }

  /** Sets the end of the sync lease. In a quorum, the election group's lease limits it too. */
  private serveUntil(end: LeaseEnd): void {
    storeLease(nodeLeases(this.parts.context.store.control.buffer), SYNC_LEASE, end);
  }

  restore(notes: ReadonlyMap<string, GroupNote>): void {
    if (this.parts.context.cluster !== null) this.data.restore(notes);
    this.isRestored = true;
  }

  get isIntact(): boolean {
    return this.host.logEnd() >= this.intactFrom;
  }

  get id(): string | null {
    const { cluster, status, groups, syncGuard } = this.parts.context;
    if (syncGuard.needed === 0 && this.promised === 0) return null;
    return cluster?.nodes[0]?.id ?? groups?.roster.self.id ?? status.runId;
  }

  get promiseKey(): string {
    return this.promised === 0 ? "" : `${this.shard} ${this.promised}`;
  }

  /** Whether to follow a primary with this offer. A primary without a term is always accepted. */
  accepts(offer: SyncOffer | null): boolean {
    return offer === null || offer.term === 0 || offer.term === this.promised;
  }

  linked(offer: SyncOffer | null): void {
    if (this.promised === 0) return;
    const hasTerm = offer !== null && offer.term > 0;
    this.intactFrom = this.isIntact ? 0 : hasTerm ? offer.end : Number.POSITIVE_INFINITY;
    if (this.parts.context.cluster === null) return;
    if (hasTerm) this.data.enter(this.shard, offer.term, offer.start);
    else this.data.enter(this.shard, this.promised, 0);
  }

  emptied(): void {
    this.intactFrom = Number.POSITIVE_INFINITY;
    this.data.forget();
  }

  /** Called before this server starts writing its own log. */
  leaves(): void {
    this.intactFrom = this.isIntact ? 0 : Number.POSITIVE_INFINITY;
    this.data.leave();
  }

  /** Records a quorum's election, whose epoch is the term. Begins the term if this member won. */
  elected(term: number, start: number, isSelf: boolean): void {
    if (this.parts.context.syncGuard.needed === 0) return;
    this.promised = term;
    this.serveUntil(NO_LEASE);
    if (isSelf) this.begin(term, start);
  }

  /**
   * Begins this primary's term at offset `start`; term 0 ends the current term. For a new term,
   * disconnects the replicas so that they learn of it.
   */
  begin(term: number, start: number): void {
    const { primary } = this.host;
    this.question?.answer(null);
    this.question = null;
    this.changes = 0;
    primary.syncReplicas.setTerm(term, start);
    if (term === 0) return;
    verify(() => this.parts.context.replication.primary === null, "a replica begins a term");
    verify(() => term === this.promised, "a primary begins a term that it has not promised");
    verify(
      () => start === this.host.logEnd(),
      "a term begins elsewhere than at the end of the log",
    );
    this.intactFrom = 0;
    primary.closeAll();
  }

  private promise({ hasBegun, isOff, shard, term }: TermPromise): void {
    const { follower, primary } = this.host;
    const before = this.promiseKey;
    if (shard === this.shard && term < this.promised) return;
    this.shard = shard;
    this.promised = term;
    const isNew = this.promiseKey !== before;
    if (isNew && primary.syncReplicas.term !== 0) this.begin(0, 0);
    // If `min-sync-replicas` was turned off, keep the link: writes do not wait for replicas then,
    // so a reconnecting replica would miss acknowledged writes.
    if (isNew && isOff && follower.keepLink()) this.linked(null);
    else if (isNew || (hasBegun && !follower.isLinked)) follower.reconnect();
  }

  private report(about: string): DataReport | null {
    const isLoading = (this.parts.context.gate.reasons & LOADING) !== 0;
    if (!this.isRestored || isLoading || this.host.follower.isReplacing) return null;
    if (!this.data.isOf(about) || isFlushedReplica(this.parts.context))
      return { ...NOTHING, isIntact: false };
    return { ...this.data.position, isIntact: this.isIntact && about === this.shard };
  }

  private beginPromised(term: number, answer: (hasBegun: boolean) => void): void {
    const { context, soon } = this.parts;
    if (term === 0) {
      this.begin(0, 0);
      answer(true);
      return;
    }
    const begin = (): void => {
      const mayBegin = term === this.promised && context.replication.primary === null;
      if (mayBegin) {
        this.data.enter(this.shard, term, this.host.logEnd());
        this.begin(term, this.host.logEnd());
      }
      answer(mayBegin);
    };
    context.controlLog.take();
    this.host.primary.keepBacklog();
    // Wait for writes from before `min-sync-replicas` was set: the term's start must include them.
    this.parts.afterInFlightWrites(() => this.host.findOffset(() => soon(begin)));
  }

  private ask(question: OpenQuestion): void {
    const { syncReplicas } = this.host.primary;
    if (question.term !== syncReplicas.term || question.changes < this.changes) {
      question.answer(null);
      return;
    }
    this.question?.answer(null);
    this.question = question;
    this.host.primary.useSets(question.current === null ? [] : [question.current]);
  }

  private propose(): void {
    const { question } = this;
    if (question === null) return;
    const { syncReplicas } = this.host.primary;
    const { current, eligible } = question;
    const { needed } = this.parts.context.syncGuard;
    const { goodIds } = syncReplicas;
    const members = eligible.filter((id) => goodIds.includes(id));
    const isSame =
      current?.needed === needed &&
      current.members.length === members.length &&
      members.every((id) => current.members.includes(id));
    if (isSame || needed === 0 || !syncReplicas.isSatisfied({ needed, members })) return;
    this.question = null;
    this.changes++;
    if (current !== null) syncReplicas.sets = [{ needed, members }, current];
    question.answer({ needed, members });
  }
}
