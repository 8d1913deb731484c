/**
 * This process as a quorum member, on the main thread: connects the groups to the configuration,
 * the files, the other members and the threads.
 */

import type { QuorumAnswer, QuorumOrder, Shown } from "../commands/core/hosts/quorum.ts";
import type { Leave } from "../commands/core/hosts/server.ts";
import { sentinelNames } from "../commands/quorum/sentinel-names.ts";
import { mayKeepData } from "../commands/server/shutdown.ts";
import type { Config } from "../config/config.ts";
import { hostAndPort, type ListedMember, type Roster, rosterOf } from "../config/roster.ts";
import type { Clock, Link, LinkHandler, RandomSource, Timers } from "../env/env.ts";
import type { Disk } from "../env/files/disk.ts";
import type { Network } from "../env/network.ts";
import {
  type DataOrder,
  GROUP_DATA,
  GROUP_LOOKS,
  type Report,
} from "../replication/groups/group-data.ts";
import { NOTHING, wireOffset } from "../replication/rank.ts";
import { WritePauses } from "../replication/write-pauses.ts";
import type { ClusterThreads } from "../server/threads/control/cluster-rpc.ts";
import { CommitLease } from "../topology/commit-lease.ts";
import type { ElectionEvent } from "../topology/election-event.ts";
import { type ElectionStatus, type GroupRow, PRIMARY_GROUP } from "../topology/group-map.ts";
import { LEASE_DOUBLES } from "../topology/lease.ts";
import type { Service } from "../topology/service.ts";
import { Assignment, contradiction, type SavedMove } from "./assignment.ts";
import type { ElectionSettings } from "./election.ts";
import { ElectionGroup } from "./election-group.ts";
import { GroupFile } from "./group-file.ts";
import type { SavedGroup } from "./group-parts.ts";
import { handOver } from "./hand-over.ts";
import { LoadProbe } from "./load-probe.ts";
import { Mesh } from "./mesh.ts";
import type { GroupMessage } from "./message.ts";
import { PersistentMembers } from "./persistent-members.ts";
import { admitsToQuorum } from "./protected-port.ts";
import { Relief } from "./relief.ts";
import { ScopeClients } from "./scope-clients.ts";
import { Sentinel } from "./sentinel.ts";
import { electionSettingsOf, sharedSettingsOf } from "./settings.ts";
import { SiblingOwners } from "./sibling-owners.ts";
import { Transfers } from "./transfers.ts";

export type QuorumFiles = {
  readonly votes: GroupFile<SavedGroup>;
  readonly moves: GroupFile<SavedMove>;
};

export type QuorumParts = {
  readonly config: Config;
  readonly threads: Pick<
    ClusterThreads,
    "publish" | "ask" | "deliver" | "commitLease" | "killLateReads"
  >;
  readonly files: QuorumFiles;
  readonly isEmbedded: boolean;
  readonly service: Service;
  readonly network: Network;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly random: RandomSource;
  newId(): string;
  elected?(event: ElectionEvent): void;
  log(level: string, text: string): void;
};

type Look = { readonly group: number; done(report: Report): void };

/** How long a shutdown that is out of time still waits for `elect.meta`. */
const FLOOR_SAVE_MS = 1000;

const ROLES = {
  leader: "primary",
  follower: "replica",
  preCandidate: "candidate",
  candidate: "candidate",
} as const;

/** The member's saved state from `dir`, or the reason why it must not start. */
export function readQuorumFiles(config: Config, disk: Disk): QuorumFiles | string {
  const pathOf = (name: string): string => config.host.resolvePath(config.dir, name);
  const votes = new GroupFile<SavedGroup>(disk, () => pathOf("elect.meta"));
  const moves = new GroupFile<SavedMove>(disk, () => pathOf("scopes.meta"));
  let problem = votes.load() ?? moves.load();
  for (const group of rosterOf(config)!.groups) problem ??= contradiction(group, moves);
  return problem ?? { votes, moves };
}

function isSame(row: GroupRow, other: GroupRow | undefined): boolean {
  let name: keyof GroupRow;
  for (name in row) if (row[name] !== other?.[name]) return false;
  return true;
}

