/**
 * One run of `tryRaces`. The server holds every request, and the race takes one step at a time: it
 * starts an actor, runs requests of one connection, lets a key expire, or waits for an actor.
 *
 * An actor continues with the requests that follow from its last step. Any other choice interrupts
 * it, and so does parting the requests that wait together on a connection.
 */
import { realTime } from "../../env/real-time.ts";
import { quiet, tapsOf } from "../faults/idle.ts";
import type { Pattern } from "../faults/selector.ts";
import type { Trial } from "../faults/trial.ts";
import { Actor, type Habits, senderOf } from "./actor.ts";
import { Connection } from "./connection.ts";
import { Expiries, timeToLive, type UsedKey } from "./expiries.ts";
import { caseOf, type Facts } from "./next-move.ts";
import type { Pauses } from "./pauses.ts";
import { linesOf } from "./story.ts";

/** What the runs of one call have in common. The last three come from the first run. */
export type Plan = {
  readonly actors: readonly (readonly [name: string, act: () => unknown])[];
  readonly expire: Pattern | null;
  readonly pauses: Pauses;
  readonly keys: readonly UsedKey[];
  readonly habits: readonly Habits[];
  /** Whether several actors use one connection. */
  readonly isShared: boolean;
};

/**
 * "s1" starts the first actor, "x1" expires the first key, and "w" waits. "c1" runs the requests
 * of the first connection to appear, and "c1:2" only the first two of them.
 */
export type Option = {
  readonly label: string;
  readonly interruptions: number;
  readonly parts?: boolean;
};
export type Choice = { readonly taken: Option; readonly options: readonly Option[] };

/** In the order `TOGETHER`, the step with the least `turn` comes next. */
type Step = Option & { readonly isIdle?: boolean; readonly turn?: number; take(): void };

/**
 * The order in which all actors start at once, their connections take turns, and no pause is waited
 * out. Waiting hides no order of requests, but keeps the code within two pauses from overlapping.
 */
export const TOGETHER = "together";

/** Handshakes are not held, so they alone can keep the clients from being quiet. */
const NOISE_MS = 250;
/** Requests that outlive their actors get so many steps. They may be those of an endless loop. */
const LATE_STEPS_MAX = 50;
const WAIT = "w";
const NO_TURN = 2 ** 31;

export class Race {
  readonly choices: Choice[] = [];
  /** False once a step of the wanted order was not available. */
  followsOrder = true;
  /** True once the race has gone on without an actor whose pause had outlasted its limit. */
  hasOverdue = false;
  readonly #trial: Trial;
  readonly #plan: Plan;
  readonly #actors: readonly Actor[];
  readonly #expiries: Expiries;
  readonly #connections: Connection[] = [];
  readonly #outcomes: Promise<unknown>[] = [];
  /** A step's commands and replies are known only after it, so its lines come from a function. */
  readonly #story: (() => string[])[] = [];
  /** The last step, until the race has seen what follows from it. */
  #fresh: { readonly prompted: readonly Actor[]; note?(): void } | null = null;
  #wait: Facts["wait"] = "none";
  #hasYieldedToTime = false;
  #isStopped = false;
  readonly #order: readonly string[];
  readonly isTogether: boolean;

  constructor(trial: Trial, plan: Plan, order: readonly string[]) {
    this.isTogether = order[0] === TOGETHER;
    this.#order = this.isTogether ? [] : order;
    this.#trial = trial;
    this.#plan = plan;
    this.#actors = plan.actors.map(([name], at) => new Actor(name, plan.pauses, plan.habits[at]));
    this.#expiries = new Expiries(plan.expire, plan.keys);
  }

  /** A line for each step so far. */
  get story(): string[] {
    return this.#story.flatMap((lines) => lines());
  }

  get hasPauses(): boolean {
    return this.#actors.some(({ hasPaused }) => hasPaused);
  }

  get hasCommands(): boolean {
    return this.#connections.length > 0;
  }

