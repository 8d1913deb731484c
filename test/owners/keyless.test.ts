/** What cluster clients send to every node: the owners' answers must add up, and all succeed. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { keySlot, type Owners, ownerOf, startOwners, until } from "../support/owners.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import { integerOf, itemsOf, show, textOf, textsOf } from "../support/resp-parser.ts";

const COUNT = 3;
const libraryOf = (result: number): string =>
  `#!lua name=shop\nredis.register_function('one', function() return ${result} end)`;

describe("commands without keys on owner ports", () => {
  let owners: Owners;
  const nodes: RespClient[] = [];
  const toAll = (...words: Argument[]) =>
    Promise.all(nodes.map(async (node) => (await node.call(...words)).reply));
  const shown = async (...words: Argument[]) => (await toAll(...words)).map(show);
  const counts = async (...words: Argument[]) =>
    (await toAll("PUBSUB", ...words)).map((reply) => integerOf(itemsOf(reply)[1]!));
  const onOwner = (owner: number) => nodes.map((_, n) => Number(n === owner));

  before(async () => {
    owners = await startOwners(COUNT);
    for (let i = 0; i < COUNT; i++) nodes.push(await owners.connect(i));
  });

  after(() => owners?.stop());

  test("each owner lists its own clients", async () => {
    const worker = await owners.connect(1);
    await worker.call("CLIENT", "SETNAME", "worker");
    const lists = (await toAll("CLIENT", "LIST")).map(textOf);
    assert.deepEqual(
      lists.map((list) => Number(list.includes(" name=worker "))),
      onOwner(1),
    );
    await worker.finish();
  });

  test("each owner counts and lists its own subscribers, until they leave", async () => {
    const home = ownerOf(keySlot("shard"), COUNT);
    const clients = await Promise.all([0, 0, 2, 1, home].map((owner) => owners.connect(owner)));
    for (const client of clients.slice(0, 3)) await client.call("SUBSCRIBE", "news");
    await clients[3]!.call("PSUBSCRIBE", "n*");
    await clients[4]!.call("SSUBSCRIBE", "shard");
    assert.deepEqual(await counts("NUMSUB", "news"), [2, 0, 1]);
    assert.deepEqual((await toAll("PUBSUB", "CHANNELS")).map(textsOf), [["news"], [], ["news"]]);
    assert.deepEqual((await toAll("PUBSUB", "NUMPAT")).map(integerOf), onOwner(1));
    assert.deepEqual(await counts("SHARDNUMSUB", "shard"), onOwner(home));
    const listed = await toAll("PUBSUB", "SHARDCHANNELS");
    assert.deepEqual(
      listed.map((reply) => itemsOf(reply).length),
      onOwner(home),
    );
    for (const client of clients) client.close();
    await until("all have left", async () =>
      (await counts("NUMSUB", "news")).every((n) => n === 0),
    );
  });

  test(
    "the plain port counts all, and one owner counts each of its subscribers",
    needsOurs(),
    async () => {
      const [plain, listener] = [await owners.server.connect(), await owners.server.connect()];
      const home = ownerOf(keySlot("plain"), COUNT);
      await listener.call("SUBSCRIBE", "plain");
      assert.deepEqual(await counts("NUMSUB", "plain"), onOwner(home));
      await (await owners.connect((home + 1) % COUNT)).call("SUBSCRIBE", "plain");
      assert.equal(
        integerOf(itemsOf((await plain.call("PUBSUB", "NUMSUB", "plain")).reply)[1]!),
        2,
      );
    },
  );

  test("a library is loaded, restored and deleted through all owners", async () => {
    const assertAll = async (pattern: RegExp, ...words: Argument[]): Promise<void> => {
      for (const text of await shown("FUNCTION", ...words)) assert.match(text, pattern);
    };
    await assertAll(/^[^-].*shop/, "LOAD", libraryOf(1));
    await assertAll(/already exists/, "LOAD", libraryOf(2));
    await assertAll(/^[^-].*shop/, "LOAD", "REPLACE", libraryOf(2));
    const { raw } = await nodes[0]!.call("FUNCTION", "DUMP");
    const payload = raw.subarray(raw.indexOf("\n") + 1, -2);
    await assertAll(/^\+OK/, "DELETE", "shop");
    await assertAll(/Library not found/, "DELETE", "shop");
    await assertAll(/Library not found/, "DELETE", "other");
    await assertAll(/^\+OK/, "RESTORE", payload);
    assert.deepEqual(await shown("FCALL", "one", 0), [":2", ":2", ":2"]);
    await assertAll(/^\+OK/, "FLUSH");
  });

  test("all owners take a request for a file, and a snapshot has the earlier writes", async () => {
    const isIdle = async (): Promise<boolean> =>
      (await shown("INFO", "persistence")).every(
        (info) => !/(?:in_progress|scheduled|changes_since_last_save):[1-9]/.test(info),
      );
    const writeTo = (owner: number) => nodes[owner]!.call("INCR", ["b", "c", "a"][owner]!);
    for (let owner = 0; owner < COUNT; owner++) await writeTo(owner);
    await toAll("CONFIG", "SET", "rdb-key-save-delay", 50_000);
    for (const [owner, node] of nodes.entries()) {
      await writeTo(owner);
      assert.equal(show((await node.call("BGSAVE")).reply), "+Background saving started");
    }
    await until("every write is saved", isIdle);
    await writeTo(0);
    assert.deepEqual(await shown("SAVE"), ["+OK", "+OK", "+OK"]);
    assert.ok(await isIdle());
    await nodes[0]!.call("BGREWRITEAOF");
    await until("it runs", async () =>
      /rewrite_in_progress:1|aof_rewrites:1/.test((await shown("INFO"))[0]!),
    );
    for (const node of nodes.slice(1))
      assert.match(show((await node.call("BGREWRITEAOF")).reply), /^\+Background append/);
    await toAll("CONFIG", "SET", "rdb-key-save-delay", 0);
    await until("the rewrite is over", isIdle);
  });

  test("the plain port refuses a second snapshot", needsOurs(), async () => {
    const plain = await owners.server.connect();
    await plain.call("SET", "slow", 1);
    await plain.call("CONFIG", "SET", "rdb-key-save-delay", 10_000_000);
    await plain.call("BGSAVE");
    for (const name of ["BGSAVE", "SAVE"])
      assert.match(show((await plain.call(name)).reply), /already in progress/);
    await plain.call("CONFIG", "SET", "rdb-key-save-delay", 0);
    await plain.call("BGSAVE", "CANCEL");
  });

  test("a slow call is in the log of one owner", async () => {
    await toAll("CONFIG", "SET", "slowlog-log-slower-than", 50_000);
    await nodes[1]!.call(
      "EVAL",
      "local t = redis.call('TIME')[1] repeat until redis.call('TIME')[1] - t > 1",
      0,
    );
    const logs = await shown("SLOWLOG", "GET", -1);
    assert.deepEqual(
      logs.map((log) => Number(log.includes("repeat until"))),
      onOwner(1),
    );
    const entries = (await toAll("SLOWLOG", "GET", -1)).map((log) => itemsOf(log).length);
    assert.deepEqual((await toAll("SLOWLOG", "LEN")).map(integerOf), entries);
  });

  test("scripts, users, settings and flushes go through all owners", async () => {
    for (const line of [
      ...["SCRIPT LOAD return(1)", "SCRIPT FLUSH", "ACL SETUSER ada on", "ACL DELUSER ada"],
      ...["CONFIG SET maxmemory 0", "CONFIG RESETSTAT", "SLOWLOG RESET", "LATENCY RESET"],
      ...["MEMORY PURGE", "WAIT 0 0", "FLUSHALL", "FLUSHDB ASYNC"],
    ])
      for (const text of await shown(...line.split(" "))) assert.match(text, /^[^-]/, line);
  });

  test("the plain port refuses a second load or deletion", needsOurs(), async () => {
    const plain = await owners.server.connect();
    const say = async (...words: string[]) => show((await plain.call("FUNCTION", ...words)).reply);
    await toAll("FUNCTION", "LOAD", libraryOf(1));
    assert.match(await say("LOAD", libraryOf(1)), /already exists/);
    await nodes[0]!.call("FUNCTION", "DELETE", "shop");
    assert.match(await say("DELETE", "shop"), /Library not found/);
  });
});
