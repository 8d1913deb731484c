/** ClusterClient and Writers against servers that misbehave on cue. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { normalAddress, parseAddress } from "../../src/client/addresses.ts";
import { type ClientOptions, ClusterClient, Writers } from "../../src/entries/client.ts";
import {
  HANG_UP,
  type Said,
  type Script,
  SILENCE,
  startScripted,
} from "../support/scripted-server.ts";

const COMMANDS = [
  ["get", 2, ["readonly"], 1, 1, 1],
  ["incr", 2, ["write"], 1, 1, 1],
  ["mset", -3, ["write"], 1, -1, 2],
];

/**
 * Nodes a and b, of which a owns every slot. Commands take the next of `replies`, or else get 1.
 */
async function stage(t: TestContext) {
  const [a, b] = [await startScripted(t), await startScripted(t)];
  const at = (...nodes: { port: number }[]): Said => [
    [0, 16383, ...nodes.map(({ port }) => ["127.0.0.1", port])],
  ];
  const world = { slots: at(a), scopes: [] as Said, settings: [] as Said, refreshes: 0 };
  const heard: string[] = [];
  const replies: ReturnType<Script>[] = [];
  for (const [name, server] of Object.entries({ a, b })) {
    server.script = (line) => {
      if (line === "CLUSTER SLOTS") world.refreshes++;
      const known = {
        "CLUSTER SLOTS": world.slots,
        "SCOPE LIST": world.scopes,
        "CONFIG GET shard-owners*": world.settings,
        COMMAND: COMMANDS,
        "HELLO 3": ["mode", "cluster"],
      }[line];
      if (known !== undefined || /^(CONFIG|QUORUM|CLIENT)/.test(line)) return known;
      heard.push(`${name} ${line}`);
      return /^(ASKING|READONLY|MULTI)/.test(line) ? "+OK" : (replies.shift() ?? 1);
    };
  }
  const connect = async (options: ClientOptions = {}) => {
    const client = await ClusterClient.connect("127.0.0.1", a.port, options);
    t.after(() => client.close());
    return client;
  };
  return { a, b, at, world, heard, replies, connect };
}

test("IPv6 with and without brackets, and an empty host", () => {
  for (const text of ["::1:7001", "[::1]:7001"])
    assert.deepEqual(parseAddress(text), { host: "::1", port: 7001 });
  assert.equal(normalAddress(":7002", "cache:7001"), "cache:7002");
});

test("a null or empty host is the asked one, and MOVED is remembered", async (t) => {
  const { a, b, world, heard, replies, connect } = await stage(t);
  world.slots = [[0, 16383, [null, a.port]]];
  const client = await connect();
  world.slots = [];
  replies.push(`-MOVED 12182 :${b.port}`);
  for (const key of ["foo", "foo", "bar"]) await client.incr(key);
  assert.deepEqual(heard, ["a INCR foo", "b INCR foo", "b INCR foo", "a INCR bar"]);
});

test("an unknown host is never dialled, and an empty map never adopted", async (t) => {
  const { a, b, world, heard, replies, connect } = await stage(t);
  const client = await connect();
  for (const slots of [[[0, 16383, ["?", b.port]]], []]) {
    world.slots = slots;
    assert.deepEqual([...(await client.callAll("PING")).keys()], [a.address]);
  }
  replies.push(`-MOVED 12182 ?:${b.port}`);
  await client.incr("foo");
  assert.deepEqual(heard.slice(2), ["a INCR foo", "a INCR foo"]);
});

test("ASK holds for one command or one transaction; TRYAGAIN needs no refresh", async (t) => {
  const { b, world, heard, replies, connect } = await stage(t);
  const client = await connect();
  replies.push(
    `-ASK 12182 ${b.address}`,
    "-EXECABORT discarded",
    "+QUEUED",
    [5],
    "-TRYAGAIN later",
  );
  assert.deepEqual(await client.multi().incr("foo").exec(), [5]);
  await client.incr("foo");
  assert.deepEqual(heard.slice(3), [
    "b ASKING",
    "b MULTI",
    "b INCR foo",
    "b EXEC",
    "a INCR foo",
    "a INCR foo",
  ]);
  assert.equal(world.refreshes, 1);
});

