/** Turns a list of moves into a step that runs them batch by batch, and reports how far it is. */

import { slotsText } from "../../base/slot-ranges.ts";
import { figure, livePrimaries, type Member, type View } from "../../client/cluster-view.ts";
import { realTime } from "../../env/real-time.ts";
import { Refusal } from "../flags.ts";
import { counted, size, sum } from "../wording.ts";
import { MOVER_NAME, notServing, untilAgreed } from "./agreement.ts";
import {
  bestWay,
  failingImports,
  moveAtomically,
  NotPermitted,
  runningTasks,
  type Way,
} from "./atomic-moves.ts";
import { type Context, type Step, Stopped, stopIfAsked, until } from "./job.ts";
import { KeyMover } from "./key-moves.ts";
import type { PlannedMove, Progress } from "./plan.ts";
import { Shards } from "./shards.ts";
import type { Loads } from "./slot-loads.ts";
import { strayFindings } from "./strays.ts";

export type Move = {
  readonly from: Member;
  readonly to: Member;
  readonly slots: readonly number[];
};

/** Few slots are open at a time, since commands over several keys must wait for them. */
const KEY_BATCH = { slots: 64, bytes: 256 * 1024 };
/** An atomic move costs the source a snapshot, so its batches are large. */
const ATOMIC_BATCH = { slots: 1024, bytes: 256 * 1024 * 1024 };
/** Arriving keys cannot be evicted, so a batch is at most this share of a cache's `maxmemory`. */
const CACHE_SHARE = 0.25;
/** For the time left: a slot costs about as much as copying this many bytes. */
const SLOT_BYTES = 4096;

const total = (slots: readonly number[], column: Float64Array): number =>
  sum(slots, (slot) => column[slot]!);

const primaryIds = (view: View): string =>
  livePrimaries(view)
    .map(({ id }) => id)
    .sort()
    .join();

class Run {
  readonly #context: Context;
  readonly #loads: Loads;
  readonly #shards: Shards;
  readonly #progress: Progress;
  /** Pauses push it forward, so that they count neither for the rate nor for the time left. */
  #beganMs = realTime.nowMs();
  readonly #work: number;
  #bytes = 0;

