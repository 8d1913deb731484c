/** A log that spills in a full container. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { repositoryRoot } from "../../../test/support/environment.ts";
import { seeded } from "../../../test/support/random.ts";
import { testBudget } from "../../base/test-budget.ts";
import { systemScratch } from "../../env/files/scratch-file.ts";
import { StreamLog } from "./stream-log.ts";

const MB = 1 << 20;
/** The folder for temporary files may be a tmpfs, where nothing spills. */
const FOLDER = `${repositoryRoot}/build`;

function hostOf(folder: string) {
  const files = systemScratch;
  return { files, folder: () => folder, hasRoom: () => true, resized() {}, givingWay() {} };
}

/** Each word holds its own index. */
const SOURCE = Buffer.from(new Uint32Array(16 * MB).map((_, n) => n).buffer);
const VIEW = new DataView(SOURCE.buffer);

/** Adds a reader that checks its bytes, and takes them up to its `goal`. */
function addReader(log: StreamLog, maySpill = true) {
  const reader = {
    offset: log.end,
    goal: log.end,
    mustHaveAll: true,
    hasCopied: true,
    maySpill,
    take(bytes: Uint8Array, start: number, end: number): number {
      const count = Math.min(end - start, reader.goal - reader.offset, 70_001);
      const wanted = SOURCE.subarray(reader.offset, reader.offset + count);
      assert.ok(wanted.equals(bytes.subarray(start, start + count)), `at ${reader.offset}`);
      return count;
    },
    lost: () => assert.fail("the reader was dropped"),
  };
  log.add(reader);
  return reader;
}

test("readers get every byte whatever their lags, and the log's memory stays bounded", () => {
  seeded(5, (random) => {
    const log = new StreamLog(random.below(1000), testBudget({ limitBytes: 40 * MB }));
    log.backlogBytes = random.pick([0, MB, 3 * MB]);
    log.spillTo(hostOf(FOLDER));
    const readers = [addReader(log), addReader(log)];
    while (log.end < SOURCE.length - MB) {
      log.append(SOURCE, VIEW, log.end, log.end + random.below(MB));
      for (const reader of readers)
        if (random.chance(0.05)) reader.goal = random.between(reader.goal, log.end);
      if (random.chance(0.02)) {
        log.remove(readers.shift()!);
        readers.push(addReader(log));
      }
      log.feedAll();
      assert.ok(log.end - log.start <= log.backlogBytes + 7 * MB && log.isLagBounded);
      for (const { goal, offset } of readers) assert.equal(offset, goal);
    }
  });
});

for (const [title, folder, maySpill, limit] of [
  ["without a usable folder", `${FOLDER}/missing`, true, 40],
  ["for the append-only file", FOLDER, false, 40],
  ["in a container with much room", FOLDER, true, 1000],
] as const) {
  test(`the log stays in memory ${title}`, () => {
    const log = new StreamLog(0, testBudget({ limitBytes: limit * MB }));
    log.spillTo(hostOf(folder));
    const reader = addReader(log, maySpill);
    log.append(SOURCE, VIEW, 0, 20 * MB);
    assert.deepEqual([log.start, log.isLagBounded], [0, false]);
    reader.goal = log.end;
    log.feedAll();
    assert.equal(reader.offset, log.end);
  });
}
