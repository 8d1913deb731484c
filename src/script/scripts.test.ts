import assert from "node:assert/strict";
import { test } from "node:test";
import { SideTables } from "../keyspace/tables/side-table.ts";
import type { LuaFunction } from "../lua/table.ts";
import { TestServer } from "../server/test-server.ts";
import { newLockCounters } from "../server/threads/shared-state.ts";
import { SharedScripts } from "./scripts.ts";

function open(): { scripts: SharedScripts; compiled: string[] } {
  const { context } = new TestServer({ threads: 1 }).host.servers[0]!;
  const waiting = { wait: () => assert.fail("a lock was waited for"), now: () => 0 };
  const tables = new SideTables(context.store, 1, waiting, newLockCounters());
  const compiled: string[] = [];
  const compile = (text: string): LuaFunction => {
    compiled.push(text);
    return () => undefined;
  };
  return { scripts: new SharedScripts(context, tables, compile), compiled };
}

test("thousands of loaded scripts are compiled once each", () => {
  const { scripts, compiled } = open();
  const loaded = Array.from({ length: 5000 }, (_, n) => scripts.add(`return ${n}`, true, false));
  for (const script of loaded) assert.equal("name" in script && scripts.find(script.name), script);
  assert.equal(compiled.length, 5000);
});

test("the count of bytes follows eviction, loading and flushing", () => {
  const { scripts } = open();
  for (let n = 1000; n < 1600; n++) scripts.add(`return ${n}`, false, false);
  scripts.add("return 1599", true, false);
  assert.deepEqual(scripts.counts(), { scripts: 500, scriptBytes: 500 * 11 });
  scripts.flush();
  assert.deepEqual(scripts.counts(), { scripts: 0, scriptBytes: 0 });
});
