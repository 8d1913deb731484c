/**
 * `tryRaces()`: searches the orders of the actors' steps, with the fewest interruptions first.
 * Those that part requests come after all others, since a long pipeline has very many of them.
 * An order is known by its steps up to the last that differs from the race's own choice.
 * Drawn runs follow, for all that depends on more than the order of requests.
 */
import { Random } from "../../base/random.ts";
import { randomHex } from "../../env/entropy.ts";
import { warnApplication } from "../../env/log.ts";
import { checkMs, TIMEOUT_MS } from "../faults/idle.ts";
import { checkFields, checkPattern } from "../faults/selector.ts";
import { checkCount, failureOf, type Subject, Trial, verdictOf } from "../faults/trial.ts";
import { watchTestTimeout } from "../system/running-test.ts";
import { ServedTime } from "../system/served-time.ts";
import type { Actors, TriedRaces, TryRacesOptions } from "../types.ts";
import { defaultVerdict, hasRoom } from "./draw-budget.ts";
import { DRAW, DrawnRace } from "./drawn-race.ts";
import { type Choice, ORDER, OrderedRace } from "./ordered-race.ts";
import { Overlaps } from "./overlaps.ts";
import { Pauses, type Scale } from "./pauses.ts";
import type { Plan, Race } from "./race.ts";

type Check = (results: never) => unknown;
/** The runs of one call. `run` rejects if the race fails. */
type Runs = {
  readonly trial: Trial;
  readonly plan: Plan;
  readonly options: TryRacesOptions;
  run(race: Race): Promise<void>;
};

const OPTIONS = [
  "beforeEach",
  "drawMs",
  "expire",
  "maxInterruptions",
  "maxRuns",
  "only",
  "seed",
  "timeoutMs",
  "waitMs",
];
const INTERRUPTIONS_MAX = 2;
const RUNS_MAX = 200;
const WAIT_MS = 100;
/** Real time differs from run to run, so `only` tries a drawn run several times. */
const DRAWN_REPEATS = 5;
const STEPS_SHOWN = 100;

type Order = { readonly labels: readonly string[]; readonly interruptions: number };

/** The orders that are known and not yet tried. */
class Frontier {
  /** Each by the number of interruptions. */
  readonly #whole: Order[][] = [[{ labels: [], interruptions: 0 }]];
  readonly #parted: Order[][] = [];
  readonly #known = new Set<string>();
  readonly #interruptionsMax: number;

  constructor(interruptionsMax: number) {
    this.#interruptionsMax = interruptionsMax;
  }

