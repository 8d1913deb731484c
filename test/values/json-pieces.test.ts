import assert from "node:assert/strict";
import { test } from "node:test";
import { COMMANDS } from "../../src/commands/all.ts";
import { bulk, error, integer, NIL, OK, TestStore } from "../../src/commands/test-store.ts";
import { startServer } from "../../src/entries/testing.ts";
import { BIG_STRING_BYTES, JSON_WHOLE_BYTES_MAX } from "../../src/limits.ts";
import { OOM } from "../../src/protocol/errors.ts";
import { isLong } from "../support/environment.ts";
import { type Random, seeded } from "../support/random.ts";
import { JsonModel } from "./json-model.ts";

const STEPS = isLong ? 20_000 : 400;
const READS = ["GET", "GET", "TYPE", "ARRLEN", "OBJLEN", "OBJKEYS"];

const many = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

function nameOf(random: Random): string {
  if (random.chance(0.01)) return "n".repeat(250 + random.below(12));
  return random.chance(0.5) ? random.pick(["a", "b", "c", 'q":', "]"]) : `k${random.below(3000)}`;
}

/** About `bytes` long, with strings that look like syntax, and some around the size of a piece. */
function randomValue(random: Random, bytes: number): unknown {
  if (bytes < 12) return random.pick([0, 7, -12.5, true, false, null, "a", '",]}\\', [], {}]);
  if (bytes < 3000 && random.chance(0.15)) return random.pick(["x", '":[', "\\"]).repeat(bytes / 2);
  const count = 1 + random.below(random.chance(0.5) ? 4 : bytes / random.pick([6, 40, 300]) + 1);
  const values = many(count, () => randomValue(random, (bytes / count) * 2 * random.float() - 4));
  return random.chance(0.5) ? values : Object.fromEntries(values.map((v) => [nameOf(random), v]));
}

function documentOfSize(random: Random, bytes: number): string {
  const parts = {
    a: [] as unknown[],
    b: {} as Record<string, unknown>,
    c: randomValue(random, bytes / 8),
  };
  for (let size = JSON.stringify(parts).length; size < bytes - 900;) {
    const value = randomValue(random, random.pick([5, 5, 60, 500]));
    const name = `k${size}`;
    if (random.chance(0.5)) parts.a.push(value);
    else parts.b[name] = value;
    size += JSON.stringify(value).length + 1 + (name in parts.b ? name.length + 3 : 0);
  }
  const padding = Math.max(bytes - JSON.stringify({ ...parts, pad: "" }).length, 0);
  return JSON.stringify({ ...parts, pad: "p".repeat(padding) });
}

/** A path that mostly exists, and the value at its last singular step. */
function pathIn(random: Random, root: unknown): [string, unknown] {
  let path = "$";
  let value = root;
  while (typeof value === "object" && value !== null && random.chance(path === "$" ? 0.98 : 0.6)) {
    const names = Object.keys(value);
    const isArray = Array.isArray(value);
    const place = random.chance(0.3)
      ? random.pick([0, names.length - 1])
      : random.below(names.length + 1);
    const name = names[place] ?? nameOf(random);
    const one = isArray
      ? String(random.chance(0.3) ? place - names.length : place)
      : JSON.stringify(name);
    const other = isArray
      ? place + random.below(3)
      : JSON.stringify(names.at(-1 - random.below(3)) ?? "a");
    const wide = [
      `[${one},${other}]`,
      `[${one},${other}]`,
      `[${place}:${place + random.below(6)}:${1 + random.below(2)}]`,
      `[-${1 + random.below(4)}:]`,
      "[*]",
      "..a",
      "[?(@.a==7)]",
      "[?(@.b==$.c.a)]",
    ];
    path += random.chance(0.2) ? random.pick(wide) : `[${one}]`;
    value = (value as Record<string, unknown>)[name];
  }
  return [path, value];
}

function patchFor(random: Random, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value) || random.chance(0.05))
    return randomValue(random, 30);
  const entries = Object.entries(value);
  return Object.fromEntries(
    many(random.below(random.chance(0.1) ? 24 : 5), () => {
      const [name, old] = (random.chance(0.3)
        ? entries.at(-1 - random.below(3))
        : entries[random.below(entries.length * 1.3 + 1)]) ?? [nameOf(random)];
      return [name, random.chance(0.3) ? null : patchFor(random, old)];
    }),
  );
}

