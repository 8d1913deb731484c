/** Three primaries answer generated queries as one server does, also while slots move. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { blobOf, creation, SearchInputs } from "../../src/search/test-inputs.ts";
import { until } from "../replication/support.ts";
import { isLong, needsOurs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { connectTo, loadKit, openCluster, said } from "./kit-cluster.ts";
import { objectOf, type Plain, plain } from "./searcher.ts";

const DOCUMENTS = 300;
const QUERIES = isLong ? 2000 : 200;
const MOVES = isLong ? 12 : 3;

/** `essence` drops what the order of ties, or the rounding of sums, may change. */
type Probe = { words: string[]; essence?(reply: Plain): unknown };

const REDUCERS =
  "REDUCE COUNT 0 REDUCE SUM 1 @n REDUCE MIN 1 @n REDUCE MAX 1 @n REDUCE AVG 1 @n " +
  "REDUCE STDDEV 1 @id REDUCE QUANTILE 2 @id 0.5 REDUCE COUNT_DISTINCT 1 @n " +
  "REDUCE FIRST_VALUE 4 @id BY @id DESC REDUCE TOLIST 1 @id";

function unordered([total, ...rows]: Plain): unknown {
  const settled = (value: Plain): Plain =>
    Array.isArray(value) ? value.toSorted() : String(value).replace(/(\.\d{6})\d+/, "$1");
  return [total, rows.map((row: Plain) => JSON.stringify(row.map(settled))).sort()];
}

/** MIGRATE changes the order of a hash's fields. */
function withObjects(reply: Plain): unknown {
  return reply.map((one: Plain) => (Array.isArray(one) ? objectOf(one) : one));
}

function probeOf(random: Random, inputs: SearchInputs): Probe {
  const index = random.pick(["h", "j"]);
  const query = random.chance(0.2) ? "*" : inputs.query();
  const page = `LIMIT ${random.pick([0, 0, 3, 40])} ${random.pick([0, 1, 10, 500])}`;
  const way = random.pick(["ASC", "DESC"]);
  const dialect = ["DIALECT", random.pick(["2", "3"])];
  const vector = ["PARAMS", "2", "v", blobOf([0, 1, 2].map(() => random.float() * 16))];
  const nearest = `(${query})=>[KNN ${random.pick([1, 10, 30])} @v $v AS d]`;
  const of = (command: string, text: string, rest: string, ...more: string[]): string[] => [
    ...[command, index, text, ...rest.split(" "), ...more, ...dialect],
  ];
  const search = of.bind(null, "FT.SEARCH");
  const aggregate = of.bind(null, "FT.AGGREGATE");
  const probes: Probe[] = [
    { words: search(query, "NOCONTENT LIMIT 0 999"), essence: (reply) => reply.sort() },
    { words: search(query, `SORTBY id ${way} ${page}`), essence: withObjects },
    { words: search(query, `SORTBY id RETURN 2 t n WITHSORTKEYS WITHPAYLOADS ${page}`) },
    {
      words: search(
        query,
        `SORTBY ${random.pick([..."ntg"])} ${way} NOCONTENT WITHSORTKEYS ${page}`,
      ),
      essence: (reply) => reply.filter((_: Plain, n: number) => n % 2 === 0),
    },
    { words: search(nearest, `RETURN 2 d id ${page}`, ...vector) },
    { words: search(nearest, `SORTBY id ${way} ${page}`, ...vector), essence: withObjects },
    // In dialect 3, a group shows the array of whichever document came first.
    {
      words: [...aggregate(query, `GROUPBY 1 @g ${REDUCERS}`).slice(0, -1), "2"],
      essence: unordered,
    },
    { words: aggregate(query, `GROUPBY 0 ${REDUCERS}`), essence: unordered },
    { words: aggregate(query, "LOAD 2 @id @t FILTER @id>99"), essence: unordered },
    { words: aggregate(query, `APPLY @id%7 AS r SORTBY 4 @r ${way} @id ASC ${page} LOAD 1 @u`) },
    {
      words: aggregate(
        query,
        `APPLY @id%9 AS r GROUPBY 1 @r REDUCE COUNT 0 SORTBY 2 @r ${way} ${page}`,
      ),
    },
    { words: aggregate(query, `LOAD 1 @id ${page}`), essence: (reply) => [reply[0], reply.length] },
    { words: aggregate(nearest, "LOAD 1 @id", ...vector) },
    {
      // Text scores depend on each primary's statistics, so they get no weight.
      words: [
        ...["FT.HYBRID", index, "SEARCH", query, "VSIM", "@v", "$v"],
        ..."COMBINE LINEAR 6 ALPHA 0 BETA 1 WINDOW 999 LOAD 2 @id @__score".split(" "),
        ..."SORTBY 4 @__score DESC @id ASC LIMIT 0 15".split(" "),
        ...vector,
      ],
      essence: (reply) => reply.slice(0, 4),
    },
    { words: ["FT.TAGVALS", index, "g"] },
    {
      words: ["FT.INFO", index],
      essence(reply) {
        const { attributes, hash_indexing_failures, num_docs } = objectOf(reply);
        return [attributes, hash_indexing_failures, num_docs];
      },
    },
  ];
  return random.pick(probes);
}

