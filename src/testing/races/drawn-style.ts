/**
 * What a drawn run chooses once. Independent draws would leave gaps in a few dozen runs, and a race
 * may need a start within a narrow window. So consecutive seeds spread evenly over all choices.
 */

export type Kind = "start" | "request" | "reply" | "message";

export type Style = {
  /** Scales the priority of letting time pass. */
  readonly patience: number;
  /** The chance of each other held thing to pass in the same step. */
  readonly company: number;
  /** Whatever begins a pause comes last, and all of it in one step. */
  readonly alignsPauses: boolean;
  /** Has less priority than the rest. */
  readonly slow: Kind | null;
  /** Unless they are "free", one actor starts, and each other after a drawn count or time. */
  readonly starts: "free" | "by steps" | "by time";
  /** How late each actor starts, from 0 to 1; null for the first. */
  readonly lateness: readonly (number | null)[];
  /** The chance of an expiry before a request. */
  readonly expiry: number;
};

/** The golden ratio spreads best, and the roots of other primes are independent of it. */
const STRIDES = [(Math.sqrt(5) - 1) / 2, ...[2, 3, 7, 11, 13, 19, 23, 29, 31, 43].map(Math.sqrt)];

/** Each call returns a coordinate, from 0 to 1, of this point of a Kronecker sequence. */
function coordinates(index: number): () => number {
  let dimension = 0;
  return () => (index * STRIDES[dimension++ % STRIDES.length]!) % 1;
}

/** `first` picks both the first actor, by these weights, and the lateness of the next. */
function latenessOf(
  weights: readonly number[],
  first: number,
  next: () => number,
): Style["lateness"] {
  let point = first * weights.reduce((sum, weight) => sum + weight);
  let leader = 0;
  while (leader < weights.length - 1 && point >= weights[leader]!) point -= weights[leader++]!;
  return weights.map((_, at) => {
    if (at === leader) return null;
    return at === (leader + 1) % weights.length ? point / weights[leader]! : next();
  });
}

/**
 * `spansMs` has the time that each actor spends in pauses. The code within those is hidden, and only
 * starts by time can probe it, so they get two of three runs.
 */
export function styleOf(seed: number, spansMs: readonly number[]): Style {
  const hasPauses = spansMs.some((ms) => ms > 0);
  const isByTime = hasPauses && seed % 3 > 0;
  const thirds = Math.floor(seed / 3);
  const next = coordinates(isByTime ? seed - thirds : hasPauses ? thirds : seed);
  const pick = <Value>(...values: Value[]): Value => values[Math.floor(next() * values.length)]!;
  const first = next();
  // Without pauses, the search has covered the requests, so replies and messages matter most.
  const slow = pick<Kind | null>(null, "message", "reply", hasPauses ? "request" : "reply");
  // A late start would come after the slow replies.
  const staggers = next() < 0.5 && slow !== "reply";
  return {
    slow,
    starts: isByTime ? "by time" : staggers ? "by steps" : "free",
    patience: isByTime ? 0 : pick(0, 0, 0.4, 1),
    company: hasPauses ? pick(0, 0, 0, 0.5, 1) : pick(0, 0, 0, 0, 0.5),
    alignsPauses: !isByTime && next() < 0.6,
    expiry: pick(0.2, 0.5),
    lateness: latenessOf(isByTime ? spansMs : spansMs.map(() => 1), first, next),
  };
}
