/**
 * What a command tells the journal does the same to another store, for every write command there is
 * and whatever its options: random calls, the log of which is run elsewhere.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { latin1 } from "../../base/bytes.ts";
import { COMMANDS } from "../../commands/all.ts";
import { TestStore } from "../../commands/test-store.ts";
import { expireSlice } from "../../keyspace/expiry/expiry.ts";
import { JournalWriter } from "../log/journal-writer.ts";
import { Merge } from "../log/merge.ts";
import { OwnWrites } from "../log/own-writes.ts";
import { makeRing, RingReader, RingWriter } from "../log/ring.ts";
import { StreamLog } from "../log/stream-log.ts";
import { WriteCalls } from "./test-write-calls.ts";

const SEED = testSeed(4);
const CALLS = 30_000;

/** A store with a journal, and all that it has told so far. */
class LoggedStore extends TestStore {
  readonly log: StreamLog = new StreamLog(0);
  private readonly merge: Merge;
  private readonly reader: RingReader;
  private readonly writer: RingWriter;

  constructor() {
    super({ commands: COMMANDS, shards: 4 });
    // A small one, so that entries often wait for room.
    const ring = makeRing(1 << 14);
    const writer = new RingWriter(ring, 0);
    this.writer = writer;
    this.reader = new RingReader(ring);
    this.merge = new Merge(this.reader, this.log, new OwnWrites(() => {}));
    const host = {
      guard: { isOn: false, dropsMessages: false },
      wake: () => {},
      isFull: () => this.drain(),
      holds: () => true,
      applied: () => {},
      flushed: () => {},
    };
    this.store.effects = new JournalWriter(this.store, writer, this.commands, host);
    this.log.backlogBytes = Number.POSITIVE_INFINITY;
  }

  private drain(): void {
    do {
      this.merge.take(Number.POSITIVE_INFINITY, true);
      this.reader.release();
    } while (!this.writer.flush());
  }

  /** The requests after an offset of the log. */
  takeLog(from: number): string[][] {
    this.drain();
    this.drain();
    const chunks: string[] = [];
    const reader = {
      offset: from,
      mustHaveAll: false,
      take(source: Uint8Array, start: number, end: number): number {
        chunks.push(latin1(source, start, end));
        return end - start;
      },
      lost: () => assert.fail("the log is gone"),
    };
    this.log.feed(reader);
    return requestsOf(chunks.join(""));
  }
}

function requestsOf(text: string): string[][] {
  const requests: string[][] = [];
  let at = 0;
  const line = (): string => {
    const end = text.indexOf("\r\n", at);
    const found = text.slice(at + 1, end);
    at = end + 2;
    return found;
  };
  while (at < text.length) {
    assert.equal(text[at], "*");
    const words = Array.from({ length: Number(line()) }, () => {
      const length = Number(line());
      at += length + 2;
      return text.slice(at - length - 2, at - 2);
    });
    requests.push(words);
  }
  return requests;
}

/** Runs the log of one store on another, where nothing is past its time meanwhile. */
function replay(requests: readonly string[][], to: TestStore): void {
  to.store.setApplying(true);
  for (const words of requests) {
    const [name = ""] = words;
    if (name === "MULTI" || name === "EXEC") continue;
    if (name === "SELECT") {
      to.select(Number(words[1]));
      continue;
    }
    const reply = to.call(...words);
    assert.ok(!reply.startsWith("-"), `${JSON.stringify(words)}: ${reply}`);
  }
  to.store.setApplying(false);
}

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