function warningsOf({ members, groups }: Roster, secret: string, syncReplicas: number): string[] {
  const warnings: string[] = [];
  if (syncReplicas === members.length - 1 && syncReplicas > 0) {
    warnings.push(`with min-sync-replicas ${syncReplicas}, writes stop when any member is down`);
  }
  if (members.length === 2) warnings.push("with two members, writes stop when either is down");
  if (secret === "" && members.some(({ host }) => !/^(127\.[\d.]+|::1|localhost)$/.test(host))) {
    warnings.push("without quorum-secret, anybody who reaches quorum-port can vote");
  }
  for (const { fallback, prefix, writer } of groups) {
    if (writer === "" || fallback !== "") continue;
    warnings.push(`scope '${prefix}' has no fallback: its writes stop while ${writer} is down`);
  }
  return warnings;
}

export class QuorumMember {
  readonly groups: readonly ElectionGroup[];
  readonly transfers: Transfers;
  private readonly parts: QuorumParts;
  private readonly roster: Roster;
  private readonly settings: ElectionSettings;
  private readonly mesh: Mesh;
  private readonly probes: Map<string, LoadProbe> = new Map();
  /** By group, for those that have a name. */
  private readonly sentinels: readonly Sentinel[];
  private readonly scopeClients: readonly (ScopeClients | null)[];
  private readonly siblings: SiblingOwners = new SiblingOwners();
  private readonly persistent: PersistentMembers;
  private readonly relief: Relief;
  private readonly pauses: WritePauses;
  private readonly leases: Float64Array;
  private readonly commitLease: CommitLease;
  private readonly stopTicks: () => void;
  /** The state last sent to the threads, for each group. */
  private shown: readonly GroupRow[] = [];
  private shownElection = "";
  /** During a batch, the groups that look at their data; else null. */
  private looks: Look[] | null = null;
  private isStopped = false;
  private hasRefused = false;

  constructor(parts: QuorumParts) {
    const { config, log, threads, timers } = parts;
    const roster = rosterOf(config)!;
    const secret = config.text("quorum-secret");
    this.parts = parts;
    this.roster = roster;
    this.settings = electionSettingsOf(config, roster);
    const doubles = roster.groups.length * (LEASE_DOUBLES + roster.members.length);
    this.leases = new Float64Array(new SharedArrayBuffer(doubles * 8));
    this.commitLease = new CommitLease(threads.commitLease, parts.clock);
    this.pauses = new WritePauses(threads);
    this.persistent = new PersistentMembers({
      others: this.settings.others,
      isPersistent: () => mayKeepData(config),
      send: (to, message) => this.mesh.send(to, PRIMARY_GROUP, message),
    });
    this.mesh = new Mesh({
      ...parts,
      roster,
      secret,
      sharedSettings: sharedSettingsOf(roster, this.settings),
      silenceMs: this.settings.downAfterMs,
      linked: (id) => {
        this.siblings.linked(id);
        for (const { lineage } of this.groups) lineage.linked(id);
        this.persistent.tell(id);
      },
      heard: (from, group, message) => this.heard(from, group, message),
      batch: (run) => this.batch(run),
    });
    this.openProbes();
    this.groups = roster.groups.map((_, group) => this.openGroup(group));
    const absence = (id: string): string | null => this.absence(id);
    this.scopeClients = this.groups.map((group) => this.openScopeClients(group));
    this.sentinels = sentinelNames(config, roster).map(
      (name, group) =>
        new Sentinel({
          ...parts,
          ...{ name, roster, absence },
          group: this.groups[group]!,
          scopeClients: this.scopeClients[group]!,
          failOver: (order) => this.transfers.failOver(order),
        }),
    );
    this.transfers = new Transfers({
      ...parts,
      roster,
      groups: this.groups,
      absence,
      showFailover: (failover) => {
        if (failover === "no-failover") this.sentinel.resumesWrites();
        threads.publish({ kind: "replication", changes: { failover } });
      },
    });
    this.relief = new Relief(this.groups, this.transfers, absence);
    for (const warning of warningsOf(roster, secret, config.number("min-sync-replicas")))
      log("warning", `Quorum: ${warning}`);
    this.stopTicks = timers.every(this.settings.heartbeatMs, () => this.tick());
    this.tick();
  }

