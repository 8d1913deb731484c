/** A library that changes its own variables has one copy of them, wherever its callers are. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { startTrio, writerFirst } from "../quorum/members.ts";
import { needsOurs } from "../support/environment.ts";
import { converse, type RespClient } from "../support/resp.ts";
import { itemsOf, show, textOf } from "../support/resp-parser.ts";
import { type Options, startZeroHop } from "../support/servers.ts";
import { say, text, threadOf, until } from "./support.ts";

const COUNTER = `#!lua name=ids
  local n = 0
  redis.register_function('id', function(keys, args) n = n + 1 return n + #(args[1] or '') end)`;
const OTHERS = `#!lua name=others
  local calls = 0
  redis.register_function('spin', function() calls = calls + 1 while true do end end)
  redis.register_function('big', function(keys)
    calls = calls + 1
    return redis.call('GET', keys[1])
  end)`;
const CONSTANT = `#!lua name=shop
  local PRICES = {tea = {net = 3}}
  local function priced(order) order.price = PRICES[order.item].net return order.price end
  redis.register_function('price', function(keys, args) return priced({item = args[1]}) end)`;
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

test("its callers stay on their threads, however they call", needsOurs(), async (t) => {
  const { far, load, server } = await start(t);
  await load(COUNTER);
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
    const client = await far();
    const replies = await client.pipeline(program);
    assert.notEqual(await threadOf(client), 0);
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
});

test("a transaction goes there whole, with its watches", needsOurs(), async (t) => {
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

test("a client that tracks keys keeps them", needsOurs(), async (t) => {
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
  assert.match(await next(), /after/);
  await admin.call("SET", "before", 1);
  assert.match(await next(), /before/);
});

test("HTTP connections and shard owners share the one copy", needsOurs(), async (t) => {
  const options = { "http-port": "auto", bind: "127.0.0.1", "shard-owners": 3 };
  const { load, server } = await start(t, options);
  const post = async (...words: unknown[]): Promise<unknown> => {
    const request = { method: "POST", body: JSON.stringify(words) };
    const response = await fetch(`http://${server.listeners.get("http")}`, request);
    return ((await response.json()) as { result: unknown }).result;
  };
  await Promise.all(Array.from({ length: 16 }, () => post("PING")));
  await load(COUNTER);
  const ids = await Promise.all(Array.from({ length: 16 }, () => post("FCALL", "id", 0)));
  assert.equal(new Set(ids).size, 16);
  assert.equal(server.ownerPorts.length, 3);
  for (const [n, port] of server.ownerPorts.entries())
    assert.equal(await say(await server.connectTo(port), "FCALL", "id", 0), `:${17 + n}`);
});

test("a transaction changes its own connection, or is refused whole", needsOurs(), async (t) => {
  const { admin, far, load } = await start(t);
  await load(COUNTER);
  await admin.call("ACL", "SETUSER", "ada", "on", ">pw", "+@all", "~a*");
  const client = await far();
  const exec = async (...commands: (string | number)[][]): Promise<string> => {
    const replies = await client.pipeline([["MULTI"], ...commands, ["FCALL", "id", 0], ["EXEC"]]);
    return show(replies.at(-1)!.reply);
  };
  for (const tying of [["SUBSCRIBE", "a"], ["CLIENT", "TRACKING", "ON"], ["MONITOR"]]) {
    await client.call("WATCH", "a");
    assert.match(await exec(["SET", "a", 1], tying), /^-EXECABORT .* cannot share a transaction/);
  }
  assert.match(await text(admin, "INFO", "clients"), /total_watched_keys:0/);
  assert.equal(await say(client, "EXISTS", "a"), ":0");
  assert.equal(await exec(["CONFIG", "SET", "maxclients", 900]), "*[+OK :1]");
  const changes = [
    ["SELECT", 3],
    ["CLIENT", "SETNAME", "x"],
    ["AUTH", "ada", "pw"],
  ];
  assert.equal(await exec(...changes), "*[+OK +OK +OK :2]");
  assert.match(await text(client, "CLIENT", "INFO"), /name=x .*db=3 .*user=ada/);
  assert.match(await say(client, "FCALL", "id", 1, "b"), /^-NOPERM/);
  await assert.rejects(exec(...Array.from({ length: 11 }, () => ["AUTH", "ada", "guess"])));
});

test("a call is counted once, and a long reply arrives whole", needsOurs(), async (t) => {
  const { admin, far, load } = await start(t);
  await load(OTHERS);
  const long = "0123456789".repeat(200_000);
  const client = await far();
  await admin.pipeline([
    ["SET", "long", long],
    ["CONFIG", "RESETSTAT"],
  ]);
  const call = ["FCALL", "big", 1, "long"];
  assert.equal(await text(client, ...call), long);
  const replies = await client.pipeline([["MULTI"], ["GET", "long"], call, ["EXEC"]]);
  assert.deepEqual(itemsOf(replies.at(-1)!.reply).map(textOf), [long, long]);
  const info = await text(admin, "INFO", "everything");
  assert.match(info, /cmdstat_fcall:calls=2,/);
  assert.match(info, /total_net_output_bytes:600\d{4}\r/);
});

test("behind a runaway function, a call gets BUSY and never runs", needsOurs(), async (t) => {
  const { admin, far, load } = await start(t, { "busy-reply-threshold": 500 });
  for (const library of [COUNTER, OTHERS]) await load(library);
  const [spinner, waiter, queuer, killer] = [await far(), await far(), await far(), await far()];
  await queuer.pipeline([["WATCH", "w"], ["MULTI"], ["FCALL", "id", 0]]);
  const spinning = say(spinner, "FCALL", "spin", 0);
  // A call may overtake the function.
  let calls = 0;
  while (!/^-BUSY/.test(await say(waiter, "FCALL", "id", 0))) calls++;
  assert.match(await say(queuer, "EXEC"), /^-EXECABORT .*BUSY/);
  assert.equal(await say(killer, "FUNCTION", "KILL"), "+OK");
  assert.match(await spinning, /killed/);
  assert.equal(await say(waiter, "FCALL", "id", 0), `:${calls + 1}`);
  const isUnwatched = async (): Promise<boolean> =>
    /total_watched_keys:0/.test(await text(admin, "INFO", "clients"));
  await until("the watch has ended", isUnwatched);
});

test("a library without state runs while the first thread is stuck", needsOurs(), async (t) => {
  const { far, load, server } = await start(t, { "enable-debug-command": "yes", appendonly: "no" });
  for (const library of [COUNTER, CONSTANT]) await load(library);
  const buyer = await far();
  let first = await server.connect();
  while ((await threadOf(first)) !== 0) first = await server.connect();
  let isAwake = false;
  const sleep = first
    .pipeline([
      ["SET", "asleep", 1],
      ["DEBUG", "SLEEP", 3],
    ])
    .then(() => (isAwake = true));
  await until("the sleep", async () => (await say(buyer, "EXISTS", "asleep")) === ":1");
  assert.equal(await say(buyer, "FCALL", "price", 0, "tea"), ":3");
  assert.ok(!isAwake);
  await sleep;
});

test("a write that no replica confirms gets no reply", needsOurs(), async (t) => {
  const members = await startTrio(t, { threads: 2, "min-sync-replicas": 1 });
  const [primary, ...followers] = await writerFirst(members);
  let client = await primary.server.connect();
  while ((await threadOf(client)) === 0) client = await primary.server.connect();
  const writer = COUNTER.replace("n = n + 1", "n = redis.call('INCR', 'n')");
  await client.call("FUNCTION", "LOAD", writer);
  assert.equal(await say(client, "FCALL", "id", 0), ":1");
  await Promise.all(followers.map(({ server }) => server.freeze()));
  // On a busy machine, the lease may end before the call arrives.
  const outcome = await say(client, "FCALL", "id", 0).catch(() => "closed");
  assert.match(outcome, /^(?:closed|-NOREPLICAS)/);
});
