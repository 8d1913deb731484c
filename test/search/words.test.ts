/** The ways to write a word in a query must agree, in every language. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { languageNamed } from "../../src/search/text/languages.ts";
import { occurrencesIn } from "../../src/search/text/occurrences.ts";
import { spansOf } from "../../src/search/text/terms.ts";
import { seeded } from "../support/random.ts";
import { objectOf, Searcher, utf8 } from "./searcher.ts";

const escaped = (text: string): string => text.replace(/[^\w\x80-\xff]/g, "\\$&");

test("a value finds the same in a query and in PARAMS, plain or escaped", () => {
  seeded(1, (random) => {
    const db = new Searcher();
    db.ask("FT.CREATE i SCHEMA t TEXT g TAG SEPARATOR ^ c TAG SEPARATOR ^ CASESENSITIVE n NUMERIC");
    const letters = [..."abXY19_-@.:/'$*{}|%é"].map(utf8);
    const value = (): string =>
      `q${Array.from({ length: 2 + random.below(4) }, () => random.pick(letters)).join("")}`;
    const values = Array.from({ length: 60 }, value);
    for (const [n, one] of values.entries())
      db.ask(`HSET d:${n} n ${n - 30}.5`, "t", escaped(one), "g", one, "c", one);
    const forms = [
      "X",
      "@t:X",
      "-@t:X",
      "X*",
      "*X",
      "*X*",
      "%X%",
      "@g:{X}",
      "@g:{X*}",
      "@g:{zz|*X}",
      "@c:{X}",
    ];
    for (const [n, one] of values.entries()) {
      for (const form of forms) {
        const wanted = db.keys(form.replace("X", () => escaped(one)));
        assert.equal(wanted.includes(`d:${n}`), !form.startsWith("-"), `${form} ${one}`);
        for (const given of [one, escaped(one)])
          assert.deepEqual(
            db.keys(form.replace("X", "$p"), "PARAMS", "2", "p", given),
            wanted,
            `${form} ${given}`,
          );
      }
      for (const form of ["@n:[X X]", "@n:[(X inf]", "@n>=X", "@n!=X"]) {
        const number = `${n - 30}.5`;
        assert.deepEqual(
          db.keys(form.replaceAll("X", "$p"), "PARAMS", "2", "p", number),
          db.keys(form.replaceAll("X", number)),
        );
      }
    }
  });
});

const TEXTS = {
  english: "Running generously through Philadelphia",
  german: "Größere Häuser ÜBERQUEREN Straßen",
  greek: "ΟΔΟΣΤΡΩΜΑ σεισμός Θάλασσες",
  russian: "Быстрые ЛИСИЦЫ перепрыгивают",
  turkish: "İstanbul öğrencileri ÇALIŞIYOR",
  arabic: "المكتبات الجديدة مفتوحة",
  chinese: "华为发布了新的模块 可以把字符串放进缓存 iphone手机壳 一心一意地学习编译器",
};

for (const [language, text] of Object.entries(TEXTS)) {
  test(`every part of a word is found as a prefix, suffix or infix: ${language}`, () => {
    const db = new Searcher();
    db.ask(`FT.CREATE i LANGUAGE ${language} SCHEMA t TEXT`);
    db.ask("HSET d t", utf8(text));
    db.ask("HSET other t", utf8("zzz 山"));
    for (const word of text.split(" ")) {
      const chars = [...word];
      for (let start = 0; start < chars.length; start++) {
        for (
          let end = start + 1;
          end <= Math.min(chars.length, start + (start === 0 ? 99 : 6));
          end++
        ) {
          const part = utf8(chars.slice(start, end).join(""));
          const forms = [
            `*${part}*`,
            start === 0 && `${part}*`,
            end === chars.length && `*${part}`,
          ];
          for (const query of forms.filter((one) => one !== false))
            assert.deepEqual(db.keys(query), ["d"], Buffer.from(query, "latin1").toString());
        }
      }
      assert.deepEqual(db.keys(`-${utf8(word)}`), ["other"], word);
      assert.deepEqual(db.keys(utf8(word), "VERBATIM"), ["d"], word);
    }
  });
}

test("a Chinese prefix needs its characters side by side", () => {
  const db = new Searcher();
  db.ask("FT.CREATE i LANGUAGE chinese SCHEMA t TEXT");
  db.ask("HSET d t", utf8("块和模"));
  assert.deepEqual(db.keys(utf8("模块*")), []);
});

test("seeking words in a text finds what splitting all of it finds", () => {
  seeded(2, (random) => {
    const pieces = [
      "red",
      "RED",
      "bored",
      "the",
      "a",
      "x\\-y",
      "x\\\\",
      "\\ ",
      "Éa",
      "éa",
      "模块",
      "。",
      "_",
      "...",
    ];
    const stopwords = new Set(["the", "a"]);
    for (let round = 0; round < 1500; round++) {
      const { split } = languageNamed(round % 5 ? "english" : "chinese", "");
      const some = [...pieces, ...(round % 7 ? [] : ["İ", "\u212a"])].map(utf8);
      const filler = (): string =>
        random.chance(0.8) ? `w${random.below(90)}` : random.pick(some);
      const text = Array.from(
        { length: random.below(150) },
        () => filler() + random.pick([" ", " ", ", ", ""]),
      ).join("");
      const spans = spansOf(text, stopwords, split);
      const share = random.pick([0.02, 0.1, 1]);
      const words = new Set(spans.filter(() => random.chance(share)).map(({ word }) => word));
      const wanted = spans
        .map((span, at) => ({ ...span, at }))
        .filter(({ word }) => words.has(word));
      const found = occurrencesIn(text, { words, stopwords, split, reach: 8, spend() {} });
      const withGaps = (list: typeof found) =>
        list.map((one, n) => ({ ...one, at: Math.min(9, one.at - (list[n - 1]?.at ?? -9)) }));
      assert.deepEqual(withGaps(found), withGaps(wanted), text);
    }
  });
});

test("a word is marked in ASCII text that follows a Chinese full stop", () => {
  const db = new Searcher();
  db.ask("FT.CREATE i LANGUAGE chinese SCHEMA t TEXT");
  db.ask("HSET d t", utf8("模块。x\\-y"));
  const { t } = objectOf(db.ask("FT.SEARCH i y HIGHLIGHT")[2]);
  assert.equal(t, utf8("模块。x\\-<b>y</b>"));
});

test("every kind of query gets a summary, and marks the words that it matches", () => {
  const db = new Searcher();
  db.ask("FT.CREATE i SCHEMA t TEXT PHONETIC dm:en g TAG n NUMERIC p GEO");
  const filler = Array.from({ length: 900 }, (_, n) => `w${n}`).join(" ");
  db.ask("HSET d g x n 1 p 1,1 t", `${filler} Christine was Running ${filler}`);
  for (const [query, marked] of [
    ["*", null],
    ["@g:{x}", null],
    ["@n:[1 1]", null],
    ["@p:[1 1 1 km]", null],
    ["-absent", null],
    ["~absent", null],
    ["runs", "Running"],
    ["runn*", "Running"],
    ["*nning", "Running"],
    ["%runing%", "Running"],
    ["w'r?nning'", "Running"],
    ['"running"', "Running"],
    ["@g:{x} ~run", "Running"],
    ["Christopher", "Christine"],
  ] as const) {
    const { t } = objectOf(
      db.ask("FT.SEARCH i", query, ..."SUMMARIZE HIGHLIGHT DIALECT 2".split(" "))[2],
    );
    assert.ok(t.length > 50 && t.length < 500, `${query}: ${t.length} bytes`);
    assert.equal(/<b>(.*?)<\/b>/.exec(t)?.[1] ?? null, marked, query);
  }
});

test("a Chinese summary has context, and whole characters", () => {
  const db = new Searcher();
  db.ask("FT.CREATE i LANGUAGE chinese SCHEMA t TEXT");
  db.ask("HSET d t", utf8(`${"今天天气很好".repeat(50)}北京${"明天也会下雨".repeat(50)}`));
  const summary = (query: string, length: number): string =>
    Buffer.from(
      db.ask("FT.SEARCH i", utf8(query), "SUMMARIZE", "LEN", `${length}`)[2][1],
      "latin1",
    ).toString();
  assert.equal(summary("北京", 4), "天气很好北京明天也会... ");
  assert.equal(summary("*", 1), "今天天气很好今天");
  assert.equal(summary("北京", 2 ** 32).length, 606);
});

test("Malay is stemmed like Indonesian", () => {
  const db = new Searcher();
  db.ask("FT.CREATE i LANGUAGE malay SCHEMA t TEXT");
  db.ask("HSET a t makanan");
  assert.deepEqual(db.keys("makan"), ["a"]);
});
