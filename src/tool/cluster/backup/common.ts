/** What `backup` and `restore` share: their progress, and a cluster whose slots stand still. */
import { livePrimaries, mergeView, type View } from "../../../client/cluster-view.ts";
import { plainLine } from "../../../client/node-lines.ts";
import { infoOf } from "../../../client/reply-values.ts";
import { realTime } from "../../../env/real-time.ts";
import { SLOTS } from "../../../limits.ts";
import { Refusal } from "../../flags.ts";
import { calmView, refuseOtherMover, refuseSilent } from "../agreement.ts";
import { runningTasks } from "../atomic-moves.ts";
import { disputeText, named, openSlots, unowned } from "../findings.ts";
import type { Context } from "../job.ts";
import type { CopyProgress } from "../plan.ts";
import { BadSnapshot, type SavedKey } from "./snapshot-file.ts";

export type FileContext = Context & {
  /** The seed is no node of a cluster. */
  readonly isSingle: boolean;
  copied(progress: CopyProgress): void;
};

/** A cluster has only database 0. */
export function checkDatabases({ isSingle }: FileContext, keys: readonly SavedKey[]): void {
  const other = isSingle ? undefined : keys.find(({ database }) => database !== 0);
  if (other !== undefined) throw new BadSnapshot(`it has keys in database ${other.database}`);
}

/** A single server, as a cluster of one node that owns every slot. */
async function singleView({ peers, seed }: Context): Promise<View> {
  const info = infoOf(await peers.call(seed, "INFO"));
  const line = { ...plainLine(seed, null), ranges: [[0, SLOTS - 1] as const] };
  return mergeView(seed, [{ ...line, name: seed, silence: null, info, sees: [], slots: [] }]);
}

/** Adds up the bytes and keys of one step, and reports them. */
export class Meter {
  readonly #context: FileContext;
  readonly #bytesTotal: number | null;
  readonly #beganMs = realTime.nowMs();
  bytes = 0;
  keys = 0;

  constructor(context: FileContext, bytesTotal: number | null) {
    this.#context = context;
    this.#bytesTotal = bytesTotal;
  }

  add(bytes: number, keys: number): void {
    this.bytes += bytes;
    this.keys += keys;
    this.#context.copied({
      bytes: this.bytes,
      bytesTotal: this.#bytesTotal,
      keys: this.keys,
      bytesPerSecond: (1000 * this.bytes) / Math.max(1, realTime.nowMs() - this.#beganMs),
    });
  }

  /** How far the step is ahead of `--limit`. */
  get aheadMs(): number {
    return (1000 * this.bytes) / this.#context.bytesPerSecond - (realTime.nowMs() - this.#beganMs);
  }
}

/** Refuses unless every slot has one owner that answers, and none is moving. */
export async function steadyView(context: FileContext): Promise<View> {
  if (context.isSingle) return singleView(context);
  const view = await calmView(context);
  const fix = `zerohop cluster fix ${context.seed}`;
  refuseSilent(
    view,
    view.members.filter(({ slots }) => slots.length > 0),
  );
  await refuseOtherMover(context, view);
  const moving = [...openSlots(view), ...(await runningTasks(context.peers, livePrimaries(view)))];
  if (moving[0] !== undefined) {
    throw new Refusal(
      `${named(moving[0].slots, "is", "are")} being moved.`,
      `Wait for the move, or end it: ${fix}`,
    );
  }
  const [dispute] = view.disputes;
  if (dispute !== undefined) throw new Refusal(`${disputeText(view, dispute)}.`, `Run: ${fix}`);
  const lost = unowned(view);
  if (lost.length > 0) {
    const isNew = lost.length === view.owners.length;
    throw new Refusal(
      `${named(lost, "has", "have")} no owner.`,
      `Run: ${isNew ? `zerohop cluster create ${context.seed} ...` : fix}`,
    );
  }
  return view;
}