  /**
   * Runs work for many groups at little more than the cost of one: with one write to each member,
   * one look at the data, and one report of the election.
   */
  private batch(run: () => void): void {
    if (this.looks !== null) {
      run();
      return;
    }
    const looks: Look[] = [];
    this.looks = looks;
    this.mesh.gather(run);
    this.looks = null;
    this.show(PRIMARY_GROUP);
    if (looks.length === 0) return;
    const groups = looks.map(({ group }) => group);
    this.parts.threads.ask(GROUP_LOOKS, groups, (reports) =>
      this.batch(() => {
        for (const [index, { done }] of looks.entries()) done(reports[index]!);
      }),
    );
  }

  private order(group: number, order: DataOrder, done: (report: Report) => void): void {
    if (this.isStopped) return;
    const isDemotion = group === PRIMARY_GROUP && order.kind === "follow";
    // A hung thread may never let the order finish, and the other threads' clients must move.
    if (isDemotion && this.parts.service.isHung) this.sentinel.demoted();
    const answered = (report: Report): void => {
      if (this.isStopped) return;
      if (isDemotion) this.sentinel.demoted();
      this.siblings.own = report.owners;
      done(report);
    };
    if (order.kind === "look" && this.looks !== null) this.looks.push({ group, done: answered });
    else this.parts.threads.ask(GROUP_DATA, { group, order }, answered);
  }

  private heard(from: string, group: number, message: GroupMessage): void {
    this.probes.get(from)?.reset();
    const { lineage } = this.groups[group]!;
    if (message.verb === "LINEAGE") lineage.heard(from, message);
    else if (message.verb === "OUTSIDE") lineage.heardOutside(from);
    else if (message.verb === "OWNERS") this.siblings.heard(from, message.announced);
    else if (message.verb === "FILES") this.persistent.heard(from, message.isPersistent);
    else if (!lineage.ignores(from)) {
      this.groups[group]!.heard(from, message);
      this.sentinels[group]?.heard(message);
    }
    this.show(group);
  }

  private get sentinel(): Sentinel {
    return this.sentinels[PRIMARY_GROUP]!;
  }

  /** Another member has connected to the quorum port. */
  accept(link: Link): LinkHandler | null {
    const { config, log } = this.parts;
    if (admitsToQuorum(config, this.roster, link.remote)) return this.mesh.accept(link);
    if (!this.hasRefused)
      log("warning", `Quorum: protected mode refuses ${link.remote}; members need quorum-secret`);
    this.hasRefused = true;
    return null;
  }

  ask(order: QuorumOrder, done: (answer: QuorumAnswer) => void): void {
    const { roster, transfers } = this;
    if (order.kind === "move") transfers.move(order, done);
    else if (order.kind === "forget") transfers.forget(order.prefix, done);
    else if (order.kind === "abort") done(transfers.abort(order.prefix));
    else if (order.kind === "moves") done({ maps: transfers.list() });
    else if (order.kind === "sentinel") {
      const asked = order.group === null ? this.sentinels : [this.sentinels[order.group]!];
      done({ maps: asked.flatMap((one) => one.describe(order.about)) });
    } else if (order.kind === "sentinel-failover") done(this.sentinel.failOver());
    else if (order.kind === "members")
      done({ maps: roster.members.map((one) => this.describe(one)) });
    else {
      const error = transfers.failOver(order.order);
      done(error === null ? null : { error });
    }
  }

  lacksCopy(): string | null {
    return this.groups.map((group) => group.lacksCopy()).find((lack) => lack !== null) ?? null;
  }

  /** It is the primary, or owns a scope. */
  get isPrimary(): boolean {
    return this.groups.some(({ isHeld }) => isHeld);
  }

  handOver(limitMs: number, done: (failure: string | null) => void): void {
    const { parts, roster, groups, transfers } = this;
    handOver(
      transfers,
      { ...parts, roster, groups, absence: (id) => this.absence(id) },
      limitMs,
      done,
    );
  }

  /** Calls back once this member may exit without putting a write at risk, or at the limit. */
  leave(how: Leave, done: () => void): void {
    this.depart(how, true, done);
  }

  stay(): void {
    for (const group of this.groups) {
      group.isHandingOver = false;
      group.departure.cancel();
      group.advanceDepartures();
    }
  }

