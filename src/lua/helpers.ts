/** Runtime helpers for the code that `expression-code.ts` and `function-code.ts` generate. */

import { index, setIndex } from "./access.ts";
import { budget, pause } from "./budget.ts";
import { all, callable, callWith, first, lastCall, NONE, settle, TAIL } from "./call.ts";
import { checkKey, ELEMENT, listTable, mixedTable } from "./constructor.ts";
import { resumable, settleSteps, stepsOf } from "./coroutine.ts";
import { frames, withEnvironment } from "./environment.ts";
import { fail, leaving } from "./errors.ts";
import { iterator, limitOf, placeAfter, startOf, stepOf, tableToLoop } from "./loops.ts";
import { inParts } from "./memory.ts";
import {
  add,
  concatenate,
  divide,
  isAtMost,
  isEqual,
  isLess,
  lengthOf,
  modulo,
  multiply,
  negate,
  raise,
  remainder,
  subtract,
} from "./operate.ts";
import { LuaTable, type LuaValue } from "./table.ts";

/** Called on function entry when the call depth or the step budget is exceeded. */
function enter(weight: number): void {
  if (budget.depth > budget.limits.depthMax) {
    budget.depth -= weight;
    fail("stack overflow");
  }
  pause();
}

/** The variable `arg` of a function with `...`. */
function argTable(parameters: readonly LuaValue[]): LuaTable {
  const table = LuaTable.sized(parameters.length, 1);
  parameters.forEach((value, i) => {
    table.set(i + 1, value);
  });
  table.set("n", parameters.length);
  return table;
}

function isMore(a: LuaValue, b: LuaValue, site: number): boolean {
  return isLess(b, a, site);
}

function isAtLeast(a: LuaValue, b: LuaValue, site: number): boolean {
  return isAtMost(b, a, site);
}

export const HELPERS: Readonly<Record<string, unknown>> = {
  ...{
    add,
    all,
    argTable,
    budget,
    callable,
    callWith,
    checkKey,
    concatenate,
    divide,
    ELEMENT,
    enter,
    inParts,
  },
  ...{ first, frames, index, isAtLeast, isAtMost, isEqual, isLess, isMore, iterator, lastCall },
  ...{ leaving, lengthOf, limitOf, listTable, LuaTable, mixedTable, multiply, negate, NONE, pause },
  ...{ modulo, placeAfter, raise, remainder, resumable, setIndex, settle, settleSteps, startOf },
  ...{ stepOf, stepsOf, subtract, tableToLoop, TAIL, withEnvironment },
};
