/**
 * A run of the systematic search. The server holds every request, and the race takes one step at a
 * time: it starts an actor, runs requests of one connection, or lets a key expire. It waits out an
 * actor's pause, so that the actor's next request is among the choices.
 *
 * An actor continues with the requests that follow from its last step. Any other choice interrupts
 * it, and so does parting the requests that wait together on a connection.
 */
import type { RanBatch } from "../faults/client-tap.ts";
import type { Trial } from "../faults/trial.ts";
import type { Runner } from "../runner.ts";
import { type Actor, possibleSenders } from "./actor.ts";
import type { Connection } from "./connection.ts";
import { timeToLive } from "./expiries.ts";
import { replyKind } from "./pauses.ts";
import { type Plan, Race } from "./race.ts";

/**
 * "s1" starts the first actor, and "x1" expires the first key. "c1" runs the requests of the first
 * connection to appear, and "c1:2" only the first two of them.
 */
export type Option = {
  readonly label: string;
  readonly interruptions: number;
  readonly parts?: boolean;
};
export type Choice = {
  readonly taken: Option;
  readonly options: readonly Option[];
  readonly followsWait: boolean;
};

type Step = Option & { readonly isIdle?: boolean; take(): void };

/** Ends an order after which the race waits out no more pauses. */
export const OVERLAP = "overlap";
export const ORDER: RegExp = /^[scx]\d+( [sx]\d+| c\d+(:\d+)?)*( overlap)?$/;

export class OrderedRace extends Race {
  readonly choices: Choice[] = [];
  readonly #order: readonly string[];
  readonly #overlaps: boolean;
  readonly #replies: (() => string)[] = [];
  #hasStrayed = false;
  /** The last step, until the race has seen what follows from it. */
  #fresh: { readonly prompted: readonly Actor[]; readonly ran?: [Runner, RanBatch] } | null = null;
  readonly #beforePauses = new Set<string>();

  /** It takes the steps of its order, and then interrupts no more. */
  constructor(trial: Trial, plan: Plan, order: readonly string[]) {
    super(trial, plan);
    this.#overlaps = order.at(-1) === OVERLAP;
    this.#order = this.#overlaps ? order.slice(0, -1) : order;
  }

  get only(): string {
    if (this.#overlaps) return [...this.#order, OVERLAP].join(" ");
    const { choices } = this;
    // The race takes the first option by itself.
    const end = choices.findLastIndex(({ options, taken }) => taken !== options[0]) + 1;
    return choices
      .slice(0, Math.max(end, 1))
      .map(({ taken }) => taken.label)
      .join(" ");
  }

  /** False if a step of the wanted order was not available. */
  get followsOrder(): boolean {
    return !this.#hasStrayed && this.choices.length >= this.#order.length;
  }

  /** Equal for runs in which each actor has had the same kinds of reply. */
  get outcome(): string {
    return this.#replies
      .map((reply) => reply())
      .sort()
      .join();
  }

  get hasCommands(): boolean {
    return this.connections.length > 0;
  }

  /** The plan for later runs. It needs a run in which the actors have come one after another. */
  get learned(): Plan {
    const connections = this.actors.map((actor) => actor.connections);
    return {
      ...this.plan,
      connections,
      steps: this.now,
      keys: this.expiries.keys,
      beforePauses: this.#beforePauses,
    };
  }

  protected async nextStep(progressed: () => void): Promise<(() => void) | null> {
    this.trial.batching = "hold";
    const wanted = this.#hasStrayed ? undefined : this.#order[this.now];
    const { waitedMs } = this;
    const steps = await this.#awaitSteps(wanted, progressed);
    if (steps.length === 0) return null;
    const step = steps.find(({ label }) => label === wanted) ?? steps[0]!;
    return () => {
      if (wanted !== undefined && wanted !== step.label) this.#hasStrayed = true;
      for (const { pause } of this.actors) if (pause !== null) pause.isOverdue = true;
      this.choices.push({ taken: step, options: steps, followsWait: this.waitedMs > waitedMs });
      step.take();
    };
  }

  async #awaitSteps(wanted: string | undefined, progressed: () => void): Promise<Step[]> {
    const { connections, pauses } = this.plan;
    // The first run has yet to measure the pauses.
    const limitMs = connections.length === 0 ? pauses.holdMs : pauses.limitMs;
    const endMs = this.waitedMs + limitMs;
    await this.quiet();
    while (!this.isStopped) {
      this.#look();
      const steps = this.#steps();
      if (steps.some(({ isIdle }) => !isIdle)) progressed();
      const isHolding = this.connections.some(({ isHeld }) => isHeld);
      const isOffered = wanted === undefined || steps.some(({ label }) => label === wanted);
      const isPatient = !this.#overlaps || wanted !== undefined;
      const expectsMore =
        (isPatient && this.actors.some((actor) => actor.isAwaited(limitMs))) ||
        (!isOffered && this.waitedMs < endMs);
      const waits =
        steps.length === 0 ? this.running > 0 : expectsMore && (this.mayHold || !isHolding);
      if (!waits) return steps;
      await this.wait(isHolding);
    }
    return [];
  }

