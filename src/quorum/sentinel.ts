/** Serves clients that treat this member as a Redis Sentinel. */

import { latin1Bytes } from "../base/bytes.ts";
import type { QuorumAnswer, SentinelTopic, Shown } from "../commands/quorum/host.ts";
import type { FailoverOrder } from "../commands/server/replication-host.ts";
import type { Config } from "../config/config.ts";
import { hostAndPort, type ListedMember, type Roster } from "../config/roster.ts";
import { NOTHING, type Rank, wireOffset } from "../replication/rank.ts";
import type { ClusterThreads } from "../server/threads/cluster-rpc.ts";
import { sentinelId } from "../topology/group-map.ts";
import type { ElectionGroup } from "./election-group.ts";
import { type GroupMessage, SENTINEL_CLIENT, SENTINEL_FAILOVER } from "./message.ts";

export type SentinelParts = {
  readonly config: Config;
  readonly roster: Roster;
  /** The group that elects the primary. */
  readonly group: ElectionGroup;
  readonly threads: Pick<ClusterThreads, "publish" | "deliver">;
  absence(id: string): string | null;
  /** Begins a hand-over. Returns why it cannot, or null. */
  failOver(order: FailoverOrder): string | null;
};

const DOWN = ",s_down,disconnected";
/** Writes wait for the replica to catch up, so they must not wait without a limit. */
const HAND_OVER: FailoverOrder = { to: null, timeoutMs: 10_000, isForced: false };
const NO_REPLICA = "NOGOODSLAVE No suitable replica to promote";

export class Sentinel {
  private readonly parts: SentinelParts;
  /** The last known primary, or the guess that a client was given. */
  private primary: ListedMember | null = null;
  /** Clients were told that this member is the primary, since it last followed another. */
  private hasClients = false;
  /** The instances reported to subscribers as down, each as a role and a member ID. */
  private readonly down: Set<string> = new Set();

  constructor(parts: SentinelParts) {
    this.parts = parts;
  }

  heard(message: GroupMessage): void {
    if (message.verb !== "HB") return;
    if (message.answers === SENTINEL_CLIENT) this.hasClients = true;
    if (message.answers === SENTINEL_FAILOVER) this.parts.failOver(HAND_OVER);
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

  /** As Sentinel does, since some clients ask for the primary only when they connect. */
  private closeClients(): void {
    if (this.hasClients) this.parts.threads.publish({ kind: "close-clients" });
  }

  /** Publishes a Sentinel event to this member's subscribers for each change in `describe`. */
  announce(): void {
    const { config, roster, group } = this.parts;
    const old = this.primary;
    const primary = roster.members.find(({ id }) => id === group.election.primary) ?? old;
    this.primary = primary;
    if (primary === null) return;
    const name = config.text("quorum-name");
    const address = `${primary.host} ${primary.port}`;
    const isSwitched = old !== null && primary !== old;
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
    else this.down.add(instance);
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
    // A guess is remembered, so that the client hears of the switch to the elected primary.
    const primary = (this.primary ??= self);
    if (about === "primary") return [this.describePrimary(primary)];
    if (about === "replicas")
      return members
        .filter((one) => one !== primary)
        .map((one) => this.describeReplica(one, primary));
    return members
      .filter((one) => one !== self)
      .map((one) => (about === "sentinels" ? one : { ...one, port: this.sentinelPortOf(one) }))
      .map((one) => this.instance(one, sentinelId(one.id), "sentinel", this.isUp(one)));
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
    const { config, roster, group } = this.parts;
    const { election } = group;
    const isUp = this.isPrimaryUp(primary);
    if (primary === roster.self) this.hasClients = true;
    else if (isUp) this.tell(primary, SENTINEL_CLIENT);
    const others = String(roster.members.length - 1);
    return {
      ...this.instance(primary, config.text("quorum-name"), "master", isUp),
      "role-reported": "master",
      "config-epoch": String(election.epoch),
      "num-slaves": others,
      "num-other-sentinels": others,
      quorum: String((roster.members.length >> 1) + 1),
    };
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
    return {
      ...this.instance(replica, hostAndPort(replica.host, replica.port), "slave", isUp),
      "role-reported": "slave",
      "master-link-status": isLinked ? "ok" : "err",
      "master-host": primary.host,
      "master-port": String(primary.port),
      "slave-repl-offset": String(Math.max(0, offset)),
    };
  }

  private isUp(member: ListedMember): boolean {
    return member === this.parts.roster.self || this.parts.absence(member.id) === null;
  }

  private instance(member: ListedMember, name: string, role: string, isUp: boolean): Shown {
    return {
      name,
      ip: member.host,
      port: String(member.port),
      runid: sentinelId(member.id),
      flags: isUp ? role : role + DOWN,
      "down-after-milliseconds": String(this.parts.group.parts.settings.downAfterMs),
    };
  }
}
