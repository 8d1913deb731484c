/**
 * What a command tells the journal does the same to another store, for every write command there is
 * and whatever its options: random calls, the log of which is run elsewhere.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { COMMANDS } from "../../commands/all.ts";
import { TestStore } from "../../commands/test-store.ts";
import { expireSlice } from "../../keyspace/expiry/expiry.ts";
import { LoggedStore, replay } from "./test-logged-store.ts";
import { WriteCalls } from "./test-write-calls.ts";

const SEED = testSeed(4);
const CALLS = 30_000;

function removeExpired(t: TestStore): void {
  for (let shard = 0; shard < t.store.shards; shard++) {
    t.store.shardTimes.enter(shard);
    for (let n = 0; n < 8; n++) expireSlice(t.store, shard, 512, true);
  }
}

function keysOf(t: TestStore): string[] {
  return t
    .call("KEYS", "*")
    .split(/\r\n(?:\$\d+\r\n)?/)
    .slice(1, -1);
}

/** The keys that are not the same, and what the log says of them. */
function differences(source: TestStore, copy: TestStore, log: readonly string[][]): string {
  const lines: string[] = [];
  for (const database of [0, 1]) {
    source.select(database);
    copy.select(database);
    for (const key of new Set([...keysOf(source), ...keysOf(copy)])) {
      const show = (t: TestStore): string =>
        [t.call("TYPE", key), t.call("DEBUG", "DIGEST-VALUE", key), t.call("PEXPIRETIME", key)]
          .join(" ")
          .replaceAll("\r\n", " ");
      if (show(source) === show(copy)) continue;
      lines.push(`database ${database}, ${key}`, ` live ${show(source)}`, ` copy ${show(copy)}`);
      const about = log.filter((words) => words.includes(key) || words[0] === "SELECT");
      lines.push(...about.slice(-30).map((words) => `   ${JSON.stringify(words).slice(0, 300)}`));
    }
  }
  return lines.join("\n");
}

test(`the log of random calls makes the same store elsewhere (${seedText(SEED)})`, () => {
  const random = new Random(SEED);
  const calls = new WriteCalls(random);
  const source = new LoggedStore();
  const copy = new TestStore({ commands: COMMANDS, shards: 4 });
  const changed = new Set<string>();
  const idle = (): string[] => calls.names.filter((name) => !changed.has(name));
  let offset = 0;
  // Some seeds need more calls before every command has changed something.
  for (let n = 0; n < 4 * CALLS; n++) {
    if (n > 0 && n % CALLS === 0 && idle().length === 0) break;
    const words = calls.next(source.clock.unixMs);
    if (random.chance(0.02)) source.select(random.below(2));
    const before = source.store.changes;
    source.call(...words);
    if (source.store.changes !== before) changed.add(calls.nameOf(words));
    if (random.chance(0.01)) source.advance(random.between(1, 3_000_000));
    if (random.chance(0.01)) removeExpired(source);
    if (n % 1000 !== 999) continue;
    removeExpired(source);
    const requests = source.takeLog(offset);
    offset = source.log.end;
    replay(requests, copy);
    copy.clock.unixMs = source.clock.unixMs;
    if (copy.call("DEBUG", "DIGEST") === source.call("DEBUG", "DIGEST")) continue;
    assert.fail(differences(source, copy, requests));
  }
  source.check();
  copy.check();
  assert.deepEqual(idle(), [], "commands that never changed anything");
});
