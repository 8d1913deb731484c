import assert from "node:assert/strict";
import { test } from "node:test";
import { type Random, seeded } from "../../../test/support/random.ts";
import { latin1 } from "../../base/bytes.ts";
import { search } from "../../commands/search/ft-search.ts";
import { configuredSettings } from "../../commands/search/query-options.ts";
import { Reply } from "../../protocol/reply.ts";
import { type TestClient, TestServer } from "../../server/test-server.ts";
import { type Strategy, Traversal } from "../query/traversal.ts";
import { Stepper } from "../steps.ts";
import { blobOf, creation, SearchInputs } from "../test-inputs.ts";
import { WordReader } from "../word-reader.ts";

/** FT.SEARCH without the dispatcher. `between` runs wherever another thread could. */
function answer(
  server: TestServer,
  [name, ...words]: string[],
  strategy: Strategy,
  between = (): void => {},
): string {
  const { config, services } = server.host.servers[0]!.context;
  const { indexes } = services;
  const index = indexes.catalog.find(name!)!;
  indexes.store.heap.pool.sync();
  indexes.store.setTime(server.clock.unixMs);
  const steps = search({
    index,
    reader: new WordReader(words),
    defaults: () => configuredSettings(index.definition, config),
    countCursors: () => [0, 0],
    traverse: (query) => new Traversal(indexes, index, query, strategy),
  });
  for (const stepper = new Stepper(steps); ;) {
    const write = stepper.step();
    if (write !== null) {
      const reply = new Reply();
      write(reply);
      return latin1(reply.buffer, 0, reply.length);
    }
    indexes.work = 0;
    between();
  }
}

function ask(server: TestServer, client: TestClient, ...words: string[]): string {
  client.call(...words);
  server.host.settle();
  return client.link.sent;
}

function anySearch(random: Random): string[] {
  const inputs = new SearchInputs(random);
  const query = inputs.query();
  const text = random.pick([
    query,
    query,
    "*",
    `ismissing(@g) ~(${query})`,
    `(${query})=>[KNN 4 @v $v]`,
    `(${query}) @v:[VECTOR_RANGE 70 $v]`,
  ]);
  const options = random.pick([
    "WITHSCORES",
    "SORTBY n DESC LIMIT 2 5",
    "SORTBY t",
    "NOCONTENT LIMIT 0 999",
    "SLOP 1",
  ]);
  return [
    random.pick(["h", "j"]),
    text,
    ...`${options} DIALECT 2 PARAMS 2 v`.split(" "),
    blobOf(inputs.vector()),
  ];
}

function assertSound(client: TestClient): number {
  assert.equal(client.say("DEBUG HEAP-CHECK"), "+OK\r\n");
  const reply = client.say("DEBUG INDEX-CHECK");
  assert.match(reply, /^:/);
  return Number(reply.slice(1));
}

for (const [seed, setting] of ["spread", "one slot", "eviction", "failing allocations"].entries()) {
  test(`an index answers as the scan does: ${setting}`, () => {
    seeded(seed, (random) => {
      const server = new TestServer({ settings: { "maxmemory-policy": "allkeys-random" } });
      const clients = [server.connect(), server.connect({ thread: 1 })];
      const inputs = new SearchInputs(random);
      const prefix = setting === "one slot" ? "{d}" : "d:";
      const key = (): string => `${random.chance(0.9) ? prefix : "e:"}${random.below(250)}`;
      const { heap } = server.host.servers[1]!.context.store;
      const alloc = heap.alloc.bind(heap);
      if (setting === "failing allocations")
        heap.alloc = (shard, units) => (random.chance(0.02) ? 0 : alloc(shard, units));
      const call = (words: string[]): string => ask(server, random.pick(clients), ...words);
      const admin = clients[0]!;
      let compared = 0;
      for (let round = 0; round < 60; round++) {
        if (round === 45) admin.say("FLUSHDB");
        if (round === 30 || round === 33) admin.say("SWAPDB 0 1");
        if (random.chance(0.05))
          admin.say(
            random.pick(["FT.DROPINDEX h", "FT.DROPINDEX j DD", "FT.ALTER h SCHEMA ADD other TAG"]),
          );
        admin.call(...creation("h", "HASH", prefix));
        admin.call(...creation("j", "JSON", prefix));
        if (setting === "eviction" && round === 10)
          admin.say(`CONFIG SET maxmemory ${admin.info("memory").get("used_memory")}`);
        for (let n = 0; n < 40; n++) call(inputs.write(key(), key()));
        server.advance(random.chance(0.05) ? 11_000 : 60);
        if (random.chance(0.3)) for (const thread of server.host.servers) thread.tick();
        for (let n = 0; n < 2; n++) {
          const words = anySearch(random);
          const wanted = answer(server, words, "scan");
          assert.equal(answer(server, words, "as-is"), wanted, words.join(" "));
          if (random.chance(0.5))
            assert.equal(call(["FT.SEARCH", ...words]), wanted, words.join(" "));
        }
        if (round % 4 === 0) compared += assertSound(admin);
      }
      assert.ok(compared > 300, `only ${compared} keys were indexed`);
      assert.equal(admin.info("stats").get("evicted_keys") !== "0", setting === "eviction");
    });
  });
}

