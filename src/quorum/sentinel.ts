/**
 * Serves clients that treat this member as a Redis Sentinel, for one name. For a scope's name, the
 * primary is the scope's owner.
 */

import { latin1Bytes } from "../base/bytes.ts";
import type { QuorumAnswer, SentinelTopic, Shown } from "../commands/core/hosts/quorum.ts";
import type { FailoverOrder } from "../commands/core/hosts/replication.ts";
import { primaryOptions } from "../commands/quorum/sentinel-admin.ts";
import type { Config } from "../config/config.ts";
import { hostAndPort, type ListedMember, type Roster } from "../config/roster.ts";
import { NOTHING, type Rank, wireOffset } from "../replication/rank.ts";
import type { ClusterThreads } from "../server/threads/control/cluster-rpc.ts";
import { sentinelId } from "../topology/group-map.ts";
import type { ElectionGroup } from "./election-group.ts";
import { type GroupMessage, SENTINEL_CLIENT, SENTINEL_FAILOVER } from "./message.ts";
import type { ScopeClients } from "./scope-clients.ts";
import { type Instance, instanceFields } from "./sentinel-fields.ts";

export type SentinelParts = {
  readonly config: Config;
  readonly roster: Roster;
  readonly name: string;
  /** The group that elects the primary. */
  readonly group: ElectionGroup;
  /** Null unless the group is a scope, and `scope-sentinel-names` is on. */
  readonly scopeClients: ScopeClients | null;
  readonly threads: Pick<ClusterThreads, "publish" | "deliver">;
  absence(id: string): string | null;
  /** Begins a hand-over. Returns why it cannot, or null. */
  failOver(order: FailoverOrder): string | null;
};

/** Writes wait for the replica to catch up, so they must not wait without a limit. */
const HAND_OVER: FailoverOrder = { to: null, timeoutMs: 10_000, isForced: false };
const DEFAULT_PRIORITY = 100;
const NO_REPLICA = "NOGOODSLAVE No suitable replica to promote";

export class Sentinel {
  private readonly parts: SentinelParts;
  /** The last known primary, or the guess that a client was given. */
  private primary: ListedMember | null = null;
  private isGuess = true;
  /** When `primary` last changed. */
  private switchedMs: number;
  /** Since it last followed another, this member was the primary, or clients were told so. */
  private hasClients = false;
  /** The instances reported to subscribers as down, each as a role and an ID, and since when. */
  private readonly down: Map<string, number> = new Map();

  constructor(parts: SentinelParts) {
    this.parts = parts;
    this.switchedMs = this.nowMs();
  }

  heard(message: GroupMessage): void {
    if (message.verb !== "HB") return;
    if (message.answers === SENTINEL_CLIENT) this.expectClient();
    if (message.answers === SENTINEL_FAILOVER) this.parts.failOver(HAND_OVER);
  }

  private expectClient(): void {
    if (this.parts.scopeClients === null) this.hasClients = true;
    else this.parts.scopeClients.expect();
  }

  /** Like a Sentinel, it answers at once, and reports the outcome by events. */
  failOver(): QuorumAnswer {
    const { failOver, group, roster } = this.parts;
    const { primary } = this;
    if (group.isMoving) return { error: "INPROG Failover already in progress" };
    if (primary === null || !this.isPrimaryUp(primary)) return { error: NO_REPLICA };
    if (primary === roster.self || group.parts.listed.writer !== "")
      return failOver(HAND_OVER) === null ? null : { error: NO_REPLICA };
    const isHeir = (member: ListedMember): boolean =>
      member === roster.self
        ? group.isEligible()
        : group.election.peers.get(member.id)?.isEligible === true;
    if (!roster.members.some((one) => one !== primary && this.isUp(one) && isHeir(one)))
      return { error: NO_REPLICA };
    this.tell(primary, SENTINEL_FAILOVER);
    return null;
  }

