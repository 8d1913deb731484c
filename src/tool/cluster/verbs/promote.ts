/** `failover`: swaps primaries with their replicas, without losing a write. */
import {
  figure,
  isLoading,
  isPrimary,
  isUp,
  type Member,
  memberById,
  replicasOf,
  type View,
} from "../../../client/cluster-view.ts";
import { type Flags, Refusal } from "../../flags.ts";
import { calmView, refuseSilent, untilAgreed } from "../agreement.ts";
import { trailing } from "../findings.ts";
import {
  type Context,
  currentView,
  type Job,
  order,
  pick,
  type Step,
  stopIfAsked,
} from "../job.ts";
import { hostOf } from "../placement.ts";

/** The live replicas of a primary, the one with the most data first. */
export function candidates(view: View, primary: Member): Member[] {
  // Offsets compare only within one history, which the servers know and Redis does not tell.
  const better = (node: Member): number => figure(node, "cluster_better_replicas");
  const lags = (node: Member): number => Number(trailing(view, node) !== null);
  const offset = (node: Member): number => figure(node, "slave_repl_offset");
  return replicasOf(view, primary)
    .filter(isUp)
    .sort((a, b) => better(a) - better(b) || lags(a) - lags(b) || offset(b) - offset(a));
}

/** While the user read the plan, the primary may have returned, or another replica may have won. */
async function isStillOrphaned(context: Context, { id, primaryId }: Member): Promise<boolean> {
  const view = await currentView(context);
  const primary = memberById(view, primaryId);
  return (
    memberById(view, id)?.primaryId === primaryId &&
    primary !== undefined &&
    !isUp(primary) &&
    !isLoading(primary)
  );
}

export function promoteStep(
  context: Context,
  replica: Member,
  primary: Member,
  ...how: string[]
): Step {
  const unheard = (view: View): string | null => {
    const node = view.members.find(({ sees }) =>
      sees.some(({ id, primaryId }) => id === replica.id && primaryId === null),
    );
    return node && isPrimary(memberById(view, replica.id) ?? replica) === false
      ? `${node.name} has not heard that ${replica.name} is a replica`
      : null;
  };
  return {
    text: `Make ${replica.name} the primary instead of ${primary.name}`,
    async run() {
      // A node that takes the candidate for a primary would deny it its vote.
      await untilAgreed(context, unheard);
      if (how.length > 0 && !(await isStillOrphaned(context, replica))) return;
      stopIfAsked(context);
      await order(
        context,
        replica,
        [["CLUSTER", "FAILOVER", ...how]],
        /send CLUSTER FAILOVER to a replica/,
      );
      await untilAgreed(context, (view) =>
        isPrimary(memberById(view, replica.id) ?? replica)
          ? null
          : `${replica.name} has not been elected; its log says why`,
      );
    },
  };
}

function swapStep(context: Context, view: View, replica: Member): Step {
  const primary = memberById(view, replica.primaryId)!;
  refuseSilent(view, [replica, primary]);
  const lag = trailing(view, replica);
  if (lag !== null)
    throw new Refusal(
      `${replica.name} ${lag}; as primary it would lose those writes.`,
      "Wait for it.",
    );
  return promoteStep(context, replica, primary);
}

export async function failover(context: Context, flags: Flags): Promise<Job> {
  const [host, word] = [flags.text("away-from"), flags.words[1]];
  if ((host === undefined) === (word === undefined))
    flags.refuse("failover needs either a NODE or --away-from HOST.");
  const view = await calmView(context);
  if (word !== undefined) {
    const node = pick(context, view, word);
    const title = `Fail over to ${node.name}`;
    if (isPrimary(node)) return { title, steps: [], notes: [`${node.name} is a primary already.`] };
    return { title, steps: [swapStep(context, view, node)], notes: [] };
  }
  const isThere = (node: Member): boolean => hostOf(node) === host || node.hostname === host;
  const there = view.members.filter(isThere);
  if (there.length === 0)
    throw new Refusal(
      `no node runs on ${host}.`,
      `See the nodes: zerohop cluster check ${view.seed}`,
    );
  const steps = there
    .filter(({ slots }) => slots.length > 0)
    .map((primary) => {
      const target = candidates(view, primary).find((node) => !isThere(node));
      if (target !== undefined) return swapStep(context, view, target);
      throw new Refusal(
        `${primary.name} has no replica on another host.`,
        `Add one: zerohop cluster add ${view.seed} NEW --replica-of ${primary.name}`,
      );
    });
  return { title: `Fail over away from ${host}`, steps, notes: [] };
}