test("redirects end after `retries`, and many share one refresh", async (t) => {
  const { a, world, heard, replies, connect } = await stage(t);
  const client = await connect({ retries: 1 });
  replies.push(...Array(200).fill(`-MOVED 12182 ${a.address}`));
  await Promise.all(
    Array.from({ length: 100 }, () => assert.rejects(client.incr("foo"), { code: "MOVED" })),
  );
  assert.equal(heard.length, 200);
  await client.callAll("PING");
  assert.ok(world.refreshes < 10, `${world.refreshes}`);
});

test("a read is repeated after a lost connection; a write or a begun script never is", async (t) => {
  const { heard, replies, connect } = await stage(t);
  const client = await connect();
  replies.push(HANG_UP, "v", HANG_UP, "-QUIESCED migrating to x:1 script: abc, on @user_script:2.");
  assert.equal(await client.get("k"), "v");
  await assert.rejects(client.incr("k"), { code: "LOST" });
  await assert.rejects(client.call("k", "EVAL", "s", 0), { code: "QUIESCED" });
  assert.deepEqual(heard, ["a GET k", "a GET k", "a INCR k", "a EVAL s 0"]);
});

test("a silent node is left as soon as another has its slots", async (t) => {
  const { a, b, at, world, heard, connect } = await stage(t);
  world.slots = at(a, b);
  const client = await connect({ timeoutMs: 3_600_000 });
  await client.get("k");
  a.script = () => SILENCE;
  world.slots = at(b);
  await client.get("k");
  assert.deepEqual(heard, ["a GET k", "b GET k"]);
});

test("a write waits at a node that has left the map, for as long as that node answers", async (t) => {
  const { a, b, at, world, connect } = await stage(t);
  world.slots = at(a, b);
  const client = await connect({ timeoutMs: 3_600_000 });
  await client.get("k");
  const { script } = a;
  let pings = 0;
  a.script = (line) => {
    if (line === "PING") pings++;
    return line.startsWith("INCR") || pings > 2
      ? SILENCE
      : line === "PING"
        ? "+PONG"
        : script(line);
  };
  world.slots = at(b);
  await assert.rejects(client.incr("k"), { code: "LOST" });
  assert.ok(pings > 2, `it gave up after ${pings} probes`);
});

test("an owner that cannot be reached: no other node is tried, and the error names the cure", async (t) => {
  const { a, b, at, world, heard, connect } = await stage(t);
  world.slots = at({ port: 1 });
  const message = new RegExp(
    `^127.0.0.1:1: Connection refused. ${a.address} announces .* addressMap`,
  );
  await assert.rejects((await connect({ timeoutMs: 1500 })).incr("k"), {
    code: "UNREACHABLE",
    message,
  });
  await (await connect({ addressMap: { "127.0.0.1:1": b.address } })).incr("k");
  assert.deepEqual(heard, ["b INCR k"]);
});

test("a seed is asked again when every known node is gone (jedis#2907)", async (t) => {
  const { a, b, at, world, heard, connect } = await stage(t);
  world.slots = at(b);
  const client = await connect();
  await client.get("k");
  b.stop();
  world.slots = at(a);
  await client.get("k");
  assert.deepEqual(heard, ["b GET k", "a GET k"]);
});

test("a failed start lists each node with its own cause", async (t) => {
  const { a, connect } = await stage(t);
  a.script = () => "-NOAUTH Authentication required.";
  await assert.rejects(
    connect({ seeds: ["127.0.0.1:1"] }),
    ({ message }: Error) =>
      message.includes(`${a.address}: NOAUTH`) && message.includes(":1: Connection refused"),
  );
});

