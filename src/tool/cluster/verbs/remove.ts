/** `remove`: empties nodes, finds their replicas a new primary, and has everybody forget them. */
import {
  isUp,
  livePrimaries,
  type Member,
  productOf,
  replicasOf,
  type View,
} from "../../../client/cluster-view.ts";
import type { Request } from "../../../client/peers.ts";
import type { ServerReply } from "../../../client/reply-reader.ts";
import { numberOf, stringOf } from "../../../client/reply-values.ts";
import { realTime } from "../../../env/real-time.ts";
import { type Flags, Refusal } from "../../flags.ts";
import { readyToMove } from "../agreement.ts";
import {
  type Context,
  currentView,
  type Job,
  matching,
  order,
  pick,
  type Step,
  until,
} from "../job.ts";
import { holdsKeys, refuseLastCopy } from "../last-copies.ts";
import { planMoves } from "../moving.ts";
import { closeness } from "../placement.ts";
import { refuseRemoved } from "../removed-node.ts";
import type { Shards } from "../shards.ts";
import { readLoads } from "../slot-loads.ts";
import { followStep, orderWhenLoaded } from "./join.ts";
import { balancedMoves } from "./spread.ts";

const DISMISSALS = 5;
const DISMISSAL_GAP_MS = 200;
/** The pause of a leaving node ends by itself after this time, in case the tool dies. */
const PAUSE_MS = 10_000;
/** The time that earlier messages get to reach the members, since the bus confirms none. */
const DELIVERY_MS = 250;
/** The tool does without a command that the user may not give, or that is renamed. */
const UNAVAILABLE = /^NOPERM|unknown command/;

const redirects = (node: Member): boolean => productOf(node) === "ZeroHop";

/**
 * Gives each orphan to the farthest primary, and among those to the one with the fewest replicas.
 */
function adoptionSteps(
  context: Context,
  view: View,
  targets: readonly Member[],
  leaving: ReadonlySet<Member>,
  shards: Shards,
): Step[] {
  const kept = (primary: Member): Member[] =>
    replicasOf(view, primary).filter((node) => isUp(node) && !leaving.has(node));
  const homes = targets.map((primary) => ({ primary, count: kept(primary).length }));
  return [...leaving].flatMap(kept).map((orphan) => {
    const home = homes.toSorted(
      (a, b) => closeness(a.primary, orphan) - closeness(b.primary, orphan) || a.count - b.count,
    )[0]!;
    home.count++;
    const run = async (): Promise<unknown> => {
      const [primary] = await shards.primariesOf(context, [home.primary]);
      return followStep(context, orphan, primary!).run();
    };
    return { ...followStep(context, orphan, home.primary), run };
  });
}

/**
 * The cluster does not count the subscribers of a removed node. ioredis connects again to a random
 * node that it knows, which may be the same, so they get several chances to leave.
 */
async function dismissSubscribers(context: Context, node: Member): Promise<void> {
  const kill = ["CLIENT", "KILL", "TYPE", "pubsub"];
  const [killed] = await order(context, node, [kill], UNAVAILABLE);
  for (let left = killed?.mark === ":" && numberOf(killed) > 0 ? DISMISSALS : 0; left > 0; left--) {
    await realTime.sleep(DISMISSAL_GAP_MS);
    await order(context, node, [kill]);
  }
}

/** Nobody hears what a forgotten node publishes, so its publishers wait until it redirects them. */
async function holdMessages(context: Context, nodes: readonly Member[]): Promise<void> {
  if (nodes.length === 0) return;
  const send = (request: Request, harmless: RegExp): Promise<ServerReply[][]> =>
    Promise.all(nodes.map((node) => order(context, node, [request], harmless)));
  // A load delays the reset, and might outlast the pause.
  await until(context, async () => loadingObstacle(nodes, await send(["CLUSTER", "INFO"], /^/)));
  await send(["CLIENT", "PAUSE", PAUSE_MS, "WRITE"], UNAVAILABLE);
  await realTime.sleep(DELIVERY_MS);
}