function requestOn(random: Random, root: unknown): [string, string, ...string[]] {
  const [path, old] = pathIn(random, root);
  const value = () =>
    random.chance(0.02)
      ? "[".repeat(124) + "]".repeat(124)
      : JSON.stringify(randomValue(random, random.pick([5, 5, 50, 600])));
  const count = Array.isArray(old) ? old.length : 2;
  const index = () => String(random.below(2 * count + 3) - count - 1);
  const arrays: (() => [string, string, ...string[]])[] = [
    () => ["ARRAPPEND", path, value(), value()],
    () => ["ARRINSERT", path, index(), value()],
    () => ["ARRPOP", path, random.pick(["0", "-1", index()])],
    () => ["ARRTRIM", path, String(random.below(4)), String(-1 - random.below(4))],
  ];
  if (Array.isArray(old) && random.chance(0.6)) return random.pick(arrays)();
  const others: typeof arrays = [
    () => [random.pick(READS), path],
    () => [random.pick(READS), path],
    () => ["SET", path, value(), ...random.pick([[], [], ["NX"], ["XX"]])],
    () => ["SET", `${path}[${JSON.stringify(nameOf(random))}]`, value()],
    () => ["MERGE", path, JSON.stringify(patchFor(random, old))],
    () => ["MSET", path, value(), pathIn(random, root)[0], value()],
    () => ["MSET", `${path}.x`, value(), `${path}.${random.pick(["x", "y"])}`, value(), "$.z", "1"],
    () => ["DEL", path],
    () => ["STRAPPEND", path, JSON.stringify("s".repeat(random.below(300)))],
    () => ["NUMINCRBY", path, "995"],
    () => [random.pick(["TOGGLE", "CLEAR"]), path],
    random.pick(arrays),
  ];
  return random.pick(others)();
}

function send(t: TestStore, [name, ...rest]: string[]): string {
  const words =
    name === "MSET" ? rest.flatMap((word, i) => (i % 2 ? [word] : ["k", word])) : ["k", ...rest];
  return t.call(`JSON.${name}`, ...words);
}

const SIZES = [
  JSON_WHOLE_BYTES_MAX,
  JSON_WHOLE_BYTES_MAX + 1,
  12_000,
  0.7 * BIG_STRING_BYTES,
  BIG_STRING_BYTES,
  BIG_STRING_BYTES + 1,
  2 * BIG_STRING_BYTES,
].map(Math.floor);

for (const bytes of SIZES) {
  test(`commands on a document of ${bytes} bytes agree with a model, on two threads`, () => {
    seeded(bytes, (random) => {
      const first = new TestStore({ commands: COMMANDS });
      const threads = [first, new TestStore({ commands: COMMANDS, beside: first })];
      const model = new JsonModel("0");
      let parsed = { text: "0", root: 0 as unknown };
      for (let step = 0; step < STEPS; step++) {
        const t = random.pick(threads);
        const length = model.text?.length ?? 0;
        if (length < bytes / 3 || length > 3 * bytes) {
          model.text = documentOfSize(random, bytes);
          assert.equal(t.call("JSON.SET", "k", "$", model.text), OK);
        }
        if (parsed.text !== model.text)
          parsed = { text: model.text!, root: JSON.parse(model.text!) };
        const request = requestOn(random, parsed.root);
        const what = `step ${step}: ${request.join(" ").slice(0, 300)}`;
        // JSON.MSET keeps the triples before the one that finds no memory.
        t.heap.refuseEvery = request[0] !== "MSET" && random.chance(0.1) ? 1 : 0;
        const reply = send(t, request);
        const wasRefused = t.heap.refuseEvery === 1 && reply === error(OOM);
        t.heap.refuseEvery = 0;
        if (!wasRefused)
          assert.ok(reply === model.call(...request), `${what} -> ${reply.slice(0, 200)}`);
        if (model.text !== null && random.chance(0.05))
          assert.deepEqual(t.calls("COPY k other", "RENAME other k"), [integer(1), OK]);
        t.holdReplies = random.chance(0.1);
        assert.ok(t.call("JSON.GET", "k") === (model.text === null ? NIL : bulk(model.text)), what);
        t.holdReplies = false;
        if (step % 20 < 19) continue;
        for (const one of threads) one.releaseReplies();
        t.check();
      }
    });
  });
}

const item = (id: number): string => JSON.stringify({ id, text: `some words of message ${id}` });
const usage = (t: TestStore, key: string): number =>
  Number(t.call("MEMORY", "USAGE", key).slice(1));

