/** `fault()` and `record()`, for one server or for all nodes of a cluster. */
import { StoreError } from "../../api/errors.ts";
import type { Runner } from "../runner.ts";
import type { Fault, FaultRule, Recording, RecordOptions } from "../types.ts";
import { Recorder } from "./recorder.ts";
import { ruleOf } from "./rule.ts";
import type { Traffic } from "./traffic.ts";

export function trafficOf({ traffic }: Runner, method: string): Traffic {
  if (traffic !== undefined) return traffic;
  throw new StoreError(`OPTION process: ${method}() needs servers in the test's own process`);
}

export function addFault(runners: readonly Runner[], fault: Fault): FaultRule {
  const all = runners.map((runner) => trafficOf(runner, "fault"));
  const dropSubscribers = (): void => {
    for (const traffic of all) traffic.tap?.dropSubscribers();
  };
  const rule = ruleOf(fault, (name) => runners[0]!.hasCommand!(name), dropSubscribers);
  for (const traffic of all) traffic.addRule(rule);
  return rule;
}

export function addRecording(runners: readonly Runner[], options: RecordOptions): Recording {
  const all = runners.map((runner) => trafficOf(runner, "record"));
  const recorder = new Recorder(options);
  for (const traffic of all) traffic.addRecorder(recorder);
  return recorder;
}
