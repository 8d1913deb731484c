import assert from "node:assert/strict";
import { isAscii } from "node:buffer";
import { test } from "node:test";
import { Random, seeded, seedText, testSeed } from "../../test/support/random.ts";
import { ReplySplitter } from "../base/reply-splitter.ts";
import { ReplyDecoder } from "./reply-decoder.ts";

/** A reply on the wire, and the value that it stands for. */
type Drawn = readonly [wire: Buffer, value: unknown];

const INTEGERS = [0n, -1n, 42n, 10n ** 15n - 1n, 2n ** 53n - 1n, 2n ** 53n, -(2n ** 63n)];
const DOUBLES = {
  "1.5": 1.5,
  "-0": -0,
  "1e+300": 1e300,
  inf: Infinity,
  "-inf": -Infinity,
  nan: NaN,
};
const TEXTS = ["", "a", "é€😀", "\r\n", "$3\r\n", "x".repeat(17), "y".repeat(300)];

const line = (text: string): Buffer => Buffer.from(`${text}\r\n`);

function drawScalar(random: Random, asBuffers: boolean): Drawn {
  const bytes = random.chance(0.3)
    ? random.bytes(random.below(40))
    : Buffer.from(random.pick(TEXTS));
  const string = (of: Buffer): unknown => (asBuffers ? of : of.toString());
  const bulk = (mark: string, body: Buffer): Buffer =>
    Buffer.concat([line(mark + body.length), body, line("")]);
  const integer = random.pick(INTEGERS);
  const [double, number] = random.pick(Object.entries(DOUBLES));
  return random.pick<Drawn>([
    [bulk("$", bytes), string(bytes)],
    [bulk("=", Buffer.concat([Buffer.from("txt:"), bytes])), string(bytes)],
    [bulk("!", bytes), new Error(bytes.toString())],
    [line("+O\nK é"), string(Buffer.from("O\nK é"))],
    [line("-ERR no"), new Error("ERR no")],
    [line(`:${integer}`), Number.isSafeInteger(Number(integer)) ? Number(integer) : integer],
    [line(`(${integer}`), integer],
    [line(`,${double}`), number],
    [line("#t"), true],
    [line("#f"), false],
    [line(random.pick(["_", "$-1", "*-1"])), null],
  ]);
}

function draw(random: Random, asBuffers: boolean, depth: number): Drawn {
  if (depth === 0 || random.chance(0.5)) return drawScalar(random, asBuffers);
  const mark = random.pick([..."*~>%|"]);
  const count = random.below(4);
  const parts = Array.from({ length: "%|".includes(mark) ? 2 * count : count }, () =>
    draw(random, asBuffers, depth - 1),
  );
  const wire = Buffer.concat([line(mark + count), ...parts.map(([bytes]) => bytes)]);
  const values = parts.map(([, value]) => value);
  if (mark === "|") {
    const [described, value] = draw(random, asBuffers, depth - 1);
    return [Buffer.concat([wire, described]), value];
  }
  const pairs = values.flatMap((key, i) => (i % 2 === 0 ? [[key, values[i + 1]] as const] : []));
  return [wire, mark === "%" ? new Map(pairs) : values];
}

function decodeAll(pieces: readonly Buffer[], asBuffers: boolean): unknown[] {
  const splitter = new ReplySplitter();
  const decoder = new ReplyDecoder((text) => new Error(text));
  const values: unknown[] = [];
  // Like a socket's, this buffer is used for every read.
  const input = Buffer.alloc(pieces.reduce((most, { length }) => Math.max(most, length), 0));
  for (const piece of pieces) {
    splitter.push(input.subarray(0, piece.copy(input)));
    while (splitter.next()) {
      values.push(decoder.open(splitter.bytes, splitter.start).value(asBuffers));
      assert.equal(decoder.at, splitter.end);
    }
    splitter.release(input);
    input.fill(0, 0, piece.length);
  }
  return values;
}

