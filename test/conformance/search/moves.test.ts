/**
 * Index definitions between Redis and ZeroHop. `snapshot.rdb` was saved by Redis 8.8 with
 * RediSearch 2.10.5 after `DEFINITIONS` and `REFUSED`, with two documents.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { figure, say, until } from "../../replication/support.ts";
import { repositoryRoot } from "../../support/environment.ts";
import { temporaryFolder } from "../../support/ports.ts";
import { encodeCommand } from "../../support/resp.ts";
import { textsOf } from "../../support/resp-parser.ts";
import { type Server, startZeroHop } from "../../support/servers.ts";

const SNAPSHOT = readFileSync(join(repositoryRoot, "test/conformance/search/snapshot.rdb"));

const DEFINITIONS = [
  "FT.CREATE a PREFIX 2 p: q: FILTER @n>1 LANGUAGE german LANGUAGE_FIELD l SCORE 0.5 " +
    "SCORE_FIELD s PAYLOAD_FIELD pl NOOFFSETS NOFIELDS NOFREQS STOPWORDS 2 bar foo SCHEMA " +
    "t TEXT WEIGHT 2.5 NOSTEM SORTABLE UNF " +
    "u TEXT PHONETIC dm:en WITHSUFFIXTRIE INDEXEMPTY INDEXMISSING x TEXT NOINDEX SORTABLE " +
    "g AS gg TAG SEPARATOR ; CASESENSITIVE n NUMERIC SORTABLE p GEO",
  "FT.ALIASADD al a",
  "FT.CREATE b ON JSON NOHL MAXTEXTFIELDS SCHEMA " +
    "$.v AS v VECTOR FLAT 6 TYPE FLOAT64 DIM 3 DISTANCE_METRIC IP $.h[*] AS h VECTOR HNSW 12 " +
    "TYPE FLOAT16 DIM 5 DISTANCE_METRIC COSINE M 11 EF_CONSTRUCTION 123 EF_RUNTIME 17 $.t AS t TAG",
  "FT.CREATE e TEMPORARY 1000 SCHEMA t TEXT",
];
const REFUSED = ["FT.CREATE c SCHEMA s GEOSHAPE FLAT", "FT.SYNUPDATE d g1 hi hello"];

async function schemasOf(server: Server) {
  const client = await server.connect();
  const schemas = [];
  for (const name of textsOf((await client.call("FT._LIST")).reply).sort())
    schemas.push((await say(client, "FT.INFO", name)).replace(/num_docs.*/s, ""));
  return schemas;
}

async function assertMoved(server: Server) {
  const typed = await startZeroHop({ threads: 1 });
  await (await typed.connect()).pipeline(DEFINITIONS.map((line) => line.split(" ")));
  assert.deepEqual(await schemasOf(server), await schemasOf(typed));
  await typed.stop();
  const client = await server.connect();
  assert.match(await say(client, "FT.SEARCH", "al", "@gg:{A}", "NOCONTENT"), /p:1/);
  assert.match(await say(client, "FT.SEARCH", "b", "*", "NOCONTENT"), /"j"/);
}

function assertNamed(log: string) {
  for (const loss of [/index c: .*GEOSHAPE/, /index d: .*synonyms/]) assert.match(log, loss);
}

function startFrom(snapshot: Buffer) {
  const dir = temporaryFolder();
  writeFileSync(join(dir, "dump.rdb"), snapshot);
  return startZeroHop({ threads: 1, dir });
}

test("Redis's snapshot brings its indexes, and the log names what is left out", async () => {
  const server = await startFrom(SNAPSHOT);
  await assertMoved(server);
  assertNamed(server.output());
  await server.stop();
});

test("only rdb-save-redis-indexes writes Redis's record, which alone brings the indexes", async () => {
  const server = await startFrom(SNAPSHOT);
  const client = await server.connect();
  const [, dir] = textsOf((await client.call("CONFIG", "GET", "dir")).reply);
  for (const setting of ["no", "yes"]) {
    await client.pipeline([["CONFIG", "SET", "rdb-save-redis-indexes", setting], ["SAVE"]]);
    // Under another name, our own field is skipped. A checksum of 0 is not checked.
    const text = readFileSync(join(dir!, "dump.rdb"), "latin1");
    assert.match(text, /zerohop-indexes/);
    const renamed = Buffer.from(text.replace("-indexes", "-skipped"), "latin1");
    const other = await startFrom(renamed.fill(0, renamed.length - 8));
    if (setting === "yes") await assertMoved(other);
    else assert.deepEqual(await schemasOf(other), []);
    await other.stop();
  }
  await server.stop();
});

test("a full sync brings the indexes, and a refused definition does not end the link", async (t) => {
  const stream = [
    ...REFUSED,
    "FT.ALTER e SCHEMA ADD s GEOSHAPE",
    // The synonyms of a loaded index, also in a transaction and by an alias. DD is a group here.
    ...["FT._CREATEIFNX f SCHEMA t TEXT", "FT.SYNUPDATE f DD hi hello"],
    ...["FT._CREATEIFNX g SCHEMA t TEXT", "FT._ALIASADDIFNX ga g"],
    ...["MULTI", "FT.SYNUPDATE ga g1 hi hello", "SET queued 1", "EXEC"],
    ...["FT._ALTERIFNX f SCHEMA ADD u TEXT", "FT._ALIASDELIFX ga", "FT._DROPINDEXIFX g"],
    "SET last 1",
  ];
  let syncs = 0;
  const primary = createServer((socket) => {
    socket.on("error", () => {});
    socket.on("data", (chunk) => {
      for (const [, name] of String(chunk).matchAll(/\r\n(PING|PSYNC|REPLCONF(?!\r\n\$3))/g)) {
        if (name !== "PSYNC") socket.write(name === "PING" ? "+PONG\r\n" : "+OK\r\n");
        if (name !== "PSYNC") continue;
        syncs++;
        socket.write(`+FULLRESYNC ${"a".repeat(40)} 0\r\n$${SNAPSHOT.length}\r\n`);
        socket.write(SNAPSHOT);
        for (const line of ["SELECT 0", ...stream]) socket.write(encodeCommand(line.split(" ")));
      }
    });
  }).listen(0, "127.0.0.1");
  t.after(() => primary.close());
  await once(primary, "listening");
  const server = await startZeroHop({ threads: 1 });
  const replica = await server.connect();
  await say(replica, "REPLICAOF", "127.0.0.1", (primary.address() as AddressInfo).port);
  await until("the stream is applied", async () => (await say(replica, "EXISTS", "last")) === ":1");
  await assertMoved(server);
  assertNamed(server.output());
  assert.match(server.output(), /Skipping a definition of the search index e: .*GEOSHAPE/);
  for (const name of "fg") assert.match(server.output(), RegExp(`index ${name}: .*synonyms`));
  assert.equal(await say(replica, "EXISTS", "queued"), ":1");
  assert.equal(await figure(replica, "master_link_status"), "up");
  assert.equal(syncs, 1);
  await server.stop();
});
