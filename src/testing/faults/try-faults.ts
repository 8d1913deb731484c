/** `tryFaults()`: runs a test's body once for each request and each reply that could get lost. */

import { warnApplication } from "../../env/log.ts";
import { realTime } from "../../env/real-time.ts";
import type { Faulty, SentCommand, Snapshot, TriedFaults, TryFaultsOptions } from "../types.ts";
import { checkFields, showCommand } from "./selector.ts";

type Target = Pick<Faulty, "fault" | "record"> & {
  snapshot(): Promise<Snapshot>;
  restore(snapshot: Snapshot): Promise<void>;
};

/** A command is known by its name and count, since its arguments may differ from run to run. */
type Run = {
  /** As in "INCR #2 reply". */
  readonly name: string;
  readonly sent: SentCommand;
  readonly nth: number;
  readonly lost: "request" | "reply";
};

const RUNS_MAX = 100;
const RUN_MS = 3000;
const SHOWN = 5;

/** Clients send a script's text once on each connection, and after that its hash. */
function nameOf({ command }: SentCommand): string {
  return command.replace(/^EVALSHA/, "EVAL");
}

function runsFor(commands: readonly SentCommand[]): Run[] {
  const counts = new Map<string, number>();
  return commands.flatMap((sent) => {
    const command = nameOf(sent);
    const nth = (counts.get(command) ?? 0) + 1;
    counts.set(command, nth);
    return (["request", "reply"] as const).map((lost) => {
      return { name: `${command} #${nth} ${lost}`, sent, nth, lost };
    });
  });
}

/** Resolves with what the body has thrown, or with null. */
async function attempt(body: () => unknown, timeoutMs: number): Promise<{ cause: unknown } | null> {
  let cancel = (): void => {};
  const hang = new Promise<never>((_, reject) => {
    cancel = realTime.hold(timeoutMs, () => reject(new Error(`it hangs for ${timeoutMs} ms`)));
  });
  try {
    await Promise.race([hang, body()]);
    return null;
  } catch (cause) {
    return { cause };
  } finally {
    cancel();
  }
}

function failure(circumstance: string, { cause }: { cause: unknown }, advice = ""): Error {
  const reason = (cause as Error | undefined)?.message ?? String(cause);
  return new Error(`The body fails ${circumstance}: ${reason}${advice}`, { cause });
}

/** Runs the body without a fault, and returns the runs that its commands call for. */
async function learn(
  target: Target,
  body: () => unknown,
  ms: number,
  only?: string,
): Promise<Run[]> {
  const recording = target.record({ limit: Number.MAX_SAFE_INTEGER });
  const failed = await attempt(body, ms);
  recording.stop();
  if (failed !== null) throw failure("without any fault", failed);
  if (recording.dropped > 0) throw new RangeError("The body sends too much to be recorded");
  const runs = runsFor(recording.commands).filter(({ name }) => (only ?? name) === name);
  if (runs.length > 0) return runs;
  throw new Error(`The body sends no command${only === undefined ? "" : ` for "${only}"`}`);
}

/** Returns whether the body has sent the command again. */
async function tryOne(target: Target, body: () => unknown, run: Run, ms: number): Promise<boolean> {
  const { lost, name, nth, sent } = run;
  const command = nameOf(sent);
  let count = 0;
  const rule = target.fault({
    command: [command, command.replace(/^EVAL/, "EVALSHA")],
    when: (other) => nameOf(other) === command && ++count === nth,
    close: lost === "request" ? "before" : "after",
  });
  const failed = await attempt(body, ms);
  rule.remove();
  if (failed === null) return rule.hits > 0;
  const advice = `\nRepeat this run with: tryFaults(body, { only: ${JSON.stringify(name)} })`;
  if (rule.hits === 0) throw failure("in a repeat, before any fault", failed);
  const what = lost === "request" ? "the request" : "the reply to";
  throw failure(`if ${what} ${showCommand(sent)} is lost`, failed, advice);
}

export async function tryFaults(
  target: Target,
  body: () => unknown,
  options: TryFaultsOptions,
): Promise<TriedFaults> {
  if (typeof body !== "function") throw new TypeError("tryFaults() takes a function");
  checkFields("tryFaults", options, ["maxRuns", "only", "timeoutMs"]);
  const { maxRuns = RUNS_MAX, only, timeoutMs = RUN_MS } = options;
  if (!Number.isInteger(maxRuns) || maxRuns < 1 || !(timeoutMs > 0 && timeoutMs < Infinity))
    throw new RangeError("maxRuns and timeoutMs are numbers from 1");
  const snapshot = await target.snapshot();
  try {
    await target.restore(snapshot);
    const all = await learn(target, body, timeoutMs, only);
    const leftOut: string[] = [];
    for (const run of all.slice(0, maxRuns)) {
      await target.restore(snapshot);
      if (!(await tryOne(target, body, run, timeoutMs))) leftOut.push(run.name);
    }
    leftOut.push(...all.slice(maxRuns).map(({ name }) => name));
    if (leftOut.length > 0) {
      const names = leftOut.slice(0, SHOWN).join(", ") + (leftOut.length > SHOWN ? ", …" : "");
      warnApplication(`tryFaults() has left out ${leftOut.length} of ${all.length} runs: ${names}`);
    }
    return { runs: all.length - leftOut.length, leftOut };
  } finally {
    await target.restore(snapshot);
  }
}
