/**
 * The plans that visitors have seen, and the one that runs. Starting runs the very plan that was
 * shown, and only in the cluster that it was made for.
 */
import { slotsText } from "../base/slot-ranges.ts";
import { isUp, readView, type View } from "../client/cluster-view.ts";
import type { Access, Peers } from "../client/peers.ts";
import { randomHex } from "../env/entropy.ts";
import { type Job, planOf } from "../tool/cluster/job.ts";
import { sum } from "../tool/wording.ts";
import { Operation } from "./actions.ts";
import type { Watcher } from "./feed/watcher.ts";
import { type OwnClients, OwnPeers } from "./own-clients.ts";
import { type Api, Denial, STATUS } from "./picture.ts";

const PLANS_MAX = 8;
const PATIENCE_MS = 20_000;

type Planned = {
  readonly watcher: Watcher;
  readonly peers: OwnPeers;
  readonly operation: Operation;
  readonly job: Job;
  readonly words: readonly string[];
  readonly layout: string;
};

async function layoutOf(peers: Peers, seed: string): Promise<string> {
  const { members } = await readView(peers, seed);
  const lines = members.map((node) => {
    const { id, primaryId, slots, migrating, importing } = node;
    return [id, primaryId, isUp(node), slotsText(slots), ...migrating, "/", ...importing].join();
  });
  return lines.sort().join("\n");
}

export class Jobs {
  readonly #own: OwnClients;
  /** By id, the oldest first. */
  readonly #plans = new Map<string, Planned>();
  #current: Planned | null = null;
  #failed: { readonly job: Job; readonly reason: string } | null = null;

  constructor(own: OwnClients) {
    this.#own = own;
  }

  get isBusy(): boolean {
    return this.#current !== null;
  }

  /** A plan has connections of its own, since it outlives the request. */
  async plan(access: Access, watcher: Watcher, words: readonly string[]): Promise<Api["plan"][1]> {
    const peers = new OwnPeers(this.#own, access, PATIENCE_MS);
    const { seed } = watcher.view!;
    const operation = new Operation(peers, seed);
    try {
      const [job, layout] = await Promise.all([operation.plan(words), layoutOf(peers, seed)]);
      const id = randomHex(16);
      this.#plans.set(id, { watcher, peers, operation, job, words, layout });
      peers.rest(() => this.#plans.has(id));
      const [oldest] = this.#plans.values();
      if (this.#plans.size > PLANS_MAX) this.forget((plan) => plan === oldest);
      return { ...planOf(job), id };
    } catch (error) {
      peers.release();
      throw error;
    }
  }

  forget(isOver: (plan: { readonly watcher: Watcher }) => boolean): void {
    for (const [id, plan] of this.#plans) {
      if (!isOver(plan)) continue;
      this.#plans.delete(id);
      plan.peers.release();
    }
  }

  /** `peers` are those of the request. */
  async start(peers: Peers, watcher: Watcher, id: string): Promise<void> {
    if (this.#current !== null) throw new Denial(STATUS.refused, "Another job is running.");
    const plan = this.#plans.get(id);
    if (plan?.watcher !== watcher)
      throw new Denial(STATUS.refused, "This plan has expired. Nothing was started.");
    this.#plans.delete(id);
    this.#current = plan;
    const end = (): void => {
      plan.peers.release();
      this.#current = null;
    };
    await checkUnchanged(peers, plan).catch((error) => {
      end();
      throw error;
    });
    this.#failed = null;
    void plan.operation.run(plan.job, watcher.chronicle).then((reason) => {
      if (reason !== null) this.#failed = { job: plan.job, reason };
      end();
    });
  }

  operationOf({ username }: Access): Operation {
    const plan = this.#current;
    if (plan !== null && plan.peers.access.username === username) return plan.operation;
    throw new Denial(STATUS.forbidden, "Nothing that you started is running.");
  }

  dismissFailure(): void {
    this.#failed = null;
  }

  state(view: View): Pick<Api["view"][1], "running" | "failed"> {
    const running = this.#current?.operation.running ?? null;
    if (this.#failed === null) return { running, failed: null };
    const { job, reason } = this.#failed;
    const slots = sum(job.moves ?? [], (move) => move.slots);
    const slotsLeft = sum(job.steps, (step) => step.slotsLeft?.(view) ?? 0);
    return { running, failed: { title: job.title, reason, slots, slotsLeft } };
  }
}

/** Planning again repeats the tool's refusals. Loads always change, and a rebalance with them. */
async function checkUnchanged(peers: Peers, { job, layout, watcher, words }: Planned) {
  const { seed } = watcher.view!;
  const stepsOf = (of: Job): string => planOf(of).steps.join("\n");
  if (layout === (await layoutOf(peers, seed))) {
    const again = await new Operation(peers, seed).plan(words);
    if (words[0] === "rebalance" || stepsOf(again) === stepsOf(job)) return;
  }
  throw new Denial(STATUS.refused, "The cluster has changed since this plan. Nothing was started.");
}
