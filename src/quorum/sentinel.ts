/** What a member does for clients that take it for a Redis Sentinel. */
import { latin1Bytes } from "../base/bytes.ts";
import type { Shown } from "../commands/quorum/host.ts";
import type { Config } from "../config/config.ts";
import { hostAndPort, type ListedMember, type Roster } from "../config/roster.ts";
import type { ClusterThreads } from "../server/threads/cluster-port.ts";
import { sentinelId } from "../topology/group-map.ts";
import type { ElectionGroup } from "./election-group.ts";
import { type GroupMessage, SENTINEL_CLIENT } from "./message.ts";

export type SentinelParts = {
  readonly config: Config;
  readonly roster: Roster;
  /** The primary's. */
  readonly group: ElectionGroup;
  readonly threads: Pick<ClusterThreads, "publish" | "deliver">;
  absence(id: string): string | null;
};

const DOWN = ",s_down,disconnected";

export class Sentinel {
  private readonly parts: SentinelParts;
  /** The last one that was known. */
  private primary: ListedMember | null = null;
  /** Clients were told that this member is the primary, since it last followed another. */
  private hasClients = false;

  constructor(parts: SentinelParts) {
    this.parts = parts;
  }

  heard(message: GroupMessage): void {
    if (message.verb === "HB" && message.answers === SENTINEL_CLIENT) this.hasClients = true;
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

  /** Publishes Sentinel's events to this member's subscribers if the primary has changed. */
  announce(): void {
    const { config, roster, group, threads } = this.parts;
    const old = this.primary;
    const now = roster.members.find(({ id }) => id === group.election.primary) ?? old;
    this.primary = now;
    if (old === null || now === null || now === old) return;
    const publish = (channel: string, ...words: (string | number)[]): void =>
      threads.deliver({
        channel: latin1Bytes(channel),
        message: latin1Bytes(words.join(" ")),
        isSharded: false,
      });
    const name = config.text("quorum-name");
    publish("+switch-master", name, old.host, old.port, now.host, now.port);
    for (const { host, port } of roster.members.filter((member) => member !== now))
      publish(
        "+slave",
        "slave",
        hostAndPort(host, port),
        host,
        port,
        "@",
        name,
        now.host,
        now.port,
      );
  }

  describe(about: "primary" | "replicas" | "sentinels"): Shown[] {
    const { members, self } = this.parts.roster;
    const primary = this.primary ?? self;
    if (about === "primary") return [this.describePrimary(primary)];
    if (about === "replicas")
      return members
        .filter((one) => one !== primary)
        .map((one) => this.describeReplica(one, primary));
    return members
      .filter((one) => one !== self)
      .map((one) => this.instance(one, sentinelId(one.id), "sentinel", this.isUp(one)));
  }

  private describePrimary(primary: ListedMember): Shown {
    const { config, roster, group } = this.parts;
    const { election } = group;
    const isLive = election.hasPrimary && election.primary === primary.id && this.isUp(primary);
    const isUp = primary === roster.self ? group.isHeld : isLive;
    if (isUp) this.sendClientTo(primary);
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

  private sendClientTo(primary: ListedMember): void {
    const { roster, group } = this.parts;
    if (primary === roster.self) {
      this.hasClients = true;
      return;
    }
    const about = { position: group.position(), isEligible: group.isEligible() };
    group.send(primary.id, {
      verb: "HB",
      epoch: group.election.epoch,
      answers: SENTINEL_CLIENT,
      ...about,
    });
  }

  /** One that does not have the primary's data yet counts as down, so that nobody reads from it. */
  private describeReplica(replica: ListedMember, primary: ListedMember): Shown {
    const { roster, group } = this.parts;
    const positionOf = (member: ListedMember) =>
      member === roster.self ? group.position() : group.election.peers.get(member.id)?.position;
    const { generation = 0, offset = 0 } = positionOf(replica) ?? {};
    const isUp = this.isUp(replica) && generation > 0;
    const isLinked = isUp && generation === positionOf(primary)?.generation;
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
