/** Answers that skip most documents must be right, and must cost what they return or change. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { creation, SearchInputs } from "../../src/search/test-inputs.ts";
import { seeded } from "../support/random.ts";
import { objectOf, Searcher } from "./searcher.ts";

for (const [type, prefix] of [
  ["HASH", "{d}"],
  ["HASH", "d:"],
  ["JSON", "{d}"],
] as const) {
  test(`pages, listed keys and tag values agree with a full answer: ${type} ${prefix}`, () => {
    seeded(prefix.length + type.length, (random) => {
      const db = new Searcher();
      const inputs = new SearchInputs(random);
      const key = (): string => `${random.chance(0.9) ? prefix : "e:"}${random.below(150)}`;
      const write = (count: number): void => {
        for (let n = 0; n < count; n++) db.client.call(...inputs.write(key(), key()));
      };
      // These keys are older than the index, and are ordered by name.
      write(300);
      db.ask(creation("i", type, prefix).join(" "));
      // It matches every document, but not by the shortcuts of "*".
      const all = "-@g:{none}";
      for (let round = 0; round < 60; round++) {
        write(15);
        db.server.advance(random.pick([0, 100]));
        const limit = `LIMIT ${random.below(4)} ${random.pick([0, 1, 5, 200])}`;
        const order = random.pick(["ASC", "DESC"]);
        for (const line of [
          `FT.SEARCH i Q SORTBY n ${order} ${limit} DIALECT 2`,
          `FT.AGGREGATE i Q LOAD 2 @__key @t ${limit} DIALECT 2`,
        ])
          assert.deepEqual(db.ask(line.replace("Q", "*")), db.ask(line.replace("Q", all)), line);
        for (const tail of [limit, `SORTBY 4 @n ${order} @t ASC ${limit}`]) {
          const load = "FT.AGGREGATE i * LOAD 3 @__key @t @n";
          assert.deepEqual(db.ask(`${load} ${tail}`), db.ask(`${load} FILTER 1 ${tail}`), tail);
        }
        const [query, listed] = [inputs.query(), Array.from({ length: 20 }, key)];
        assert.deepEqual(
          db.keys(query, "INKEYS", "20", ...listed),
          db.keys(query).filter((one) => listed.includes(one)),
        );
        const present = ["big box", "x", "xy", "y", "z"].filter(
          (tag) => db.keys(`@g:{${tag}}`).length > 0,
        );
        assert.deepEqual(db.ask("FT.TAGVALS i g"), present);
      }
    });
  });
}

test("FT.TAGVALS lists many values, and none that has expired", () => {
  const db = new Searcher();
  db.ask("FT.CREATE i SCHEMA g TAG h TAG");
  const tags = Array.from({ length: 20_000 }, (_, n) => `t${n}`).sort();
  db.ask(`HSET many g ${tags.join()}`);
  assert.deepEqual(db.ask("FT.TAGVALS i g"), tags);
  for (const line of [
    "HSET a h gone",
    "PEXPIRE a 5",
    "HSET b h kept g gone",
    "HPEXPIRE b 5 FIELDS 1 g",
  ])
    db.ask(line);
  db.server.clock.unixMs += 10;
  assert.deepEqual(db.ask("FT.TAGVALS i h"), ["kept"]);
  assert.deepEqual(db.ask("FT.TAGVALS i g"), tags);
});

type Scale = { documents: number; words: number; indexes: number };

/** The work that search counts for each command, in units of about a cache miss. */
function workOf({ documents, indexes: count, words }: Scale, lines: readonly string[]): number[] {
  const db = new Searcher();
  for (let n = 1; n < count; n++) db.ask(`FT.CREATE i${n} PREFIX 1 {d}tenant${n}: SCHEMA t TEXT`);
  db.ask("FT.CREATE i PREFIX 1 {d}: SCHEMA t TEXT g TAG n NUMERIC SORTABLE");
  for (let n = 0; n < documents; n++) db.client.say(`HSET {d}:${n} t w${n} g s${n % 3} n ${n}`);
  const text = Array.from({ length: words }, (_, n) => `x${n}`).join(" ");
  db.ask("HSET {d}:long t", `${text} needles ${text}`);
  const { indexes } = db.server.host.servers[0]!.context.services;
  let [work, total] = [0, 0];
  Object.defineProperty(indexes, "work", {
    get: () => work,
    set(value) {
      total += Math.max(0, value - work);
      work = value;
    },
  });
  return lines.map((line) => {
    db.ask(line);
    total = 0;
    db.ask(line);
    return total;
  });
}

const SMALL: Scale = { documents: 300, words: 300, indexes: 30 };

function assertLevel(large: Partial<Scale>, lines: string[], allowance: number): void {
  const [before, after] = [workOf(SMALL, lines), workOf({ ...SMALL, ...large }, lines)];
  for (const [n, line] of lines.entries())
    assert.ok(after[n]! <= 1.5 * before[n]! + allowance, `${line}: ${before[n]}, then ${after[n]}`);
}

