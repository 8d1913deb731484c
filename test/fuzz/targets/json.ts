/** JSON text, the CBOR of snapshots, and paths. `JSON.parse` is the judge of each result. */

import assert from "node:assert/strict";
import type { ByteRange } from "../../../src/base/byte-range.ts";
import { fromBinary } from "../../../src/base/bytes.ts";
import { readJsonFields } from "../../../src/commands/json/type.ts";
import { decodeCbor } from "../../../src/json/cbor.ts";
import { textAt } from "../../../src/json/read.ts";
import { isUtf8 } from "../../../src/json/scalars.ts";
import { normalize } from "../../../src/json/text.ts";
import { readModuleId } from "../../../src/rdb/module-value.ts";
import { RdbReader } from "../../../src/rdb/reader.ts";
import { CASES } from "../../conformance/json/inputs.ts";
import { type Dumped, PAYLOADS, readLines } from "../../conformance/json/recording.ts";
import type { Random } from "../../support/random.ts";
import { mutate } from "../mutate.ts";
import { bytesOf, checkServers, newStage, type Round, startServer, textOf } from "../target.ts";

/** Asserts that the text is JSON in normal form, and returns its value. */
function checkNormal(text: string): unknown {
  const again = normalize(bytesOf(text), 0, text.length);
  assert.equal(typeof again === "string" ? again : whole(again), text);
  assert.ok(isUtf8(text));
  return JSON.parse(fromBinary(text));
}

function whole(doc: ByteRange): string {
  return textAt(doc, doc.start);
}

function damaging(random: Random, corpus: string[], words: string[]): () => string {
  return () => mutate(random.pick(corpus), random, { corpus, words });
}

export function json(random: Random): Round {
  const texts = CASES.flatMap(({ call, setup }) => [call[3] ?? "", setup[0]![3]!]);
  return {
    next: damaging(random, [...new Set(texts)], [...'[]{}",:\\ .e-0', "\\ud83d", '"a":1,']),
    feed(input) {
      const doc = normalize(bytesOf(input), 0, input.length);
      if (typeof doc !== "string")
        assert.deepEqual(checkNormal(whole(doc)), JSON.parse(fromBinary(input)));
      else if (!/UTF-8|hex escape|out of range|recursion/.test(doc))
        assert.throws(() => JSON.parse(input));
    },
    end() {},
  };
}

export function cbor(random: Random): Round {
  const corpus = readLines<Dumped>(PAYLOADS).map(([base64]) => {
    const payload = bytesOf(atob(base64));
    const reader = new RdbReader();
    reader.open(payload, new DataView(payload.buffer), 1, payload.length);
    assert.ok(readModuleId(reader).version === 4 && readJsonFields(reader));
    return textOf(reader.source.subarray(reader.start, reader.end));
  });
  return {
    next: damaging(random, corpus, ["\x81", "\xa1", "\x9b", "\xd8\x55", "\xf9", "\xfb"]),
    feed(input) {
      const source = bytesOf(input);
      const doc = decodeCbor({
        source,
        view: new DataView(source.buffer),
        start: 0,
        end: source.length,
      });
      if (typeof doc !== "string") checkNormal(whole(doc));
    },
    end() {},
  };
}

/** Each path goes to a random command. */
export function jsonPath(random: Random): Round {
  const server = startServer(newStage(random), 1, {});
  const paths = [...new Set(CASES.map(({ call }) => call[2] ?? "$"))];
  const words = [...new Set(paths.flatMap((path) => path.split(/\b/)))];
  const damaged = damaging(random, paths, words);
  return {
    next: () => (random.chance(0.7) ? damaged() : random.pick(paths) + random.pick(paths).slice(1)),
    feed(input) {
      const { call } = random.pick(CASES);
      server.ask(...random.pick(CASES).setup[0]!);
      assert.notEqual(server.ask(call[0]!, "k", input, ...call.slice(3)), undefined);
      const after = server.ask("JSON.GET", "k");
      if (after !== null) checkNormal(String(after));
    },
    end: () => checkServers([server]),
  };
}
