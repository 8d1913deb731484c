/** V1 and V2 of `cluster/state/invariants.ts`, across all nodes and their restarts. */
import { ClusterMember } from "../../src/cluster/member.ts";
import type { Member } from "../../src/server/threads/main/coordinator.ts";

const VOTED = /^This node votes for (\w+) in epoch (\d+)$/;
const WON = /^This node has won the election of epoch (\d+)$/;

export class Votes {
  /** The first violation, or null. */
  problem: string | null = null;
  /** By epoch, and then by voter: the candidate. */
  private readonly cast = new Map<string, Map<string, string>>();
  /** By shard and epoch. */
  private readonly winners = new Map<string, string>();

  /** Takes a line of a server's log. */
  logged(member: Member | null | undefined, text: string): void {
    if (!(member instanceof ClusterMember)) return;
    const { myself, quorum } = member.state.view;
    const [, candidate, votedEpoch] = VOTED.exec(text) ?? [];
    const [, wonEpoch] = WON.exec(text) ?? [];
    if (candidate !== undefined) this.voted(myself.id, candidate, votedEpoch!);
    if (wonEpoch === undefined) return;
    const votes = [...(this.cast.get(wonEpoch)?.values() ?? [])].filter((id) => id === myself.id);
    if (votes.length < quorum) this.problem ??= `V2: epoch ${wonEpoch} is won without a majority`;
    const key = `${myself.shardId} ${wonEpoch}`;
    if (this.winners.has(key)) this.problem ??= `V2: epoch ${wonEpoch} is won twice`;
    this.winners.set(key, myself.id);
  }

  private voted(voter: string, candidate: string, epoch: string): void {
    const votes = this.cast.get(epoch) ?? new Map<string, string>();
    if (votes.has(voter)) this.problem ??= `V1: ${voter} votes twice in epoch ${epoch}`;
    this.cast.set(epoch, votes.set(voter, candidate));
  }
}