  get left(): Order[] {
    return [...this.#whole, ...this.#parted].flat();
  }

  take(): Order | undefined {
    return [...this.#whole, ...this.#parted].find((orders) => orders.length > 0)?.shift();
  }

  /** Adds the steps that a run could have taken instead. */
  addAlternatives(choices: readonly Choice[]): void {
    const before: string[] = [];
    let [used, hasParted] = [0, false];
    for (const { options, taken } of choices) {
      for (const option of options) {
        const interruptions = used + option.interruptions;
        if (interruptions > this.#interruptionsMax) continue;
        const labels = [...before, option.label];
        const isNew = !this.#known.has(labels.join()) && option !== taken;
        this.#known.add(labels.join());
        const levels = hasParted || option.parts ? this.#parted : this.#whole;
        while (levels.length <= interruptions) levels.push([]);
        if (isNew) levels[interruptions]!.push({ labels, interruptions });
      }
      before.push(taken.label);
      used += taken.interruptions;
      hasParted ||= taken.parts === true;
    }
  }
}

async function search(all: Runs, overlaps: Overlaps): Promise<Omit<TriedRaces, "drawnRuns">> {
  const { options, plan, run, trial } = all;
  const { maxInterruptions = INTERRUPTIONS_MAX, maxRuns = RUNS_MAX } = options;
  const frontier = new Frontier(maxInterruptions);
  const unrepeated: Order[] = [];
  let runs = 0;
  for (; runs < maxRuns; runs++) {
    const order = frontier.take();
    if (order === undefined) break;
    const race = new OrderedRace(trial, plan, order.labels);
    await run(race);
    if (!race.hasCommands && runs === 0)
      throw new Error("The actors send no command to this server when they run a second time");
    if (!race.followsOrder) unrepeated.push(order);
    frontier.addAlternatives(race.choices);
    overlaps.add(race);
  }
  const { left } = frontier;
  const missed = [...unrepeated, ...left];
  if (missed.length > 0) {
    const why = `${left.length} are beyond maxRuns, and ${unrepeated.length} did not repeat`;
    warnApplication(`tryRaces() has left out orders after ${runs} runs: ${why}`);
  }
  return {
    runs,
    interruptions: missed.reduce(
      (most, one) => Math.min(most, one.interruptions - 1),
      maxInterruptions,
    ),
    leftOut: missed.length,
  };
}

function runDrawn({ options, plan, run, trial }: Runs, seed: number, scale: Scale): Promise<void> {
  const expiries = options.maxInterruptions ?? INTERRUPTIONS_MAX;
  return run(new DrawnRace(trial, plan, { ...scale, seed, expiries }));
}

/** `leftMs` is the time until the test's timeout. Returns the number of runs. */
async function draw(runs: Runs, overlaps: string[][], leftMs: number): Promise<number> {
  const scale = runs.plan.pauses.scaleOf(runs.plan.actors.map(([name]) => name));
  const { drawMs, seed = Number.parseInt(randomHex(4), 16) } = runs.options;
  const random = new Random(seed);
  let nextSeed = random.u32();
  let hasWarned = false;
  using time = new ServedTime();
  for (let count = 0; ; count++) {
    const progress = { runs: count, realMs: time.realMs, servedMs: time.ms };
    if (drawMs !== undefined && !hasRoom(progress, drawMs)) return count;
    const verdict =
      drawMs === undefined ? defaultVerdict(progress, scale.pauseMs > 0, leftMs) : "more";
    if (verdict === "enough") return count;
    if (verdict === "overtime" && !hasWarned) {
      hasWarned = true;
      warnApplication(
        `tryRaces() needs more than ${count} drawn runs: raise the test's timeout, or set drawMs`,
      );
    }
    // Every third run is one of the search's, in which the pauses now overlap.
    const [order] =
      count % 3 === 0 && overlaps.length > 0
        ? overlaps.splice(random.below(overlaps.length), 1)
        : [];
    await (order === undefined
      ? runDrawn(runs, nextSeed++, scale)
      : runs.run(new OrderedRace(runs.trial, runs.plan, order)));
  }
}

async function repeat(runs: Runs, only: string): Promise<TriedRaces> {
  const [seed, pauseMs = 0, ...spansMs] = DRAW.exec(only)?.[1]?.split(":").map(Number) ?? [];
  if (seed !== undefined) {
    for (let count = 0; count < DRAWN_REPEATS; count++)
      await runDrawn(runs, seed, { pauseMs, spansMs });
    return { runs: 0, drawnRuns: DRAWN_REPEATS, interruptions: -1, leftOut: 0 };
  }
  const race = new OrderedRace(runs.trial, runs.plan, only.split(" "));
  await runs.run(race);
  if (!race.followsOrder) throw new Error(`The actors cannot take the order "${only}"`);
  return { runs: 1, drawnRuns: 0, interruptions: -1, leftOut: 0 };
}

function reportOf({ only, story }: Race): string {
  const lines = story.slice(0, STEPS_SHOWN).map((line, at) => `  ${at + 1}. ${line}`);
  if (story.length > STEPS_SHOWN) lines.push(`  and ${story.length - STEPS_SHOWN} more steps`);
  return `\n${lines.join("\n")}\nRepeat this run by adding the option { only: "${only}" }`;
}

/** Rejects if an actor or the check fails. */
async function runRace(
  trial: Trial,
  race: Race,
  check: (results: unknown[]) => unknown,
  beforeEach: () => unknown = () => {},
): Promise<void> {
  await trial.reset();
  const unprepared = await trial.attempt(() => beforeEach());
  if (unprepared !== null) throw failureOf("beforeEach fails", unprepared);
  await trial.settle(0);
  let results: unknown[] = [];
  const failed = await trial.attempt(async (renew) => (results = await race.run(renew)));
  race.stop();
  if (failed?.hangs === false) await trial.attempt(() => race.ended());
  await trial.settle(0);
  if (failed !== null) throw failureOf("An actor fails", failed, reportOf(race));
  const refuted = await trial.attempt(() => verdictOf(() => check(results)));
  if (refuted !== null) throw failureOf("The check fails", refuted, reportOf(race));
  await trial.settle(0);
}

function planOf(actors: Actors, options: TryRacesOptions): Plan {
  const { expire = false, maxInterruptions = 0, maxRuns = 1, only, waitMs = WAIT_MS } = options;
  const named = Object.entries(typeof actors === "object" ? (actors ?? {}) : {});
  if (named.length === 0 || named.some(([, act]) => typeof act !== "function"))
    throw new TypeError("tryRaces() takes an array or object of functions, as in [() => buy()]");
  checkCount("maxInterruptions", maxInterruptions, 0);
  checkCount("maxRuns", maxRuns, 1);
  checkCount("seed", options.seed ?? 0, 0);
  checkMs({ waitMs, drawMs: options.drawMs ?? 0 });
  const pattern = expire === false ? null : expire === true ? "*" : expire;
  checkPattern("expire", pattern ?? undefined);
  if (only !== undefined && !ORDER.test(only) && !DRAW.test(only))
    throw new TypeError('only is an order that a failure has printed, as in "s1 c1 s2"');
  return {
    actors: named.map(([name, act], at) => [Array.isArray(actors) ? `actor ${at + 1}` : name, act]),
    expire: pattern,
    pauses: new Pauses(waitMs),
    keys: [],
    steps: 0,
    connections: [],
    beforePauses: new Set(),
  };
}

export async function tryRaces(
  subject: Subject,
  actors: Actors,
  check: Check,
  options: TryRacesOptions,
): Promise<TriedRaces> {
  checkFields("tryRaces", options, OPTIONS);
  const first = planOf(actors, options);
  if (typeof check !== "function") throw new TypeError("tryRaces() takes a function as its check");
  const trial = new Trial(subject, "tryRaces", options.timeoutMs ?? TIMEOUT_MS);
  // Jest's strict matchers accept only the arrays and objects of the test's own realm.
  const sandbox = subject.site.sandbox!;
  const shaped = (results: unknown[]): unknown =>
    Array.isArray(actors)
      ? sandbox.Array.from(results)
      : sandbox.Object.fromEntries(first.actors.map(([name], at) => [name, results[at]]));
  const checkAll = (results: unknown[]): unknown => check(shaped(results) as never);
  const run = (race: Race): Promise<void> => runRace(trial, race, checkAll, options.beforeEach);
  const timeLeft = watchTestTimeout(sandbox);
  return await trial.conduct(async () => {
    // The first run also connects clients and loads scripts, so its steps are untypical.
    const warmUp = new OrderedRace(trial, first, []);
    await run(warmUp);
    first.pauses.endWarmUp();
    const runs = { trial, plan: warmUp.learned, options, run };
    if (options.only !== undefined) return await repeat(runs, options.only);
    const overlaps = new Overlaps();
    const searched = await search(runs, overlaps);
    return { ...searched, drawnRuns: await draw(runs, overlaps.orders, timeLeft()) };
  });
}
