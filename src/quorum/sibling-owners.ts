/**
 * A replica's link tells it only of its primary's shard owners. The members tell each other of
 * theirs, so that every map of the slots names all of them.
 */
import type { ElectionStatus } from "../topology/group-map.ts";
import type { ElectionGroup } from "./election-group.ts";

export class SiblingOwners {
  /** What this member announces; undefined without shard owners, or until the threads report. */
  own: string | undefined;
  private readonly announced: Map<string, string> = new Map();

  /** The member may have restarted with other settings. */
  linked(id: string): void {
    this.announced.delete(id);
  }

  heard(from: string, announced: string): void {
    this.announced.set(from, announced);
  }

  /** With scopes, each member's shard owners are a cluster of their own. */
  spread(group: ElectionGroup): void {
    const { roster, settings } = group.parts;
    if (this.own === undefined || roster.groups.length > 1) return;
    for (const id of settings.others) group.send(id, { verb: "OWNERS", announced: this.own });
  }

  /** The other members that are up, and have data of the primary's history. */
  list({ election, parts }: ElectionGroup): ElectionStatus["siblings"] {
    const generationOf = (id: string): number => election.peers.get(id)?.rank.generation ?? 0;
    const generation = generationOf(election.primary);
    if (election.phase === "leader" || generation === 0) return [];
    return parts.roster.members.flatMap(({ host, id }) => {
      const announced = id === election.primary ? undefined : this.announced.get(id);
      const follows = parts.links.isLinked(id) && generationOf(id) === generation;
      return announced !== undefined && follows ? [[host, announced] as const] : [];
    });
  }
}