for (const prefix of ["d:", "{d}"]) {
  test(`broad queries and wide unions answer as the scan does, with the prefix ${prefix}`, () => {
    seeded(prefix.length, (random) => {
      const server = new TestServer();
      const client = server.connect();
      const word = (): string => `w${Math.floor(600 ** random.float())}x`;
      const words = (count: number): string[] => Array.from({ length: count }, word);
      const tags = (count: number): string =>
        `@g:{${Array.from({ length: count }, () => `t${random.below(600)}`).join("|")}}`;
      const write = (n: number): void => {
        const text = words(random.pick([2, 2, 5, 20])).join(" ");
        const key = prefix + n;
        client.call("HSET", key, "t", text, "u", word(), "g", `t${n}`, "s", `${n % 4}`);
        if (random.chance(0.1)) client.say(`DEL ${key}`);
      };
      client.say(`FT.CREATE i PREFIX 1 ${prefix} SCORE_FIELD s SCHEMA t TEXT u TEXT g TAG`);
      for (let n = 0; n < 600; n++) write(n);
      for (const query of [
        "*",
        "w1x",
        "@t:w1x w2x",
        "(w1x w2x) | @u:w3x | (w4x (w1x | w5x))",
        '"w1x w2x"',
        '"w1x w1x w2x"',
        "*12*",
        "*1x",
        "w'*12?'",
        "*zz* | w9x",
        tags(2),
        ...[16, 17, 63, 64, 700].map(tags),
        ...[32, 33, 70].map((count) => `"${words(count).join('"|"')}"`),
      ]) {
        for (let n = 0; n < 5; n++) write(random.below(600));
        if (query === "w1x") client.say(`HPEXPIRE ${prefix}${random.below(600)} 1 FIELDS 1 t`);
        server.advance(2);
        const request = ["i", query, "NOCONTENT", "WITHSCORES", "DIALECT", "2"];
        const wanted = answer(server, request, "scan");
        // The second run finds the shards as the first has left them, and skips their locks.
        for (const _ of "12") assert.equal(answer(server, request, "as-is"), wanted, query);
        const counted = answer(server, [...request, "LIMIT", "0", "0"], "as-is");
        assert.equal(counted.split("\r\n")[1], wanted.split("\r\n")[1], query);
      }
      assertSound(client);
    });
  });
}

test("a selective query locks only the shards that have its terms, or have changed", () => {
  const [server, client] = filled("d:", 200);
  const find = (): [keys: string[], steps: number] => {
    let steps = 0;
    const reply = answer(server, ["i", "@g:{rare}", "NOCONTENT"], "as-is", () => steps++);
    return [reply.match(/d:\d+/g) ?? [], steps];
  };
  const [, cold] = find();
  const [, warm] = find();
  assert.ok(warm <= 3 && warm < cold, `${warm} of ${cold} steps`);
  server.connect({ thread: 1 }).say("HSET d:7 g rare");
  assert.deepEqual(find()[0], ["d:7"]);
  assert.deepEqual(find()[0], ["d:7"]);
  client.say("SELECT 1");
  client.say("HSET d:8 g rare");
  client.say("SWAPDB 0 1");
  assert.deepEqual(find()[0], ["d:8"]);
});

