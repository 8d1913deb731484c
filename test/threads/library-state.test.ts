/** A library that changes its own variables has one copy of them, wherever its callers are. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { converse, type RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { type Options, startZeroHop } from "../support/servers.ts";
import { say, threadOf } from "./support.ts";

const COUNTER = `#!lua name=ids
  local n = 0
  redis.register_function('id', function(keys, args) n = n + 1 return n + #(args[1] or '') end)`;
const PLAIN = "#!lua name=plain\nredis.register_function('one', function() return 1 end)";

async function start(t: TestContext, options: Options = {}) {
  const environment = { ZEROHOP_CHECK: "1", ZEROHOP_SHUFFLE: "" };
  const server = await startZeroHop({ threads: 3, appendonly: "yes", ...options }, { environment });
  t.after(() => server.stop());
  /** A client of another thread than the first. */
  const far = async (): Promise<RespClient> => {
    for (;;) {
      const client = await server.connect();
      if ((await threadOf(client)) !== 0) return client;
    }
  };
  const admin = await server.connect();
  return { admin, far, server, load: (text: string) => admin.call("FUNCTION", "LOAD", text) };
}

test("its callers move, however they call, and other callers stay", needsOurs(), async (t) => {
  const { far, load, server } = await start(t);
  await load(COUNTER);
  await load(PLAIN);
  const id = ["FCALL", "id", 0];
  const programs = [
    [id],
    [["INCR", "n"], ["PING"], id],
    [["MULTI"], id, ["EXEC"]],
    [["WATCH", "w"], id],
    [["HELLO", 3], ["CLIENT", "TRACKING", "ON"], id],
  ];
  let calls = 0;
  for (const program of programs) {
    const replies = await (await far()).pipeline(program);
    assert.match(show(replies.at(-1)!.reply), new RegExp(`:${++calls}\\]?$`), String(program));
  }
  const long = await (await far()).pipeline([[...id, "x".repeat(300_000)], id]);
  const expected = [`:${++calls + 300_000}`, `:${++calls}`];
  assert.deepEqual(
    long.map(({ reply }) => show(reply)),
    expected,
  );
  for (let n = 0; n < 20; n++) {
    await server.connect();
    // The client half-closes its socket at once.
    assert.equal(String(await converse(server.address, "FCALL id 0\r\n")), `:${++calls}\r\n`);
  }
  const other = await far();
  assert.equal(await say(other, "FCALL", "one", 0), ":1");
  assert.notEqual(await threadOf(other), 0);
});

test("older clients take their transactions and watches along", needsOurs(), async (t) => {
  const { admin, far, load } = await start(t);
  const [loader, queuer, watcher, loser] = [await far(), await far(), await far(), await far()];
  const long = "x".repeat(300_000);
  await queuer.pipeline([
    ["MULTI"],
    ["SET", "long", long],
    ["FCALL", "id", 0],
    ["MSET", "a", 1, "b", 2],
  ]);
  await watcher.call("WATCH", "kept");
  await loser.call("WATCH", "changed");
  await admin.call("SET", "changed", 1);
  const call = async (client: RespClient, ...before: string[][]): Promise<string> => {
    const replies = await client.pipeline([["MULTI"], ...before, ["FCALL", "id", 0], ["EXEC"]]);
    return show(replies.at(-1)!.reply);
  };
  assert.match(await call(loader, ["FUNCTION", "LOAD", COUNTER]), /:1\]$/);
  assert.equal(await say(queuer, "EXEC"), "*[+OK :2 +OK]");
  assert.equal(await call(watcher), "*[:3]");
  assert.doesNotMatch(await call(loser), /:4/);
  assert.equal(await say(admin, "STRLEN", "long"), `:${long.length}`);
  assert.equal(await say(admin, "EXISTS", "a", "b"), ":2");
  assert.match(await say(admin, "INFO", "clients"), /total_watched_keys:0/);
  await load(PLAIN);
  assert.equal(await say(admin, "FCALL", "id", 0), ":4");
});

test("an older client that tracks keys goes on doing so", needsOurs(), async (t) => {
  const { admin, far, load, server } = await start(t);
  const [tracker, target] = [await far(), await server.connect()];
  const id = (await say(target, "CLIENT", "ID")).slice(1);
  await target.call("SUBSCRIBE", "__redis__:invalidate");
  await tracker.pipeline([
    ["CLIENT", "TRACKING", "ON", "REDIRECT", id],
    ["GET", "before"],
  ]);
  await load(COUNTER);
  assert.equal(await say(tracker, "FCALL", "id", 0), ":1");
  await tracker.call("GET", "after");
  await admin.call("SET", "after", 1);
  const next = async (): Promise<string> => show((await target.next()).reply);
  assert.doesNotMatch(await next(), /before|after/);
  assert.match(await next(), /after/);
});

test("an older subscriber is closed before its call runs", needsOurs(), async (t) => {
  const { admin, far, load } = await start(t);
  const [older, newer] = [await far(), await far()];
  const subscribe = async (client: RespClient): Promise<void> => {
    await client.call("HELLO", 3);
    client.sendRaw("SUBSCRIBE news\r\n");
    await client.call("PING");
  };
  await subscribe(older);
  await load(COUNTER);
  await subscribe(newer);
  await assert.rejects(older.call("FCALL", "id", 0));
  assert.equal(await say(newer, "FCALL", "id", 0), ":1");
  assert.equal(await say(admin, "FCALL", "id", 0), ":2");
});

test("new HTTP connections start on its thread", needsOurs(), async (t) => {
  const { load, server } = await start(t, { "http-port": "auto", bind: "127.0.0.1" });
  await load(COUNTER);
  const call = async (): Promise<number> => {
    const request = { method: "POST", body: JSON.stringify(["FCALL", "id", 0]) };
    const response = await fetch(`http://${server.listeners.get("http")}`, request);
    return ((await response.json()) as { result: number }).result;
  };
  const ids = await Promise.all(Array.from({ length: 9 }, call));
  assert.deepEqual(ids.sort(), [1, 2, 3, 4, 5, 6, 7, 8, 9]);
});
