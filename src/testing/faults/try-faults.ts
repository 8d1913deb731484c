/** `tryFaults()`: runs a test's body once for each request and each reply that could get lost. */

import { warnApplication } from "../../env/log.ts";
import {
  hasOwnRejectionListener,
  takeUnhandledRejections,
} from "../system/unhandled-rejections.ts";
import type { FaultRun, SentCommand, TriedFaults, TryFaultsOptions } from "../types.ts";
import { TIMEOUT_MS } from "./idle.ts";
import { addRecording } from "./orders.ts";
import { type Effect, Rule } from "./rule.ts";
import {
  checkFields,
  details,
  nameOf,
  SELECTOR_FIELDS,
  Selector,
  showBatch,
  showCommand,
} from "./selector.ts";
import { checkCount, type Failure, failureOf, type Subject, Trial, verdictOf } from "./trial.ts";

type Body = (run: FaultRun) => unknown;

const EFFECTS = {
  request: { kind: "close", runs: false },
  reply: { kind: "lose replies" },
  split: { kind: "close", runs: true },
} as const satisfies Record<string, Effect>;

/**
 * A command is known by its name and its count among the selected ones, since its arguments may
 * differ from run to run.
 */
type Run = {
  /** As in "INCR #2 reply". */
  readonly name: string;
  readonly command: string;
  readonly nth: number;
  readonly lost: keyof typeof EFFECTS;
  /** A "duplicate" has the same fault as another run, or one that no network causes. */
  readonly kind: "whole" | "split" | "duplicate";
};

const OPTIONS = [...SELECTOR_FIELDS, "bail", "maxRuns", "only", "split", "timeoutMs"];
const RUNS_MAX = 100;
/** Lets a command that the body does not await arrive within its own run. */
const QUIET_MS = 5;
const SHOWN = 5;

function runsFor(selected: readonly SentCommand[]): Run[] {
  const counts = new Map<string, number>();
  const batches = new Set<unknown>();
  return selected.flatMap((sent) => {
    const { batch, isHttp } = details.get(sent)!;
    const command = nameOf(sent);
    const nth = (counts.get(command) ?? 0) + 1;
    counts.set(command, nth);
    // A server runs all of an HTTP request or none.
    const split = isHttp || batch.length === 1 ? "duplicate" : "split";
    const kinds = {
      request: sent === batch[0] ? "whole" : split,
      reply: batches.has(batch) ? "duplicate" : "whole",
      split,
    } as const;
    batches.add(batch);
    return (["request", "reply", "split"] as const).map((lost) => {
      return { name: `${command} #${nth} ${lost}`, command, nth, lost, kind: kinds[lost] };
    });
  });
}

function showFault({ lost }: Run, hit: SentCommand): string {
  const { batch } = details.get(hit)!;
  if (lost === "request") return `the request ${showCommand(hit)} is lost`;
  if (lost === "split") return `a batch is cut off after ${showCommand(hit)}, whose reply is lost`;
  if (batch.length === 1) return `the reply to ${showCommand(hit)} is lost`;
  return `the replies to ${showBatch(batch)} are lost`;
}

/** Runs the body without a fault, and returns its commands. */
async function learn(trial: Trial, body: Body): Promise<SentCommand[]> {
  await trial.reset();
  const recording = addRecording(trial.subject.runners, { limit: Number.MAX_SAFE_INTEGER });
  const failure = await trial.attempt(() => body({ fault: null }));
  await trial.settle(QUIET_MS);
  recording.stop();
  if (failure !== null) throw failureOf("The body fails without any fault", failure);
  if (recording.dropped > 0) throw new RangeError("The body sends too much to be recorded");
  return recording.commands;
}

