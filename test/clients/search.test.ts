/** Libraries that are built on JSON and search. */
import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import { RedisSaver } from "@langchain/langgraph-checkpoint-redis";
import { RedisVectorStore } from "@langchain/redis";
import { createClient } from "redis";
import { Client, Repository, Schema } from "redis-om";
import { type Server, startZeroHop } from "../support/servers.ts";

let server: Server;
let url: string;

function nodeRedis(t: TestContext, RESP: 2 | 3) {
  const client = createClient({ url, RESP });
  t.after(() => client.destroy());
  return client.connect();
}

describe("with two threads", () => {
  before(async () => {
    server = await startZeroHop({ threads: 2 });
    url = `redis://127.0.0.1:${server.port}`;
  });
  after(() => server.stop());

  for (const dataStructure of ["JSON", "HASH"] as const) {
    test(`redis-om on ${dataStructure}`, async (t) => {
      const client = await new Client().open(url);
      t.after(() => client.close());
      const fields = {
        name: { type: "string" },
        about: { type: "text" },
        tags: { type: "string[]" },
        isOpen: { type: "boolean" },
        seats: { type: "number", sortable: true },
        since: { type: "date" },
        place: { type: "point" },
      } as const;
      const cafes = new Repository(new Schema(dataStructure, fields, { dataStructure }), client);
      await cafes.createIndex();
      for (const [n, about] of [
        "roasting our beans",
        "green tea",
        "roasted green beans",
      ].entries()) {
        const place = { longitude: n, latitude: 50 };
        await cafes.save(`${n}`, {
          name: `No. ${n}-a`,
          about,
          tags: ["all", `t${n}`],
          isOpen: n > 0,
          seats: 10 * n,
          since: new Date(n * 1e12),
          place,
        });
      }
      const where = (field: string) => cafes.search().where(field);
      for (const [search, ids] of [
        [where("name").equals("No. 1-a"), "1"],
        [where("about").matches("roast"), "2,0"],
        [where("about").matchesExactly("green beans"), "2"],
        [where("tags").containsOneOf("t0", "t1").and("isOpen").true(), "1"],
        [where("seats").not.between(5, 15), "2,0"],
        [where("since").after(new Date(1e12)).or("seats").lt(5), "2,0"],
        [where("place").inRadius((circle) => circle.origin(0, 50).radius(100).kilometers), "1,0"],
      ] as const)
        assert.equal((await search.sortDescending("seats").return.allIds()).join(), ids);
      assert.deepEqual(await cafes.search().return.max("seats"), await cafes.fetch("2"));
      await assert.rejects(
        where("about").matchesExactly("green and tea").count(),
        /offset 15 near and/,
      );
      const { numDocs, indexing } = await client.redis!.ft.info(`${dataStructure}:index`);
      assert.deepEqual([numDocs, indexing], [3, 0]);
      await cafes.remove("2");
      assert.equal(await cafes.search().return.count(), 2);
      await cafes.dropIndex();
    });
  }

  test("LangChain's vector store", async (t) => {
    const embed = (text: string): number[] =>
      [..."aeiou"].map((vowel) => text.split(vowel).length - 1);
    const embeddings = {
      embedQuery: async (text: string) => embed(text),
      embedDocuments: async (texts: string[]) => texts.map(embed),
    };
    // Its types are those of its own version of node-redis.
    const store = new RedisVectorStore(embeddings, {
      redisClient: (await nodeRedis(t, 2)) as never,
      indexName: "food",
    });
    for (const [pageContent, kind] of [
      ["banana", "fruit"],
      ["kiwi", "fruit"],
      ["carrot", "a root crop"],
    ] as const)
      await store.addDocuments([{ pageContent, metadata: { kind } }]);
    const found = await store.similaritySearchWithScore("papaya", 2);
    assert.deepEqual(
      found.map(([{ pageContent }, distance]) => [pageContent, distance.toFixed(3)]),
      [
        ["banana", "0.000"],
        ["carrot", "0.293"],
      ],
    );
    const filtered = await store.similaritySearch("papaya", 2, ["root"]);
    assert.deepEqual(
      filtered.map(({ metadata }) => metadata),
      [{ kind: "a root crop" }],
    );
    await store.delete({ deleteAll: true });
    assert.equal(await store.checkIndexExists(), false);
  });

  test("LangGraph's checkpointer", async (t) => {
    const errors = t.mock.method(console, "error");
    const saver = await RedisSaver.fromUrl(url);
    t.after(() => saver.end());
    const thread = { configurable: { thread_id: "chat-1", checkpoint_ns: "" } };
    for (const step of [1, 2, 3]) {
      const versions = { count: step };
      const checkpoint = {
        v: 4,
        id: `c${step}`,
        ts: new Date(step).toISOString(),
        channel_values: { count: step },
        channel_versions: versions,
        versions_seen: {},
      };
      const saved = await saver.put(
        thread,
        checkpoint,
        { source: step === 1 ? "input" : "loop", step, parents: {} },
        versions,
      );
      await saver.putWrites(saved, [["count", step + 1]], "task");
    }
    const latest = await saver.getTuple(thread);
    assert.deepEqual(latest?.checkpoint.channel_values, { count: 3 });
    assert.deepEqual(latest?.pendingWrites, [["task", "count", 4]]);
    const ids: string[] = [];
    for await (const { checkpoint } of saver.list(thread, { filter: { source: "loop" } as never }))
      ids.push(checkpoint.id);
    assert.deepEqual(ids.sort(), ["c2", "c3"]);
    await saver.deleteThread("chat-1");
    assert.equal(await saver.getTuple(thread), undefined);
    assert.equal(errors.mock.callCount(), 0);
  });

  test("node-redis over RESP3", async (t) => {
    const client = await nodeRedis(t, 3);
    await client.ft.create("prices", { price: "NUMERIC" }, { PREFIX: "item:" });
    await client.hSet("item:1", "price", 5);
    const { documents } = await client.ft.search("prices", "@price<9");
    assert.deepEqual(
      documents.map(({ id, value }) => [id, value["price"]]),
      [["item:1", "5"]],
    );
  });
});