test("a query without locks finds every term, in tables of every size and with long names", () => {
  const [server, client] = filled("d:", 0);
  const long = (length: number): string => "n".repeat(length);
  let tags: string[] = [];
  for (const count of [3, 16, 17, 100, 1500]) {
    const gone = tags.filter((_, n) => n % 7 === 0);
    tags = [long(253), long(254), ...Array.from({ length: count - 2 }, (_, n) => `t${count}x${n}`)];
    client.call("HSET", "d:1", "g", tags.join());
    for (const tag of [tags[0]!, ...tags.slice(0, 100), ...gone]) {
      const reply = answer(server, ["i", `@g:{${tag}}`, "LIMIT", "0", "0"], "as-is");
      assert.equal(reply, `*1\r\n:${Number(tags.includes(tag))}\r\n`, tag);
    }
  }
});

test("SORTBY gives the scan's page for any case, length and alphabet of text", () => {
  seeded(5, (random) => {
    const server = new TestServer();
    const client = server.connect();
    client.say("FT.CREATE i SCHEMA t TEXT SORTABLE t AS raw TEXT SORTABLE UNF t AS g TAG");
    const letters = ["a", "A", "b", "Z", "_", "\xc3\x84", "\xc3\xa4", "\xe2\x84\xaa", "\xff"];
    for (let n = 0; n < 150; n++) {
      const text = Array.from({ length: random.pick([0, 1, 2, 3, 70]) }, () =>
        random.pick(letters),
      );
      client.call("HSET", `d:${n}`, random.chance(0.9) ? "t" : "other", text.join(""));
    }
    for (const field of ["t", "raw", "g"]) {
      for (const rest of ["ASC LIMIT 0 40", "DESC LIMIT 0 40", "ASC LIMIT 0 90"]) {
        const words = `i * NOCONTENT WITHSORTKEYS SORTBY ${field} ${rest}`.split(" ");
        assert.equal(answer(server, words, "as-is"), answer(server, words, "scan"), `${words}`);
      }
    }
  });
});

test("a phrase is found in a document with any number of distinct words", () => {
  const server = new TestServer();
  const client = server.connect();
  client.say("FT.CREATE i ON JSON SCHEMA $.t[*] AS t TEXT NOSTEM");
  for (const count of [127, 128, 32_767, 32_768]) {
    const text = Array.from({ length: count }, (_, n) => `w${n}`).join(" ");
    ask(server, client, "JSON.SET", "d", "$", JSON.stringify({ t: [text, "w5"] }));
    const found = (phrase: string): string =>
      ask(server, client, "FT.SEARCH", "i", `"${phrase}"`, "LIMIT", "0", "0").at(-3)!;
    const [before, last] = [`w${count - 2}`, `w${count - 1}`];
    const phrases = [`${before} ${last}`, `${last} ${before}`, `${last} w5`, "w0 w17"];
    assert.deepEqual(phrases.map(found), [..."1000"], `${count} words`);
  }
});

function filled(prefix: string, count: number): [TestServer, TestClient] {
  const server = new TestServer();
  const client = server.connect();
  client.say(`FT.CREATE i PREFIX 1 ${prefix} SCHEMA g TAG n NUMERIC`);
  for (let n = 0; n < count; n++) client.say(`HSET ${prefix}${n} g x n ${n}`);
  return [server, client];
}

test("a long query lets others run, and meets each key once while they rewrite the keys", () => {
  const [server, client] = filled("{d}", 3000);
  const other = server.connect();
  for (const query of ["@g:{x}", "*"]) {
    assert.equal(client.say(`FT.AGGREGATE i ${query} LOAD * GROUPBY 0 REDUCE SUM 1 n AS s`), "");
    for (let n = 0; n < 3000; n += 3)
      assert.match(other.say(`HSET {d}${n} g x,${n}${query}`), /^:0/);
    server.host.settle();
    assert.match(client.link.sent, /\n4498500\r\n$/);
  }
  assert.equal(client.say("FT.AGGREGATE i * LOAD *"), "");
  other.say("FT.DROPINDEX i");
  server.host.settle();
  assert.equal(client.link.sent, "-i: no such index\r\n");
});

