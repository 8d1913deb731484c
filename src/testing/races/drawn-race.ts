/**
 * A run in which the actors really overlap. Each start, request, reply and message draws a priority
 * as it comes up on its connection, and is held while anything has a higher one. So does letting
 * time pass, which ends with the next arrival or after a drawn share of the longest pause.
 *
 * That delays each of them by a drawn time, but spends it only where it can change the order. Each
 * draw depends on the seed and on what it is for, so that a late timer does not shift all others.
 *
 * Steps take real time, in which a short pause may end. So some runs take several steps at once.
 */
import { Random } from "../../base/random.ts";
import type { HeldOutput, RanBatch } from "../faults/client-tap.ts";
import type { Trial } from "../faults/trial.ts";
import type { Actor } from "./actor.ts";
import type { Connection, Sender } from "./connection.ts";
import { type Kind, type Style, styleOf } from "./drawn-style.ts";
import { timeToLive } from "./expiries.ts";
import { replyKind, type Scale } from "./pauses.ts";
import { type Plan, Race } from "./race.ts";
import { showHeld, showOutput } from "./story.ts";

export type Draw = Scale & { readonly seed: number; readonly expiries: number };

/** Something that is held. */
type Held = {
  /** The same for the same thing in a repeat. */
  readonly name: string;
  readonly kind: Kind;
  readonly isPoll?: boolean;
  /** In the first run, an actor has paused after it. */
  readonly beginsPause?: boolean;
  take(random: Random, since: Since): void;
};
type Since = { readonly step: number; readonly waitedMs: number };
type Ticket = Since & { readonly priority: number; readonly random: Random };

/** The seed, and the numbers of the scale. */
export const DRAW: RegExp = /^drawn (\d+(?::\d+)+)$/;

/** What has been passed over so often goes next, or a client that polls could starve it. */
const PASSED_MAX = 40;
/** A run lets at most this many pauses pass while it holds something. */
const PAUSES_MAX = 5;
/** An actor that seems to have no pause counts with this share of one. */
const SPAN_LEAST = 0.1;
/** Waiting has less priority while every actor seems to wait for the server. */
const IDLE_WEIGHT = 0.15;
const SLOW_WEIGHT = 0.1;

export class DrawnRace extends Race {
  readonly #draw: Draw;
  readonly #tickets = new Map<string, Ticket>();
  /** How many requests and writes of each connection have passed, and how many waits. */
  readonly #counts = new Map<string, number>();
  /** The connections whose next output follows requests of their own. */
  readonly #asking = new Map<Connection, RanBatch>();
  readonly #style: Style;
  /** When each actor may start. */
  readonly #turns: { readonly actor: Actor; readonly step: number; readonly ms: number }[];
  #outputs: [Connection, HeldOutput][] = [];
  #expiriesLeft: number;
  #delayedMs = 0;