test("ten times the documents cost a small answer at most a pass over their rows", () => {
  const lines = [
    "FT.TAGVALS i g",
    "FT.INFO i",
    "FT.SEARCH i w7",
    "FT.SEARCH i @n:[5,9]",
    "FT.SEARCH i * LIMIT 0 0",
    "FT.SEARCH i * INKEYS 2 {d}:1 {d}:2",
    "FT.SEARCH i @g:{s1} INKEYS 2 {d}:1 {d}:2",
    "FT.SEARCH i * SORTBY n DESC",
    "FT.SEARCH i * SORTBY n ASC LIMIT 5 5",
    "HSET {d}:1 n 1",
  ];
  assertLevel({ documents: 3000 }, lines, 0);
  assertLevel({ documents: 3000 }, ["FT.AGGREGATE i * LOAD 1 @t LIMIT 0 10"], 3000 / 32);
});

test("ten times the text costs an expiry nothing, and a summary only the reading of the text", () => {
  assertLevel({ words: 3000 }, ["EXPIRE {d}:long 99", "HEXPIRE {d}:long 99 FIELDS 1 t"], 0);
  const search = "FT.SEARCH i needle RETURN 1 t";
  const [whole, summary] = workOf({ ...SMALL, words: 3000 }, [
    search,
    `${search} SUMMARIZE HIGHLIGHT`,
  ]);
  assert.ok(summary! < 2.5 * whole!, `${summary} against ${whole}`);
});

test("ten times the indexes cost a write and a query nothing", () => {
  assertLevel({ indexes: 300 }, ["SET {d}other 1", "HSET {d}:1 n 1", "FT.SEARCH i w7"], 0);
});

test("a cursor opens where a write would evict, and not where a write is refused", () => {
  for (const [policy, reply] of [
    ["allkeys-lru", /^\*2/],
    ["noeviction", /^-OOM/],
  ] as const) {
    const db = new Searcher({ "maxmemory-policy": policy });
    const used = (): number => Number(db.client.info("memory").get("used_memory"));
    db.ask("FT.CREATE i SCHEMA g TAG");
    for (let n = 0; n < 1000; n++)
      db.ask(`HSET d:${n} g x pad ${"p".repeat(3000)} note ${"n".repeat(200)}`);
    const limit = used() + 50_000;
    db.ask(`CONFIG SET maxmemory ${limit}`);
    assert.match(db.raw("FT.AGGREGATE i * LOAD 1 @note WITHCURSOR COUNT 5"), reply);
    assert.ok(used() <= limit, `${used()} bytes are in use`);
  }
});

test("a cursor ends with a batch that is not full", () => {
  for (const [rows, sizes] of [
    [0, [0]],
    [1, [1]],
    [2, [2, 0]],
    [3, [2, 1]],
    [4, [2, 2, 0]],
  ] as const) {
    const db = new Searcher();
    db.ask("FT.CREATE i SCHEMA g TAG");
    for (let n = 0; n < rows; n++) db.ask(`HSET d:${n} g x`);
    const batches = [db.ask("FT.AGGREGATE i * WITHCURSOR COUNT 2")];
    while (batches.at(-1)[1] !== "0") batches.push(db.ask(`FT.CURSOR READ i ${batches.at(-1)[1]}`));
    assert.deepEqual(
      batches.map(([batch]) => batch.length - 1),
      sizes,
    );
  }
});

test("SKIPINITIALSCAN leaves out the keys that exist, and DD keeps them", () => {
  const db = new Searcher();
  for (const key of ["old", "touched"]) db.ask(`HSET ${key} g x`);
  db.ask("FT.CREATE i SKIPINITIALSCAN INDEXALL ENABLE ASYNC SCHEMA g TAG");
  for (const key of ["new", "touched"]) db.ask(`HSET ${key} g y`);
  assert.deepEqual(db.keys("*"), ["new", "touched"]);
  assert.equal(objectOf(db.ask("FT.INFO i")).num_docs, "2");
  assert.equal(db.ask("DEBUG INDEX-CHECK"), "2");
  db.ask("FT.DROPINDEX i DD");
  assert.deepEqual(db.ask("KEYS *"), ["old"]);
});

test("a Top-K closes the gaps between its names rarely, whatever its k", () => {
  for (const k of [1, 100, 250, 255, 256, 300]) {
    const db = new Searcher();
    db.ask(`TOPK.RESERVE t ${k} 20000 2 0.9`);
    const names = Array.from({ length: 2000 }, (_, n) => `visitor-${10_000 + n}`);
    const { slice } = Uint8Array.prototype;
    let copied = 0;
    Uint8Array.prototype.slice = function (start, end) {
      const copy = slice.call(this, start, end);
      copied += copy.length;
      return copy;
    };
    try {
      for (const name of names) db.client.call("TOPK.ADD", "t", name);
    } finally {
      Reflect.deleteProperty(Uint8Array.prototype, "slice");
    }
    assert.ok(copied < 10 * names.join("").length, `${copied} bytes with k ${k}`);
    const listed = db.ask("TOPK.LIST t");
    assert.equal(new Set(listed).size, k);
    assert.ok(listed.every((name: string) => names.includes(name)));
  }
});

test("FT.INFO gives sizes and averages as doubles, which exporters insist on", () => {
  const db = new Searcher();
  db.ask("FT.CREATE i SCHEMA t TEXT");
  const figures = [...db.raw("FT.INFO i").matchAll(/(\w+_(?:mb|avg))\r\n(.)/g)];
  assert.equal(figures.length, 11);
  for (const [, name, mark] of figures) assert.match(mark!, /[$,]/, name);
});