  /** The plan for later runs. It needs a run in which the actors have come one after another. */
  get learned(): Plan {
    const habits = this.#actors.map((actor) => actor.habits);
    const isShared = this.#actors.some((actor) => this.#shares(actor));
    return { ...this.#plan, habits, isShared, keys: this.#expiries.keys };
  }

  /** Whether other timing could have given an order that is not among the choices. */
  get dependsOnTime(): boolean {
    const isLoose = (actor: Actor): boolean =>
      actor.hasPaused && (actor.habits.connections.size > 1 || this.#shares(actor));
    const mayExpire = this.#expiries.shortestMs <= this.#plan.pauses.totalMs;
    // A message can end a pause, which the race has waited out instead.
    const mayWake =
      this.hasPauses && tapsOf(this.#trial.subject.runners).some((tap) => tap.hasListeners);
    return this.#hasYieldedToTime || mayExpire || mayWake || this.#actors.some(isLoose);
  }

  #shares(actor: Actor): boolean {
    const { connections } = actor.habits;
    return this.#actors.some(
      (other) => other !== actor && !connections.isDisjointFrom(other.habits.connections),
    );
  }

  /**
   * Takes the steps of its order, and then interrupts no more. Resolves with the actors' results.
   * `progressed` is called while there is a step other than a wait or a poll.
   */
  async run(progressed: () => void): Promise<unknown[]> {
    const order = this.#order;
    this.#trial.batching = "hold";
    for (let late = 0; !this.#isStopped;) {
      const wanted = this.followsOrder ? order[this.choices.length] : undefined;
      const steps = await this.#awaitSteps(wanted, progressed);
      if (this.#isStopped || this.#trial.isOver || steps.length === 0) break;
      if (this.#actors.every(({ phase }) => phase === "ended") && ++late > LATE_STEPS_MAX) {
        this.#hasYieldedToTime = true;
        break;
      }
      if (this.isTogether) steps.sort((a, b) => (a.turn ?? NO_TURN) - (b.turn ?? NO_TURN));
      const step = steps.find(({ label }) => label === wanted) ?? steps[0]!;
      if (wanted !== undefined && wanted !== step.label) this.followsOrder = false;
      this.#take(step, steps);
    }
    if (this.choices.length < order.length) this.followsOrder = false;
    this.stop();
    return await Promise.all(this.#outcomes);
  }

  #take(step: Step, options: readonly Step[]): void {
    const timesOut = ({ queue }: Connection): boolean =>
      queue !== null && queue.blockedMs > 0 && queue.blockedMs < Infinity;
    if (this.#actors.some(({ isPaused }) => isPaused) || this.#connections.some(timesOut))
      this.#hasYieldedToTime = true;
    for (const actor of this.#actors) if (actor.passOver()) this.hasOverdue = true;
    this.choices.push({ taken: step, options });
    this.#wait = "none";
    step.take();
  }

  /** Lets all requests run as they come. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#trial.batching = "follow";
    for (const { tap } of this.#trial.traffics)
      for (const { held } of tap?.queues() ?? []) held?.release(Infinity);
  }

  /** Resolves when the actors that have started have ended. */
  ended(): Promise<unknown> {
    return Promise.allSettled(this.#outcomes);
  }

  async #awaitSteps(wanted: string | undefined, progressed: () => void): Promise<Step[]> {
    const { isShared, pauses } = this.#plan;
    const endMs = realTime.nowMs() + pauses.limitMs;
    for (; ; await realTime.sleep(1)) {
      await quiet(this.#trial.subject.runners, 0, NOISE_MS);
      if (this.#isStopped) return [];
      this.#look();
      const steps = this.#steps();
      if (steps.some(({ isIdle }) => !isIdle)) progressed();
      const isOffered =
        wanted === undefined || wanted === WAIT || steps.some(({ label }) => label === wanted);
      const states = this.#actors.map(({ pause }) =>
        this.isTogether && pause === "lasting" ? "none" : pause,
      );
      const { move } = caseOf({
        hasSteps: steps.length > 0,
        hasRunningActors: this.#actors.some(({ phase }) => phase === "running"),
        isShared,
        pause: (["ending", "lasting"] as const).find((one) => states.includes(one)) ?? "none",
        wait: this.#wait,
        expectsStep: !isOffered && realTime.nowMs() < endMs,
      });
      if (move === "end") return [];
      if (move === "wait") continue;
      // A short pause may have ended before the race has seen it.
      return move === "step or wait" || wanted === WAIT ? this.#withWait(steps) : steps;
    }
  }

  /** Finds the new requests and their senders, and the actors whose pause has begun or ended. */
  #look(): void {
    const fresh = this.#fresh;
    this.#fresh = null;
    fresh?.note?.();
    const arrivals = this.#followQueues();
    const waiting = this.#connections.flatMap((connection) => connection.waiting);
    for (const actor of this.#actors)
      actor.waiting = waiting.filter((sender) => sender === actor).length;
    for (const [connection, requests] of arrivals)
      for (const request of requests) {
        const sender = senderOf(this.#actors, fresh?.prompted ?? [], connection.id, request);
        if (fresh === null && !sender?.isPaused) this.#hasYieldedToTime = true;
        sender?.sends(connection.id, request);
        connection.senders.push(sender);
      }
    for (const actor of new Set([...(fresh?.prompted ?? []), ...this.#actors]))
      if (actor.followPause(fresh !== null) && this.#wait === "open") this.#wait = "met";
  }

  #followQueues(): [Connection, readonly string[]][] {
    return this.#trial.subject.runners.flatMap((runner) => {
      const queues = runner.traffic!.tap?.queues() ?? [];
      const own = (): Connection[] => this.#connections.filter((each) => each.runner === runner);
      for (const { client, held } of queues)
        if (held !== null && !own().some((each) => each.client === client))
          this.#connections.push(new Connection(this.#connections.length + 1, runner, client));
      return own().map((connection): [Connection, readonly string[]] => {
        const queue = queues.find(({ client }) => client === connection.client) ?? null;
        if (queue?.held && !connection.isHeld) this.#expiries.note(runner, [queue.held.first]);
        return [connection, connection.follow(queue, this.choices.length)];
      });
    });
  }

  /** The steps that can come next, except a wait. The first interrupts no actor. */
  #steps(): Step[] {
    const changes = tapsOf(this.#trial.subject.runners).reduce((sum, tap) => sum + tap.changes, 0);
    const now = this.choices.length;
    const unstarted = this.#actors.filter(({ phase }) => phase === "unstarted");
    let ready = this.#connections.filter(({ isHeld }) => isHeld).sort((a, b) => a.ranAt - b.ranAt);
    const expiries = ready.length > 0 ? this.#expirySteps() : [];
    const hasRivals = ready.length + unstarted.length + expiries.length > 1;
    const isParted = ({ parted, ranAt }: Connection): boolean => parted > 0 && ranAt === now - 1;
    // Going on with the same requests would undo the parting.
    if (ready.length + unstarted.length > 1)
      ready = ready.filter((each) => !isParted(each) || each.senders.length > each.parted);
    const polling = ready.filter((each) => each.isPolling(changes));
    const working = ready.filter((each) => !polling.includes(each));
    const follows = ({ heldAt, ranAt }: Connection): boolean => heldAt === now || ranAt === now - 1;
    // The parting has been the interruption.
    const hasParted = this.#connections.some(isParted);
    const toSwitch = working.some(follows) && !hasParted ? 1 : 0;
    const mayPart = hasRivals || this.#actors.filter(({ phase }) => phase === "running").length > 1;
    const steps = [
      ...working.flatMap((each) =>
        this.#requestSteps(each, follows(each) ? 0 : toSwitch, changes, mayPart),
      ),
      ...unstarted.map((actor) => this.#startStep(actor, toSwitch)),
    ];
    for (const each of polling) {
      const polls = this.#requestSteps(each, steps.length === 0 ? 0 : 1, changes, mayPart);
      steps.push(...polls.map((step) => ({ ...step, isIdle: true })));
    }
    steps.push(...expiries.map((step) => ({ ...step, interruptions: hasParted ? 0 : 1 })));
    return steps.sort((a, b) => a.interruptions - b.interruptions);
  }

  /** Waiting interrupts no actor if no request is held, or if the last step was a wait too. */
  #withWait(steps: readonly Step[]): Step[] {
    const isHeld = this.#connections.some((each) => each.isHeld);
    const last = this.choices.at(-1)?.taken;
    const wait: Step = {
      label: WAIT,
      interruptions: isHeld && last?.label !== WAIT && !last?.parts ? 1 : 0,
      take: () => (this.#wait = "open"),
    };
    if (isHeld) return [...steps, wait];
    return [wait, ...steps.map((step) => ({ ...step, interruptions: 1 }))];
  }

  #startStep(actor: Actor, interruptions: number): Step {
    const index = this.#actors.indexOf(actor);
    const take = (): void => {
      actor.phase = "running";
      this.#fresh = { prompted: [actor] };
      this.#story.push(() => [`${actor.name} starts`]);
      const outcome = (async () => this.#plan.actors[index]![1]())();
      this.#outcomes[index] = outcome;
      outcome.then(
        () => (actor.phase = "ended"),
        () => this.stop(),
      );
    };
    return { label: `s${index + 1}`, interruptions, turn: -2, take };
  }

  #requestSteps(connection: Connection, cost: number, changes: number, mayPart: boolean): Step[] {
    const { number, runner } = connection;
    const run = (count: number) => (): void => {
      const { batch, senders } = connection.release(count, changes, this.choices.length - 1);
      this.#fresh = {
        prompted: [...new Set(senders)].filter((sender) => sender !== null),
        note: () => this.#expiries.note(runner, batch.commands),
      };
      this.#story.push(() => linesOf(batch, senders, number));
    };
    const parts = (mayPart ? connection.cuts() : []).map((count) => {
      return {
        label: `c${number}:${count}`,
        interruptions: cost + 1,
        parts: true,
        take: run(count),
      };
    });
    const take = run(connection.senders.length);
    return [{ label: `c${number}`, interruptions: cost, turn: connection.ranAt, take }, ...parts];
  }

  /** The clock moves, so a key never outlives one that has more time left. */
  #expirySteps(): Omit<Step, "interruptions">[] {
    return this.#expiries.keys.flatMap((used, index) => {
      const leftMs = timeToLive(used);
      const take = (): void => {
        this.#trial.subject.site.wall.advancedMs += leftMs + 1;
        this.#fresh = { prompted: [] };
        this.#story.push(() => [`the key ${JSON.stringify(used.key)} expires`]);
      };
      return leftMs < 0 ? [] : [{ label: `x${index + 1}`, take }];
    });
  }
}
