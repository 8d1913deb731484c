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
/** For so many tries, a session whose reply waits for the journal reads nothing. */
const HELD_TRIES = 5;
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
  /** `isActive` may have changed. */
  activityChanged(): void;
  /** False if the session cannot move now. */
  offer(session: ClientSession, to: number): boolean;
  after(ms: number, run: () => void): void;
  soon(run: () => void): void;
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
  /** The sessions that have not left yet, each with the tries since it stopped reading, or -1. */
  private readonly chosen: Map<ClientSession, number> = new Map();
  private to = 0;
  private current: ClientSession | null = null;
  private turnBeganMs = 0;

  constructor(host: SheddingHost) {
    this.host = host;
  }

  /** `turnBegins` and `turnEnded` must be called. */
  get isActive(): boolean {
    return this.state !== "idle";
  }

  /** Ignores an order while it carries out another: the main thread repeats what is still due. */
  shed({ share, to }: ShedOrder): void {
    const { host, times } = this;
    if (this.isActive) return;
    this.to = to;
    if (share === 1) {
      this.choose([...host.sessions()]);
      return;
    }
    this.advance("timing");
    host.after(MEASURE_MS, () => {
      const picked = pickShare(times, share, (session) => session.mayMove);
      times.clear();
      this.choose(picked);
    });
  }

  private advance(state: Shedding["state"]): void {
    this.state = state;
    this.host.activityChanged();
  }

  private choose(sessions: readonly ClientSession[]): void {
    for (const session of sessions) this.chosen.set(session, -1);
    this.advance("offering");
    this.offerAll(TRIES);
  }

  turnBegins(session: ClientSession): void {
    this.current = session;
    this.turnBeganMs = this.host.clock.monotonicMs();
  }

  turnEnded(): void {
    const { chosen, current: session, host, times } = this;
    if (session === null) return;
    this.current = null;
    if (this.state === "timing") {
      times.set(session, (times.get(session) ?? 0) + host.clock.monotonicMs() - this.turnBeganMs);
    } else if (chosen.get(session) === -1 && session.hasOnlyOutput) {
      // A busy client's next request would be read before any timer could find the session idle.
      session.link.pause();
      chosen.set(session, 0);
      host.soon(() => chosen.has(session) && this.offer(session));
    }
  }

  private offerAll(tries: number): void {
    const { chosen, host } = this;
    const before = chosen.size;
    for (const session of chosen.keys()) this.offer(session);
    const triesLeft = chosen.size < before ? TRIES : tries - 1;
    if (chosen.size > 0 && triesLeft > 0) {
      host.after(RETRY_MS, () => this.offerAll(triesLeft));
      return;
    }
    for (const session of chosen.keys()) this.readOn(session);
    chosen.clear();
    this.advance("idle");
  }

  private offer(session: ClientSession): void {
    const { chosen } = this;
    const tries = chosen.get(session)!;
    if (session.mayMove && this.host.offer(session, this.to)) {
      chosen.delete(session);
    } else if (session.output.isHolding && tries >= 0 && tries < HELD_TRIES) {
      chosen.set(session, tries + 1);
    } else {
      this.readOn(session);
      if (!session.mayMove) chosen.delete(session);
    }
  }

  private readOn(session: ClientSession): void {
    if (this.chosen.get(session) === -1) return;
    this.chosen.set(session, -1);
    if (!session.isReadingPaused) session.link.resume();
  }
}
