/** Runs a script and shows what it returned, on our Lua and on Redis 8.8. */

import { type Limits, UNLIMITED } from "../../src/lua/budget.ts";
import { LuaState } from "../../src/lua/lua-state.ts";
import { type LuaFunction, LuaTable } from "../../src/lua/table.ts";
import type { RespClient } from "../support/resp.ts";
import { SHOW } from "./script-file.ts";

export class Shower {
  readonly state: LuaState = new LuaState({
    variables: ["KEYS", "ARGV"],
    hasDeprecated: true,
    clock: () => 1.5,
    memory: () => 65536,
  });
  readonly #show: LuaFunction = this.state.compile(SHOW, "@user_script");

  show(script: string, limits: Limits = UNLIMITED): string {
    this.state.resetSettings();
    this.state.setVariable("KEYS", LuaTable.of([]));
    this.state.setVariable("ARGV", LuaTable.of([script]));
    return String(this.state.call(this.#show, [], limits));
  }
}

export async function showByRedis(client: RespClient, script: string): Promise<string> {
  const { reply } = await client.call("EVAL", SHOW, 0, script);
  return "value" in reply ? String(reply.value) : reply.mark;
}
