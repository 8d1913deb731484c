/**
 * One term of a primary with `min-sync-replicas`. A primary needs a new one after an election and
 * after a restart, and serves nothing until it reaches "serving". PROTOCOLS.md compares
 * this with Vertical Paxos.
 *
 *   promising  This node saves its own promise of the term, so that it never uses the term twice.
 *   preparing  The voters promise the term and send the newest record. That record's nodes promise
 *              it too, which ends their acknowledgements of earlier terms, and report their data.
 *              If one has more than they can vouch for here, it is asked to take over.
 *   beginning  The journal marks the start of the term, and takes replicas.
 *   gathering  Enough replicas get the log up to that start, and the voters record them as the set.
 *   settling   Slot moves in the record are resumed.
 *   serving    The voters keep confirming the record, which is the lease for reads.
 *   over       From any phase: this node has lost its role, or another has a later term.
 *
 * The voters are the primaries of the other shards. A record needs half of them, a promise more
 * than half, so the next term finds every record that was in force.
 */
import { assert } from "../../base/assert.ts";
import { compareRanks } from "../../replication/rank.ts";
import type { DataReport, SyncSet } from "../../replication/sync/topics.ts";
import { NODE_NOFAILOVER } from "../bus/packet.ts";
import type { ClusterNode } from "../state/node.ts";
import type { View } from "../state/view.ts";
import type { Acceptor } from "./acceptor.ts";
import type { SyncHost } from "./host.ts";
import { isVouchedFor, NO_DATA, type ShardEntry, type ShardRecord } from "./record.ts";

/**
 * Fractions of the node timeout, which is the lease requested: the part that the primary uses, and
 * the heartbeat interval.
 */
const LEASE_SHARE = 0.9;
const HEARTBEAT_SHARE = 0.25;
/** How long a term may wait before the reason is logged. */
const SILENT_MS = 1000;

type Phase =
  "promising" | "preparing" | "beginning" | "gathering" | "settling" | "serving" | "over";

/** Any phase may also lead to "over". A term that `isOff` skips "beginning". */
const NEXT_PHASE: Readonly<Record<Phase, Phase>> = {
  promising: "preparing",
  preparing: "beginning",
  beginning: "gathering",
  gathering: "settling",
  settling: "serving",
  serving: "over",
  over: "over",
};

type Confirmation = { readonly version: number; readonly sentMs: number };
type Amendment = { readonly version: number; readonly done: (isRecorded: boolean) => void };

export type TermParts = {
  readonly view: View;
  readonly acceptor: Acceptor;
  readonly host: SyncHost;
  /** An operator has given up the writes that cannot be found. */
  isForced(): boolean;
};

export class Term {
  readonly number: number;
  readonly shard: string;
  /** This term only records that the directive is 0. */
  readonly isOff: boolean;
  /** Null until the term has a set. */
  record: ShardRecord | null = null;
  /** The greatest term that some node has promised to another. */
  rival = 0;
  #phase: Phase = "promising";
  readonly #parts: TermParts;
  readonly #view: View;
  readonly #promisers = new Set<string>();
  readonly #reports = new Map<string, DataReport>();
  readonly #confirmations = new Map<string, Confirmation>();
  #amendments: Amendment[] = [];
  #isSaved = false;
  #heartbeatMs = 0;
  /** The set that the journal uses, the number of sets so far, and the last question sent to it. */
  #set: SyncSet | null = null;
  #changes = 0;
  #asked = "";
  #isChangingSet = false;
  readonly #beganMs: number;
  #loggedWait = "";
  /** The record that the data was checked against. */
  #inherited: ShardRecord | null = null;

