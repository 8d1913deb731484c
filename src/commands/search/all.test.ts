import assert from "node:assert/strict";
import { test } from "node:test";
import { type TestClient, TestServer, type TestServerOptions } from "../../server/test-server.ts";

function start(options: TestServerOptions = {}): [TestClient, TestServer] {
  const server = new TestServer(options);
  const client = server.connect();
  client.say("FT.CREATE i PREFIX 1 d: SCHEMA t TEXT n NUMERIC");
  client.call("HSET", "d:1", "t", "red red fox", "n", "1");
  client.call("HSET", "d:2", "t", "dog", "n", "2");
  return [client, server];
}

const COUNT = "FT.SEARCH i * LIMIT 0 0";
const TWO = "*1\r\n:2\r\n";

test("the score is Okapi BM25", () => {
  const score = Number(start()[0].say("FT.SEARCH i red NOCONTENT WITHSCORES").split("\r\n")[5]);
  // Redis has k1 in single precision.
  const k1 = Math.fround(1.2);
  const wanted = (Math.log(2) * 2 * Math.fround(k1 + 1)) / (2 + k1 * (0.25 + (0.75 * 3) / 2));
  assert.ok(Math.abs(score - wanted) < 1e-12, `${score}`);
});

test("a transaction and a script see their own writes", () => {
  const [client] = start();
  for (const line of ["MULTI", "HSET d:3 n 3", COUNT]) client.say(line);
  assert.equal(client.say("EXEC"), "*2\r\n:1\r\n*1\r\n:3\r\n");
  const script = "redis.call('DEL', KEYS[1]) return redis.call('FT.SEARCH', 'i', '*')[1]";
  assert.equal(client.call("EVAL", script, "1", "d:3"), ":2\r\n");
});

test("a user needs the right to every key that the index may have", () => {
  const [admin, server] = start();
  const as = (rules: string, line: string): string => {
    assert.equal(admin.say(`ACL SETUSER u reset on nopass ${rules}`), "+OK\r\n");
    const client = server.connect();
    client.say("AUTH u any");
    return client.say(line);
  };
  for (const keys of ["~*", "~d*", "%R~d:*", "~[de]:*"])
    assert.equal(as(`+@search ${keys}`, COUNT), TWO);
  for (const keys of ["~d:", "~d:1*", "%W~d:*", "~d:?", "~d[:*", "(+get ~*)"]) {
    for (const line of [COUNT, "FT.AGGREGATE i *", "FT.DROPINDEX i", "FT.ALIASADD a i"])
      assert.match(as(`+@search ${keys}`, line), /^-NOPERM/, `${keys} ${line}`);
  }
  for (const line of [
    "FT.DROPINDEX i DD",
    "FT.DROP i",
    "FT.CREATE all SCHEMA t TEXT",
    "FT._RESTORE []",
    "FT._DUMP",
  ])
    assert.match(as("+@search %R~d:*", line), /^-NOPERM/, line);
  assert.equal(admin.say(COUNT), TWO);
});

test("FT.DROP deletes the documents unless it is told to keep them", () => {
  for (const [words, left] of [
    [[], 1],
    [[""], 1],
    [["keepdocs"], 3],
    [["_FORCEKEEPDOCS"], 3],
  ] as const) {
    const [client] = start();
    client.say("HSET other n 3");
    assert.equal(client.say("FT.DROP i DD"), "-Unknown argument `DD`\r\n");
    assert.equal(client.call("FT.DROP", "i", ...words), "+OK\r\n");
    assert.equal(client.say("DBSIZE"), `:${left}\r\n`, String(words));
    assert.equal(client.say("FT.DROP i"), "-Unknown Index name\r\n");
  }
});

test("each shard owner answers for all", () => {
  const [, server] = start({ owners: 4 });
  for (let owner = 0; owner < 4; owner++) assert.equal(server.connect({ owner }).say(COUNT), TWO);
});

test("what is not supported is refused by name", () => {
  const [client] = start();
  for (const [line, name] of [
    ["FT.CREATE x SCHEMA s GEOSHAPE", "GEOSHAPE"],
    ["FT.CREATE x LANGUAGE yiddish SCHEMA t TEXT", "yiddish"],
    ["FT.CREATE x SCHEMA s GEOSHAPE", "GEOSHAPE"],
    ["FT.SEARCH i red WITHSCORES EXPLAINSCORE", "EXPLAINSCORE"],
    ["FT.SUGADD s red 1", "FT.SUGADD"],
    ["FT.SYNUPDATE i g red pink", "FT.SYNUPDATE"],
    ["FT.ALTER i SKIPINITIALSCAN SCHEMA ADD x TAG", "SKIPINITIALSCAN"],
    ["FT.AGGREGATE i * GROUPBY 0 REDUCE HLL 1 n", "HLL"],
  ] as const)
    assert.match(client.say(line), new RegExp(`^-ERR .*${name}.* is not supported`));
  assert.equal(client.say("FT._LIST"), "*1\r\n$1\r\ni\r\n");
});