  constructor(context: Context, slots: readonly number[], loads: Loads, shards: Shards) {
    this.#context = context;
    this.#shards = shards;
    this.#loads = loads;
    this.#work = total(slots, loads.memory) + slots.length * SLOT_BYTES;
    this.#progress = {
      from: "",
      to: "",
      slots: 0,
      slotsTotal: slots.length,
      keys: 0,
      bytesPerSecond: 0,
      leftMs: 0,
      longestPauseMs: null,
    };
  }

  *#batches(slots: readonly number[], limit: typeof KEY_BATCH): Generator<number[]> {
    const bytesMax = Math.min(limit.bytes, this.#context.bytesPerSecond);
    let batch: number[] = [];
    let bytes = 0;
    for (const slot of slots) {
      batch.push(slot);
      bytes += this.#loads.memory[slot]!;
      if (batch.length < limit.slots && bytes < bytesMax) continue;
      yield batch;
      batch = [];
      bytes = 0;
    }
    if (batch.length > 0) yield batch;
  }

  /** Counts finished work, then waits as long as the rate limit asks. */
  async #count(keys: number, bytes: number, pauseMs: number | null): Promise<void> {
    const [context, progress] = [this.#context, this.#progress];
    this.#bytes += bytes;
    const dueMs = this.#beganMs + (1000 * this.#bytes) / context.bytesPerSecond;
    const tookMs = Math.max(dueMs, realTime.nowMs()) - this.#beganMs;
    const done = Math.max(1, this.#bytes + progress.slots * SLOT_BYTES);
    progress.keys += keys;
    progress.bytesPerSecond = Math.round((1000 * this.#bytes) / tookMs);
    progress.leftMs = Math.round(Math.max(0, (tookMs * (this.#work - done)) / done));
    if (pauseMs !== null) progress.longestPauseMs = Math.max(progress.longestPauseMs ?? 0, pauseMs);
    context.progress({ ...progress });
    while (realTime.nowMs() < dueMs && !context.isStopping)
      await realTime.sleep(Math.min(100, dueMs - realTime.nowMs()));
  }

  /** Returns whether there was a pause. */
  async #sitOutPause(): Promise<boolean> {
    const context = this.#context;
    const [wasPaused, pausedMs] = [context.isPaused, realTime.nowMs()];
    while (context.isPaused && !context.isStopping) await realTime.sleep(100);
    this.#beganMs += realTime.nowMs() - pausedMs;
    stopIfAsked(context);
    return wasPaused;
  }

  /** What is left of a planned move, between the present primaries of its two shards. */
  async #restOf(planned: Move): Promise<Move> {
    const context = this.#context;
    const [to] = (await this.#shards.primariesOf(context, [planned.to])) as [Member];
    const arrived = new Set(to.slots);
    const slots = planned.slots.filter((slot) => !arrived.has(slot));
    // A source without slots may be a replica of the target by now.
    if (slots.length === 0) return { from: planned.from, to, slots };
    const [from] = (await this.#shards.primariesOf(context, [planned.from])) as [Member];
    return { from, to, slots };
  }

  async move(planned: Move, way: Way): Promise<void> {
    const context = this.#context;
    const slotsBefore = this.#progress.slots;
    let rest = await this.#restOf(planned);
    while (rest.slots.length > 0) {
      this.#progress.slots = slotsBefore + planned.slots.length - rest.slots.length;
      try {
        if (await this.#moveUntilPause(rest, way)) break;
        rest = await this.#restOf(planned);
      } catch (error) {
        if (error instanceof NotPermitted) {
          context.note(
            `Moving key by key, since an atomic move is not permitted (${error.message}).`,
          );
          way = "MIGRATE";
          rest = await this.#restOf(planned);
        } else rest = await this.#afterFailover(planned, error);
      }
    }
    this.#progress.slots = slotsBefore + planned.slots.length;
    // The next target takes a new epoch without a vote, so it must have heard of this one's.
    await untilAgreed(context);
  }

  /** Throws `error` again unless a failover explains it. Half-moved keys are a matter for `fix`. */
  async #afterFailover(planned: Move, error: unknown): Promise<Move> {
    const context = this.#context;
    if (error instanceof Stopped || context.openSlots.length > 0) throw error;
    const before = context.lastView!;
    const rest = await this.#restOf(planned);
    const [{ from, to }, now] = [rest, context.lastView!];
    if (rest.slots.length === 0) return rest;
    if (primaryIds(now) === primaryIds(before) && notServing(now) === null) throw error;
    await untilAgreed(context, notServing);
    context.note(`After a failover, the move goes on from ${from.name} to ${to.name}.`);
    await until(context, async () =>
      (await runningTasks(context.peers, [from, to])).length > 0
        ? "the batch that the failover has cut off has not ended"
        : null,
    );
    return this.#restOf(planned);
  }

  /** Returns false after a pause, in which the roles may have changed. */
  async #moveUntilPause({ from, to, slots }: Move, way: Way): Promise<boolean> {
    const context = this.#context;
    const { keys, memory } = this.#loads;
    await context.peers.ask(to.address, "CLIENT", "SETNAME", MOVER_NAME);
    Object.assign(this.#progress, { from: from.name, to: to.name });
    const mover = new KeyMover(context, from, to, (slot, count, pauseMs) =>
      this.#count(count, (count * memory[slot]!) / Math.max(1, keys[slot]!), pauseMs),
    );
    const limit = way === "MIGRATE" ? KEY_BATCH : ATOMIC_BATCH;
    const room = isCache(to) ? CACHE_SHARE * figure(to, "maxmemory") : limit.bytes;
    for (const batch of this.#batches(slots, { ...limit, bytes: Math.min(limit.bytes, room) })) {
      if (await this.#sitOutPause()) return false;
      if (way === "MIGRATE") {
        await mover.move(batch);
        this.#progress.slots += batch.length;
        await this.#count(0, 0, null);
      } else {
        const pauseMs = await moveAtomically(context, from, to, batch);
        this.#progress.slots += batch.length;
        await this.#count(total(batch, keys), total(batch, memory), pauseMs);
      }
    }
    return true;
  }
}

/** How much of `value` a node gets, less what it gives. */
export function gain(
  node: Member,
  moves: readonly Move[],
  value: (slot: number) => number,
): number {
  const own = moves.filter(({ from, to }) => from === node || to === node);
  return sum(own, ({ to, slots }) => (to === node ? 1 : -1) * sum(slots, value));
}

/** What to do about a target that has no room. */
export type Overfull = {
  /** Whether a target with an `allkeys` policy may evict keys instead. */
  readonly mayEvict: boolean;
  advice(node: Member): string;
};

function isCache(node: Member): boolean {
  return (
    figure(node, "maxmemory") > 0 && node.info["maxmemory_policy"]?.startsWith("allkeys-") === true
  );
}

/** Refuses moves that do not fit. Returns a note for each target that will evict instead. */
function checkRoom(moves: readonly Move[], loads: Loads, { advice, mayEvict }: Overfull): string[] {
  return [...new Set(moves.map(({ to }) => to))].flatMap((node) => {
    const more = gain(node, moves, (slot) => loads.memory[slot]!);
    const [after, most] = [figure(node, "used_memory") + more, figure(node, "maxmemory")];
    if (more <= 0 || most === 0 || after <= most) return [];
    const problem = `${node.name} would hold ${size(after)} and has maxmemory ${size(most)}.`;
    if (!isCache(node)) throw new Refusal(problem, advice(node));
    // A slot arrives whole, with the rest of its batch. The node would evict every key in vain.
    const huge = moves
      .flatMap(({ slots, to }) => (to === node ? slots : []))
      .find((slot) => loads.memory[slot]! > (1 - CACHE_SHARE) * most);
    if (huge !== undefined) {
      const alone = `Slot ${huge} alone takes ${size(loads.memory[huge]!)}, too much to evict for.`;
      throw new Refusal(`${problem} ${alone}`, advice(node));
    }
    if (!mayEvict)
      throw new Refusal(problem, `${advice(node)} With --evict, it evicts keys instead.`);
    return `${problem} It will evict about ${size(after - most)}, by its policy ${node.info["maxmemory_policy"]}.`;
  });
}

/**
 * Refuses if an earlier move has left a task in the way, or stray keys that would be deleted. An
 * atomic import first empties its slots, and a primary that loses its last slot becomes a replica.
 */
async function refuseLeftovers(
  context: Context,
  view: View,
  moves: readonly Move[],
  ways: readonly Way[],
): Promise<void> {
  const nodes = [...new Set(moves.flatMap(({ from, to }) => [from, to]))];
  const emptied = nodes.filter((node) => node.slots.length + gain(node, moves, () => 1) === 0);
  const atomic = moves.filter((_, i) => ways[i] !== "MIGRATE");
  const isDeleted = (id: string, slot: number): boolean =>
    emptied.some((node) => node.id === id) ||
    atomic.some(({ to, slots }) => to.id === id && slots.includes(slot));
  const [finding] = [
    ...(await failingImports(context, nodes)),
    ...(await strayFindings(context, view, isDeleted)),
  ];
  if (finding !== undefined)
    throw new Refusal(
      finding.what.replace(/^The /, "the "),
      `Run: zerohop cluster fix ${view.seed}`,
    );
}

export async function planMoves(
  context: Context,
  view: View,
  moves: readonly Move[],
  loads: Loads,
  overfull: Overfull,
): Promise<{ steps: Step[]; moves: PlannedMove[]; notes: string[]; shards: Shards }> {
  const { peers } = context;
  const notes = checkRoom(moves, loads, overfull);
  for (const { from } of moves) {
    const other = Object.keys(from.info).find((name) => /^db[1-9]/.test(name));
    if (other === undefined) continue;
    throw new Refusal(
      `${from.name} has keys in database ${other.slice(2)}, and this tool moves database 0.`,
      "Use: valkey-cli --cluster",
    );
  }
  const ways = await Promise.all(moves.map(({ from, to }) => bestWay(peers, from, to)));
  if (moves.length > 0) await refuseLeftovers(context, view, moves, ways);
  const all = moves.flatMap(({ slots }) => slots);
  const shards = new Shards(view, all);
  const slotsLeft = (now: View): number =>
    sum(moves, ({ to, slots }) => {
      const arrived = new Set(shards.membersOf(to, now).flatMap((node) => node.slots));
      return slots.filter((slot) => !arrived.has(slot)).length;
    });
  const run = async (): Promise<void> => {
    const running = new Run(context, all, loads, shards);
    for (const [i, move] of moves.entries()) await running.move(move, ways[i]!);
  };
  return {
    notes,
    shards,
    steps:
      all.length === 0 ? [] : [{ text: `Move ${counted(all.length, "slot")}`, run, slotsLeft }],
    moves: moves.map(({ from, to, slots }, i) => ({
      from: from.name,
      to: to.name,
      ranges: slotsText(slots),
      slots: slots.length,
      keys: total(slots, loads.keys),
      bytes: total(slots, loads.memory),
      way: ways[i]!,
    })),
  };
}
