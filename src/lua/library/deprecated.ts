/** Functions that later Redis 7.4 releases removed from scripts for security. */

import { frames } from "../environment.ts";
import { fail, failArgument } from "../errors.ts";
import { isTrue } from "../operate.ts";
import { type Environment, LuaObject, LuaTable, type LuaValue } from "../table.ts";
import { intArgument, tableArgument } from "./arguments.ts";
import type { Library } from "./library.ts";

export function deprecatedLibrary(globals: LuaTable): Library {
  return {
    one: {
      getfenv: (which) => environmentOf(which ?? 1)?.table ?? globals,
      newproxy,
      setfenv(which, value) {
        const table = tableArgument(value, 2);
        const environment = environmentOf(which);
        if (environment === undefined) {
          fail("'setfenv' cannot change environment of given object");
        }
        environment.table = table;
        return environment.owner;
      },
    },
  };
}

/** The environment of a function or of a stack level; undefined for the default globals. */
function environmentOf(which: LuaValue): Environment | undefined {
  if (typeof which === "function") return which.environment;
  const level = intArgument(which, 1);
  if (level < 0) failArgument(1, "level must be non-negative");
  if (level > frames.length && frames.length > 0) failArgument(1, "invalid level");
  return level === 0 ? undefined : frames.at(-level);
}

/** Creates an empty userdata that only carries a metatable, shared with the given proxy if any. */
function newproxy(value: LuaValue): LuaObject {
  const proxy = new LuaObject("userdata");
  if (value === true) proxy.meta = new LuaTable();
  else if (isTrue(value)) {
    const meta = value instanceof LuaObject && value.type === "userdata" ? value.meta : undefined;
    proxy.meta = meta ?? failArgument(1, "boolean or proxy expected");
  }
  return proxy;
}