  /** After a FAILOVER, the writes that have waited would be refused here. */
  resumesWrites(): void {
    if (this.parts.group.election.phase !== "leader") this.closeClients();
  }

  /** From now on INFO and ROLE turn away a client that looks for the primary. */
  demoted(): void {
    this.closeClients();
    this.hasClients = false;
  }

  /** As Sentinel does, since proxies and some clients pick the primary only when they connect. */
  private closeClients(): void {
    if (this.hasClients) this.parts.threads.publish({ kind: "close-clients" });
  }

  /** Publishes a Sentinel event to this member's subscribers for each change in `describe`. */
  announce(): void {
    const { name, roster, group } = this.parts;
    // The clients of a default scope are redirected, like those of any scope.
    if (group.isHeld && group.parts.listed.writer === "") this.hasClients = true;
    const old = this.primary;
    const elected = roster.members.find(({ id }) => id === group.election.primary);
    // Another lineage has had a primary since this member was one.
    const isOusted = old === roster.self && group.lineage.staysOut;
    const primary = elected ?? (isOusted ? this.guess() : old);
    this.isGuess = elected === undefined && (this.isGuess || isOusted);
    this.primary = primary;
    if (primary === null) return;
    const address = `${primary.host} ${primary.port}`;
    const isSwitched = old !== null && primary !== old && !this.isGuess;
    if (isSwitched) this.switchedMs = this.nowMs();
    if (isSwitched) this.publish("+switch-master", `${name} ${old.host} ${old.port} ${address}`);
    this.report(`master ${primary.id}`, `master ${name} ${address}`, this.isPrimaryUp(primary));
    for (const member of roster.members) {
      const { host, id, port } = member;
      const sentinel = `sentinel ${sentinelId(id)} ${host} ${this.sentinelPortOf(member)}`;
      this.report(`sentinel ${id}`, `${sentinel} @ ${name} ${address}`, this.isUp(member));
      this.down.delete(`${member === primary ? "slave" : "master"} ${id}`);
      if (member === primary) continue;
      const replica = `slave ${hostAndPort(host, port)} ${host} ${port} @ ${name} ${address}`;
      if (isSwitched) this.publish("+slave", replica);
      this.report(`slave ${id}`, replica, this.isReplicaUp(member));
    }
  }

  private report(instance: string, text: string, isUp: boolean): void {
    if (isUp !== this.down.has(instance)) return;
    if (isUp) this.down.delete(instance);
    else this.down.set(instance, this.nowMs());
    this.publish(isUp ? "-sdown" : "+sdown", text);
  }

  private publish(channel: string, message: string): void {
    this.parts.threads.deliver({
      channel: latin1Bytes(channel),
      message: latin1Bytes(message),
      isSharded: false,
    });
  }

  describe(about: SentinelTopic): Shown[] {
    const { members, self } = this.parts.roster;
    if (about === "address" && this.isGuess) return [];
    // A guess is remembered, so that the client hears of the switch to the elected primary.
    const primary = (this.primary ??= this.guess());
    if (about === "address" || about === "primary") return [this.describePrimary(primary)];
    if (about === "replicas")
      return members
        .filter((one) => one !== primary)
        .map((one) => this.describeReplica(one, primary));
    return members
      .filter((one) => one !== self)
      .map((one) => (about === "sentinels" ? one : { ...one, port: this.sentinelPortOf(one) }))
      .map((one) => this.describeSentinel(one));
  }

  /** The member that is listed as a primary that is down, while none is known. */
  private guess(): ListedMember {
    const { members, self } = this.parts.roster;
    return members.find((one) => one !== self) ?? self;
  }

  /** On every member, `sentinel-port` is at the same distance from the port for clients. */
  private sentinelPortOf({ port }: ListedMember): number {
    const { config, roster } = this.parts;
    const own = config.number("sentinel-port");
    return own === 0 ? port : port + own - roster.self.port;
  }