  /** A member that is stopped while it loads gets here without `leave`. */
  end(keepsData: boolean, then: () => void): void {
    const limitMs = this.parts.config.number("shutdown-timeout") * 1000;
    this.depart({ limitMs, keepsData }, false, then);
  }

  private depart({ keepsData, limitMs }: Leave, takesWrites: boolean, done: () => void): void {
    const { groups } = this;
    const why = limitMs === 0 ? "this shutdown does not wait" : "shutdown-timeout has passed";
    let left = groups.length;
    const end = (): void => {
      left = 0;
      cancel();
      done();
    };
    const cancel = this.parts.timers.after(limitMs, () => {
      for (const { departure } of groups) departure.giveUp(why);
      // The floor is not saved yet, and the disk may hang.
      if (left > 0) this.parts.timers.after(FLOOR_SAVE_MS, () => left > 0 && end());
    });
    for (const group of groups) {
      group.departure.begin(takesWrites, keepsData, () => --left === 0 && end());
      group.advanceDepartures();
    }
  }

  get isLeader(): boolean {
    return this.groups.some(({ election }) => election.phase === "leader");
  }

  get hasSuccessor(): boolean {
    return this.groups.some((group) => this.relief.successorsOf(group).length > 0);
  }

  stepAside(done: (failure: string | null) => void): void {
    this.relief.begin(done);
  }

  /** Leaves the quorum: no more writes here, and the others see this member fall silent. */
  stop(): void {
    this.isStopped = true;
    this.stopTicks();
    this.mesh.stop();
    for (const probe of this.probes.values()) probe.reset();
    this.leases.fill(0);
    for (const { transfer } of this.groups)
      if (transfer?.isRunning) transfer.abort("this member is stopping");
  }

  private openProbes(): void {
    const { clock, config, network } = this.parts;
    const { downAfterMs, syncReplicas } = this.settings;
    const { members, self } = this.roster;
    // No embedded store can be a member with either of these.
    if (syncReplicas || config.flag("tls-quorum")) return;
    const limitMs = (): number => config.number("repl-timeout") * 1000;
    for (const member of members.filter((one) => one !== self))
      this.probes.set(member.id, new LoadProbe(member, { clock, downAfterMs, limitMs, network }));
  }

  private openScopeClients(group: ElectionGroup): ScopeClients | null {
    const { clock, config, threads } = this.parts;
    if (group.parts.listed.writer === "" || !config.flag("scope-sentinel-names")) return null;
    return new ScopeClients({
      self: this.settings.id,
      nowMs: () => clock.monotonicMs(),
      isPrimary: () => this.isLeader,
      pauseWrites: () => this.pauses.add(clock.monotonicMs() + config.number("scope-quiesce-ms")),
      closeClients: () => threads.publish({ kind: "close-clients" }),
    });
  }

  private openGroup(group: number): ElectionGroup {
    const { clock, config, files, log, random, threads } = this.parts;
    const listed = this.roster.groups[group]!;
    const name = listed.writer === "" ? "Quorum" : `Scope '${listed.prefix}'`;
    const { members, groups } = this.roster;
    return new ElectionGroup({
      listed,
      roster: this.roster,
      settings: this.settings,
      assignment: new Assignment(
        listed,
        files.moves,
        members.map(({ id }) => id),
      ),
      primaryGeneration: () => this.groups[PRIMARY_GROUP]!.rank().generation,
      votes: files.votes,
      lease: this.leases.subarray(group * LEASE_DOUBLES, (group + 1) * LEASE_DOUBLES),
      promises: this.leases.subarray(groups.length * LEASE_DOUBLES + group * members.length),
      commitLease: this.commitLease,
      service: this.parts.service,
      clock,
      random,
      timers: this.parts.timers,
      mayBePrimary: () => config.number("replica-priority") > 0,
      takesShortPromises: () =>
        config.flag("failover-on-crash") && !this.parts.isEmbedded && !this.settings.syncReplicas,
      isPersistent: () => mayKeepData(config),
      persistentMembers: this.persistent,
      silentlyLoading: () => [...this.probes].filter(([, one]) => one.isLoading).map(([id]) => id),
      delayLimitMs: () => config.number("repl-timeout") * 1000,
      killLateReads: () => threads.killLateReads(),
      newId: () => this.parts.newId(),
      links: this.mesh,
      send: (to, message) => this.mesh.send(to, group, message),
      order: (order, done) => this.order(group, order, done),
      pauseWrites: this.parts.isEmbedded
        ? null
        : (limitMs) => this.pauses.add(clock.monotonicMs() + limitMs),
      show: () => this.show(group),
      elected: (event) => this.parts.elected?.(event),
      log: (text) => log("notice", `${name}: ${text}`),
      warn: (text) => log("warning", `${name}: ${text}`),
    });
  }

