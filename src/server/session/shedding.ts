/**
 * Chooses the sessions that leave a thread, when the main thread asks it to shed load. For a moment
 * it times their turns, since a count of commands says little about their cost.
 */
import type { Clock } from "../../env/env.ts";
import type { ClientSession } from "./client-session.ts";

const MEASURE_MS = 30;
/** Chosen sessions that are in the middle of something get this many further tries. */
const TRIES = 50;
const RETRY_MS = 1;
/**
 * A session may exceed what is left to shed by this factor. At 2 the two threads would only swap.
 */
const OVERSHOOT = 1.5;

export type ShedOrder = {
  readonly to: number;
  /** Of the thread's load. 1 means all sessions, idle ones too. */
  readonly share: number;
};

export type SheddingHost = {
  readonly clock: Pick<Clock, "monotonicMs">;
  sessions(): Iterable<ClientSession>;
  /** `isTiming` has changed. */
  timingChanged(): void;
  /** False if the session cannot move now. */
  offer(session: ClientSession, to: number): boolean;
  after(ms: number, run: () => void): void;
};

/** Picks items, heaviest first, that add up to about `share` of the total weight. */
export function pickShare<Item>(
  weights: ReadonlyMap<Item, number>,
  share: number,
  mayPick: (item: Item) => boolean,
): Item[] {
  let left = 0;
  for (const weight of weights.values()) left += share * weight;
  const picked: Item[] = [];
  for (const [item, weight] of [...weights].sort((a, b) => b[1] - a[1])) {
    if (weight > left * OVERSHOOT || !mayPick(item)) continue;
    picked.push(item);
    left -= weight;
  }
  return picked;
}

export class Shedding {
  private state: "idle" | "timing" | "offering" = "idle";
  private readonly host: SheddingHost;
  private readonly times: Map<ClientSession, number> = new Map();
  private timed: ClientSession | null = null;
  private turnBeganMs = 0;

  constructor(host: SheddingHost) {
    this.host = host;
  }

  get isTiming(): boolean {
    return this.state === "timing";
  }

  /** Ignores an order while it carries out another: the main thread repeats what is still due. */
  shed({ share, to }: ShedOrder): void {
    const { host, times } = this;
    if (this.state !== "idle") return;
    if (share === 1) {
      this.offer([...host.sessions()], to, TRIES);
      return;
    }
    this.state = "timing";
    host.timingChanged();
    host.after(MEASURE_MS, () => {
      const picked = pickShare(times, share, (session) => session.mayMove);
      times.clear();
      this.offer(picked, to, TRIES);
      host.timingChanged();
    });
  }

  turnBegins(session: ClientSession): void {
    this.timed = session;
    this.turnBeganMs = this.host.clock.monotonicMs();
  }

  turnEnded(): void {
    const session = this.timed!;
    const ms = this.host.clock.monotonicMs() - this.turnBeganMs;
    this.times.set(session, (this.times.get(session) ?? 0) + ms);
  }

  private offer(sessions: readonly ClientSession[], to: number, tries: number): void {
    const { host } = this;
    const left = sessions.filter((session) => session.mayMove && !host.offer(session, to));
    const triesLeft = left.length < sessions.length ? TRIES : tries - 1;
    const isDone = left.length === 0 || triesLeft === 0;
    this.state = isDone ? "idle" : "offering";
    if (!isDone) host.after(RETRY_MS, () => this.offer(left, to, triesLeft));
  }
}
