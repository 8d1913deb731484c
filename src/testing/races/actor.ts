/** An actor within one run. */
import { realTime } from "../../env/real-time.ts";
import type { Pause, Pauses } from "./pauses.ts";

export class Actor {
  readonly name: string;
  /** Those that it has used in this run, or in the first. */
  readonly connections: Set<string>;
  phase: "unstarted" | "running" | "ended" = "unstarted";
  /** Its requests that are held or blocked. */
  waiting = 0;
  /** `isOverdue`: the race has gone on without the actor. */
  pause: (Pause & { readonly beganMs: number; isOverdue: boolean }) | null = null;
  /** The kind of its last reply, or its name before the first. */
  prompt: string;
  /** How many pauses have followed each prompt. */
  readonly #pauses = new Map<string, number>();
  #pausedMs = 0;

  constructor(name: string, connections: ReadonlySet<string> = new Set()) {
    this.name = name;
    this.prompt = name;
    this.connections = new Set(connections);
  }

  isAwaited(limitMs: number): boolean {
    return this.pause?.isOverdue === false && realTime.nowMs() - this.pause.beganMs < limitMs;
  }

  /**
   * Begins or ends a pause, by `phase` and `waiting`. `followsStep` means that the race has just
   * taken a step, which may be what the actor has waited for.
   */
  followPause(pauses: Pauses, followsStep: boolean): void {
    if (this.phase === "running" && this.waiting === 0) {
      this.pause ??= { ...this.#nextPause(), beganMs: realTime.nowMs(), isOverdue: false };
      return;
    }
    if (this.pause !== null && !followsStep) {
      const ms = realTime.nowMs() - this.pause.beganMs;
      pauses.measure(this.pause, ms);
      this.#pausedMs += ms;
    }
    this.pause = null;
  }

  #nextPause(): Pause {
    const count = (this.#pauses.get(this.prompt) ?? 0) + 1;
    this.#pauses.set(this.prompt, count);
    return { actor: this.name, place: `${this.prompt} ${count}`, beforeMs: this.#pausedMs };
  }
}

/**
 * A request does not say who has sent it. But the search takes one step at a time, so the sender is
 * an actor that the last step has prompted, or one that comes back from a pause. `prompted` are in
 * the order of their replies.
 */
export function possibleSenders(
  actors: readonly Actor[],
  prompted: readonly Actor[],
  connection: string,
): Actor[] {
  const signs: ((actor: Actor) => boolean)[] = [
    ({ connections }) => connections.size === 0 || connections.has(connection),
    (actor) => prompted.includes(actor),
    ({ phase, waiting }) => phase === "running" && waiting === 0,
  ];
  let possible = [...new Set([...prompted, ...actors.filter(({ pause }) => pause !== null)])];
  if (possible.length === 0)
    possible = actors.filter(({ connections }) => connections.has(connection));
  for (const sign of signs) if (possible.some(sign)) possible = possible.filter(sign);
  return possible;
}
