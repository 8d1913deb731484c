/** The methods by which a test watches and disturbs the clients of a server or of a cluster. */

import { idle } from "./faults/idle.ts";
import { addFault, addRecording } from "./faults/orders.ts";
import type { Subject } from "./faults/trial.ts";
import { tryFaults } from "./faults/try-faults.ts";
import { runQueues } from "./queues/run-queues.ts";
import { tryRaces } from "./races/try-races.ts";
import type { Runner, Site } from "./runner.ts";
import type {
  Actors,
  Fault,
  FaultRule,
  FaultRun,
  IdleOptions,
  JobQueue,
  RanQueues,
  Recording,
  RecordOptions,
  ResultsOf,
  RunQueuesOptions,
  Snapshot,
  TrafficControl,
  TriedFaults,
  TriedRaces,
  TryFaultsOptions,
  TryRacesOptions,
} from "./types.ts";

export abstract class TrafficMethods implements TrafficControl {
  readonly #subject: Subject;

  constructor(site: Site, runners: readonly Runner[]) {
    this.#subject = { owner: this, runners, site };
  }

  abstract snapshot(): Promise<Snapshot>;
  abstract restore(snapshot?: Snapshot): Promise<void>;

  fault(fault: Fault): FaultRule {
    return addFault(this.#subject.runners, fault);
  }

  record(options: RecordOptions = {}): Recording {
    return addRecording(this.#subject.runners, options);
  }

  idle(options: IdleOptions = {}): Promise<void> {
    return idle(this.#subject.runners, options);
  }

  tryFaults(
    body: (run: FaultRun) => unknown,
    options: TryFaultsOptions = {},
  ): Promise<TriedFaults> {
    return tryFaults(this.#subject, body, options);
  }

  tryRaces<const All extends Actors>(
    actors: All,
    check: (results: ResultsOf<All>) => unknown,
    options: TryRacesOptions = {},
  ): Promise<TriedRaces> {
    return tryRaces(this.#subject, actors, check, options);
  }

  runQueues(
    queues: JobQueue | readonly JobQueue[],
    options: RunQueuesOptions = {},
  ): Promise<RanQueues> {
    return runQueues(this.#subject, queues, options);
  }
}
