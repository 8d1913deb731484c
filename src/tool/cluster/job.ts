/**
 * What the verbs have in common. A verb looks at the cluster, refuses or returns a job, and changes
 * nothing. Only the job's steps do. The cluster is the only state: a job that was cut off is
 * resumed by planning it again.
 */
import { normalAddress } from "../../client/addresses.ts";
import { isUp, type Member, memberById, readView, type View } from "../../client/cluster-view.ts";
import type { Peers, Request } from "../../client/peers.ts";
import type { ServerReply } from "../../client/reply-reader.ts";
import { stringOf } from "../../client/reply-values.ts";
import { realTime } from "../../env/real-time.ts";
import { Refusal } from "../flags.ts";
import type { Plan, Progress } from "./plan.ts";

export type KeyCopy = { readonly key: Buffer; readonly dump: Buffer; readonly expiryMs: number };

export type Context = {
  readonly peers: Peers;
  /** The address that the user gave. */
  readonly seed: string;
  /** The last result of `currentView`. */
  lastView?: View;
  /** Infinity for no limit. */
  readonly bytesPerSecond: number;
  /** True once the user has asked to stop at the next safe point. */
  isStopping: boolean;
  /** While this is true, no further batch of slots begins. */
  isPaused: boolean;
  /** The slots that are half moved right now. */
  openSlots: readonly number[];
  note(text: string): void;
  progress(progress: Progress): void;
  /** Saves a key that is about to be overwritten or deleted, or throws. */
  rescue(copy: KeyCopy): void;
};

export type Step = {
  readonly text: string;
  run(): Promise<unknown>;
  /** Of a step that moves slots: how many are not with their new shard. */
  slotsLeft?(view: View): number;
};
export type Job = Omit<Plan, "steps"> & { readonly steps: readonly Step[] };

/** The job ended at a safe point because the user asked for it. A message names what it awaited. */
export class Stopped extends Error {}

/** Long enough for one big key, or for a node that saves its configuration to a slow disk. */
export const ORDER_PATIENCE_MS = 120_000;
export const EXPLAIN_AFTER_MS = 10_000;
const GIVE_UP_AFTER_MS = 60_000;

export function planOf(job: Job): Plan {
  return { ...job, steps: job.steps.map((step) => step.text) };
}

export function stopIfAsked(context: Context): void {
  if (context.isStopping) throw new Stopped();
}

/** Reads the cluster through the node that answered last, or else through any other. */
export async function currentView(context: Context): Promise<View> {
  const { lastView, peers, seed } = context;
  const others = lastView?.members.filter(isUp).map(({ address }) => address) ?? [];
  let failure: unknown;
  for (const address of new Set([lastView?.seed ?? seed, seed, ...others])) {
    try {
      const view = await readView(peers, address);
      // A member's address may be another cluster's by now.
      if (address !== seed && !view.members.some(({ id }) => memberById(lastView!, id))) continue;
      context.lastView = view;
      return view;
    } catch (error) {
      failure ??= error;
    }
  }
  throw failure;
}

export async function runJob(
  context: Context,
  job: Job,
  begins: (step: Step) => void,
): Promise<void> {
  for (const step of job.steps) {
    stopIfAsked(context);
    begins(step);
    await step.run();
  }
}

/** Sends requests to a node. Throws at the first error reply that `harmless` does not match. */
export async function order(
  context: Context,
  node: Member,
  requests: readonly Request[],
  harmless?: RegExp,
): Promise<ServerReply[]> {
  const replies = await context.peers.send(node.address, requests, ORDER_PATIENCE_MS);
  const at = replies.findIndex((reply) => reply.mark === "-" && !harmless?.test(stringOf(reply)));
  if (at < 0) return replies;
  const words = requests[at]!.slice(0, 3).filter((word) => typeof word !== "object");
  throw new Error(`${node.name} answered ${words.join(" ")} with: ${stringOf(replies[at])}`);
}

/**
 * Waits until `obstacle` returns null. Explains one that stays, and at last throws it. What the
 * nodes were told goes on without the tool, so the user can stop only a wait that is stuck.
 */
export async function until(
  context: Context,
  obstacle: () => Promise<string | null>,
): Promise<void> {
  let last = "";
  let sinceMs = 0;
  let explained = "";
  for (let pauseMs = 10; ; pauseMs = Math.min(pauseMs * 2, 250)) {
    const text = await obstacle();
    if (text === null) return;
    if (text !== last) sinceMs = realTime.nowMs();
    last = text;
    if (realTime.nowMs() - sinceMs > GIVE_UP_AFTER_MS) throw new Error(text);
    const isStuck = realTime.nowMs() - sinceMs > EXPLAIN_AFTER_MS;
    if (isStuck && context.isStopping) throw new Stopped(text);
    if (isStuck && explained !== text) {
      explained = text;
      context.note(`Still waiting: ${text}`);
    }
    await realTime.sleep(pauseMs);
  }
}

/** The members that a name, an address or the beginning of an id stands for. */
export function matching({ peers }: Context, view: View, word: string): Member[] {
  const wanted = normalAddress(word).replace(/^localhost:/, "127.0.0.1:");
  const named = view.members.filter(
    ({ name, address }) => name === word || address === wanted || peers.mapped(address) === wanted,
  );
  // A short number is a port: it must not pick a node whose id happens to begin with it.
  if (named.length > 0 || /^\d{0,5}$/.test(word)) return named;
  return view.members.filter(({ id }) => id.startsWith(word));
}

export function pick(context: Context, view: View, word: string): Member {
  const found = matching(context, view, word);
  if (found.length === 1) return found[0]!;
  const reason = found.length === 0 ? "is no node of this cluster" : `fits ${found.length} nodes`;
  throw new Refusal(
    `${word} ${reason}.`,
    `See the nodes and their ids: zerohop cluster check ${view.seed}`,
  );
}
