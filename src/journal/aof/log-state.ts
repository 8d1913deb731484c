/** The states of the append-only file, and the steps between them. */
import { assert } from "../../base/assert.ts";

export type LogState =
  | "off"
  | "logging"
  /** A full sync has replaced the data. The files hold the old data until there is a new base. */
  | "baseDue"
  /** The new base is being written, while changes go to a new incremental part. */
  | "rebasing";

export type LogEvent = "start" | "stop" | "refill" | "baseWritten" | "disable";

const NEXT: Readonly<Record<LogState, Partial<Record<LogEvent, LogState>>>> = {
  off: { start: "logging", refill: "baseDue", disable: "off" },
  logging: { stop: "off", baseWritten: "logging", disable: "off" },
  baseDue: { start: "rebasing", refill: "baseDue", disable: "off" },
  rebasing: { stop: "baseDue", baseWritten: "logging", disable: "off" },
};

export function nextLogState(state: LogState, event: LogEvent): LogState {
  const next = NEXT[state][event];
  assert(next !== undefined, `the append-only file cannot ${event} while it is ${state}`);
  return next;
}