/** `hit` is null if the body has not sent the command again. */
async function tryOne(
  trial: Trial,
  body: Body,
  selector: Selector,
  run: Run,
): Promise<{ hit: SentCommand | null; failure: Failure | null }> {
  await trial.reset();
  let count = 0;
  let hit: SentCommand | null = null;
  const when = (sent: SentCommand): boolean =>
    !trial.isOver && nameOf(sent) === run.command && selector.matches(sent) && ++count === run.nth;
  const nth = new Selector({ command: run.command, when });
  const rule = new Rule(nth, EFFECTS[run.lost], 1, (sent) => (hit = sent));
  for (const traffic of trial.traffics) traffic.addRule(rule);
  let unawaited: Failure | null = null;
  using _ = takeUnhandledRejections((cause) => {
    if (hit === null || trial.isOver) return false;
    if (hasOwnRejectionListener()) {
      warnApplication(`A call that nobody awaits fails if ${showFault(run, hit)}`);
      return false;
    }
    unawaited ??= { cause, hangs: false, isUnawaited: true };
    return true;
  });
  const failure = await trial.attempt(() => body({ fault: run.name }));
  const hitInTime = hit;
  await trial.settle(QUIET_MS);
  rule.remove();
  if (!trial.isOver) {
    // This closes a connection whose lost reply has not come, as that of a blocking command.
    for (const traffic of trial.traffics) traffic.endFaults();
    await trial.settle(0);
  }
  return { hit: failure === null ? hit : hitInTime, failure: failure ?? unawaited };
}

function chooseRuns(all: readonly Run[], { only, split = true }: TryFaultsOptions): Run[] {
  if (only !== undefined) return all.filter(({ name }) => name === only);
  const ofKind = (wanted: Run["kind"]): Run[] => all.filter(({ kind }) => kind === wanted);
  return split ? [...ofKind("whole"), ...ofKind("split")] : ofKind("whole");
}

function errorOfAll(errors: ReadonlyMap<string, Error>): Error {
  const all = [...errors.values()];
  const texts = all.map(({ message }) => message).join("\n\n");
  const error =
    all.length === 1
      ? all[0]!
      : new Error(`${all.length} runs fail.\n\n${texts}`, { cause: all[0]!.cause });
  return Object.assign(error, { failed: [...errors.keys()] });
}

async function tryAll(
  trial: Trial,
  body: Body,
  selector: Selector,
  options: TryFaultsOptions,
): Promise<TriedFaults> {
  const { bail = true, maxRuns = RUNS_MAX, only } = options;
  // The first run also connects clients, loads scripts and fills caches. Later ones do not.
  await learn(trial, body);
  const selected = (await learn(trial, body)).filter((sent) => selector.matches(sent));
  const all = chooseRuns(runsFor(selected), options);
  if (all.length === 0) {
    const wanted = only === undefined ? "that could get a fault" : `for "${only}"`;
    throw new Error(`The body sends no command ${wanted} when it runs a second time`);
  }
  const leftOut: string[] = [];
  const errors = new Map<string, Error>();
  for (const run of all.slice(0, maxRuns)) {
    const { failure, hit } = await tryOne(trial, body, selector, run);
    if (hit === null) leftOut.push(run.name);
    if (failure === null) continue;
    const advice = `\nRepeat this run by adding the option { only: ${JSON.stringify(run.name)} }`;
    const when = hit === null ? "in a repeat, before any fault" : `if ${showFault(run, hit)}`;
    const what = failure.isUnawaited ? "A call that nobody awaits" : "The body";
    errors.set(run.name, failureOf(`${what} fails ${when}`, failure, hit === null ? "" : advice));
    if (bail || failure.hangs) break;
  }
  if (errors.size > 0) throw errorOfAll(errors);
  leftOut.push(...all.slice(maxRuns).map(({ name }) => name));
  const names = leftOut.slice(0, SHOWN).join(", ") + (leftOut.length > SHOWN ? ", …" : "");
  if (leftOut.length === all.length)
    throw new Error(`No fault was tried, since the body did not send its commands again: ${names}`);
  if (leftOut.length > 0)
    warnApplication(`tryFaults() has left out ${leftOut.length} of ${all.length} runs: ${names}`);
  return { runs: all.length - leftOut.length, leftOut };
}

export async function tryFaults(
  subject: Subject,
  body: Body,
  options: TryFaultsOptions,
): Promise<TriedFaults> {
  if (typeof body !== "function") throw new TypeError("tryFaults() takes a function");
  checkFields("tryFaults", options, OPTIONS);
  checkCount("maxRuns", options.maxRuns ?? RUNS_MAX, 1);
  const selector = new Selector(options);
  const trial = new Trial(subject, "tryFaults", options.timeoutMs ?? TIMEOUT_MS);
  const judged: Body = (run) => verdictOf(() => body(run));
  return await trial.conduct(() => tryAll(trial, judged, selector, options));
}