test("a document that grows and shrinks keeps its bytes, and memory in proportion", () => {
  const t = new TestStore({ commands: COMMANDS });
  const items: string[] = [];
  const compare = (): void => {
    const text = `{"items":[${items}],"n":1}`;
    t.call("JSON.SET", "whole", "$", text);
    for (const words of [["DUMP"], ["DEBUG", "DIGEST-VALUE"], ["JSON.DEBUG", "MEMORY"]])
      assert.ok(t.call(...words, "k") === t.call(...words, "whole"), words.join(" "));
    assert.ok(usage(t, "k") < 3.5 * text.length + 200, `${usage(t, "k")} for ${text.length}`);
    t.check();
  };
  t.call("JSON.SET", "k", "$", '{"items":[],"n":1}');
  for (let id = 0; id < 12_000; id++) {
    assert.equal(t.call("JSON.ARRAPPEND", "k", ".items", item(id)), integer(items.push(item(id))));
    if (id % 499 === 0) compare();
  }
  while (items.length > 0) {
    const index = (items.length * 7919) % Math.min(items.length, 997 + (items.length >> 1));
    assert.equal(
      t.call("JSON.ARRPOP", "k", ".items", String(index)),
      bulk(items.splice(index, 1)[0]!),
    );
    if (items.length % 499 === 0) compare();
  }
});

test("a write at a path copies little of a large document", () => {
  const t = new TestStore({ commands: COMMANDS });
  const users = many(20_000, (n) => `"u${n}":${n}`);
  const text = `{"blob":"${"x".repeat(300_000)}","items":[${many(20_000, item)}],"users":{${users}}}`;
  t.call("JSON.SET", "k", "$", text);
  let copied = 0;
  t.heap.work.copied = (bytes) => {
    copied += bytes;
  };
  for (let n = 0; n < 100; n++) {
    const replies = t.calls(
      `JSON.ARRAPPEND k $.items ${n}`,
      "JSON.ARRPOP k $.items 0",
      `JSON.NUMINCRBY k $.items[${100 * n}].id 1000000`,
      `JSON.SET k $.users.new${n} 1`,
      `JSON.DEL k $.users.u${100 * n}`,
      `JSON.MERGE k $ {"users":{"u${100 * n + 1}":null,"u7":[${n}]}}`,
      `JSON.MSET k $.users.u2 ${n} k $.users.a${n} 1 k $.users.b${n} 2`,
    );
    assert.ok(
      replies.every((reply) => !reply.startsWith("-")),
      replies.join(),
    );
  }
  assert.ok(copied > 0 && copied < 4 * text.length, `${copied} bytes`);
});

test("an index follows the edits of a document in pieces", async (t) => {
  const server = await startServer();
  t.after(() => server.stop());
  const call = (line: string): unknown => server.store!.call(...(line.split(" ") as [string]));
  call(
    "FT.CREATE i ON JSON SCHEMA $.n AS n NUMERIC $.items[-2:].id AS last NUMERIC $.tags[*] AS tag TAG",
  );
  server.store!.call("JSON.SET", "k", "$", `{"items":[${many(5000, item)}],"tags":["a"],"n":0}`);
  for (let n = 1; n <= 50; n++) {
    call(`JSON.ARRAPPEND k $.items {"id":${9000 + n}}`);
    call(`JSON.ARRAPPEND k $.tags "t${n}"`);
    call("JSON.NUMINCRBY k $.n 1");
    const query = `@n:[${n} ${n}] @tag:{t${n}} @last:[${9000 + n} +inf] -@last:[0 4998]`;
    const found = server.store!.call("FT.SEARCH", "i", query, "RETURN", "1", "n", "DIALECT", "2");
    const [row] = (found as Map<string, Map<string, unknown>[]>).get("results")!;
    assert.deepEqual(row?.get("extra_attributes"), new Map([["n", String(n)]]));
  }
});

test("a layout that would be too long is refused before it takes memory", () => {
  const t = new TestStore({ commands: COMMANDS });
  t.call("JSON.SET", "k", "$", `[${Array(10_000).fill(0)}]`);
  const before = process.memoryUsage().arrayBuffers;
  assert.match(t.call("JSON.GET", "k", "INDENT", " ".repeat(60_000)), /would be longer/);
  assert.ok(process.memoryUsage().arrayBuffers - before < 16 * 1024 * 1024);
});
