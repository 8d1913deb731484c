/**
 * Validates callers' options and values at run time. A mistake throws a TypeError that says what to
 * write instead; nothing is silently ignored.
 */
import { kindOf } from "../api/options.ts";
import type { ListenOptions } from "./types.ts";

/** The method that util.inspect and console.log call. */
export const INSPECT: symbol = Symbol.for("nodejs.util.inspect.custom");

/** Validates the options of `listen`. An empty host would mean every address of the machine. */
export function checkPlace({ port, host, path }: ListenOptions): void {
  if (port !== undefined && typeof port !== "number") {
    throw new TypeError(`option port is ${kindOf(port)}: a number`);
  }
  for (const [name, value] of Object.entries({ host, path })) {
    if (value === undefined || typeof value === "string") continue;
    throw new TypeError(`option ${name} is ${kindOf(value)}: a string`);
  }
  if (host === "") throw new TypeError('option host is empty: "127.0.0.1", or "::" for all');
}
