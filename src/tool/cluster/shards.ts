/** A plan names primaries, and means their shards: after a failover, it uses the new one. */
import {
  isPrimary,
  isUp,
  type Member,
  memberById,
  replicasOf,
  type View,
} from "../../client/cluster-view.ts";
import { type Context, currentView, until } from "./job.ts";

export class Shards {
  readonly #planned: View;
  readonly #moving: ReadonlySet<number>;

  /** `moving` are the slots that the plan gives to other shards. */
  constructor(planned: View, moving: readonly number[]) {
    this.#planned = planned;
    this.#moving = new Set(moving);
  }

  /** What `now` says of a planned primary and its replicas, unless they have joined another shard. */
  membersOf(primary: Member, now: View): Member[] {
    const own = new Set(primary.slots);
    const hasStayed = (node: Member): boolean =>
      (memberById(now, node.primaryId) ?? node).slots.every(
        (slot) => own.has(slot) || this.#moving.has(slot),
      );
    const replicas = replicasOf(this.#planned, primary).flatMap(
      ({ id }) => memberById(now, id) ?? [],
    );
    return [memberById(now, primary.id) ?? [], replicas.filter(hasStayed)].flat();
  }

  /** The present primaries of these shards. Waits for a failover as long as one can come. */
  async primariesOf(context: Context, planned: readonly Member[]): Promise<Member[]> {
    let found: (Member | undefined)[] = [];
    await until(context, async () => {
      const now = await currentView(context);
      const shards = planned.map((primary) => this.membersOf(primary, now).filter(isUp));
      // A replaced primary that has restarted calls itself one until it hears of its successor.
      found = shards.map(
        (live) => live.filter(isPrimary).sort((a, b) => b.slots.length - a.slots.length)[0],
      );
      const at = found.indexOf(undefined);
      if (at < 0) return null;
      const { id, name } = planned[at]!;
      const silence = memberById(now, id)?.silence;
      const state = silence ? `does not answer (${silence})` : "is no primary any more";
      if (shards[at]!.length === 0) throw new Error(`${name} ${state}`);
      return `no replica has taken over from ${name}`;
    });
    return found as Member[];
  }
}
