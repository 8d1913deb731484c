import assert from "node:assert/strict";
import { test } from "node:test";
import type { DataReport } from "../../replication/sync/topics.ts";
import { formatEntry, isVouchedFor, parseEntry, type ShardRecord } from "./record.ts";

const id = (letter: string): string => letter.repeat(40);
const RECORD: ShardRecord = {
  ...{ term: 3, version: 2, primary: id("p"), needed: 1, members: [id("a"), id("b"), id("c")] },
  ...{
    gained: [
      [1, 5],
      [9, 9],
    ],
    lost: [],
    giving: null,
  },
};

test("an entry is read as it was written, and a damaged one is not", () => {
  const giving = {
    shard: id("d"),
    id: id("1"),
    attempt: id("2"),
    dest: id("e"),
    ranges: [[4, 5]],
  } as const;
  for (const record of [null, RECORD, { ...RECORD, members: [], giving }]) {
    const entry = { shard: id("s"), promised: 4, leader: id("a"), record };
    const text = formatEntry(entry);
    assert.deepEqual(parseEntry(text), entry);
    assert.doesNotMatch(text, /[\s"']/);
    assert.equal(parseEntry(`${text}:`), null);
    assert.equal(parseEntry(text.slice(1)), null);
  }
  const text = formatEntry({ shard: id("s"), promised: 4, leader: "", record: RECORD });
  assert.equal(parseEntry(text.replace("9-9", "9-16384")), null);
});

test("data is vouched for exactly if no acknowledged write can be hidden from it", () => {
  const own = { generation: 3, offset: 10, isIntact: true };
  const answers = [null, own, { ...own, isIntact: false }, { ...own, offset: 11 }];
  const nodes = [RECORD.primary, ...RECORD.members];
  for (let world = 0; world < answers.length ** nodes.length; world++) {
    const said = nodes.map((_, i) => answers[(world >> (2 * i)) & 3] ?? null);
    const reports = new Map(
      said.flatMap((one, i): [string, DataReport][] => (one ? [[nodes[i]!, one]] : [])),
    );
    for (const needed of [1, 2, 3]) {
      // Each holder of a hidden write is silent, has more, or has lost it. Not all have lost it.
      const hides = [1, 2, 3, 4, 5, 6, 7].some((choice) => {
        const holders = said.filter((_, i) => i === 0 || ((choice >> (i - 1)) & 1) === 1);
        const hasSurvivor = holders.some((one) => one?.isIntact !== false);
        return holders.length === needed + 1 && !holders.includes(own) && hasSurvivor;
      });
      assert.equal(isVouchedFor(own, { ...RECORD, needed }, reports), !hides, `${world} ${needed}`);
    }
  }
});
