/**
 * Small encodings in DUMP payloads: what we write a redis-server reads, and what it writes is byte
 * for byte what we would have written. Of encodings older than it, it takes what the tests of
 * `rdb/old-encodings` use.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { latin1 } from "../../src/base/bytes.ts";
import { isPayload, RdbReader } from "../../src/rdb/reader.ts";
import { ziplist, zipmap } from "../../src/rdb/test-old-encodings.ts";
import { RdbWriter } from "../../src/rdb/writer.ts";
import { ENTRY_EXTRA_BYTES, Entry, EntryText, entryEnd } from "../../src/structures/entry.ts";
import { areCanonical, countEntries } from "../../src/structures/entry-check.ts";
import { writeInt } from "../../src/structures/intset.ts";
import { needs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { show, textOf, textsOf } from "../support/resp-parser.ts";
import { type Server, startReference } from "../support/servers.ts";

const HASH_ZIPMAP = 9;
const LIST_ZIPLIST = 10;
const SET_INTSET = 11;
const ZSET_ZIPLIST = 12;
const HASH_ZIPLIST = 13;
const LIST_ZIPLISTS = 14;
const HASH_LISTPACK = 16;

const entry = new Entry();
const element = new EntryText();

function randomValue(random: Random): string {
  if (random.chance(0.5)) {
    const bits = (BigInt(random.u32()) << 32n) | BigInt(random.u32());
    return String(BigInt.asIntN(64, bits) >> BigInt(random.below(64)));
  }
  const length = random.chance(0.2)
    ? random.pick([0, 63, 64, 125, 126, 254, 4095, 4096, 16_377, 16_378, 16_384])
    : random.below(30);
  return random.bytes(length).toString("latin1");
}

/** Fields that differ, each with a value. */
function randomPairs(random: Random): [string, string][] {
  const fields = new Set(Array.from({ length: 1 + random.below(40) }, () => randomValue(random)));
  return [...fields].map((field) => [field, randomValue(random)]);
}

/** The entries of these strings. */
function encode(values: readonly string[]): Uint8Array {
  const bytes = values.reduce((sum, value) => sum + value.length + ENTRY_EXTRA_BYTES, 0);
  const row = new Uint8Array(bytes);
  const view = new DataView(row.buffer);
  let at = 0;
  for (const value of values) {
    const text = Buffer.from(value, "latin1");
    entry.encode(text, new DataView(text.buffer, text.byteOffset), 0, text.length);
    at = entry.write(row, view, at);
  }
  return row.subarray(0, at);
}

function decode(row: RdbReader): string[] {
  const found: string[] = [];
  for (let at = row.start; at < row.end; at = entryEnd(row.source, at)) {
    element.read(row.source, row.view, at);
    found.push(latin1(element.source, element.start, element.end));
  }
  return found;
}

describe("small encodings and a redis-server", needs("redis-8"), () => {
  let server: Server;
  let redis: RespClient;

  before(async () => {
    server = await startReference({
      "hash-max-listpack-entries": 1000,
      "hash-max-listpack-value": 100_000,
      "zset-max-listpack-entries": 1000,
      "zset-max-listpack-value": 100_000,
    });
    redis = await server.connect();
  });

  after(() => server?.stop());

  /** The elements that the server finds in a payload. */
  async function restore(writer: RdbWriter, ...read: string[]): Promise<string[]> {
    writer.footer(10);
    const payload = Buffer.from(writer.bytes.subarray(0, writer.length));
    const { reply } = await redis.call("RESTORE", "k", 0, payload, "REPLACE");
    assert.equal(show(reply), "+OK");
    return textsOf((await redis.call(...(read as [string]))).reply);
  }

  async function run(seed: number, body: (random: Random) => Promise<void>): Promise<void> {
    const used = testSeed(seed);
    const random = new Random(used);
    try {
      for (let round = 0; round < 40; round++) await body(random);
    } catch (e) {
      console.error(seedText(used));
      throw e;
    }
  }

  const begin = (type: number): RdbWriter => {
    const writer = new RdbWriter();
    writer.padsListpacks = false;
    writer.byte(type);
    return writer;
  };

  test("it reads our listpacks and intsets", async () => {
    await run(351, async (random) => {
      const pairs = randomPairs(random).flat();
      const row = encode(pairs);
      const hash = begin(HASH_LISTPACK);
      hash.isCompressing = random.chance(0.5);
      hash.listpack(row, 0, row.length, pairs.length);
      assert.deepEqual(await restore(hash, "HGETALL", "k"), pairs);

      const ints = Array.from({ length: 20 }, (_, i) => i * 1_000_000 - 5);
      const view = new DataView(new ArrayBuffer(80));
      for (const [i, value] of ints.entries()) writeInt(view, 0, 4, i, value >> 31, value);
      const set = begin(SET_INTSET);
      set.intset(new Uint8Array(view.buffer), 0, 80, 4);
      assert.deepEqual(await restore(set, "SMEMBERS", "k"), ints.map(String));
    });
  });

  test("its listpacks are read as ours, byte for byte", async () => {
    const reader = new RdbReader();
    await run(352, async (random) => {
      const pairs = randomPairs(random).flat();
      await redis.call("DEL", "k");
      await redis.call("HSET", "k", ...pairs.map((text) => Buffer.from(text, "latin1")));
      const payload = Buffer.from(textOf((await redis.call("DUMP", "k")).reply), "latin1");
      assert.ok(isPayload(payload, 0, payload.length));
      const view = new DataView(payload.buffer, payload.byteOffset, payload.length);
      reader.open(payload, view, 0, payload.length);
      assert.equal(reader.byte(), HASH_LISTPACK);
      assert.ok(reader.listpack());
      const { source, start, end } = reader;
      assert.equal(countEntries(source, start, end), pairs.length);
      assert.ok(areCanonical(source, start, end));
      assert.deepEqual(decode(reader), pairs);
      assert.deepEqual(Buffer.from(source.subarray(start, end)), Buffer.from(encode(pairs)));
    });
  });

  test("it reads the ziplists and zipmaps of our tests", async () => {
    await run(353, async (random) => {
      const pairs = randomPairs(random);
      const map = zipmap(pairs, () => random.below(5));
      const old = begin(HASH_ZIPMAP);
      old.string(map, 0, map.length);
      assert.deepEqual(await restore(old, "HGETALL", "k"), pairs.flat());

      const list = ziplist(pairs.flat());
      for (const type of [HASH_ZIPLIST, LIST_ZIPLIST, LIST_ZIPLISTS]) {
        const writer = begin(type);
        if (type === LIST_ZIPLISTS) writer.count(1);
        writer.string(list, 0, list.length);
        const read = type === HASH_ZIPLIST ? ["HGETALL", "k"] : ["LRANGE", "k", "0", "-1"];
        assert.deepEqual(await restore(writer, ...read), pairs.flat());
      }

      const scored = ziplist(pairs.flatMap(([member], score) => [member, `${score}`]));
      const zset = begin(ZSET_ZIPLIST);
      zset.string(scored, 0, scored.length);
      const members = pairs.map(([member]) => member);
      assert.deepEqual(await restore(zset, "ZRANGE", "k", "0", "-1"), members);
    });
  });
});