  /** Finds the new requests and their senders, and the actors whose pause has begun or ended. */
  #look(): void {
    const { pauses } = this.plan;
    const fresh = this.#fresh;
    this.#fresh = null;
    if (fresh?.ran) {
      this.expiries.note(fresh.ran[0], fresh.ran[1].commands);
      for (const actor of fresh.prompted) actor.prompt = replyKind(fresh.ran[1]);
    }
    const arrivals = this.followQueues();
    const waiting = this.connections.flatMap((connection) => connection.waiting);
    for (const actor of this.actors)
      actor.waiting = waiting.filter((sender) => sender === actor).length;
    for (const [connection, count] of arrivals) {
      // The timeout of a blocked command is a pause too.
      const blockedMs = connection.queue?.blockedMs ?? 0;
      if (blockedMs > 0 && blockedMs < pauses.holdMs) {
        const actor = connection.waiting[0]?.name ?? "";
        pauses.measure({ actor, place: "blocked", beforeMs: 0 }, blockedMs);
      }
      for (let left = count; left > 0; left--) {
        const possible = possibleSenders(this.actors, fresh?.prompted ?? [], connection.id);
        const [sender = null] = possible;
        if (possible.length > left) connection.hasKnownSenders = false;
        sender?.connections.add(connection.id);
        if (sender !== null) sender.waiting++;
        connection.senders.push(sender);
      }
    }
    for (const actor of this.actors) actor.followPause(pauses, fresh !== null);
    for (const { pause, prompt } of fresh?.prompted ?? [])
      if (pause !== null) this.#beforePauses.add(prompt);
  }

  /** The steps that can come next. The first interrupts no actor. */
  #steps(): Step[] {
    const { changes, now } = this;
    const unstarted = this.actors.filter(({ phase }) => phase === "unstarted");
    let ready = this.connections.filter(({ isHeld }) => isHeld).sort((a, b) => a.ranAt - b.ranAt);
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
    const hasParted = this.connections.some(isParted);
    const toSwitch = working.some(follows) && !hasParted ? 1 : 0;
    const mayPart = hasRivals || this.running > 1;
    const steps = [
      ...working.flatMap((each) => this.#requestSteps(each, follows(each) ? 0 : toSwitch, mayPart)),
      ...unstarted.map((actor) => this.#startStep(actor, toSwitch)),
    ];
    for (const each of polling) {
      const polls = this.#requestSteps(each, steps.length === 0 ? 0 : 1, mayPart);
      steps.push(...polls.map((step) => ({ ...step, isIdle: true })));
    }
    steps.push(...expiries.map((step) => ({ ...step, interruptions: hasParted ? 0 : 1 })));
    return steps.sort((a, b) => a.interruptions - b.interruptions);
  }

  #startStep(actor: Actor, interruptions: number): Step {
    const take = (): void => {
      this.#fresh = { prompted: [actor] };
      this.start(actor);
    };
    return { label: `s${this.actors.indexOf(actor) + 1}`, interruptions, take };
  }

  #requestSteps(connection: Connection, cost: number, mayPart: boolean): Step[] {
    const { number, runner } = connection;
    const run = (count: number) => (): void => {
      const { batch, senders } = this.release(connection, count);
      this.#replies.push(() => `${senders.map((sender) => sender?.name)} ${replyKind(batch)}`);
      this.#fresh = {
        prompted: [...new Set(senders)].filter((sender) => sender !== null),
        ran: [runner, batch],
      };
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
    return [{ label: `c${number}`, interruptions: cost, take }, ...parts];
  }

  #expirySteps(): Omit<Step, "interruptions">[] {
    return this.expiries.keys.flatMap((used, index) => {
      const take = (): void => {
        this.#fresh = { prompted: [] };
        this.expire(used);
      };
      return timeToLive(used) < 0 ? [] : [{ label: `x${index + 1}`, take }];
    });
  }
}
