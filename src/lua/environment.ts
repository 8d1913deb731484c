/**
 * Per-function environments, for `setfenv` and `getfenv`. Running functions are tracked only in
 * scripts that use those names, so other scripts have no overhead.
 */

import type { Environment, LuaFunction, LuaTable } from "./table.ts";

/** Environments of the running functions, innermost last. */
export const frames: Environment[] = [];

/** Creates a function that inherits its creator's globals. */
export function withEnvironment(
  table: LuaTable,
  make: (environment: Environment) => LuaFunction,
): LuaFunction {
  const environment: Environment = { table };
  environment.owner = Object.assign(make(environment), { environment });
  return environment.owner;
}