test("a hit that changes before its content is read is not returned", () => {
  for (let moment = 0; moment < 6; moment++) {
    const [server, client] = filled("{d}", 2);
    let step = 0;
    const reply = answer(server, "i @g:{x} LIMIT 0 1 RETURN 1 g".split(" "), "as-is", () => {
      if (step++ === moment) client.say("HSET {d}0 g y");
    });
    assert.match(reply, /\ng\r\n\$1\r\nx\r\n$/);
  }
});

test("an index counts as used memory until it is dropped, and is not built above maxmemory", () => {
  const [server, client] = filled("d:", 1000);
  const used = (): number => Number(client.info("memory").get("used_memory"));
  const before = used();
  client.say("FT.DROPINDEX i");
  assert.ok(before - used() > 80_000);
  client.say(`CONFIG SET maxmemory ${used() + 20_000}`);
  assert.equal(client.say("FT.CREATE i SCHEMA n NUMERIC"), "+OK\r\n");
  assert.match(
    ask(server, client, "FT.INFO", "i"),
    /num_docs\r\n:1000\r.*scanned_shards\r\n:[1-9]/s,
  );
  client.say("CONFIG SET maxmemory 0");
  for (const thread of server.host.servers) thread.tick();
  assert.equal(assertSound(client), 1000);
});

test("FT.INFO reports a long build instead of waiting for it, and a query completes it", () => {
  const [server, client] = filled("d:", 0);
  for (let n = 0; n < 6000; n++) client.say(`HSET e:${n} t ${n}x,a,b,c,d,e,f,g,h,i,j,k,l,m,n,o`);
  client.say("FT.CREATE late PREFIX 1 e: SCHEMA t TEXT");
  const info = (): string => ask(server, client, "FT.INFO", "late");
  assert.match(info(), /\nindexing\r\n:1\r\n.*percent_indexed\r\n\$\d+\r\n0/s);
  assert.equal(ask(server, client, ..."FT.SEARCH late * LIMIT 0 0".split(" ")), "*1\r\n:6000\r\n");
  assert.match(info(), /\nindexing\r\n:0\r\n.*percent_indexed\r\n\$1\r\n1\r/s);
});

test("TIMEOUT ends a query with the hits so far", () => {
  const [server] = filled("{d}", 5000);
  const count = (timeout: number): number => {
    const words = ["i", "-@n:[-1 -1] ".repeat(30), "NOCONTENT", "TIMEOUT", `${timeout}`];
    return Number(/:(\d+)/.exec(answer(server, words, "as-is", () => server.advance(1)))![1]);
  };
  const counts = Array.from({ length: 8 }, (_, n) => count(1 + 2 * n));
  assert.ok(counts.some((hits) => hits > 0 && hits < 5000));
  assert.ok(counts.every((hits, n) => hits >= (counts[n - 1] ?? 0)));
  assert.equal(count(0), 5000);
  assert.equal(count(60_000), 5000);
});

test("with search-on-timeout fail, TIMEOUT ends a query with an error", () => {
  const [server, client] = filled("{d}", 5000);
  assert.equal(client.say("CONFIG SET search-on-timeout fail"), "+OK\r\n");
  const within = (timeout: number): string => {
    const words = ["i", "-@n:[-1 -1] ".repeat(30), "NOCONTENT", "TIMEOUT", `${timeout}`];
    return answer(server, words, "as-is", () => server.advance(1));
  };
  assert.throws(() => within(1), { text: "Timeout limit was reached" });
  assert.match(within(60_000), /:5000\r\n/);
});

test("a union matches the same keys, however many alternatives it has", () => {
  const [server, client] = filled("d:", 0);
  for (let n = 0; n < 90; n++) client.say(`HSET d:${n} g t${n},all n ${n}`);
  for (const count of [2, 11, 12, 13, 89]) {
    const tags = Array.from({ length: count }, (_, n) => `t${n}`).join("|");
    for (const [query, wanted] of [
      [`@g:{${tags}}`, count],
      [`-@g:{${tags}}`, 90 - count],
      [`@g:{${tags}} | @n:[89 89]`, count + 1],
    ] as const) {
      const words = ["FT.SEARCH", "i", query, "NOCONTENT", "DIALECT", "2"];
      assert.equal(ask(server, client, ...words).split("\r\n")[1], `:${wanted}`, query);
    }
  }
});