  private isPrimaryUp(primary: ListedMember): boolean {
    const { group, roster } = this.parts;
    if (primary === roster.self) return group.isHeld;
    const { election } = group;
    return election.hasPrimary && election.primary === primary.id && this.isUp(primary);
  }

  /** A replica without the primary's data counts as down, so that no client reads from it. */
  private isReplicaUp(replica: ListedMember): boolean {
    return this.isUp(replica) && (this.rankOf(replica)?.generation ?? 0) > 0;
  }

  private rankOf(member: ListedMember): Rank | undefined {
    const { roster, group } = this.parts;
    return member === roster.self ? group.rank() : group.election.peers.get(member.id)?.rank;
  }

  private describePrimary(primary: ListedMember): Shown {
    const { config, name, roster, group, scopeClients } = this.parts;
    const { election } = group;
    const isUp = this.isPrimaryUp(primary);
    if (primary === roster.self) this.expectClient();
    // A scope's last owner may be back with another scope, and would then admit the client.
    else if (isUp || (scopeClients !== null && !this.isGuess)) this.tell(primary, SENTINEL_CLIENT);
    const others = roster.members.length - 1;
    return instanceFields(this.instance(primary, name, "master", isUp), {
      "config-epoch": election.epoch,
      "num-slaves": others,
      "num-other-sentinels": others,
      ...primaryOptions(config, roster),
    });
  }

  /** A member's vote is known only to its candidate. */
  private describeSentinel(member: ListedMember): Shown {
    const instance = this.instance(member, sentinelId(member.id), "sentinel", this.isUp(member));
    return instanceFields(instance, { "voted-leader": "?", "voted-leader-epoch": 0 });
  }

  private tell(primary: ListedMember, answers: number): void {
    const { group } = this.parts;
    const about = { rank: group.rank(), isEligible: group.isEligible() };
    group.send(primary.id, {
      verb: "HB",
      epoch: group.election.epoch,
      answers,
      ...about,
    });
  }

  private describeReplica(replica: ListedMember, primary: ListedMember): Shown {
    const rank = this.rankOf(replica) ?? NOTHING;
    const offset = wireOffset(rank);
    const isUp = this.isReplicaUp(replica);
    const isLinked = isUp && rank.generation === this.rankOf(primary)?.generation;
    const instance = this.instance(replica, hostAndPort(replica.host, replica.port), "slave", isUp);
    return instanceFields(instance, {
      "master-link-down-time": isLinked ? 0 : (instance.downMs ?? instance.roleMs),
      "master-link-status": isLinked ? "ok" : "err",
      "master-host": primary.host,
      "master-port": primary.port,
      "slave-priority": this.priorityOf(replica),
      "slave-repl-offset": Math.max(0, offset),
      "replica-announced": 1,
    });
  }

  /** Of another member's `replica-priority`, only whether it may lead is known. */
  private priorityOf(member: ListedMember): number {
    const { config, group, roster } = this.parts;
    if (member === roster.self) return config.number("replica-priority");
    return group.election.peers.get(member.id)?.isEligible === false ? 0 : DEFAULT_PRIORITY;
  }

  private isUp(member: ListedMember): boolean {
    return member === this.parts.roster.self || this.parts.absence(member.id) === null;
  }

  private instance(
    member: ListedMember,
    name: string,
    role: Instance["role"],
    isUp: boolean,
  ): Instance {
    const { group, roster } = this.parts;
    const { host, id, port } = member;
    const nowMs = this.nowMs();
    const heardMs = member === roster.self ? nowMs : group.election.peers.get(id)?.heardMs;
    return {
      ...{ name, host, port, role, runId: sentinelId(id) },
      downMs: isUp ? null : nowMs - (this.down.get(`${role} ${id}`) ?? nowMs),
      silenceMs: nowMs - (heardMs ?? this.switchedMs),
      roleMs: nowMs - this.switchedMs,
      downAfterMs: group.parts.settings.downAfterMs,
    };
  }

  private nowMs(): number {
    return this.parts.group.clock.monotonicMs();
  }
}
