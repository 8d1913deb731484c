/**
 * An actor within one run, and the choice of a request's sender.
 *
 * A request does not say who has sent it. But a race takes one step at a time, so the sender is
 * an actor that the last step has prompted, or one that comes back from a pause. Only on a shared
 * connection can there be several, and then their habits in the first run decide.
 */
import { realTime } from "../../env/real-time.ts";
import type { Pauses } from "./pauses.ts";

/** What an actor has done in a run: the connections that it has used, and its requests' order. */
export type Habits = { readonly connections: Set<string>; readonly sequels: Set<string> };

type Pause = {
  readonly place: string;
  readonly beganMs: number;
  /** The race has gone on without the actor, since the pause had outlasted its limit. */
  wasOverdue: boolean;
};

/** A pause is ending once this share of its last length has passed. */
const ENDING = 0.8;
/** Two measurements of one pause can differ by so much. */
const JITTER_MS = 10;

export class Actor {
  readonly name: string;
  readonly habits: Habits = { connections: new Set(), sequels: new Set() };
  phase: "unstarted" | "running" | "ended" = "unstarted";
  /** Its requests that are held or blocked. */
  waiting = 0;
  hasPaused = false;
  #pause: Pause | null = null;
  #requests = 0;
  #lastRequest = "";
  readonly #pauses: Pauses;
  readonly #earlier: Habits | undefined;

  constructor(name: string, pauses: Pauses, earlier: Habits | undefined) {
    this.name = name;
    this.#pauses = pauses;
    this.#earlier = earlier;
  }

  get isPaused(): boolean {
    return this.#pause !== null;
  }

  get pause(): "none" | "lasting" | "ending" | "overdue" {
    if (this.#pause === null) return "none";
    const { beganMs, place, wasOverdue } = this.#pause;
    const ms = realTime.nowMs() - beganMs;
    if (wasOverdue || ms >= this.#pauses.limitMs) return "overdue";
    return ms >= ENDING * (this.#pauses.lastMs(place) ?? Infinity) ? "ending" : "lasting";
  }

  /** Negative if its pause should end before the other's. Similar ones end in their order. */
  compareEnds(other: Actor): number {
    const [own, its] = [this.#pause!, other.#pause!];
    const longerMs = (this.#pauses.lastMs(own.place) ?? 0) - (this.#pauses.lastMs(its.place) ?? 0);
    const laterMs = own.beganMs - its.beganMs + (Math.abs(longerMs) > JITTER_MS ? longerMs : 0);
    return Number(own.wasOverdue) - Number(its.wasOverdue) || laterMs;
  }

  /** The race takes a step. True if the actor's pause is overdue. */
  passOver(): boolean {
    if (this.pause !== "overdue") return false;
    this.#pause!.wasOverdue = true;
    return true;
  }

  /**
   * Begins or ends a pause, by `phase` and `waiting`. True if one has ended. `followsStep` means
   * that the race has just taken a step, which may be what an overdue actor has waited for.
   */
  followPause(followsStep: boolean): boolean {
    const [pause, nowMs] = [this.#pause, realTime.nowMs()];
    if (this.phase === "running" && this.waiting === 0) {
      this.#pause ??= {
        place: `${this.name} ${this.#requests}`,
        beganMs: nowMs,
        wasOverdue: false,
      };
      this.hasPaused = true;
      return false;
    }
    if (pause === null) return false;
    this.#pause = null;
    if (!(pause.wasOverdue && followsStep))
      this.#pauses.measure(pause.place, nowMs - pause.beganMs, pause.wasOverdue);
    return true;
  }

  #sequel(request: string): string {
    return `${this.#lastRequest}\n${request}\n${this.phase}`;
  }

  sends(connection: string, request: string): void {
    this.habits.connections.add(connection);
    this.habits.sequels.add(this.#sequel(request));
    this.#lastRequest = request;
    this.#requests++;
    this.waiting++;
  }

  /** True also while none of its connections is known. */
  mayUse(connection: string): boolean {
    const { connections } = this.habits;
    const known = this.#earlier?.connections.union(connections) ?? connections;
    return known.size === 0 || known.has(connection);
  }

  isExpectedToSend(request: string): boolean {
    return this.#earlier?.sequels.has(this.#sequel(request)) === true;
  }
}

/** Null if no actor can have sent the request. `prompted` are in the order of their replies. */
export function senderOf(
  actors: readonly Actor[],
  prompted: readonly Actor[],
  connection: string,
  request: string,
): Actor | null {
  const paused = actors.filter(({ isPaused }) => isPaused).sort((a, b) => a.compareEnds(b));
  const signs: ((actor: Actor) => boolean)[] = [
    (actor) => actor.mayUse(connection),
    (actor) => actor.isExpectedToSend(request),
    (actor) => prompted.includes(actor),
    ({ phase, waiting }) => phase === "running" && waiting === 0,
  ];
  let likely = [...prompted, ...paused];
  if (likely.length === 0)
    likely = actors.filter(({ habits }) => habits.connections.has(connection));
  for (const sign of signs) if (likely.some(sign)) likely = likely.filter(sign);
  return likely[0] ?? null;
}
