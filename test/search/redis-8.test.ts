/** Answers in which Redis 8 differs from the recorded RediSearch 2.10.5, or that it has added. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { blobOf, creation, SearchInputs } from "../../src/search/test-inputs.ts";
import { seeded } from "../support/random.ts";
import { objectOf, type Plain, Searcher, utf8 } from "./searcher.ts";

function searcher(schema: string, ...lines: string[]): Searcher {
  const db = new Searcher();
  for (const line of [`FT.CREATE i ${schema}`, ...lines]) db.ask(line);
  return db;
}

const rowsOf = (reply: Plain): Plain[] => reply.slice(1).map(objectOf);

test("a query and its negation split the documents", () => {
  seeded(1, (random) => {
    const inputs = new SearchInputs(random);
    const db = new Searcher();
    db.ask("FT.CREATE", ...creation("i", "HASH", "d").slice(1));
    for (let n = 0; n < 30; n++) db.ask("HSET", ...inputs.hash(`d${n}`).slice(1));
    const all = db.keys("*");
    for (let n = 0; n < 100; n++) {
      const query = inputs.query();
      for (const more of [[], ["VERBATIM"]]) {
        const both = [...db.keys(query, ...more), ...db.keys(`-(${query})`, ...more)];
        assert.deepEqual(both.sort(), all, query);
      }
    }
  });
});

test("a negated word excludes its other forms, and a quoted one does not", () => {
  const db = searcher("SCHEMA t TEXT", "HSET a t boats", "HSET b t boat", "HSET c t raft");
  for (const dialect of [1, 2])
    assert.deepEqual(db.ask(`FT.SEARCH i -boat NOCONTENT DIALECT ${dialect}`).slice(1), ["c"]);
  assert.deepEqual(db.keys('-"boat"'), ["a", "c"]);
});

test("FT.HYBRID takes the number of its queries, and keeps the order of LOAD", () => {
  const db = searcher("SCHEMA t TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2");
  db.ask("HSET a t oak v", blobOf([1]));
  const rest = "SEARCH oak VSIM @v $v PARAMS 2 v";
  const results = (head: string): Plain => objectOf(db.ask(head + rest, blobOf([2]))).results;
  assert.equal(results("FT.HYBRID i 2 ").length, 1);
  assert.deepEqual(results("FT.HYBRID i 2 "), results("FT.HYBRID i "));
  assert.match(db.raw(`FT.HYBRID i 3 ${rest}`, blobOf([2])), /^-.*only two subqueries/);
  const loading = db.ask(
    `FT.HYBRID i ${rest}`,
    blobOf([2]),
    ..."LOAD 3 @__score @t @__key".split(" "),
  );
  assert.deepEqual(Object.keys(objectOf(objectOf(loading).results[0])), ["__score", "t", "__key"]);
});

test("FT.ALIASLIST follows the aliases of an index that the user may read", () => {
  const db = searcher("PREFIX 1 d: SCHEMA t TEXT", "FT.CREATE other SCHEMA t TEXT");
  assert.deepEqual(db.ask("FT.ALIASLIST i"), []);
  for (const alias of "abc") db.ask(`FT.ALIASADD ${alias} i`);
  db.ask("FT.ALIASUPDATE b other");
  assert.deepEqual(db.ask("FT.ALIASLIST i"), ["a", "c"]);
  for (const name of ["a", "unknown"])
    assert.equal(
      db.raw(`FT.ALIASLIST ${name}`),
      `-SEARCH_INDEX_NOT_FOUND Index not found: ${name}\r\n`,
    );
  db.ask("ACL SETUSER u on nopass +@all ~d:*");
  db.ask("HELLO 3 AUTH u any");
  assert.match(db.raw("FT.ALIASLIST i"), /^~2\r\n/);
  assert.match(db.raw("FT.ALIASLIST other"), /^-NOPERM/);
});

test("FT.DROPINDEX with the empty word of redis-py keeps the documents", () => {
  const db = searcher("SCHEMA t TEXT", "HSET a t oak");
  db.ask("FT.DROPINDEX i", "");
  assert.deepEqual(db.ask("FT._LIST"), []);
  assert.equal(db.ask("HGET a t"), "oak");
});

test("$phonetic turns sounds off for its part of a query", () => {
  const db = searcher("SCHEMA t TEXT PHONETIC dm:en u TEXT", "HSET a t smith", "HSET b t smyth");
  assert.deepEqual(db.keys("@t:smith=>{$phonetic:true}"), ["a", "b"]);
  assert.deepEqual(db.keys("@t:smith=>{$phonetic:false}"), ["a"]);
  assert.deepEqual(db.keys("(smith | jones)=>{$phonetic:false}"), ["a"]);
  assert.deepEqual(db.keys("smith (jones=>{$phonetic:false} | smyth)"), ["a", "b"]);
  assert.match(db.raw("FT.SEARCH i @u:x=>{$phonetic:true} DIALECT 2"), /not support phonetics/);
  assert.match(db.raw("FT.SEARCH i @t:x=>{$phonetic:maybe} DIALECT 2"), /^-Invalid value/);
});

test("numbers, wildcards, empty texts and circles in all their spellings", () => {
  const db = searcher(
    "SCHEMA t TEXT g TAG INDEXEMPTY n NUMERIC p GEO",
    "HSET a t window g x n 25 p 0,85",
    "HSET b t w n 2 g ",
  );
  assert.deepEqual(db.keys("@n:[.2e2 .3E+2]"), ["a"]);
  assert.deepEqual(db.keys('w"w?n*"'), ["a"]);
  assert.deepEqual(db.keys("@g:{w'*'}"), ["a", "b"]);
  assert.deepEqual(db.keys("@g:{w'?*'}"), ["a"]);
  assert.deepEqual(db.keys("@p:[0 87 300 km]"), ["a"]);
  assert.deepEqual(db.keys('""'), []);
  assert.match(db.raw('FT.SEARCH i @t:"" DIALECT 2'), /INDEXEMPTY/);
});

test("the FILTER of an index leaves out a key whose field is missing or of another type", () => {
  for (const [filter, keys] of Object.entries({
    "@a != 1": "two text",
    "@a == @b": "",
    "@a > 1": "two",
    "!(@a > 1)": "none one",
    "!@a > 1": "none one",
    "!startswith(@a, 'x')": "one two",
    "!exists(@a)": "none",
    "@a || @c": "none one text two",
    "@a == 1 || @c == 1": "none one",
  })) {
    const db = new Searcher();
    db.ask("HSET one a 1");
    db.ask("FT.CREATE i FILTER", filter, "SCHEMA", "t", "TEXT");
    for (const line of ["two a 2", "text a xyz", "none c 1"]) db.ask(`HSET ${line}`);
    assert.deepEqual(db.keys("*"), keys.split(" ").filter(Boolean).sort(), filter);
  }
});

test("expressions", () => {
  const db = searcher("SCHEMA n NUMERIC t TEXT", "HSET a n 5 t word");
  const line = "FT.AGGREGATE i * APPLY";
  for (const [expression, value] of Object.entries({
    "!@n == 4": "1",
    "!@n - 5": "1",
    "!@n && 0 || !0": "1",
    "-2 ^ 2": "4",
    "7 -2 - -1": "6",
    "-@n ^ 2": "-25",
    "case(@n > 1, 'big', @t + 1)": "big",
    "sqrt(-1) > 0 || sqrt(-1) < 0": "0",
    "upper(@n)": null,
    "timefmt(-1, '%a %F %T')": "Wed 1969-12-31 23:59:59",
    "parsetime('2024-02-29T01:02:03Z', '%FT%TZ')": "1709168523",
    "parsetime('20010909', '%Y%m%d')": "999993600",
    "parsetime('fri,  2 JANUARY 70 12:30 am +0100', '%a, %e %b %y %I:%M %p %z')": "88200",
    "parsetime('2024-13-01', '%F')": null,
    "parsetime('2024/01/01', '%F')": null,
  }))
    assert.equal(rowsOf(db.ask(line, expression, "AS", "x"))[0].x, value, expression);
  assert.match(db.raw(line, "@t > 1", "AS", "x"), /^-Could not convert/);
});

test("timefmt agrees with Date, and parsetime reads what it writes", () => {
  const db = searcher("SCHEMA n NUMERIC", "HSET a n 1");
  const computed = (text: string): string =>
    rowsOf(db.ask("FT.AGGREGATE i * APPLY", text, "AS", "x"))[0].x;
  seeded(1, (random) => {
    for (let n = 0; n < 100; n++) {
      const seconds = (random.below(3_000_000) - 300_000) * 86_400 + random.below(86_400);
      const iso = new Date(1000 * seconds).toISOString().replace(".000", "");
      assert.equal(computed(`timefmt(${seconds})`), iso);
      const template = random.pick(["%c", "%Y %j %r", "%A %d %B %Y %T"]);
      assert.equal(
        computed(`parsetime(timefmt(${seconds}, '${template}'), '${template}')`),
        `${seconds}`,
      );
    }
  });
});

test("reducers over no values", () => {
  const db = searcher("SCHEMA n NUMERIC t TEXT", "HSET a t word");
  const expected = { SUM: "nan", AVG: "nan", MIN: "inf", MAX: "-inf", STDDEV: "0" };
  const reducers = Object.keys(expected).map((name) => `REDUCE ${name} 1 @n AS ${name}`);
  assert.deepEqual(rowsOf(db.ask(`FT.AGGREGATE i * GROUPBY 0 ${reducers.join(" ")}`)), [expected]);
});

test("FIRST_VALUE is null if the first row lacks the value", () => {
  const db = searcher("SCHEMA n NUMERIC g TAG", "HSET a n 1 g x", "HSET b n 2");
  const line = "FT.AGGREGATE i * GROUPBY 0 REDUCE FIRST_VALUE 4 @g BY @n";
  assert.deepEqual(rowsOf(db.ask(`${line} ASC AS f`)), [{ f: "x" }]);
  assert.deepEqual(rowsOf(db.ask(`${line} DESC AS f`)), [{ f: null }]);
});

test("RANDOM_SAMPLE draws different rows, and any of them", () => {
  const db = searcher("SCHEMA n NUMERIC", "HSET none x 1");
  for (let n = 0; n < 5; n++) db.ask(`HSET d${n} n ${n}`);
  const sample = (size: number): string[] =>
    rowsOf(db.ask(`FT.AGGREGATE i * GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @n ${size} AS s`))[0].s;
  for (const size of [0, 1, 4, 5, 6]) assert.equal(new Set(sample(size)).size, Math.min(size, 5));
  const drawn = new Set(Array.from({ length: 200 }, () => sample(1)[0]));
  assert.deepEqual([...drawn].sort(), [..."01234"]);
});

test("the columns of a reply", () => {
  const db = searcher("SCHEMA t AS title TEXT SORTABLE n NUMERIC", utf8("HSET a t Straße n 1"));
  assert.deepEqual(db.ask("FT.SEARCH i * SORTBY title")[2].slice(0, 2), ["title", "strasse"]);
  assert.deepEqual(db.ask("FT.SEARCH i * RETURN 4 n AS title title")[2], ["title", "1"]);
  const scored = "FT.AGGREGATE i * ADDSCORES SCORER DOCSCORE LOAD 2 @__key @__score";
  assert.deepEqual(rowsOf(db.ask(scored)), [{ __score: "1", __key: "a" }]);
  assert.equal(db.ask("FT.AGGREGATE i * LIMIT 0 0 SORTBY 1 @n MAX 5").length, 1);
  assert.deepEqual(db.ask("FT.SEARCH i * FORMAT STRING"), db.ask("FT.SEARCH i *"));
  assert.match(db.raw("FT.SEARCH i * FORMAT EXPAND"), /^-ERR FORMAT EXPAND is not supported/);
});

test("in dialect 3 a group shows all values of a SORTABLE path", () => {
  const db = searcher(
    "ON JSON SCHEMA $.list[*] AS list TAG SORTABLE $n AS n NUMERIC SORTABLE",
    'JSON.SET a $ {"list":["x","y"],"n":3}',
  );
  const grouped = (dialect: number): Plain =>
    rowsOf(db.ask(`FT.AGGREGATE i * GROUPBY 2 @list @n DIALECT ${dialect}`));
  assert.deepEqual(grouped(2), [{ list: "x", n: "3" }]);
  assert.deepEqual(grouped(3), [{ list: '["x","y"]', n: "3" }]);
});

test("TFIDF counts only words", () => {
  const db = searcher("SCHEMA t TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2");
  db.ask("HSET plain t oak");
  db.ask("HSET both t oak v", blobOf([1]));
  db.ask("HSET wordless v", blobOf([1]));
  for (const scorer of ["TFIDF", "TFIDF.DOCNORM"]) {
    const reply = db.ask(`FT.SEARCH i * NOCONTENT WITHSCORES SCORER ${scorer}`);
    assert.deepEqual(objectOf(reply.slice(1)), { plain: "1", both: "1", wordless: "0" });
  }
});

test("SORTBY without keys has no default limit", () => {
  const db = searcher("SCHEMA n NUMERIC");
  for (let n = 0; n < 25; n++) db.ask(`HSET d${n} n ${n}`);
  const count = (steps: string): number => rowsOf(db.ask(`FT.AGGREGATE i * ${steps}`)).length;
  assert.equal(count("SORTBY 0"), 25);
  assert.equal(count("GROUPBY 1 @n SORTBY 0"), 25);
  assert.equal(count("SORTBY 0 MAX 4"), 4);
  assert.equal(count("SORTBY 0 LIMIT 0 12"), 12);
  assert.equal(count("SORTBY 1 @n"), 10);
});

test("in a query, a backslash before a letter or digit separates words", () => {
  const db = searcher("SCHEMA t TEXT g TAG", "HSET a t red,boat,7", "HSET b g red\\boat");
  for (const dialect of ["1", "2"]) {
    for (const query of ["red\\boat", "\\boat", "@t:(boat\\7)"])
      assert.deepEqual(db.keys(query, "DIALECT", dialect), ["a"], query);
    assert.deepEqual(db.keys("@g:{red\\\\boat}", "DIALECT", dialect), ["b"]);
  }
});

test("a word or tag that ends in a sigma is found by each form of that letter", () => {
  const db = searcher("SCHEMA t TEXT g TAG", utf8("HSET a t ΟΔΟΣ g ΟΔΟΣ"));
  db.ask(utf8("HSET b t ΟΔΟΣ.ΕΡΜΟΥ g οδοσ"));
  for (const word of ["ΟΔΟΣ", "οδος", "οδοσ"].map(utf8)) {
    for (const query of [word, `@g:{${word}}`]) assert.deepEqual(db.keys(query), ["a", "b"]);
    assert.deepEqual(db.keys(`"${word} ${utf8("ερμου")}"`), ["b"]);
  }
});

test("a JSON vector with a fraction does not fit a field of integers", () => {
  for (const type of ["INT8", "UINT8"]) {
    const field = `$.v AS v VECTOR FLAT 6 TYPE ${type} DIM 2 DISTANCE_METRIC L2`;
    const db = searcher(`ON JSON SCHEMA ${field}`, 'JSON.SET a $ {"v":[3,4]}');
    db.ask('JSON.SET b $ {"v":[3,0.25]}');
    assert.deepEqual(db.keys("*"), ["a"]);
  }
});

test("an empty tag from a parameter needs no INDEXEMPTY", () => {
  const db = searcher("SCHEMA g TAG INDEXEMPTY h TAG");
  db.ask("HSET a g", "");
  db.ask("HSET b h", "");
  assert.deepEqual(db.keys("@g:{$tag} | @h:{$tag}", "PARAMS", "2", "tag", ""), ["a"]);
  assert.match(db.raw('FT.SEARCH i @h:{""} DIALECT 2'), /^-Use `INDEXEMPTY`/);
});

test("an empty fuzzy word matches short words", () => {
  const db = searcher("SCHEMA t TEXT INDEXEMPTY", "HSET a t ox", "HSET b t fox");
  assert.deepEqual(db.keys('%%""%%'), ["a"]);
});

test("a fuzzy word matches an empty text only from dialect 2 on", () => {
  const db = searcher("SCHEMA t TEXT INDEXEMPTY", "HSET a t ox");
  db.ask("HSET b t", "");
  assert.deepEqual(db.keys("%x%"), ["a", "b"]);
  assert.deepEqual(db.keys("%x%", "DIALECT", "1"), ["a"]);
});

test("num_records counts numbers and points too", () => {
  const db = searcher("ON JSON SCHEMA $.n NUMERIC $.p GEO $.g TAG");
  const recordsAfter = (line: string): number => {
    db.ask(line);
    return Number(objectOf(db.ask("FT.INFO i"))["num_records"]);
  };
  assert.equal(recordsAfter('JSON.SET a $ {"n":[1,2,2],"p":["1,2","3,2"],"g":"x"}'), 6);
  assert.equal(recordsAfter("JSON.SET a $.n 5"), 4);
  assert.equal(recordsAfter("DEL a"), 0);
});
