/** Whether the nodes agree with each other, and whether a job may begin. */
import {
  figure,
  isLoading,
  isUp,
  livePrimaries,
  type Member,
  memberById,
  type View,
} from "../../client/cluster-view.ts";
import { pairsOf, stringOf } from "../../client/reply-values.ts";
import { realTime } from "../../env/real-time.ts";
import { Refusal } from "../flags.ts";
import { runningTasks } from "./atomic-moves.ts";
import { doubtfulImports, refuseDoubtful } from "./doubtful-keys.ts";
import { disputeText, named, openSlots, strangers, unowned } from "./findings.ts";
import { type Context, currentView, type Step, until } from "./job.ts";
import { KeyMover } from "./key-moves.ts";
import { hostOf } from "./placement.ts";
import { refuseRemoved } from "./removed-node.ts";

/** A tool that moves slots gives its connections this name, so that a second one stays away. */
export const MOVER_NAME = "zerohop-cluster-moving";
/** The last commands of other tools that move slots. */
const MOVER_COMMANDS = /^(migrate|cluster\|(setslot|getkeysinslot))$/;
const MOVER_IDLE_SECONDS = 10;
/** A disagreement that ends within this time was only news on its way. */
const GOSSIP_MS = 3000;

export function busAdvice(caller: Member, called: Member): string {
  return `${hostOf(called)}:${called.busPort} does not answer ${caller.name}: open the bus port`;
}

function disagreement(view: View): string | null {
  const [pair] = strangers(view);
  if (pair !== undefined) return busAdvice(...pair);
  // Nodes that have missed a dead owner's claim only agree once it is replaced.
  const dispute = view.disputes.find(
    ({ believed, owner, witness }) =>
      owner === undefined || isUp(owner) || believed?.id === (witness.primaryId ?? witness.id),
  );
  return dispute === undefined ? null : disputeText(view, dispute);
}

/** Waits until the nodes know each other, agree about the slots, and `also` returns null. */
export function untilAgreed(context: Context, also?: (view: View) => string | null): Promise<void> {
  return until(context, async () => {
    const view = await currentView(context);
    return disagreement(view) ?? also?.(view) ?? null;
  });
}

export function notServing(view: View): string | null {
  const gathering = livePrimaries(view).find(
    (one) =>
      figure(one, "min_sync_replicas") > 0 &&
      figure(one, "connected_slaves") >= figure(one, "min_sync_replicas") &&
      !["ok", "replica"].includes(one.info["sync_state"] ?? ""),
  );
  if (gathering !== undefined) return `${gathering.name} does not count its replicas yet`;
  const node = view.members.find(({ info }) => info["cluster_state"] === "fail");
  return node === undefined ? null : `${node.name} says that the cluster is down`;
}

/** Reads the view, giving the nodes a moment to agree, and a new replica to load. */
export async function calmView(context: Context): Promise<View> {
  for (const endMs = realTime.nowMs() + GOSSIP_MS; ; await realTime.sleep(100)) {
    const view = await currentView(context);
    const isCalm = !view.members.some(isLoading) && disagreement(view) === null;
    if (isCalm || realTime.nowMs() > endMs) return view;
  }
}

export function refuseLoading(nodes: readonly Member[]): void {
  const node = nodes.find(isLoading);
  if (node !== undefined) throw new Refusal(`${node.name} is loading its data.`, "Wait for it.");
}

export function refuseSilent(view: View, nodes: readonly Member[]): void {
  refuseLoading(nodes);
  const node = nodes.find((each) => !isUp(each));
  if (node === undefined) return;
  throw new Refusal(
    `${node.name} does not answer (${node.silence}).`,
    `Start it, name its address from here with --map ${node.address}=HOST:PORT, or: zerohop cluster fix ${view.seed}`,
  );
}

/** Refuses while another tool is at work. A tool that died has left no connection behind. */
export async function refuseOtherMover({ peers }: Context, view: View): Promise<void> {
  const [open] = openSlots(view);
  for (const node of livePrimaries(view)) {
    const list = stringOf(await peers.ask(node.address, "CLIENT", "LIST", "TYPE", "normal"));
    for (const { name, cmd = "", idle, addr } of list.split("\n").map(pairsOf)) {
      const isAtWork = MOVER_COMMANDS.test(cmd) && Number(idle) < MOVER_IDLE_SECONDS;
      if (name !== MOVER_NAME && !(isAtWork && open !== undefined)) continue;
      const ends = open?.to ? `${open.owner?.name} to ${open.to.name}` : `from ${addr}`;
      throw new Refusal(
        `${open ? named(open.slots, "is", "are") : "slots are"} being moved by somebody else (${ends}, ${idle} s ago).`,
        `Wait for it, or: zerohop cluster fix ${view.seed}`,
      );
    }
  }
}

/**
 * The step that finishes half-moved slots. It changes the members' `slots` to what they will be.
 */
export function finishStep(
  context: Context,
  from: Member,
  to: Member,
  slots: readonly number[],
): Step {
  const moved = new Set(slots);
  from.slots = from.slots.filter((slot) => !moved.has(slot));
  to.slots = [...to.slots, ...slots].sort((a, b) => a - b);
  return {
    text: `Finish moving ${named(slots)} from ${from.name} to ${to.name}`,
    async run() {
      await new KeyMover(context, from, to).move(slots);
      await untilAgreed(context);
    },
  };
}

/** Checks that slots may move. Returns the view, and the steps that an earlier run left undone. */
export async function readyToMove(context: Context): Promise<{ view: View; steps: Step[] }> {
  const first = await currentView(context);
  await refuseRemoved(context, first);
  refuseSilent(
    first,
    first.members.filter(({ slots }) => slots.length > 0),
  );
  await refuseOtherMover(context, first);
  const fix = `Run: zerohop cluster fix ${context.seed}`;
  await until(context, async () => {
    const [task] = await runningTasks(context.peers, livePrimaries(first));
    return task
      ? `the servers are moving ${named(task.slots)} to ${memberById(first, task.toId)?.name}`
      : null;
  });
  const view = await calmView(context);
  if (view.members.every(({ busPort }) => busPort === 0)) {
    throw new Refusal(
      "these nodes are the shard owners of one process, whose slots are fixed.",
      "Change the directive shard-owners instead.",
    );
  }
  const obstacle = disagreement(view);
  if (obstacle !== null) throw new Refusal(`${obstacle}.`, fix);
  const lost = unowned(view);
  if (lost.length > 0) throw new Refusal(`${named(lost, "has", "have")} no owner.`, fix);
  refuseDoubtful(view, await doubtfulImports(context.peers, view));
  const steps = openSlots(view).map(({ slots, owner, to, marked }): Step => {
    if (to !== undefined) return finishStep(context, owner!, to, slots);
    const isOver = marked.every(
      (node) => node !== owner && node.migrating.get(slots[0]!) === owner!.id,
    );
    if (!isOver)
      throw new Refusal(
        `${named(slots, "is", "are")} half moved, and it is not clear where to.`,
        fix,
      );
    return {
      text: `Close ${named(slots)}, which ${owner!.name} has already`,
      run: () =>
        Promise.all(marked.map((node) => new KeyMover(context, node, owner!).gather(slots))),
    };
  });
  return { view, steps };
}