test("a double reads as Number reads its text", () => {
  seeded(7, (random) => {
    const digits = (count: number): string =>
      Array.from({ length: count }, () => random.below(10)).join("");
    for (let i = 0; i < 5000; i++) {
      const fraction = random.chance(0.8) ? `.${digits(random.between(1, 14))}` : "";
      const exponent = random.pick(["", "", "", "e-7", "e+21"]);
      const text = random.pick(["", "-"]) + digits(random.between(1, 9)) + fraction + exponent;
      const decoder = new ReplyDecoder(Error).open(Buffer.from(`,${text}\r\n`));
      assert.equal(decoder.value(false), Number(text), text);
    }
  });
});

test("replies of every type give their values however they are cut, and share no memory", () => {
  const seed = testSeed(1);
  const random = new Random(seed);
  for (let round = 0; round < 400; round++) {
    const asBuffers = random.chance(0.5);
    const replies = Array.from({ length: 4 }, () => draw(random, asBuffers, 3));
    const wire = Buffer.concat(replies.map(([bytes]) => bytes));
    const longest = random.pick([1, 3, 50, wire.length]);
    const pieces: Buffer[] = [];
    for (let at = 0; at < wire.length; at += pieces.at(-1)!.length)
      pieces.push(wire.subarray(at, at + random.between(1, longest)));
    const values = decodeAll(pieces, asBuffers);
    wire.fill(0);
    const wanted = replies.map(([, value]) => value);
    assert.deepEqual(values, wanted, `round ${round}, ${seedText(seed)}`);
  }
});

test("a long reply in small pieces is copied a bounded number of times", (t) => {
  const body = "x".repeat(100_000);
  const concat = t.mock.method(Buffer, "concat");
  for (const text of [
    `$${body.length}\r\n${body}\r\n`,
    `+${body}\r\n`,
    `*9999\r\n${"$1\r\nx\r\n".repeat(9999)}`,
  ]) {
    const wire = Buffer.from(text);
    const pieces = Array.from({ length: Math.ceil(wire.length / 100) }, (_, i) =>
      wire.subarray(100 * i, 100 * i + 100),
    );
    concat.mock.resetCalls();
    assert.equal(decodeAll(pieces, false).length, 1);
    const copied = concat.mock.calls.reduce((sum, { result }) => sum + result!.length, 0);
    assert.ok(copied <= 3 * wire.length, `${copied} bytes for ${wire.length}`);
  }
});

test("a Buffer has memory of its own", () => {
  const decoder = new ReplyDecoder((text) => new Error(text));
  for (const length of [0, 5, 100, 5000]) {
    const bytes = decoder.open(line(`$${length}\r\n${"x".repeat(length)}`)).value(true) as Buffer;
    assert.deepEqual([bytes.length, bytes.buffer.byteLength], [length, length]);
  }
});

test("a record has its own names, whatever records came before", () => {
  const seed = testSeed(1);
  const random = new Random(seed);
  const decoder = new ReplyDecoder((text) => new Error(text));
  // The UTF-8 of the first is the Latin-1 of the second.
  const parts = ["é", "Ã©", "a", "b", "Aa", "BB", "", "__proto__", "x".repeat(31)];
  for (let round = 0; round < 3000; round++) {
    const names = Array.from({ length: 4 }, () => random.pick(parts) + random.pick(parts));
    const pairs = names.map((name, i) => `$${Buffer.byteLength(name)}\r\n${name}\r\n$1\r\n${i}`);
    const record = decoder.open(line(["%4", ...pairs].join("\r\n"))).record();
    const wanted = new Map(names.map((name, i) => [name, String(i)]));
    assert.deepEqual(Object.entries(record), [...wanted], seedText(seed));
  }
});

test("one character beyond ASCII is decoded wherever it is in a long array", () => {
  const decoder = new ReplyDecoder((text) => new Error(text), isAscii);
  for (const at of [-1, 0, 20, 39, -1]) {
    const items = Array.from({ length: 40 }, (_, i) => `${"x".repeat(30)}${i === at ? "é" : i}`);
    const bulks = items.map((item) => `$${Buffer.byteLength(item)}\r\n${item}`);
    const wire = line(["*2", "*20", ...bulks.slice(0, 20), "*20", ...bulks.slice(20)].join("\r\n"));
    decoder.expect(wire.length);
    assert.deepEqual(decoder.open(wire).value(false), [items.slice(0, 20), items.slice(20)]);
  }
});
