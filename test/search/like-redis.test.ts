/** Queries that Redis refuses or limits, and vectors that float32 cannot hold. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type TestClient, TestServer } from "../../src/server/test-server.ts";
import { Random, seedText, testSeed } from "../support/random.ts";

const blob = (numbers: Float32Array | Float64Array): string =>
  Buffer.from(numbers.buffer).toString("latin1");
const POINT = blob(Float32Array.of(1, 2));

function shop(settings: Record<string, string> = {}): TestClient {
  const client = new TestServer({ settings }).connect();
  client.say(
    "FT.CREATE i SCHEMA name TEXT kind TAG cents NUMERIC size NUMERIC SORTABLE " +
      "look VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
  );
  client.call("HSET", "a", "name", "mug", "kind", "cup", "cents", "4", "size", "1", "look", POINT);
  client.call("HSET", "b", "kind", "cup", "cents", "9", "look", blob(Float32Array.of(NaN, 1)));
  return client;
}

const search = (client: TestClient, query: string, ...more: string[]): string =>
  client.call(
    "FT.SEARCH",
    "i",
    query,
    "PARAMS",
    "2",
    "p",
    POINT,
    "NOCONTENT",
    "DIALECT",
    "2",
    ...more,
  );
const aggregate = (client: TestClient, steps: string): string =>
  client.say(`FT.AGGREGATE i * ${steps}`);
const keysIn = (reply: string): string => (reply.match(/^[a-z]\w*(?=\r$)/gm) ?? []).join();

test("a star after a field is a syntax error", () => {
  const client = shop();
  for (const query of ["@name:*", "@name:(*)", "-@name:*", "@name:(mug|*)"])
    assert.match(search(client, query), /^-Syntax error/, query);
  assert.match(client.call("FT.SEARCH", "i", "@name:*", "DIALECT", "1"), /^-Syntax error/);
});

test("a target refuses what Redis refuses, and only that", () => {
  const [free, bound] = [shop(), shop({ target: "redis-8.8" })];
  const queries = (...all: string[]) =>
    all.map((query) => (client: TestClient) => search(client, query));
  const pipelines = (...all: string[]) =>
    all.map((steps) => (client: TestClient) => aggregate(client, steps));
  const refused = [
    ...queries("* @kind:{cup}", "(@kind:{cup}) (*)", "@kind:{cup} @cents:[0 9]=>[KNN 3 @look $p]"),
    ...queries(
      "(@kind:{cup})|(@kind:{mug})=>[KNN 3 @look $p]",
      "*=>[KNN 3 @look $p EF_RUNTIME 20]",
    ),
    ...queries("*=>[KNN 3 @look $p AS cents]", "*=>[KNN 3 @look $p]=>{$yield_distance_as: cents}"),
    ...pipelines("APPLY @cents/100 AS euros", "FILTER @cents>1"),
  ];
  const accepted = [
    ...queries("*", " ( * ) ", "(*)=>[KNN 3 @look $p AS d]", "@kind:{cup|mug}=>[KNN 3 @look $p]"),
    ...queries("(@kind:{cup} @cents:[0 9])=>[KNN 3 @look $p]", "-(@name:tea)=>[KNN 3 @look $p]"),
    ...pipelines("LOAD 1 @cents APPLY @cents/100 AS euros", "LOAD * FILTER @cents>1"),
    ...pipelines("FILTER @size>0", "GROUPBY 1 @kind REDUCE SUM 1 @cents AS all APPLY @all*2 AS x"),
  ];
  for (const [n, ask] of refused.entries()) {
    assert.match(ask(free), /^\*/, `${n} without a target`);
    assert.match(ask(bound), /^-/, `${n}`);
  }
  for (const [n, ask] of accepted.entries()) assert.match(ask(bound), /^\*/, `${n}`);
});

test("a vector with a NaN hides its key only from vector queries", () => {
  const client = shop();
  assert.equal(keysIn(search(client, "@kind:{cup}", "SORTBY", "cents")), "a,b");
  assert.equal(keysIn(search(client, "*=>[KNN 3 @look $p]")), "a");
});

test("MINPREFIX, MAXSEARCHRESULTS and MAXAGGREGATERESULTS take effect", () => {
  const client = shop();
  const affixes = (): string[] =>
    ["m*", "*g", "@kind:{c*}", "mu*"].map((query) =>
      keysIn(search(client, query, "SORTBY", "cents")),
    );
  assert.deepEqual(affixes(), ["a", "a", "a,b", "a"]);
  for (const option of ["MINPREFIX 2", "MAXSEARCHRESULTS 1", "MAXAGGREGATERESULTS 1"])
    assert.equal(client.say(`FT.CONFIG SET ${option}`), "+OK\r\n");
  assert.deepEqual(affixes(), ["", "", "", "a"]);
  assert.equal(search(client, "*", "SORTBY", "cents"), "*2\r\n:2\r\n$1\r\na\r\n");
  assert.equal(search(client, "*", "LIMIT", "0", "2"), "-LIMIT exceeds maximum of 1\r\n");
  for (const steps of ["LOAD 1 @cents", "SORTBY 1 @cents", "GROUPBY 1 @cents"])
    assert.equal(keysIn(aggregate(client, steps)), "cents", steps);
  assert.equal(aggregate(client, "LIMIT 0 2"), "-LIMIT exceeds maximum of 1\r\n");
});

test("FLOAT64 fields give the neighbors that arithmetic in doubles gives", () => {
  const seed = testSeed(1);
  const random = new Random(seed);
  const draw = (): Float64Array => Float64Array.from([1, 2, 3], () => 1.7e9 + random.below(1000));
  const dot = (a: Float64Array, b: Float64Array): number =>
    a.reduce((sum, x, i) => sum + x * b[i]!, 0);
  for (const [algorithm, metric] of [
    ["FLAT", "L2"],
    ["HNSW", "L2"],
    ["FLAT", "IP"],
  ] as const) {
    const client = new TestServer().connect();
    client.say(
      `FT.CREATE i SCHEMA v VECTOR ${algorithm} 6 TYPE FLOAT64 DIM 3 DISTANCE_METRIC ${metric}`,
    );
    const vectors = Array.from({ length: 300 }, draw);
    // The tag gives the keys one shard, and their lengths give the vectors both alignments.
    for (const [n, vector] of vectors.entries()) client.call("HSET", `k${n}{t}`, "v", blob(vector));
    const query = draw();
    const distances = vectors.map((vector) => {
      const offset = vector.map((x, i) => x - query[i]!);
      return metric === "L2" ? dot(offset, offset) : 1 - dot(query, vector);
    });
    const reply = client.call(
      ...["FT.SEARCH", "i", "*=>[KNN 5 @v $q]", "PARAMS", "2", "q", blob(query)],
      ...["NOCONTENT", "DIALECT", "2"],
    );
    const found = [...reply.matchAll(/k(\d+)\{/g)].map(([, n]) => distances[Number(n)]);
    assert.deepEqual(found, distances.toSorted((a, b) => a - b).slice(0, 5), seedText(seed));
  }
});