/** A cluster and one server with the same documents. */
async function startTwins(t: TestContext) {
  const seed = testSeed(78);
  t.diagnostic(seedText(seed));
  const random = new Random(seed);
  const inputs = new SearchInputs(random);
  const { clients, cluster, write } = await openCluster(t, { replicas: 0 });
  const server = await (await loadKit()).startServer();
  t.after(() => server.stop());
  const single = await connectTo(t, server);
  for (const client of [single, clients[1]!]) {
    await client.call(...creation("h", "HASH", "h:"), "id", "NUMERIC");
    await client.call(...creation("j", "JSON", "j:"), "$.id", "AS", "id", "NUMERIC", "SORTABLE");
  }
  for (let n = 0; n < DOCUMENTS; n++) {
    // A third of the documents share a slot, so that a key-by-key move has many.
    const name = n % 3 === 0 ? `{m}${n}` : `${n}`;
    const requests = [
      [...inputs.hash(`h:${name}`), "id", `${n}`],
      inputs.json(`j:${name}`),
      ["JSON.SET", `j:${name}`, "$.id", `${n}`],
    ];
    await Promise.all(requests.flatMap((words) => [write(...words), single.call(...words)]));
  }

  /** False for TRYAGAIN. */
  const agrees = async (): Promise<boolean> => {
    const { essence = (reply) => reply, words } = probeOf(random, inputs);
    const [one, many] = await Promise.all(
      [single, random.pick(clients)].map((c) => c.call(...words)),
    );
    if (show(many!.reply).startsWith("-TRYAGAIN")) return false;
    assert.deepEqual(
      essence(plain(many!.reply)),
      essence(plain(one!.reply)),
      JSON.stringify(words),
    );
    return true;
  };
  const agreeAlways = async (count: number): Promise<void> => {
    for (let n = 0; n < count; n++) assert.ok(await agrees());
  };
  const agreeDuring = async (move: Promise<unknown>): Promise<void> => {
    let isOver = false;
    const over = move.finally(() => (isOver = true));
    while (!isOver) await agrees();
    await over;
  };
  return { agreeAlways, agreeDuring, agrees, clients, cluster, random, single };
}

async function moveAtomically(to: RespClient, first: number, last: number): Promise<void> {
  const begin = `CLUSTER MIGRATION IMPORT ${first} ${last}`;
  await until("the move begins", async () => (await said(to, begin))[0] !== "-");
  const states = async () => (await said(to, "CLUSTER MIGRATION STATUS ALL")).match(/"state" \S+/g);
  await until("it ends", async () => (await states())!.every((one) => /completed/.test(one)));
}

test("three primaries answer as one server, also while slots move", needsOurs(), async (t) => {
  const { agreeAlways, agreeDuring, agrees, clients, cluster, random, single } =
    await startTwins(t);
  const ownerOf = (key: string): number => cluster.nodes.indexOf(cluster.primaryOf(key));

  await t.test("at rest", () => agreeAlways(QUERIES));

  await t.test("during atomic moves", async () => {
    for (let n = 0; n < MOVES; n++) {
      const first = 400 * n + 7;
      await agreeDuring(
        moveAtomically(clients[1 + (n % 2)]!, first, first + 333).then(() => cluster.settled()),
      );
    }
  });

  await t.test("with copies of keys that another primary serves", async () => {
    const [owner, other] = [ownerOf("{m}"), (ownerOf("{m}") + 1) % 3];
    await cluster.move("{m}", cluster.nodes[other]!, "importing");
    const keys = plain((await clients[owner]!.call("KEYS", "?:{m}*")).reply);
    const copy = `MIGRATE 127.0.0.1 ${cluster.nodes[other]!.port}`;
    assert.equal(await said(clients[owner]!, copy, "", 0, 9999, "COPY", "KEYS", ...keys), "+OK");
    await clients[other]!.pipeline([["ASKING"], ["HSET", "h:{m}x", "g", "stray", "id", "-1"]]);
    await agreeAlways(QUERIES / 2);
    await clients[other]!.pipeline([["ASKING"], ["DEL", "h:{m}x"], ["ASKING"], ["DEL", ...keys]]);
  });

  await t.test("during moves key by key", async () => {
    const next = () => cluster.nodes[(ownerOf("{m}") + 1) % 3]!;
    await cluster.move("h:{m}0", next(), "half");
    assert.equal(await agrees(), false);
    for (let n = 0; n < MOVES; n++) await agreeDuring(cluster.move("{m}", next()));
    await agreeAlways(QUERIES / 4);
  });

  await t.test("pages and cursors have each document once, whatever the ties", async () => {
    const all = plain(
      (await single.call(..."FT.SEARCH h * NOCONTENT LIMIT 0 999".split(" "))).reply,
    );
    const ask = async (line: string) =>
      plain((await random.pick(clients).call(...line.split(" "))).reply);
    const [searched, limited, read]: string[][] = [[], [], []];
    const keysOf = (rows: Plain): string[] => rows.slice(1).map((row: Plain) => row[1]);
    for (let offset = 0; offset < DOCUMENTS; offset += 25) {
      searched!.push(
        ...(await ask(`FT.SEARCH h * SORTBY g NOCONTENT LIMIT ${offset} 25`)).slice(1),
      );
      limited!.push(...keysOf(await ask(`FT.AGGREGATE h * LOAD 1 @__key LIMIT ${offset} 25`)));
    }
    for (let line = "FT.AGGREGATE h * LOAD 1 @__key WITHCURSOR COUNT 25"; line !== "";) {
      const [rows, id] = await ask(line);
      read!.push(...keysOf(rows));
      line = Number(id) === 0 ? "" : `FT.CURSOR READ h ${id}`;
    }
    for (const keys of [searched, limited, read])
      assert.deepEqual(keys!.sort(), all.slice(1).sort());
  });
});