test("a replica is told READONLY, and the primary answers while it loads", async (t) => {
  const { a, b, at, world, heard, replies, connect } = await stage(t);
  world.slots = at(a, b);
  replies.push("-LOADING wait");
  await (await connect({ readFrom: "replica" })).get("k");
  assert.deepEqual(heard, ["b READONLY", "b GET k", "a GET k"]);
});

test("a session drops the answer of a replica that lags, and needs a token to ask one", async (t) => {
  const { a, b, at, world, heard, replies, connect } = await stage(t);
  world.slots = at(a, b);
  const session = (await connect()).session();
  replies.push(
    1,
    "id:9",
    `-MISDIRECTED writer is ${a.address}`,
    "old",
    "new",
    2,
    "-ERR unknown command",
  );
  await session.incr("k");
  assert.equal(await session.get("k"), "new");
  assert.ok(heard.includes("b REPL WAIT id:9 TIMEOUT 100"));
  await session.incr("k");
  await session.get("k");
  assert.deepEqual(heard.slice(-2), ["a REPL TOKEN", "a GET k"]);
});

test("a session reads from a replica after a write that was never sent", async (t) => {
  const { a, b, at, world, heard, connect } = await stage(t);
  world.slots = at(a, b);
  const session = (await connect()).session();
  await assert.rejects(session.callAny("MSET", "k", 1, "l", 2), { code: "CROSSSLOT" });
  await session.get("k");
  assert.equal(heard.at(-1), "b GET k");
});

test("a session sees the write with which it learns that owners span slots", async (t) => {
  const { a, b, at, world, heard, replies, connect } = await stage(t);
  world.slots = at(a, b);
  world.settings = ["shard-owners", "2", "shard-owners-cross-slot", "no"];
  const session = (await connect()).session();
  world.settings = ["shard-owners", "2", "shard-owners-cross-slot", "yes"];
  replies.push("+OK", "id:9");
  await session.callAny("MSET", "k", 1, "l", 2);
  await session.get("k");
  assert.deepEqual(heard.slice(-2), ["b REPL WAIT id:9 TIMEOUT 100", "b GET k"]);
});

test("QUIESCED is waited out, and MISDIRECTED is remembered for the prefix", async (t) => {
  const { a, b, world, heard, replies, connect } = await stage(t);
  world.scopes = [["prefix", "p:", "address", a.address]];
  const client = await connect();
  world.scopes = "-LOADING wait";
  replies.push(`-QUIESCED migrating to ${b.address}`, `-MISDIRECTED writer is ${b.address}`);
  for (const key of ["p:1", "p:2", "q"]) await client.incr(key);
  assert.deepEqual(heard, ["a INCR p:1", "a INCR p:1", "b INCR p:1", "b INCR p:2", "a INCR q"]);
});

test("a transaction that is refused only at EXEC is sent again", async (t) => {
  const { replies, connect } = await stage(t);
  replies.push(
    "+QUEUED",
    "-EXECABORT Transaction discarded because of: QUIESCED migrating to b:1",
    "+QUEUED",
    [5],
  );
  assert.deepEqual(await (await connect()).multi().incr("k").exec(), [5]);
});

test("Writers follows, remembers, never repeats a lost write, and then asks another member", async () => {
  const errors = [
    "EXECABORT Transaction discarded because of: QUIESCED migrating to b:1",
    "MISDIRECTED writer is b:1",
    "",
    "WRONGTYPE no",
    "Connection is closed.",
  ];
  const asked: string[] = [];
  const writers = new Writers("a:1", (address) => address[0]!);
  const write = () =>
    writers.write("p:", (client) => {
      asked.push(client);
      const error = errors.shift();
      if (error) throw new Error(error);
    });
  await write();
  await assert.rejects(write(), /WRONGTYPE/);
  await assert.rejects(write(), /closed/);
  await write();
  assert.equal(asked.join(""), "aabbba");
});
