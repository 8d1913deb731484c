/**
 * One run of `tryRaces`. The server holds every batch, and the race takes one step at a time: it
 * starts an actor, releases a connection's batch, or lets a key expire.
 *
 * An actor continues with the batches that follow from its last step. Any other choice interrupts
 * it. Actors may share connections, so the race never asks which actor has sent a batch.
 *
 * An actor that awaits something else is waited for, so that its next batch is among the choices.
 * On a shared connection, that would always put its request ahead of later ones. There the wait is
 * a step of its own, which an order may put off.
 */
import { realTime } from "../../env/real-time.ts";
import type { HeldBatch } from "../faults/client-tap.ts";
import { quiet, tapsOf } from "../faults/idle.ts";
import { fits, nameOf, type Pattern, showBatch } from "../faults/selector.ts";
import type { Trial } from "../faults/trial.ts";
import type { Runner } from "../runner.ts";
import type { SentCommand } from "../types.ts";

/** What the runs of one call have in common. */
export type Plan = {
  readonly actors: readonly (readonly [name: string, act: () => unknown])[];
  readonly expire: Pattern | null;
  readonly waitMs: number;
  /** The keys that are known before the run has used them. */
  readonly keys: readonly UsedKey[];
  /** Whether several actors use one connection. */
  readonly isShared: boolean;
  /** The longest that an actor has been seen to wait for something other than the server. */
  pauseMs: number;
};

export type UsedKey = { readonly runner: Runner; readonly db: number; readonly key: string };

/** "s1" starts the first actor, "c1" is the first connection to appear, "x1" the first key. */
export type Option = { readonly label: string; readonly interruptions: number };
export type Choice = { readonly taken: Option; readonly options: readonly Option[] };

/** A batch's commands are known only after it has run, so its line of the story is a function. */
type Step = Option & { readonly isIdle?: true; take(): (() => string) | null };

type Connection = {
  readonly label: string;
  readonly runner: Runner;
  readonly client: number;
  held: HeldBatch | null;
  /** The number of steps before its held batch appeared, and before its last batch ran. */
  heldAt: number;
  ranAt: number;
  /** The number of unstarted actors at each of its batches. */
  readonly usedAt: Set<number>;
  /** How often each request has begun a batch: in the run, and since the data last changed. */
  readonly sent: Map<string, { times: number; inVain: number; changes: number }>;
};

/** A client that repeats a request this often is polling. The others must run, or it never ends. */
const IN_VAIN_MAX = 2;
const TIMES_MAX = 25;
/** Handshakes are not held, so they alone can keep the clients from being quiet. */
const NOISE_MS = 250;
const WAIT = "w";

function signatureOf(sent: SentCommand): string {
  return JSON.stringify([nameOf(sent), sent.keys]);
}

/** Negative without an expiry. */
function timeToLive({ db, key, runner }: UsedKey): number {
  try {
    return Number(runner.storeOf(db)!.call("PTTL", key));
  } catch {
    // The key is another node's, or this one is down.
    return -1;
  }
}

/** `continues` means that no other step follows from the last one. */
function withWait(steps: readonly Step[], continues: boolean): Step[] {
  const wait: Step = {
    label: WAIT,
    isIdle: true,
    interruptions: continues ? 0 : 1,
    take: () => null,
  };
  if (!continues) return [...steps, wait];
  return [wait, ...steps.map((step) => ({ ...step, interruptions: 1 }))];
}

export class Race {
  readonly choices: Choice[] = [];
  readonly keys: UsedKey[];
  /** False once a step of the wanted order was not available. */
  followsOrder = true;
  readonly #trial: Trial;
  readonly #plan: Plan;
  readonly #story: (() => string)[] = [];
  readonly #connections: Connection[] = [];
  readonly #unstarted: Set<number>;
  readonly #outcomes: Promise<unknown>[] = [];
  #running = 0;
  /** Running actors that have sent nothing for `waitMs`, and are not waited for again. */
  #absent = 0;
  #isStopped = false;

