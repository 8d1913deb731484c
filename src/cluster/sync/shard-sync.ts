/**
 * `min-sync-replicas` in a cluster. Safety rests on the primary's terms (`term.ts`), whichever node
 * is elected. A replica stands only if the record's nodes vouch for its data, and voters elect only
 * those nodes, so a winner rarely has to yield.
 *
 * While no shard has the directive, nothing here sends or saves anything.
 */
import type { DataReport } from "../../replication/sync/topics.ts";
import { ENDLESS, NO_LEASE } from "../../topology/lease.ts";
import type { BusSender } from "../state/bus-sender.ts";
import type { ConfigFile } from "../state/config-file.ts";
import type { ManualFailover } from "../state/manual-failover.ts";
import type { ClusterNode } from "../state/node.ts";
import type { View } from "../state/view.ts";
import { Acceptor } from "./acceptor.ts";
import type { SyncHost } from "./host.ts";
import type { SyncMessage } from "./message.ts";
import { isVouchedFor, NO_DATA } from "./record.ts";
import { Term } from "./term.ts";

/** The interval between a candidate's inquiries, and the gap after which the answers are stale. */
const INQUIRE_MS = 20;
const OUTDATED_MS = 500;

export const NO_NEW_TERM =
  "with min-sync-replicas, a new primary needs more than half of the primaries of the other shards";

export const NO_COPY =
  "ERR This replica has no copy of its primary's data. If the primary waits for nodes that are gone for good, send it CLUSTER FORGET for each";

function isAnswering({ crashedMs, isWorking, outbound }: ClusterNode): boolean {
  return outbound !== null && isWorking && crashedMs === 0;
}

export type ShardSyncParts = {
  readonly view: View;
  readonly busSender: BusSender;
  readonly file: ConfigFile;
  readonly manual: ManualFailover;
  readonly host: SyncHost;
};

