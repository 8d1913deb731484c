/** Requests at the limits of JavaScript, of memory and of the disk get an answer or an error. */
import assert from "node:assert/strict";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import { needsLong, needsOurs } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { type Argument, encodeCommand, type RespClient } from "../support/resp.ts";
import { show, textOf } from "../support/resp-parser.ts";
import { type Options, type Server, startZeroHop } from "../support/servers.ts";

const MB = 2 ** 20;

function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

async function say(client: RespClient, words: readonly Argument[]): Promise<string> {
  client.sendRaw(encodeCommand(words));
  return show((await client.next(String(words[0]))).reply);
}

async function info(client: RespClient, field: string): Promise<number> {
  const text = textOf((await client.call("INFO", "everything")).reply);
  return Number(new RegExp(`^${field}:(?:count=)?(\\d+)`, "m").exec(text)?.[1]);
}

async function serverFor(t: TestContext, options: Options): Promise<Server> {
  const server = await startZeroHop({ threads: 1, ...options });
  t.after(() => server.stop());
  return server;
}

describe("one request", needsOurs(), () => {
  let server: Server;
  let client: RespClient;
  const lua = (script: string): Promise<string> => say(client, ["EVAL", script, "0"]);
  before(async () => {
    server = await startZeroHop({ threads: 2, "enable-debug-command": "yes" });
    client = await server.connect();
    client.timeoutMs = 120_000;
  });
  after(() => server.stop());

  test("BITFIELD with very many operations", needsLong(), async () => {
    const operations = times(600_000, (i) => ["SET", "u1", String(i), "1"]).flat();
    await say(client, ["BITFIELD", "bits", ...operations]);
    assert.equal(await say(client, ["BITCOUNT", "bits"]), ":600000");
  });

  test("scripts that JavaScript cannot compile, or only slowly", async () => {
    assert.match(await lua(`return math.max(${times(70_000, String)})`), /too complex/);
    const nested =
      "for k in (function() ".repeat(40) + " return function() end end)() do end".repeat(40);
    assert.match(await say(client, ["SCRIPT", "LOAD", nested]), /^\$"[0-9a-f]{40}"$/);
  });

  test("scripts have Lua's stack, and overflow cleanly beyond it", async () => {
    const sum =
      "local function f(n) if n == 0 then return redis.call('INCR', 'n') end return 1 + f(n - 1) end";
    assert.equal(await lua(`${sum} return f(19000)`), ":19001");
    assert.match(await lua(`${sum} return f(1e6)`), /stack overflow/);
    const wrapped = `local function call(...) return redis.call(...) end
      local function add(...) return call('SADD', 's', ...) end
      local t = {} for i = 1, 7900 do t[i] = i end return add(unpack(t))`;
    assert.equal(await lua(wrapped), ":7900");
  });

  test("errors of scripts", async () => {
    assert.match(await lua("error(redis.call)"), /^-ERR function: 0x[0-9a-f]+ script/);
    assert.match(await lua("return redis.error_reply(string.rep('\\n', 1e6) .. 'x')"), /^-ERR +x$/);
    assert.match(await lua(`#!lua${" ".repeat(70_000)}\nreturn 1`), /Invalid engine in script/);
    assert.match(await lua("return redis.acl_check_cmd('GET')"), /Wrong number of args/);
  });

  test("string functions on 150 MB", needsLong(), async () => {
    for (const call of ["s:reverse()", "s:upper()", "s:gsub('b', 'c')", "s:gsub('\\224', 'c')"]) {
      assert.equal(
        await lua(`local s = string.rep('a\\224', 75e6) return #(${call})`),
        ":150000000",
      );
    }
    assert.equal(await lua("return #cjson.encode(string.rep('\\0', 8e7))"), ":480000002");
  });

  test("a string that V8 cannot hold", needsLong(), async () => {
    await say(client, ["SETBIT", "full", String(2 ** 32 - 1), "1"]);
    assert.match(await lua("return #redis.call('GET', 'full')"), /not enough memory/);
    await say(client, ["DEL", "full"]);
    const huge = Buffer.alloc(512 * MB, "a");
    assert.match(await say(client, ["EVAL", "return 1", "0", huge]), /^-ERR Only a stored value/);
    assert.match(await say(client, ["SET", huge, "v"]), /^-ERR Only a stored value/);
    assert.match(await say(client, ["BITFIELD", "k", "GET", huge, "0"]), /^-ERR Invalid bitfield/);
  });

  test("a tracked key that is too long for a message between threads", needsLong(), async () => {
    const trackers = await Promise.all(times(4, () => server.connect()));
    for (const tracker of trackers) await say(tracker, ["CLIENT", "TRACKING", "ON", "BCAST"]);
    const key = Buffer.alloc(100 * MB, 1);
    assert.equal(await say(client, ["SET", key, "v"]), "+OK");
    assert.equal(await say(client, ["DEL", key]), ":1");
    for (const tracker of trackers) tracker.close();
  });

  test("a very long administrative request is refused", async () => {
    const words = ["CONFIG", "SET", "masterauth", Buffer.alloc(17 * MB)];
    assert.match(await say(client, words), /^-ERR Administrative commands take at most 16 MB/);
  });

  test("a blocked request is stored once, however many keys it names", async () => {
    const used = await info(client, "used_memory");
    const waiter = await server.connect();
    const keys = times(3000, (i) => `queue:${i % 2000}`);
    const answer = say(waiter, ["BLPOP", ...keys, "0"]);
    await until("BLPOP blocks", async () => (await info(client, "blocked_clients")) === 1);
    assert.ok((await info(client, "used_memory")) - used < MB);
    assert.equal(await say(client, ["DEBUG", "HEAP-CHECK"]), "+OK");
    await say(client, ["RPUSH", "queue:1999", "job"]);
    assert.equal(await answer, '*[$"queue:1999" $"job"]');
    assert.equal(await say(client, ["DEBUG", "HEAP-CHECK"]), "+OK");
  });

  test("WATCH of many keys, each named twice", async () => {
    const watcher = await server.connect();
    assert.equal(await say(watcher, ["WATCH", ...times(60_000, (i) => `w${i >> 1}`)]), "+OK");
    assert.match(await say(watcher, ["CLIENT", "INFO"]), / watch=30000 /);
    watcher.close();
  });

  test("SCRIPT LOAD keeps a script that EVAL brought first", async () => {
    await lua("return 'kept'");
    const sha = textOf((await client.call("SCRIPT", "LOAD", "return 'kept'")).reply);
    await client.pipeline(times(600, (i) => ["EVAL", `return ${i}`, "0"]));
    assert.equal(await say(client, ["EVALSHA", sha, "0"]), '$"kept"');
  });

  test("ACL rules and names may be UTF-8", async () => {
    const words = ["ACL", "SETUSER", Buffer.from("voilà"), Buffer.from("~città:*")];
    assert.equal(await say(client, words), "+OK");
  });
});