test("a write that changes no indexed value still counts for the order of ties", () => {
  const [server, client] = filled("d:", 3);
  client.say("HSET d:0 other 1");
  const keys = ask(server, client, ..."FT.SEARCH i @g:{x} NOCONTENT".split(" ")).match(/d:\d/g);
  assert.deepEqual(keys, ["d:1", "d:2", "d:0"]);
  assert.equal(assertSound(client), 3);
});

test("DEBUG INDEX-CHECK finds a write that the index has missed", () => {
  const [server, client] = filled("d:", 3);
  server.host.servers[0]!.context.services.indexes.changed = () => {};
  client.say("HSET d:1 n 9");
  assert.equal(client.say("DEBUG INDEX-CHECK"), "-ERR index i: n of d:1 is 1, not 9\r\n");
});

test("sketches find 95% of the neighbors, for each metric, off the origin and after deletions", () => {
  seeded(1, (random) => {
    const server = new TestServer();
    const client = server.connect();
    const metrics = ["L2", "IP", "COSINE"];
    const fields = metrics.flatMap((metric) =>
      ["FLAT", "HNSW"].map(
        (kind) =>
          `v AS ${kind}${metric} VECTOR ${kind} 6 TYPE FLOAT32 DIM 12 DISTANCE_METRIC ${metric}`,
      ),
    );
    const vector = (): string => blobOf(Array.from({ length: 12 }, () => 1 + random.float()));
    client.say(`FT.CREATE i SCHEMA n NUMERIC ${fields.join(" ")}`);
    // One full shard is taken for a sample of all.
    for (let n = 0; n < 1500; n++) client.call("HSET", `{d}${n}`, "n", String(n), "v", vector());
    for (let n = 0; n < 1500; n += 3) client.say(`DEL {d}${n}`);
    assert.equal(assertSound(client), 1000);
    for (const metric of metrics) {
      let found = 0;
      for (let n = 0; n < 20; n++) {
        const rest = ["NOCONTENT", "DIALECT", "2", "PARAMS", "2", "v", vector()];
        const [exact, near] = ["FLAT", "HNSW"].map(
          (kind) =>
            ask(
              server,
              client,
              "FT.SEARCH",
              "i",
              `@n:[${50 * n} inf]=>[KNN 10 @${kind}${metric} $v]`,
              ...rest,
            ).match(/\{d\}\d+/g)!,
        );
        found += near!.filter((key) => exact!.includes(key)).length;
      }
      assert.ok(found >= 190, `${metric}: ${found} of 200`);
      if (metric === "IP") continue;
      const rest = [..."NOCONTENT LIMIT 0 999 DIALECT 2 PARAMS 2 v".split(" "), vector()];
      const [exact, near] = ["FLAT", "HNSW"].map((kind) => {
        const query = `@${kind}${metric}:[VECTOR_RANGE ${metric === "L2" ? 1.2 : 0.02} $v]`;
        return ask(server, client, "FT.SEARCH", "i", query, ...rest).match(/\{d\}\d+/g)!;
      });
      assert.ok(near!.every((key) => exact!.includes(key)));
      assert.ok(near!.length >= 0.95 * exact!.length, `${near!.length} of ${exact!.length}`);
    }
  });
});

test("a build indexes records of the long form: big values and long names", () => {
  const server = new TestServer();
  const client = server.connect();
  const keys = ["d:1", `d:${"n".repeat(40)}`, `d:${"n".repeat(300)}`];
  const document = (bytes: number) => JSON.stringify({ tag: "x", text: "a".repeat(bytes) });
  for (const key of keys) {
    client.call("JSON.SET", key, "$", document(70_000));
    client.call("JSON.SET", `${key}:small`, "$", document(10));
    client.call("SET", `${key}:string`, "a".repeat(70_000));
  }
  client.say("FT.CREATE i ON JSON PREFIX 1 d: SCHEMA $.tag AS tag TAG");
  const found = ask(server, client, "FT.SEARCH", "i", "@tag:{x}", "NOCONTENT");
  assert.match(found, /^\*7\r\n:6\r\n/);
  for (const key of keys) assert.ok(found.includes(`\r\n${key}\r\n`), key);
  assertSound(client);
});
