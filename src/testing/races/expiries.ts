/** The keys of a run whose expiry is a step of the race. */
import { fits, type Pattern } from "../faults/selector.ts";
import type { Runner } from "../runner.ts";
import type { SentCommand } from "../types.ts";

export type UsedKey = { readonly runner: Runner; readonly db: number; readonly key: string };

/** Negative without an expiry. */
export function timeToLive({ db, key, runner }: UsedKey): number {
  try {
    return Number(runner.storeOf(db)!.call("PTTL", key));
  } catch {
    // The key is another node's, or this one is down.
    return -1;
  }
}

export class Expiries {
  readonly keys: UsedKey[];
  readonly #pattern: Pattern | null;

  constructor(pattern: Pattern | null, known: readonly UsedKey[]) {
    this.#pattern = pattern;
    this.keys = [...known];
  }

  note(runner: Runner, commands: readonly SentCommand[]): void {
    for (const used of commands.flatMap(({ db, keys }) =>
      keys.map((key) => ({ runner, db, key })),
    )) {
      if (this.#pattern === null || !fits(used.key, this.#pattern)) continue;
      const isSame = (known: UsedKey): boolean =>
        known.key === used.key && known.db === used.db && known.runner === runner;
      if (!this.keys.some(isSame)) this.keys.push(used);
    }
  }
}