describe("a transaction", needsOurs(), () => {
  test("aborts if an argument finds no memory", async (t) => {
    const client = await (await serverFor(t, { maxmemory: "5mb" })).connect();
    await client.pipeline([["SET", "old", "1"], ["MULTI"], ["DEL", "old"]]);
    assert.match(await say(client, ["SET", "new", Buffer.alloc(8 * MB)]), /^-OOM/);
    assert.match(await say(client, ["EXEC"]), /^-EXECABORT/);
    assert.equal(await say(client, ["GET", "old"]), '$"1"');
    assert.equal(await info(client, "errorstat_OOM"), 1);
  });

  for (const [limit, outcome] of [
    ["client-query-buffer-limit", /^closed/],
    ["maxmemory-clients", /^closed/],
    ["maxmemory", /^-OOM/],
  ] as const) {
    test(`cannot queue past ${limit}`, async (t) => {
      const client = await (await serverFor(t, { [limit]: "2mb" })).connect();
      await client.call("MULTI");
      const batch = times(50, () => ["SET", "k", "v".repeat(2000)]);
      let last = "+QUEUED";
      for (let i = 0; i < 50 && last === "+QUEUED"; i++) {
        last = await client.pipeline(batch).then(
          (all) => show(all.at(-1)!.reply),
          () => "closed",
        );
      }
      assert.match(last, outcome);
    });
  }
});

test("ACL SAVE keeps the old file if the disk takes only a part", needsOurs(), async (t) => {
  const dir = temporaryFolder();
  const aclfile = path.join(dir, "users.acl");
  const users = `${times(60, (i) => `user app${i} on nopass ~app${i}:* +@all\n`).join("")}user u on >voilà\n`;
  writeFileSync(aclfile, users, { mode: 0o600 });
  const through = ["bash", "-c", `trap '' XFSZ; ulimit -f 1; exec "$@"`, "-"];
  const server = await startZeroHop({ dir, aclfile, threads: 1 }, { through });
  t.after(() => server.stop().then(() => removeFolder(dir)));
  const client = await server.connect();
  assert.match(await say(client, ["ACL", "SAVE"]), /^-ERR There was an error/);
  assert.equal(readFileSync(aclfile, "utf8"), users);
  await say(client, ["ACL", "DELUSER", ...times(60, (i) => `app${i}`)]);
  assert.equal(await say(client, ["ACL", "SAVE"]), "+OK");
  assert.equal(statSync(aclfile).mode & 0o777, 0o600);
  assert.equal(await say(client, ["AUTH", "u", Buffer.from("voilà")]), "+OK");
});