export class ShardSync {
  /** Null unless this node is a primary with a term. */
  term: Term | null = null;
  readonly #parts: ShardSyncParts;
  readonly #view: View;
  readonly #acceptor: Acceptor;
  /** The highest term known to be promised to another node. */
  #rival = 0;
  /** A term that has failed is followed by another at the next tick. */
  #mayBegin = true;
  #isForced = false;
  readonly #reports = new Map<string, DataReport>();
  #inquiredMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ShardSyncParts) {
    this.#parts = parts;
    this.#view = parts.view;
    this.#acceptor = new Acceptor(parts.view, parts.busSender, parts.file, parts.host);
  }

  get needed(): number {
    return this.#parts.host.needed;
  }

  /** No other node can be the primary of this shard now. */
  get isServing(): boolean {
    return this.#view.nowMs < (this.term?.leaseEndMs ?? 0);
  }

  /** A slot move waits to hear from this shard's primary, even if that has no slot yet. */
  get isGettingSlots(): boolean {
    const { myself, shardEntries } = this.#view;
    if ((this.#view.syncRecordOf(myself)?.gained.length ?? 0) > 0) return true;
    return [...shardEntries.values()].some(
      ({ record }) => record?.giving?.shard === myself.shardId,
    );
  }

  /**
   * This replica is not in the record and has no link, while its primary is alive with the data.
   */
  get wouldEmptyShard(): boolean {
    const { host, myself } = this.#view;
    const record = this.#view.syncRecordOf(myself);
    if (record === null || [record.primary, ...record.members].includes(myself.id)) return false;
    return myself.primary !== null && isAnswering(myself.primary) && !host.isReplicating();
  }

  get #isUnused(): boolean {
    return this.needed === 0 && this.#view.shardEntries.size === 0 && this.term === null;
  }

  tick(): void {
    if (this.#isUnused) return;
    this.#mayBegin = true;
    if (this.#view.myself.isReplica && !this.#parts.manual.isStanding) this.#isForced = false;
    this.#acceptor.prune();
    if (this.term?.isCurrent) this.term.tick();
    this.#parts.host.tidyMoves();
  }

  /** At the end of every step of the node, before the threads hear of new slots. */
  step(): void {
    if (this.#isUnused) return;
    const { host } = this.#parts;
    const { myself } = this.#view;
    if (this.term !== null && !this.#holds(this.term)) this.#end(this.term);
    if (this.term === null && this.#needsTerm) {
      const number = Math.max(this.#acceptor.entryOf(myself.shardId).promised, this.#rival) + 1;
      const parts = { ...this.#parts, acceptor: this.#acceptor, isForced: () => this.#isForced };
      this.term = new Term(parts, number);
    }
    this.#acceptor.tellPromise();
    this.term?.step();
    if (this.term?.record) this.#isForced = false;
    // A primary without slots shows no keys to clients.
    const isEmpty = myself.isPrimary && myself.slotCount === 0 && !this.term?.isRecorded;
    host.leaseUntil(isEmpty ? ENDLESS : this.#view.sleeps.endAt(this.term?.leaseEndMs ?? 0));
    this.term?.askForSet();
  }

  #holds(term: Term): boolean {
    const { isPrimary, shardId } = this.#view.myself;
    const isSame = term.shard === shardId && term.isOff === (this.needed === 0);
    return isPrimary && isSame && term.isCurrent;
  }

  #end(term: Term): void {
    this.term = null;
    this.#rival = term.rival;
    this.#mayBegin = term.rival < term.number;
    this.#parts.host.leaseUntil(NO_LEASE);
    this.#parts.host.begin(0, () => {});
    term.end();
  }

  get #needsTerm(): boolean {
    const { host, myself, recovery } = this.#view;
    const isSettled = recovery === "done" && this.#parts.file.unsavedClaims === 0;
    if (!this.#mayBegin || !myself.isPrimary || !isSettled) return false;
    const isWanted = this.needed > 0 && myself.replicas.length > 0;
    return (isWanted || this.#view.syncRecordOf(myself) !== null) && host.dataState() !== "loading";
  }

  heard(sender: ClusterNode, message: SyncMessage): void {
    const { entry } = message;
    const { manual } = this.#parts;
    const { host, myself } = this.#view;
    if (message.kind !== "record") this.#acceptor.learn(entry);
    switch (message.kind) {
      case "tell":
        return;
      case "record":
        this.#acceptor.recorded(sender, message);
        return;
      case "prepare":
        this.#acceptor.prepared(sender, entry, message.hasBegun);
        return;
      case "inquire":
        this.#acceptor.report(sender, entry.shard, false);
        return;
      case "recorded":
        this.term?.confirmed(sender, entry, message.sentMs);
        return;
      case "report":
        this.term?.reported(sender, entry, message.report);
        if (entry.shard === myself.shardId) this.#noteReport(sender, message.report);
        return;
      case "yield":
        if (sender !== myself.primary || manual.isStanding) return;
        host.log("notice", "This replica has writes that its primary lacks, and takes over");
        manual.begin(sender, true);
        return;
    }
  }

  #noteReport({ id }: ClusterNode, report: DataReport | null): void {
    if (report === null) this.#reports.delete(id);
    else this.#reports.set(id, report);
  }

  /**
   * On a replica whose shard has a record: whether it has every acknowledged write. Also sends the
   * inquiries that establish this.
   */
  mayStand(): boolean {
    const { myself, nowMs } = this.#view;
    const record = this.#view.syncRecordOf(myself)!;
    const holders = [record.primary, ...record.members];
    if (nowMs - this.#inquiredMs > OUTDATED_MS) this.#reports.clear();
    if (nowMs - this.#inquiredMs >= INQUIRE_MS) this.#inquire(holders);
    for (const id of this.#view.forgottenOf(record)) this.#reports.set(id, NO_DATA);
    const own = this.#reports.get(myself.id);
    if (own === undefined || !holders.includes(myself.id)) return false;
    return isVouchedFor(own, record, this.#reports);
  }

  #inquire(holders: readonly string[]): void {
    const { myself, nodes, nowMs } = this.#view;
    const acceptor = this.#acceptor;
    this.#inquiredMs = nowMs;
    acceptor.whenSaved(myself.shardId, (entry) => {
      for (const node of nodes.all) {
        // The voters may have a newer record.
        const isAsked = node.isVoter || holders.includes(node.id);
        if (node !== myself && isAsked) acceptor.send(node, { kind: "inquire", entry });
      }
      acceptor.inspect(entry, false, (report) => this.#noteReport(myself, report));
    });
  }

  /**
   * Whether a new primary of this shard would get a term if only these nodes answer. An election
   * needs less, because the old primary votes too.
   */
  couldBeginTerm(answers: (voter: ClusterNode) => boolean = isAnswering): boolean {
    const { myself, nodes } = this.#view;
    if (this.needed === 0 || this.#isForced) return true;
    const voters = nodes.all.filter(
      ({ isVoter, shardId }) => isVoter && shardId !== myself.shardId,
    );
    const count = voters.filter((voter) => voter.isZeroHop && answers(voter)).length;
    return voters.length === 0 || count > voters.length / 2;
  }

  /** Before a vote. */
  tellRecords(candidate: ClusterNode): void {
    this.#acceptor.tellAll(candidate);
  }

  /** CLUSTER FAILOVER FORCE or TAKEOVER: the next term waits for no witness. */
  force(mode: string): void {
    const { host, myself } = this.#view;
    if (this.needed === 0 && this.#view.syncRecordOf(myself) === null) return;
    this.#isForced = true;
    const what = `CLUSTER FAILOVER ${mode.toUpperCase()} voids the promise of min-sync-replicas`;
    host.log("warning", `${what}: acknowledged writes may be lost`);
  }
}