test("inputs beyond the limits are errors", () => {
  const [client] = start();
  for (const query of ["(".repeat(300), "-".repeat(300), "x|".repeat(30_000), "x".repeat(2 << 20)])
    assert.match(client.call("FT.SEARCH", "i", query), /^-ERR a query is limited/);
  assert.match(client.say(`FT.AGGREGATE i * FILTER ${"(".repeat(300)}`), /is limited/);
  const doubling = " APPLY format('%s%s',@t,@t) AS t".repeat(40);
  assert.match(client.say(`FT.AGGREGATE i *${doubling}`), /is limited/);
  assert.match(client.say(`FT.AGGREGATE i dog APPLY ${"1+".repeat(20_000)}1 AS x`), /20001/);
});

test("words are found in more text fields than one mask holds", () => {
  const [client] = start();
  client.say(`FT.CREATE w SCHEMA ${Array.from({ length: 40 }, (_, n) => `f${n} TEXT`).join(" ")}`);
  client.say("HSET a f15 cat");
  client.say("HSET b f31 cat");
  assert.equal(client.say("FT.SEARCH w cat LIMIT 0 0"), TWO);
  assert.equal(client.say("FT.SEARCH w @f31:cat NOCONTENT"), "*2\r\n:1\r\n$1\r\nb\r\n");
});

test("a definition counts as one change, and DD as one more for each key, which WATCH sees", () => {
  const [client, server] = start();
  const changes = (): number =>
    Number(client.info("persistence").get("rdb_changes_since_last_save"));
  const watcher = server.connect();
  for (const line of ["WATCH d:1", "MULTI"]) watcher.say(line);
  for (const [line, count] of [
    [COUNT, 0],
    ["FT.AGGREGATE i *", 0],
    ["FT._CREATEIFNX i SCHEMA g TAG", 0],
    ["FT.ALTER i SCHEMA ADD g TAG", 1],
    ["FT.ALIASADD a i", 1],
    ["FT.ALIASUPDATE a i", 0],
    ["FT.DROPINDEX a DD", 3],
  ] as const) {
    const before = changes();
    assert.doesNotMatch(client.say(line), /^-/);
    assert.equal(changes() - before, count, line);
  }
  assert.equal(watcher.say("EXEC"), "*-1\r\n");
});

for (const policy of ["noeviction", "allkeys-lru"]) {
  for (const line of ["FT.DROPINDEX i", "FLUSHDB", "SWAPDB 0 2"]) {
    test(`the index that ${line} discards makes room at once, with ${policy}`, () => {
      const [client] = start();
      for (let n = 0; n < 100; n++) {
        const words = Array.from({ length: 300 }, (_, word) => `${n}x${word}`);
        client.call("HSET", `d:${n}`, "t", words.join(" "));
      }
      const limit = Number(client.info("memory").get("used_memory")) + 200_000;
      client.say(`CONFIG SET maxmemory ${limit} maxmemory-policy ${policy}`);
      for (const each of ["MULTI", line, "EXEC", "SELECT 1"]) client.say(each);
      for (let n = 0; n < 100; n++)
        assert.equal(client.call("SET", `k${n}`, "x".repeat(10_000)), "+OK\r\n");
      assert.equal(client.info("stats").get("evicted_keys"), "0");
    });
  }
}

test("a Redis primary may change an index that its snapshot did not bring", () => {
  const [client] = start();
  const before = client.say("FT._DUMP");
  for (const line of ["FT._ALTERIFNX x SCHEMA ADD g TAG", "FT._ALIASADDIFNX a x"])
    assert.equal(client.say(line), "+OK\r\n");
  assert.equal(client.say("FT._DUMP"), before);
});

test("percent_indexed follows the share of the keys that a build has indexed", () => {
  for (const prefix of ["e:", "{e}"]) {
    const [client, server] = start();
    const keys = 4000;
    for (let n = 0; n < keys; n++)
      client.say(`HSET ${prefix}${n} t ${n}x,a,b,c,d,e,f,g,h,i,j,k,l,m,n,o`);
    client.say(`FT.CREATE late PREFIX 1 ${prefix} SCHEMA t TEXT`);
    const shares: number[] = [];
    while (shares.at(-1) !== 1) {
      client.say("FT.INFO late");
      server.host.settle();
      const [, documents, share] = /num_docs\r\n:(\d+).*percent_indexed\r\n\S+\r\n(\S+)/s
        .exec(client.link.sent)!
        .map(Number);
      assert.ok(Math.abs(share! - documents! / keys) < 0.05, `${share} at ${documents} keys`);
      shares.push(share!);
    }
    assert.ok(shares.length > 1);
  }
});