function loadingObstacle(
  nodes: readonly Member[],
  replies: readonly ServerReply[][],
): string | null {
  const at = replies.findIndex(([reply]) => stringOf(reply).startsWith("LOADING"));
  return at < 0 ? null : `${nodes[at]!.name} is loading its data`;
}

/** The node then redirects its clients, if it can. */
async function reset(context: Context, node: Member): Promise<void> {
  // Redis lacks the option.
  await orderWhenLoaded(context, node, "RESET", "HARD", "REDIRECT").catch((error: Error) => {
    if (!/unknown subcommand|wrong number/i.test(error.message)) throw error;
    return orderWhenLoaded(context, node, "RESET", "HARD");
  });
  if (redirects(node)) await order(context, node, [["CLIENT", "UNPAUSE"]], UNAVAILABLE);
}

export function farewellStep(context: Context, view: View, leaving: ReadonlySet<Member>): Step {
  const live = view.members.filter(isUp);
  const resets = live.filter((node) => leaving.has(node));
  const names = (nodes: Iterable<Member>): string => [...nodes].map(({ name }) => name).join(", ");
  return {
    text: `Make the cluster forget ${names(leaving)}${resets.length > 0 ? `, and reset ${names(resets)}` : ""}`,
    async run() {
      const requests = [...leaving].map(({ id }) => ["CLUSTER", "FORGET", id]);
      const staying = live.filter((node) => !leaving.has(node));
      await holdMessages(context, resets.filter(redirects));
      await until(context, async () => {
        const replies = await Promise.all(
          staying.map((node) => order(context, node, requests, /Unknown node|^LOADING/)),
        );
        return loadingObstacle(staying, replies);
      });
      // With its old ID, a node could not be added again while the others still ban that.
      for (const node of resets) await reset(context, node);
      await Promise.all(resets.map((node) => dismissSubscribers(context, node)));
    },
  };
}

export async function remove(context: Context, flags: Flags): Promise<Job> {
  const first = await currentView(context);
  await refuseRemoved(context, first);
  const asked = flags.words.slice(1);
  const words = asked.filter((word) => matching(context, first, word).length > 0);
  const notes = asked
    .filter((word) => !words.includes(word))
    .map((word) => `${word} is not in the cluster.`);
  const title = `Remove ${asked.join(", ")}`;
  if (words.length === 0) return { title, steps: [], notes };
  const holdsData = words
    .map((word) => pick(context, first, word))
    .some((node) => holdsKeys(first, node) || node.importing.size > 0);
  const { view, steps } = holdsData
    ? await readyToMove(context)
    : { view: first, steps: [] as Step[] };
  const leaving = new Set(words.map((word) => pick(context, view, word)));
  for (const node of leaving) refuseLastCopy(view, node);
  const primaries = livePrimaries(view);
  const targets = primaries.filter((node) => !leaving.has(node));
  if (targets.length === 0)
    throw new Refusal(
      "no primary would be left.",
      `Add one first: zerohop cluster add ${view.seed} NEW`,
    );
  const moves = balancedMoves(
    primaries,
    (node) => (leaving.has(node) ? { weight: 0 } : { weight: 1, keepsAll: true }),
    () => 1,
  );
  const loads = await readLoads(context.peers, [...leaving]);
  const planned = await planMoves(context, view, moves, loads, {
    mayEvict: flags.has("evict"),
    advice: () => "Add a node first, or raise its maxmemory.",
  });
  notes.push(...planned.notes);
  steps.push(
    ...planned.steps,
    ...adoptionSteps(context, view, targets, leaving, planned.shards),
    farewellStep(context, view, leaving),
  );
  for (const node of view.members.filter((each) => !isUp(each))) {
    const advice = leaving.has(node)
      ? "Delete its nodes.conf before you start it again."
      : "Run this again when it is back.";
    notes.push(`${node.name} does not answer and is not told. ${advice}`);
  }
  return { title, steps, moves: planned.moves, notes };
}
