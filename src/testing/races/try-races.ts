/**
 * `tryRaces()`: searches the orders of the actors' steps, with the fewest interruptions first.
 * Those that part requests come after all others, since a long pipeline has very many of them.
 * An order is known by its steps up to the last that differs from the race's own choice.
 */
import { warnApplication } from "../../env/log.ts";
import { checkMs, TIMEOUT_MS } from "../faults/idle.ts";
import { checkFields, checkPattern } from "../faults/selector.ts";
import {
  checkCount,
  type Failure,
  failureOf,
  type Subject,
  Trial,
  verdictOf,
} from "../faults/trial.ts";
import type { Actors, TriedRaces, TryRacesOptions } from "../types.ts";
import { Pauses } from "./pauses.ts";
import { type Choice, type Plan, Race, TOGETHER } from "./race.ts";

type Check = (results: never) => unknown;
type RunRace = (plan: Plan, order: readonly string[]) => Promise<Race>;

const OPTIONS = [
  "beforeEach",
  "expire",
  "maxInterruptions",
  "maxRuns",
  "only",
  "timeoutMs",
  "waitMs",
];
const INTERRUPTIONS_MAX = 2;
const RUNS_MAX = 200;
const WAIT_MS = 100;
const STEPS_SHOWN = 100;

type Order = { readonly labels: readonly string[]; readonly interruptions: number };

/** The orders that are known and not yet tried. */
class Frontier {
  /** False once an order has more interruptions than are allowed. */
  hasAll = true;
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
        if (interruptions > this.#interruptionsMax) {
          this.hasAll = false;
          continue;
        }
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

async function search(run: RunRace, plan: Plan, options: TryRacesOptions): Promise<TriedRaces> {
  const { maxInterruptions = INTERRUPTIONS_MAX, maxRuns = RUNS_MAX } = options;
  const frontier = new Frontier(maxInterruptions);
  const unrepeated: Order[] = [];
  let [runs, dependsOnTime, hasPauses] = [0, false, false];
  for (; runs < maxRuns; runs++) {
    const order = frontier.take();
    if (order === undefined) break;
    const race = await run(plan, order.labels);
    if (!race.hasCommands && runs === 0)
      throw new Error("The actors send no command to this server when they run a second time");
    if (!race.followsOrder) unrepeated.push(order);
    dependsOnTime ||= race.dependsOnTime;
    hasPauses ||= race.hasPauses;
    frontier.addAlternatives(race.choices);
  }
  if (hasPauses && !plan.isShared && plan.actors.length > 1) await run(plan, [TOGETHER]);
  const { hasAll, left } = frontier;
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
    exhaustive: missed.length === 0 && hasAll && !dependsOnTime,
  };
}

async function repeat(run: RunRace, plan: Plan, only: string): Promise<TriedRaces> {
  const { followsOrder } = await run(plan, only.split(" "));
  if (!followsOrder) throw new Error(`The actors cannot take the order "${only}"`);
  return { runs: 1, interruptions: -1, leftOut: 0, exhaustive: false };
}

function reportOf({ choices, isTogether, story }: Race): string {
  const lines = story.slice(0, STEPS_SHOWN).map((line, at) => `  ${at + 1}. ${line}`);
  if (story.length > STEPS_SHOWN) lines.push(`  and ${story.length - STEPS_SHOWN} more steps`);
  // The race takes the first option by itself.
  const end = choices.findLastIndex(({ options, taken }) => taken !== options[0]) + 1;
  const only = isTogether
    ? [TOGETHER]
    : choices.slice(0, Math.max(end, 1)).map(({ taken }) => taken.label);
  return `\n${lines.join("\n")}\nRepeat this run by adding the option { only: "${only.join(" ")}" }`;
}

/** Resolves with the error of an actor or of the check, or null. Rejects if any code hangs. */
async function runRace(
  trial: Trial,
  race: Race,
  check: (results: unknown[]) => unknown,
  beforeEach: () => unknown = () => {},
): Promise<Error | null> {
  const errorOf = (text: string, failure: Failure): Error => {
    const error = failureOf(text, failure, reportOf(race));
    if (failure.hangs) throw error;
    return error;
  };
  await trial.reset();
  const unprepared = await trial.attempt(() => beforeEach());
  if (unprepared !== null) throw failureOf("beforeEach fails", unprepared);
  await trial.settle(0);
  let results: unknown[] = [];
  const failed = await trial.attempt(async (renew) => (results = await race.run(renew)));
  race.stop();
  if (failed?.hangs === false) await trial.attempt(() => race.ended());
  await trial.settle(0);
  if (failed !== null) return errorOf("An actor fails", failed);
  const refuted = await trial.attempt(() => verdictOf(() => check(results)));
  const error = refuted && errorOf("The check fails", refuted);
  await trial.settle(0);
  return error;
}

function planOf(actors: Actors, options: TryRacesOptions): Plan {
  const { expire = false, maxInterruptions = 0, maxRuns = 1, only, waitMs = WAIT_MS } = options;
  const named = Object.entries(typeof actors === "object" ? (actors ?? {}) : {});
  if (named.length === 0 || named.some(([, act]) => typeof act !== "function"))
    throw new TypeError("tryRaces() takes an array or object of functions, as in [() => buy()]");
  checkCount("maxInterruptions", maxInterruptions, 0);
  checkCount("maxRuns", maxRuns, 1);
  checkMs({ waitMs });
  const pattern = expire === false ? null : expire === true ? "*" : expire;
  checkPattern("expire", pattern ?? undefined);
  if (
    only !== undefined &&
    only !== TOGETHER &&
    !/^[scx]\d+( [sx]\d+| c\d+(:\d+)?| w)*$/.test(only)
  )
    throw new TypeError('only is an order that a failure has printed, as in "s1 c1 s2"');
  return {
    actors: named.map(([name, act], at) => [Array.isArray(actors) ? `actor ${at + 1}` : name, act]),
    expire: pattern,
    pauses: new Pauses(waitMs),
    keys: [],
    habits: [],
    isShared: false,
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
  /** Of a run that has not waited out a pause. Its order may not repeat, so it is the last resort. */
  let hasty: Error | null = null;
  const run: RunRace = async (plan, order) => {
    for (;;) {
      const { limitMs } = plan.pauses;
      const race = new Race(trial, plan, order);
      const error = await runRace(trial, race, checkAll, options.beforeEach);
      if (race.hasOverdue && plan.pauses.limitMs > limitMs) hasty ??= error;
      else if (error === null) return race;
      else throw error;
    }
  };
  return await trial.conduct(async () => {
    // The first run also connects clients and loads scripts, so its steps are untypical.
    const plan = (await run(first, [])).learned;
    const { only } = options;
    const tried = await (only === undefined ? search(run, plan, options) : repeat(run, plan, only));
    if (hasty !== null) throw hasty;
    return tried;
  });
}
