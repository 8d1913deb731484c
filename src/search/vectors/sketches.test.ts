import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded, testSeed } from "../../../test/support/random.ts";
import { TestServer } from "../../server/test-server.ts";

const DIMENSIONS = 64;
const VECTORS = 4000;
/** With a tenth of these, chance alone moves the recall by 0.01. */
const QUERIES = 600;

function keepsRecall(seed: number, lossMax: number) {
  return seeded(seed, (random) => {
    const server = new TestServer({ threads: 1 });
    const client = server.connect();
    const noise = (): number => random.below(2001) / 1000 - 1;
    const distribution = (): (() => string) => {
      const center = Float32Array.from({ length: DIMENSIONS }, () => 3 * noise());
      return () => Buffer.from(center.map((x) => x + noise()).buffer).toString("latin1");
    };
    const create = (name: string, kind: string): string =>
      client.say(
        `FT.CREATE ${name} SCHEMA v VECTOR ${kind} 6 TYPE FLOAT32 DIM ${DIMENSIONS} DISTANCE_METRIC L2`,
      );
    const nearest = (name: string, query: string): string[] => {
      client.call(
        "FT.SEARCH",
        name,
        "*=>[KNN 10 @v $q]",
        "NOCONTENT",
        "PARAMS",
        "2",
        "q",
        query,
        "DIALECT",
        "2",
      );
      server.host.settle();
      return client.link.sent.match(/\{a\}\d+/g)!;
    };
    const [before, after] = [distribution(), distribution()];
    create("old", "HNSW");
    create("exact", "FLAT");
    for (let n = 0; n < VECTORS; n++) client.call("HSET", `{a}${n}`, "v", before());
    const written: string[] = [];
    for (let n = 0; n < VECTORS; n++) {
      written.push(after());
      client.call("HSET", `{a}${n}`, "v", written[n]!);
      // Rows of both centers stay searchable during a move.
      const earlier = random.below(n + 1);
      if (n % 50 === 0) assert.ok(nearest("old", written[earlier]!).includes(`{a}${earlier}`));
    }
    const queries = Array.from({ length: QUERIES }, after);
    const recall = (name: string): number =>
      queries.flatMap((query) => {
        const found = nearest(name, query);
        return nearest("exact", query).filter((key) => found.includes(key));
      }).length /
      (10 * QUERIES);
    create("new", "HNSW");
    while (server.host.servers[0]!.tick());
    const [kept, fresh] = [recall("old"), recall("new")];
    assert.ok(kept > fresh - lossMax, `${kept} against ${fresh}`);
  });
}

test("an index whose vectors are replaced keeps the recall of a new one", () =>
  keepsRecall(testSeed(1), 0.025));

test("the center follows a replacement of all vectors to its end", () =>
  keepsRecall(1210250872, 0.015));