  constructor(parts: TermParts, number: number) {
    const { acceptor, host, view } = parts;
    this.#parts = parts;
    this.#view = view;
    this.number = number;
    this.shard = view.myself.shardId;
    this.isOff = host.needed === 0;
    this.#beganMs = view.nowMs;
    assert(view.myself.isPrimary, "a replica takes a term");
    assert(number > this.#entry.promised, "a term is used twice");
    acceptor.keep({ ...this.#entry, promised: number, leader: view.myself.id });
    this.tick();
  }

  get #entry(): ShardEntry {
    return this.#parts.acceptor.entryOf(this.shard);
  }

  get #voters(): ClusterNode[] {
    return this.#view.nodes.all.filter(({ isVoter, shardId }) => isVoter && shardId !== this.shard);
  }

  /** Nobody else has been promised this term or a later one, as far as this node knows. */
  get isCurrent(): boolean {
    const { leader, promised } = this.#entry;
    const isMine = promised === this.number && leader === this.#view.myself.id;
    return isMine && this.rival < this.number && this.#phase !== "over";
  }

  /** The record is in force, and may be amended. */
  get isRecorded(): boolean {
    return this.#phase === "settling" || this.#phase === "serving";
  }

  /** The IDs of silent nodes that this term, or the slot move that it has recorded, waits for. */
  get awaited(): string[] {
    if (this.#phase === "preparing")
      return this.#hasAllWrites ? [] : this.#holders.filter((id) => !this.#reports.has(id));
    const shard = this.#view.nodes.all.filter(
      ({ shardId }) => shardId === this.record?.giving?.shard,
    );
    if (shard.some(({ isPrimary, isWorking }) => isPrimary && isWorking)) return [];
    return shard.filter(({ isWorking }) => !isWorking).map(({ id }) => id);
  }

  /** 0 without a lease. */
  get leaseEndMs(): number {
    if (this.#phase !== "serving") return 0;
    const { settings, sleeps } = this.#view;
    return this.#byHalf(
      ({ sentMs }) => sleeps.backdate(sentMs) + settings.nodeTimeoutMs * LEASE_SHARE,
    );
  }

  /** The greatest value that half of the voters have reached. */
  #byHalf(valueOf: (confirmation: Confirmation) => number): number {
    const values = this.#voters.map(({ id }) => {
      const confirmation = this.#confirmations.get(id);
      return confirmation === undefined ? 0 : valueOf(confirmation);
    });
    return (
      values.sort((a, b) => b - a)[Math.ceil(values.length / 2) - 1] ?? Number.MAX_SAFE_INTEGER
    );
  }

  #advance(next: Phase): void {
    const phase = this.#phase;
    const expected = NEXT_PHASE[this.isOff && phase === "preparing" ? "beginning" : phase];
    assert(next === expected || next === "over", `a term goes from ${phase} to ${next}`);
    if (phase === "preparing" && next !== "over")
      assert(this.#isPromised && this.#hasAllWrites, "a term begins without promises or witnesses");
    this.#phase = next;
    if (this.isRecorded)
      assert(this.record?.term === this.number && this.#set !== null, "a term has no recorded set");
  }

  end(): void {
    this.#advance("over");
    for (const { done } of this.#amendments.splice(0)) done(false);
  }

  /** Repeats unanswered requests. */
  tick(): void {
    if (this.record !== null) this.#spreadRecord();
    else if (this.#phase === "preparing" || this.#phase === "gathering") this.#prepare();
    else if (this.#phase === "promising") {
      this.#parts.acceptor.whenSaved(this.shard, () => {
        if (this.#phase !== "promising") return;
        this.#advance("preparing");
        this.#prepare();
      });
    }
    if (this.#phase === "preparing") this.#yieldIfBehind();
    this.#logWait();
  }

  /** Advances the term as far as possible. */
  step(): void {
    if (this.#phase === "preparing" && this.#isPromised && this.#hasAllWrites) this.#begin();
    const version = this.#isSaved ? this.#byHalf((confirmed) => confirmed.version) : 0;
    while (this.#amendments.length > 0 && this.#amendments[0]!.version <= version) {
      this.#amendments.shift()!.done(true);
    }
    if (this.#phase === "settling" && this.#parts.host.settleMoves()) {
      this.#advance("serving");
      this.#view.host.log("notice", `This node serves in term ${this.number}`);
    }
  }

  /** Asks the journal for the next set. Publish the lease first: this wakes waiting commands. */
  askForSet(): void {
    const isOpen = this.#phase === "gathering" || this.#phase === "serving";
    if (!isOpen || this.isOff || this.#isChangingSet) return;
    const { host } = this.#parts;
    const working = this.#view.myself.replicas.filter(
      (one) => one.isWorking && one.crashedMs === 0,
    );
    // The only copy of a write should not be on a replica that cannot be elected.
    const electable = working.filter((one) => !one.is(NODE_NOFAILOVER));
    const eligible = (electable.length >= host.needed ? electable : working).map(({ id }) => id);
    const asked = `${this.#changes} ${eligible}`;
    if (asked === this.#asked) return;
    this.#asked = asked;
    const question = { term: this.number, current: this.#set, changes: this.#changes, eligible };
    host.nextSet(question, (set) => set !== null && this.#changeSet(set));
  }

  /** Calls back once the voters have recorded the change, or the term is over. */
  amend(changes: Partial<ShardRecord>, done: (isRecorded: boolean) => void = () => {}): void {
    if (!this.isCurrent) {
      done(false);
      return;
    }
    const { acceptor } = this.#parts;
    const empty = { needed: 0, members: [], gained: [], lost: [], giving: null };
    const base = this.record ?? this.#inherited ?? empty;
    const version = (this.record?.version ?? 0) + 1;
    const record = {
      ...base,
      ...changes,
      term: this.number,
      version,
      primary: this.#view.myself.id,
    };
    this.record = record;
    this.#amendments.push({ version, done });
    acceptor.keep({ ...this.#entry, record });
    this.#isSaved = false;
    this.#spreadRecord();
  }

  reported(sender: ClusterNode, entry: ShardEntry, report: DataReport | null): void {
    if (!this.#isPromisedIn(entry)) return;
    this.#promisers.add(sender.id);
    if (report !== null) this.#reports.set(sender.id, report);
  }

  confirmed(sender: ClusterNode, entry: ShardEntry, sentMs: number): void {
    const { nowMs } = this.#view;
    if (!this.#isPromisedIn(entry) || entry.record?.term !== this.number) return;
    if (sentMs === 0 || sentMs > nowMs) return;
    const before = this.#confirmations.get(sender.id);
    this.#confirmations.set(sender.id, {
      version: Math.max(entry.record.version, before?.version ?? 0),
      sentMs: Math.max(sentMs, before?.sentMs ?? 0),
    });
  }

  #isPromisedIn({ leader, promised, shard }: ShardEntry): boolean {
    if (shard !== this.shard) return false;
    const isMine = leader === this.#view.myself.id;
    if (!isMine || promised > this.number) this.rival = Math.max(this.rival, promised);
    return isMine && promised === this.number;
  }

  /** The nodes of the last record. */
  get #holders(): string[] {
    const { record } = this.#entry;
    return record === null ? [] : [record.primary, ...record.members];
  }

  #prepare(): void {
    const { acceptor } = this.#parts;
    const { myself, nodes } = this.#view;
    const entry = this.#entry;
    const hasBegun = this.#phase === "gathering";
    const holders = this.#holders;
    for (const node of nodes.all) {
      const isOwn = node.primary === myself;
      const isUnheard = !this.#promisers.has(node.id) && (isOwn || (node.isVoter && !hasBegun));
      // Replicas learn from the record that the directive is 0, and so keep their links.
      if (this.isOff && isOwn) continue;
      const isWanted = isUnheard || (!hasBegun && holders.includes(node.id));
      if (isWanted && node !== myself) acceptor.send(node, { kind: "prepare", entry, hasBegun });
    }
    if (hasBegun) return;
    for (const id of entry.record === null ? [] : this.#view.forgottenOf(entry.record))
      this.#reports.set(id, NO_DATA);
    acceptor.whenSaved(this.shard, (saved) =>
      acceptor.inspect(saved, false, (report) => this.reported(myself, saved, report)),
    );
  }

  get #isForced(): boolean {
    return this.isOff || this.#parts.isForced();
  }

  get #isPromised(): boolean {
    const voters = this.#voters;
    const count = voters.filter(({ id }) => this.#promisers.has(id)).length;
    if (this.#isForced) return count >= voters.length / 2;
    if (voters.length > 0) return count > voters.length / 2;
    // In a cluster of one shard, only the last primary is sure to have the last record.
    return this.#holders.length === 0 || this.#promisers.has(this.#holders[0]!);
  }

  get #hasAllWrites(): boolean {
    const { record } = this.#entry;
    const own = this.#reports.get(this.#view.myself.id);
    if (own === undefined) return false;
    if (record === null || this.#isForced) return true;
    const hasNoSlots = this.#view.myself.slotCount === 0 && record.gained.length === 0;
    return hasNoSlots || isVouchedFor(own, record, this.#reports);
  }

  #yieldIfBehind(): void {
    const { myself } = this.#view;
    const entry = this.#entry;
    const reports = this.#reports;
    const own = reports.get(myself.id);
    if (own === undefined || (this.#isPromised && this.#hasAllWrites)) return;
    const better = myself.replicas.find((replica) => {
      const report = reports.get(replica.id);
      if (report === undefined || entry.record === null || replica.is(NODE_NOFAILOVER))
        return false;
      return compareRanks(report, own) > 0 && isVouchedFor(report, entry.record, reports);
    });
    if (better !== undefined && this.#isPromised) {
      this.#parts.acceptor.send(better, { kind: "yield", entry });
    }
  }

  /** What this node waits for, and how an operator can end that; empty for nothing. */
  get #wait(): string {
    const ids = this.awaited.join(" ");
    const remedy = "Start them, or give up their data with: zerohop cluster fix --force";
    if (this.#phase === "gathering" && !this.isOff)
      return "enough replicas to catch up, and for a base of their logs and of its own";
    if (this.#phase !== "preparing")
      return ids && `the destination of a slot move: ${ids}. ${remedy}`;
    if (!this.#reports.has(this.#view.myself.id)) return "";
    if (!this.#isPromised) return "most primaries of the other shards";
    if (ids !== "") return `the nodes that may have acknowledged writes: ${ids}. ${remedy}`;
    return this.#hasAllWrites ? "" : "a replica that has more data to take over";
  }

  #logWait(): void {
    const { host, nowMs } = this.#view;
    const wait = nowMs - this.#beganMs < SILENT_MS ? "" : this.#wait;
    if (wait !== "" && wait !== this.#loggedWait)
      host.log("warning", `For min-sync-replicas, this node waits for ${wait}`);
    this.#loggedWait = wait;
  }

  #begin(): void {
    const { host } = this.#parts;
    const { record } = this.#entry;
    const own = this.#reports.get(this.#view.myself.id)!;
    if (this.#isForced && record !== null && !isVouchedFor(own, record, this.#reports)) {
      this.#view.host.log(
        "warning",
        "This node may lack writes that min-sync-replicas has confirmed",
      );
    }
    if (this.isOff) {
      this.#advance("gathering");
      this.amend({});
      return;
    }
    this.#advance("beginning");
    this.#inherited = record;
    host.begin(this.number, (hasBegun) => {
      if (this.#phase !== "beginning") return;
      this.#advance(hasBegun ? "gathering" : "over");
      this.#promisers.clear();
      if (hasBegun) this.#prepare();
    });
  }

  #changeSet(set: SyncSet): void {
    this.#isChangingSet = true;
    this.#changes++;
    this.amend(set, (isRecorded) => {
      if (!isRecorded) return;
      this.#view.host.log("notice", `The synchronous replicas are ${set.members.join(" ")}`);
      this.#set = set;
      this.#isChangingSet = false;
      if (this.#phase === "gathering") this.#advance("settling");
    });
  }

  /** Sends the record to every node, since any may become a voter. */
  #spreadRecord(): void {
    const { acceptor } = this.#parts;
    const { myself, nodes, nowMs, settings } = this.#view;
    const entry = this.#entry;
    const { record } = this;
    if (!this.#isSaved) {
      acceptor.whenSaved(this.shard, () => {
        if (this.record === record) this.#isSaved = true;
      });
    }
    const leaseMs = settings.nodeTimeoutMs;
    const isDue = !this.isOff && nowMs - this.#heartbeatMs >= leaseMs * HEARTBEAT_SHARE;
    if (isDue) this.#heartbeatMs = nowMs;
    for (const node of nodes.all) {
      const isBehind = this.#confirmations.get(node.id)?.version !== record!.version;
      if (node === myself || !node.isZeroHop || !(isDue || isBehind)) continue;
      acceptor.send(node, { kind: "record", entry, sentMs: Math.floor(nowMs), leaseMs });
    }
  }
}
