/** A query of a spanning index, split into the work of each primary and that of the coordinator. */
import { assert } from "../../../base/assert.ts";
import type { Packable } from "../../../protocol/packed.ts";
import { PAUSE, Stepper, type Steps } from "../../../search/steps.ts";
import { type Caller, type Flow, pause } from "../../core/all-primaries.ts";
import type { Answer, QueryCommand, Request } from "../query-command.ts";

export type Coordination = {
  readonly caller: Caller;
  /** For parsing only: the coordinator reads no key. */
  readonly request: Request;
  /** Runs `part` on every primary. */
  ask(hint?: Packable): Flow<Packable[]>;
};

export type SplitQuery = {
  /** The command as one server runs it. */
  readonly command: QueryCommand;
  part(request: Request, hint: Packable): Steps<Packable>;
  merge(coordination: Coordination): Flow<Answer>;
};

/** Runs steps that need no shard on the coordinator. */
export function* unlocked<T>(caller: Caller, steps: Steps<T>): Flow<T> {
  const { indexes } = caller.server.services;
  const stepper = new Stepper(steps);
  for (indexes.work = 0; ;) {
    const result = stepper.step();
    if (result !== null) return result;
    assert(stepper.wanted < 0, "a coordinator wants a shard");
    if (stepper.wanted !== PAUSE) continue;
    yield* pause(caller, 0);
    indexes.work = 0;
  }
}