  constructor(trial: Trial, plan: Plan, draw: Draw) {
    super(trial, plan);
    this.#draw = draw;
    this.#expiriesLeft = draw.expiries;
    const spansMs = this.actors.map((_, at) =>
      Math.min(
        PAUSES_MAX * draw.pauseMs,
        Math.max(SPAN_LEAST * draw.pauseMs, draw.spansMs[at] ?? 0),
      ),
    );
    this.#style = styleOf(draw.seed, spansMs);
    // A drawn run also has a step for each reply.
    const others = 1 - 1 / this.actors.length;
    const steps = 2 * plan.steps * others;
    const { lateness, starts } = this.#style;
    const spanMs = spansMs[lateness.indexOf(null)]!;
    this.#turns = this.actors.map((actor, at) => {
      const share = lateness[at] ?? null;
      if (share === null || starts === "free") return { actor, step: 0, ms: 0 };
      if (starts === "by time") return { actor, step: 1, ms: share * spanMs };
      return { actor, step: 1 + share * steps, ms: 0 };
    });
  }

  get only(): string {
    const { pauseMs, seed, spansMs } = this.#draw;
    return `drawn ${[seed, pauseMs, ...spansMs].join(":")}`;
  }

  #random(name: string): Random {
    return new Random(`${this.#draw.seed} ${name}`);
  }

  /** The name of the next of a series. */
  #next(series: string): string {
    return `${series} ${this.#counts.get(series) ?? 0}`;
  }

  #count(series: string): void {
    this.#counts.set(series, (this.#counts.get(series) ?? 0) + 1);
  }

  protected async nextStep(progressed: () => void): Promise<(() => void) | null> {
    this.trial.batching = "hold all";
    await this.quiet();
    for (const [{ runner }, { commands }] of this.#asking) this.expiries.note(runner, commands);
    while (!this.isStopped) {
      const held = this.#look();
      if (held.length === 0) {
        if (this.running === 0) break;
        const isHolding = this.actors.some(({ phase }) => phase === "unstarted");
        await (isHolding ? this.#delay() : this.wait(false));
        continue;
      }
      if (held.some(({ isPoll, kind }) => kind === "start" || (kind === "request" && !isPoll)))
        progressed();
      const [first, ...others] = held.sort((a, b) => this.#priority(b) - this.#priority(a));
      if (await this.#mayDelay(held, this.#priority(first!))) continue;
      const step = [first!, ...others.filter((other) => this.#joins(other, first!))];
      return () => {
        for (const { name, take } of step) {
          const ticket = this.#tickets.get(name)!;
          take(ticket.random, ticket);
        }
      };
    }
    return null;
  }

  #isAligned({ beginsPause = false }: Held): boolean {
    return beginsPause && this.#style.alignsPauses;
  }

  #joins(other: Held, first: Held): boolean {
    if (this.#isAligned(other)) return this.#isAligned(first);
    return this.#tickets.get(other.name)!.random.chance(this.#style.company);
  }

  #priority(held: Held): number {
    const { priority, step } = this.#tickets.get(held.name)!;
    if (this.now - step > PASSED_MAX) return this.now - step;
    if (this.#isAligned(held)) return 0;
    if (held.kind === "start" && this.#style.starts !== "free") return 1 + priority;
    return held.kind === this.#style.slow ? SLOW_WEIGHT * priority : priority;
  }

  get #hasTime(): boolean {
    return this.mayHold && this.#delayedMs < PAUSES_MAX * this.#draw.pauseMs;
  }

  async #delay(): Promise<void> {
    const beganMs = this.waitedMs;
    await this.wait(true);
    this.#delayedMs += this.waitedMs - beganMs;
  }

  /** Lets time pass, if that has drawn more than this priority. */
  async #mayDelay(held: readonly Held[], priority: number): Promise<boolean> {
    const { pauseMs } = this.#draw;
    if (!this.#hasTime || this.running === 0) return false;
    const random = this.#random(`${this.#next("wait")} ${this.now}`);
    const awaited = held.filter(({ kind }) => kind === "request" || kind === "reply").length;
    const weight = this.#style.patience * (this.running > awaited ? 1 : IDLE_WEIGHT);
    if (random.float() * weight <= priority) return false;
    this.#count("wait");
    const endMs = this.waitedMs + pauseMs * (random.chance(0.5) ? 1.25 : random.float());
    const state = this.#state();
    do {
      await this.#delay();
      if (!this.isStopped) this.#look();
    } while (!this.isStopped && this.waitedMs < endMs && this.#hasTime && this.#state() === state);
    return true;
  }

  /** Changes when an actor ends, or anything arrives. */
  #state(): string {
    const requests = this.connections.map(({ senders }) => senders.length);
    return [this.running, requests, this.#outputs.map(([, { chunks }]) => chunks.length)].join(";");
  }

  /** Returns the first of what is held in each direction of each connection, and the starts. */
  #look(): Held[] {
    for (const [connection, count] of this.followQueues())
      for (let left = count; left > 0; left--) connection.senders.push(this.#ownerOf(connection));
    this.#outputs = this.trial.subject.runners.flatMap((runner) =>
      (runner.traffic!.tap?.outputs() ?? []).map((output): [Connection, HeldOutput] => [
        this.connectionOf(runner, output.client),
        output,
      ]),
    );
    const traffic = [
      ...this.connections.filter(({ isHeld }) => isHeld).map((each) => this.#request(each)),
      ...this.#outputs.map(([connection, output]) => this.#output(connection, output)),
    ];
    const held = [...this.#starts(traffic.length > 0), ...traffic];
    for (const { name } of held) {
      if (this.#tickets.has(name)) continue;
      const random = this.#random(name);
      const ticket = { random, priority: random.float(), step: this.now, waitedMs: this.waitedMs };
      this.#tickets.set(name, ticket);
    }
    return held;
  }

  /** The only actor that has used the connection in the first run. */
  #ownerOf({ id }: Connection): Sender {
    const users = this.actors.filter(({ connections }) => connections.has(id));
    return users.length === 1 ? users[0]! : null;
  }

  /** The unstarted actors whose turn has come. */
  #dueActors(hasTraffic: boolean): Actor[] {
    const turns = this.#turns.filter(({ actor }) => actor.phase === "unstarted");
    const due = turns.filter(
      ({ ms, step }) => this.now >= step && (this.waitedMs >= ms || !this.#hasTime),
    );
    const mayWait = hasTraffic || (this.running > 0 && this.#hasTime);
    return (due.length > 0 || mayWait ? due : turns.slice(0, 1)).map(({ actor }) => actor);
  }

  #starts(hasTraffic: boolean): Held[] {
    return this.#dueActors(hasTraffic).map((actor) => ({
      name: `start ${actor.name}`,
      kind: "start",
      beginsPause: this.plan.beforePauses.has(actor.name),
      take: () => this.start(actor, showHeld(this.waitedMs)),
    }));
  }

  #request(connection: Connection): Held {
    const series = `request ${connection.number}`;
    const take = (random: Random): void => {
      this.#count(series);
      const cuts = connection.cuts();
      const isParted = cuts.length > 0 && random.chance(0.5);
      this.#mayExpire(connection, random);
      const count = isParted ? random.pick(cuts) : connection.senders.length;
      const { batch } = this.release(connection, count);
      this.#asking.set(connection, batch);
    };
    const isPoll = connection.isPolling(this.changes);
    return { name: this.#next(series), kind: "request", isPoll, take };
  }

  /** Only a request shows that a key has expired, so that happens just before one. */
  #mayExpire(connection: Connection, random: Random): void {
    if (this.#expiriesLeft === 0 || !random.chance(this.#style.expiry)) return;
    const living = this.expiries.keys.filter((used) => timeToLive(used) >= 0);
    const named = living.filter(({ key }) => connection.queue!.held!.first.keys.includes(key));
    if (living.length === 0 || (named.length === 0 && random.chance(0.5))) return;
    this.#expiriesLeft--;
    this.expire(random.pick(named.length > 0 ? named : living));
  }

  #output(connection: Connection, output: HeldOutput): Held {
    const series = `output ${connection.number}`;
    const batch = this.#asking.get(connection);
    const isReply = batch !== undefined;
    const beginsPause = isReply && this.plan.beforePauses.has(replyKind(batch));
    const take = (random: Random, since: Since): void => {
      this.#count(series);
      // A client may read several writes at once, and then handle them without a turn between.
      const chunks = output.chunks.slice(0, random.chance(0.5) ? 1 : undefined);
      const held = showHeld(this.waitedMs - since.waitedMs, this.now - since.step);
      if (held !== "" || !isReply)
        this.lines.push(() => [`${this.#nameOf(connection)} gets ${showOutput(chunks)}${held}`]);
      if (chunks.length === output.chunks.length) this.#asking.delete(connection);
      output.release(chunks.length);
    };
    return { name: this.#next(series), kind: isReply ? "reply" : "message", beginsPause, take };
  }

  #nameOf(connection: Connection): string {
    return connection.nameOf(this.#ownerOf(connection));
  }

  protected override stillHeld(): string[] {
    const outputs = this.#outputs.flatMap(([connection, { chunks }]) => {
      const since = this.#tickets.get(this.#next(`output ${connection.number}`));
      if (since === undefined) return [];
      const held = showHeld(this.waitedMs - since.waitedMs);
      return `${this.#nameOf(connection)} has not got ${showOutput(chunks)} yet${held}`;
    });
    return [...super.stillHeld(), ...outputs];
  }
}