  private tick(): void {
    this.batch(() => this.tickAll());
  }

  private tickAll(): void {
    this.parts.files.votes.tick();
    this.parts.files.moves.tick();
    this.mesh.tick();
    this.persistent.tick();
    for (const [id, probe] of this.probes) if (!this.mesh.isLinked(id)) probe.tick();
    for (const [index, group] of this.groups.entries()) {
      group.tick();
      this.show(index);
    }
    this.transfers.tick();
    this.siblings.spread(this.groups[PRIMARY_GROUP]!);
    this.announce();
    this.commitLease.tick();
  }

  /** If this group or, outside a batch, the election has changed, publishes all to the threads. */
  private show(group: number): void {
    const { leases, groups } = this;
    const isSameRow = isSame(groups[group]!.row, this.shown[group]);
    if (this.isStopped || (isSameRow && this.looks !== null)) return;
    const election = this.electionStatus();
    const electionText = JSON.stringify(election);
    if (isSameRow && electionText === this.shownElection) return;
    const rows = groups.map(({ row }) => row);
    this.shownElection = electionText;
    this.shown = rows;
    for (const [index, row] of rows.entries()) this.scopeClients[index]?.hold(row);
    this.parts.threads.publish({ kind: "groups", view: { rows, election, leases } });
    this.announce();
  }

  /** Tells Sentinel clients of the state that the threads have been shown. */
  private announce(): void {
    for (const [index, one] of this.scopeClients.entries()) one?.release(this.groups[index]!.row);
    for (const sentinel of this.sentinels) sentinel.announce();
  }

  private electionStatus(): ElectionStatus {
    const { election, lineage } = this.groups[PRIMARY_GROUP]!;
    const reports = this.groups.map(({ electionReport }) => electionReport);
    const [problem] = this.mesh.problems.values();
    const diskError = this.groups
      .map((group) => group.election.diskError)
      .find((one) => one !== null);
    return {
      role: ROLES[election.phase],
      votedFor: election.votedFor,
      alive: election.countAlive(),
      lastElectionMs: Math.ceil(election.lastElectionMs),
      wait: reports.find(({ waitText }) => waitText !== "")?.waitText ?? "",
      lagging: [...new Set(reports.flatMap(({ lagging }) => lagging))].sort(),
      lineage: lineage.nameAmong(this.roster.members),
      addresses: [...this.mesh.addresses],
      siblings: this.siblings.list(this.groups[PRIMARY_GROUP]!),
      lastReason:
        diskError === undefined ? (problem ?? election.lastReason) : `elect.meta: ${diskError}`,
    };
  }

  private absence(id: string): string | null {
    return this.mesh.isLinked(id) ? null : (this.mesh.problems.get(id) ?? `no link to ${id}`);
  }

  private describe({ host, id, port, quorumPort }: ListedMember): Shown {
    const group = this.groups[PRIMARY_GROUP]!;
    const { epoch, peers, primary } = group.election;
    const nowMs = this.parts.clock.monotonicMs();
    const peer =
      id === this.settings.id ? { heardMs: nowMs, epoch, rank: group.rank() } : peers.get(id);
    const silenceMs = peer === undefined ? -1 : Math.floor(nowMs - peer.heardMs);
    return {
      id,
      address: hostAndPort(host, port),
      "quorum-address": hostAndPort(host, quorumPort),
      role: id === primary ? "primary" : "replica",
      state: peer === undefined ? "unknown" : silenceMs < this.settings.downAfterMs ? "up" : "down",
      "last-seen-ms": silenceMs,
      epoch: peer?.epoch ?? 0,
      offset: Math.max(0, wireOffset(peer?.rank ?? NOTHING)),
    };
  }
}
