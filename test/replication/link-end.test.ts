/** What a replica has received when its link ends. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { needsOurs } from "../support/environment.ts";
import { startZeroHop } from "../support/servers.ts";
import { figure, follow, say, until } from "./support.ts";

const OPTIONS = { threads: 2, "repl-diskless-sync-delay": 0, save: "" };
const SLOW_READ = `
  local function now() local t = redis.call('TIME') return t[1] * 1e3 + t[2] / 1e3 end
  local value, began = redis.call('GET', KEYS[1]), now()
  while now() - began < 1500 do end
  return value`;

test(
  "a replica applies writes that wait for a lock when its primary dies",
  needsOurs(),
  async (t) => {
    const replica = await startZeroHop(OPTIONS);
    t.after(() => replica.end("SIGKILL"));
    // One of them is not on the thread that applies the stream.
    for (const reader of [await replica.connect(), await replica.connect()]) {
      const primary = await startZeroHop(OPTIONS);
      t.after(() => primary.end("SIGKILL"));
      const writer = await primary.connect();
      await follow(reader, primary);
      await say(writer, "SET", "n", 0);
      await say(writer, "WAIT", 1, 0);
      const read = say(reader, "EVAL_RO", SLOW_READ, 1, "n");
      await sleep(200);
      for (let n = 1; n <= 20; n++) assert.equal(await say(writer, "INCR", "n"), `:${n}`);
      await primary.end("SIGKILL");
      await read;
      await until(
        "the link ends",
        async () => (await figure(reader, "master_link_status")) !== "up",
      );
      assert.equal(await say(reader, "GET", "n"), '$"20"');
    }
  },
);
