/** One run of `tryRaces`: its actors and connections, the steps that it can take, and its story. */
import { realTime } from "../../env/real-time.ts";
import { quiet, tapsOf } from "../faults/idle.ts";
import { type Pattern, showCommand } from "../faults/selector.ts";
import type { Trial } from "../faults/trial.ts";
import type { Runner } from "../runner.ts";
import { Actor } from "./actor.ts";
import { Connection } from "./connection.ts";
import { Expiries, timeToLive, type UsedKey } from "./expiries.ts";
import type { Pauses } from "./pauses.ts";
import { linesOf, showHeld } from "./story.ts";

/** What the runs of one call have in common. All from `keys` on comes from the first run. */
export type Plan = {
  readonly actors: readonly (readonly [name: string, act: () => unknown])[];
  readonly expire: Pattern | null;
  readonly pauses: Pauses;
  readonly keys: readonly UsedKey[];
  readonly steps: number;
  /** Those of each actor. */
  readonly connections: readonly ReadonlySet<string>[];
  /** The actors that pause as they start, and the kinds of reply after which one does. */
  readonly beforePauses: ReadonlySet<string>;
};

/** Handshakes are not held, so they alone can keep the clients from being quiet. */
const NOISE_MS = 250;
/** Requests that outlive their actors get so many steps. They may be those of an endless loop. */
const LATE_STEPS_MAX = 50;

export abstract class Race {
  protected readonly trial: Trial;
  protected readonly plan: Plan;
  protected readonly actors: readonly Actor[];
  protected readonly expiries: Expiries;
  protected readonly connections: Connection[] = [];
  /** A step's commands and replies are known only after it, so its lines come from a function. */
  protected readonly lines: (() => string[])[] = [];
  /** The steps so far. */
  protected now = 0;
  /** The time in which the race has waited instead of taking a step. */
  protected waitedMs = 0;
  protected isStopped = false;
  /** The part of `waitedMs` in which something was held. */
  #heldMs = 0;
  readonly #outcomes: Promise<unknown>[] = [];

  constructor(trial: Trial, plan: Plan) {
    this.trial = trial;
    this.plan = plan;
    this.actors = plan.actors.map(([name], at) => new Actor(name, plan.connections[at]));
    this.expiries = new Expiries(plan.expire, plan.keys);
  }

  /** The value of the option `only` that repeats this run. */
  abstract get only(): string;

  /** Resolves with a function that takes the next step, or with null if all is done. */
  protected abstract nextStep(progressed: () => void): Promise<(() => void) | null>;

  /** A line for each step so far. */
  get story(): string[] {
    return this.lines.flatMap((lines) => lines());
  }

  /**
   * Resolves with the actors' results. `progressed` is called while there is a step other than a
   * poll.
   */
  async run(progressed: () => void): Promise<unknown[]> {
    for (let late = 0; !this.isStopped; this.now++) {
      const take = await this.nextStep(progressed);
      if (this.isStopped || this.trial.isOver || take === null) break;
      if (this.actors.every(({ phase }) => phase === "ended") && ++late > LATE_STEPS_MAX) break;
      take();
    }
    this.stop();
    return await Promise.all(this.#outcomes);
  }

  /** Lets all requests run as they come. */
  stop(): void {
    if (this.isStopped) return;
    this.isStopped = true;
    const left = this.stillHeld();
    this.lines.push(() => left);
    this.trial.batching = "follow";
    for (const { tap } of this.trial.traffics) tap?.releaseAll();
  }

  /** Resolves when the actors that have started have ended. */
  ended(): Promise<unknown> {
    return Promise.allSettled(this.#outcomes);
  }

  protected stillHeld(): string[] {
    return this.connections
      .filter(({ isHeld }) => isHeld)
      .map((each) => {
        const request = showCommand(each.queue!.held!.first);
        const held = showHeld(this.waitedMs - each.heldSinceMs);
        return `${each.nameOf(each.senders[0] ?? null)}: ${request} has not run yet${held}`;
      });
  }

  protected get running(): number {
    return this.actors.filter(({ phase }) => phase === "running").length;
  }

  /** Rises with each change of the data. */
  protected get changes(): number {
    return tapsOf(this.trial.subject.runners).reduce((sum, tap) => sum + tap.changes, 0);
  }

  /** False once more waiting could let a deadline of the program run out. */
  protected get mayHold(): boolean {
    return this.#heldMs < this.plan.pauses.holdMs;
  }

  /** Resolves when the clients have reacted to the last step. */
  protected async quiet(): Promise<void> {
    await quiet(this.trial.subject.runners, 0, NOISE_MS);
  }

  /** Changes when a client does something, or an actor ends. */
  get #activity(): number {
    const taps = tapsOf(this.trial.subject.runners);
    return taps.reduce((sum, tap) => sum + tap.activity(), this.actors.length - this.running);
  }

  /** Lets a moment pass. */
  protected async wait(isHolding: boolean): Promise<void> {
    const beganMs = realTime.nowMs();
    const before = this.#activity;
    await realTime.sleep(1);
    if (this.#activity !== before) await this.quiet();
    const ms = realTime.nowMs() - beganMs;
    this.waitedMs += ms;
    if (isHolding) this.#heldMs += ms;
  }

  protected connectionOf(runner: Runner, client: number): Connection {
    const isSame = (each: Connection): boolean => each.runner === runner && each.client === client;
    if (!this.connections.some(isSame))
      this.connections.push(new Connection(this.connections.length + 1, runner, client));
    return this.connections.find(isSame)!;
  }

  /** Returns the number of new requests of each connection. The caller adds their senders. */
  protected followQueues(): [Connection, number][] {
    return this.trial.subject.runners.flatMap((runner) => {
      const queues = runner.traffic!.tap?.queues() ?? [];
      for (const { client, held } of queues) if (held !== null) this.connectionOf(runner, client);
      const own = this.connections.filter((each) => each.runner === runner);
      return own.map((connection): [Connection, number] => {
        const queue = queues.find(({ client }) => client === connection.client) ?? null;
        if (queue?.held && !connection.isHeld) this.expiries.note(runner, [queue.held.first]);
        return [connection, connection.follow(queue, this.now, this.waitedMs)];
      });
    });
  }

  protected start(actor: Actor, remark = ""): void {
    const index = this.actors.indexOf(actor);
    actor.phase = "running";
    this.lines.push(() => [`${actor.name} starts${remark}`]);
    const outcome = (async () => this.plan.actors[index]![1]())();
    this.#outcomes[index] = outcome;
    outcome.then(
      () => (actor.phase = "ended"),
      () => this.stop(),
    );
  }

  /** Runs the first `count` requests of a connection. */
  protected release(connection: Connection, count: number): ReturnType<Connection["release"]> {
    const held = showHeld(this.waitedMs - connection.heldSinceMs);
    const ran = connection.release(count, this.changes, this.now);
    const names = (): string[] => ran.senders.map((sender) => connection.nameOf(sender));
    this.lines.push(() =>
      linesOf(ran.batch, names()).map((line, at) => (at === 0 ? line + held : line)),
    );
    return ran;
  }

  /** The clock moves, so a key never outlives one that has more time left. */
  protected expire(used: UsedKey): void {
    this.trial.subject.site.wall.advancedMs += timeToLive(used) + 1;
    this.lines.push(() => [`the key ${JSON.stringify(used.key)} expires`]);
  }
}