  constructor(trial: Trial, plan: Plan) {
    this.#trial = trial;
    this.#plan = plan;
    this.keys = [...plan.keys];
    this.#unstarted = new Set(plan.actors.keys());
  }

  /** A line for each step so far. */
  get story(): string[] {
    return this.#story.map((line) => line());
  }

  /** Tells only after a run in which the actors have come one after another. */
  get isShared(): boolean {
    return this.#connections.some(({ usedAt }) => usedAt.size > 1);
  }

  get hasCommands(): boolean {
    return this.#connections.length > 0;
  }

  /**
   * Takes the steps of `order`, and then interrupts no more. Resolves with the actors' results.
   * `progressed` is called at each step other than a wait or a poll.
   */
  async run(order: readonly string[], progressed: () => void): Promise<unknown[]> {
    this.#trial.batching = "hold";
    while (!this.#isStopped && this.#running + this.#unstarted.size > 0) {
      const wanted = this.followsOrder ? order[this.choices.length] : undefined;
      const steps = await this.#awaitSteps(wanted);
      if (this.#isStopped || this.#trial.isOver || steps.length === 0) break;
      const step = steps.find(({ label }) => label === wanted) ?? steps[0]!;
      if (wanted !== undefined && wanted !== step.label) this.followsOrder = false;
      this.choices.push({ taken: step, options: steps });
      if (!step.isIdle) progressed();
      const line = step.take();
      if (line !== null) this.#story.push(line);
    }
    if (this.choices.length < order.length) this.followsOrder = false;
    this.stop();
    return await Promise.all(this.#outcomes);
  }

  /** Lets all requests run as they come. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#trial.batching = "follow";
    for (const { tap } of this.#trial.traffics)
      for (const held of tap?.held() ?? []) held.release();
  }

  /** Resolves when the actors that have started have ended. */
  ended(): Promise<unknown> {
    return Promise.allSettled(this.#outcomes);
  }

  /**
   * Waits until each running actor has a batch held or is blocked. One without may be waiting for a
   * timer or a database, or may share a held connection. Only the clock tells these apart.
   */
  async #awaitSteps(wanted: string | undefined): Promise<Step[]> {
    const plan = this.#plan;
    const beganMs = realTime.nowMs();
    for (let before = 0; ; await realTime.sleep(1)) {
      await quiet(this.#trial.subject.runners, 0, NOISE_MS);
      if (this.#isStopped) return [];
      const steps = this.#steps();
      const held = this.#connections.filter((each) => each.held !== null).length;
      const missing = Math.max(0, this.#running - held - this.#blocked());
      const waitedMs = realTime.nowMs() - beganMs;
      if (missing < before && waitedMs < plan.waitMs)
        plan.pauseMs = Math.max(plan.pauseMs, waitedMs);
      before = missing;
      this.#absent = Math.min(this.#absent, missing);
      if (steps.length === 0) {
        if (this.#running === 0) return steps;
        continue;
      }
      const isExpected = wanted !== undefined && !steps.some(({ label }) => label === wanted);
      const awayMs = missing <= this.#absent ? 0 : held === 0 ? plan.waitMs : 2 * plan.pauseMs;
      const mayPutOff = plan.isShared && this.choices.at(-1)?.taken.label !== WAIT;
      if (mayPutOff && (wanted === WAIT || (awayMs > 0 && !isExpected)))
        return withWait(steps, held === 0);
      if (waitedMs < Math.min(isExpected ? plan.waitMs : awayMs, plan.waitMs)) continue;
      if (held === 0) this.#absent = missing;
      return steps;
    }
  }

  #blocked(): number {
    return this.#connections.filter(({ client, runner }) => runner.traffic!.tap?.isBlocked(client))
      .length;
  }

  #changes(): number {
    return tapsOf(this.#trial.subject.runners).reduce((sum, tap) => sum + tap.changes, 0);
  }

  #noteHeldBatches(): void {
    for (const runner of this.#trial.subject.runners) {
      const batches = runner.traffic!.tap?.held() ?? [];
      const own = this.#connections.filter((each) => each.runner === runner);
      for (const { client } of batches) {
        if (own.some((each) => each.client === client)) continue;
        const label = `c${this.#connections.length + 1}`;
        own.push({
          label,
          runner,
          client,
          held: null,
          heldAt: 0,
          ranAt: -1,
          usedAt: new Set(),
          sent: new Map(),
        });
        this.#connections.push(own.at(-1)!);
      }
      for (const connection of own) {
        this.#noteKeys(connection);
        if (connection.held === null) connection.heldAt = this.choices.length;
        connection.held = batches.find(({ client }) => client === connection.client) ?? null;
        this.#noteKeys(connection);
      }
    }
  }

  #noteKeys({ held, runner }: Connection): void {
    const { expire } = this.#plan;
    if (expire === null) return;
    for (const { db, keys } of held?.commands ?? [])
      for (const key of keys.filter((each) => fits(each, expire))) {
        const isSame = (used: UsedKey): boolean =>
          used.key === key && used.db === db && used.runner === runner;
        if (!this.keys.some(isSame)) this.keys.push({ runner, db, key });
      }
  }

  /** The steps that can come next. The first interrupts no actor. */
  #steps(): Step[] {
    this.#noteHeldBatches();
    const changes = this.#changes();
    const isPolling = ({ held, sent }: Connection): boolean => {
      const count = sent.get(signatureOf(held!.commands[0]!));
      if (count === undefined) return false;
      return count.times >= TIMES_MAX || (count.changes === changes && count.inVain >= IN_VAIN_MAX);
    };
    const ready = this.#connections.filter(({ held }) => held !== null);
    ready.sort((a, b) => a.ranAt - b.ranAt);
    const working = ready.filter((each) => !isPolling(each));
    const follows = ({ heldAt, ranAt }: Connection): boolean =>
      heldAt === this.choices.length || ranAt === this.choices.length - 1;
    const toSwitch = working.some(follows) ? 1 : 0;
    const steps = [
      ...working.map((each) => this.#batchStep(each, follows(each) ? 0 : toSwitch, changes)),
      ...[...this.#unstarted].map((index) => this.#startStep(index, toSwitch)),
    ];
    for (const each of ready.filter(isPolling))
      steps.push({ ...this.#batchStep(each, steps.length === 0 ? 0 : 1, changes), isIdle: true });
    if (ready.length > 0) steps.push(...this.#expirySteps());
    return steps.sort((a, b) => a.interruptions - b.interruptions);
  }

  #startStep(index: number, interruptions: number): Step {
    const [name, act] = this.#plan.actors[index]!;
    const take = (): (() => string) => {
      this.#unstarted.delete(index);
      this.#running++;
      const outcome = (async () => act())();
      this.#outcomes[index] = outcome;
      outcome.then(
        () => this.#running--,
        () => this.stop(),
      );
      return () => `${name} starts`;
    };
    return { label: `s${index + 1}`, interruptions, take };
  }

  #batchStep(connection: Connection, interruptions: number, changes: number): Step {
    const { label, sent } = connection;
    const { commands, release } = connection.held!;
    const take = (): (() => string) => {
      const signature = signatureOf(commands[0]!);
      const count = sent.get(signature);
      const inVain = count?.changes === changes ? count.inVain + 1 : 1;
      sent.set(signature, { times: (count?.times ?? 0) + 1, inVain, changes });
      connection.usedAt.add(this.#unstarted.size);
      connection.ranAt = this.choices.length - 1;
      release();
      return () => `connection ${label.slice(1)}: ${showBatch(commands)}`;
    };
    return { label, interruptions, take };
  }

  /** The clock moves, so a key never outlives one that has more time left. */
  #expirySteps(): Step[] {
    return this.keys.flatMap((used, index) => {
      const leftMs = timeToLive(used);
      const take = (): (() => string) => {
        this.#trial.subject.site.wall.advancedMs += leftMs + 1;
        return () => `the key ${JSON.stringify(used.key)} expires`;
      };
      return leftMs < 0 ? [] : [{ label: `x${index + 1}`, interruptions: 1, take }];
    });
  }
}
