/** The three phases of a busy turn on libuv. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_PART } from "../../src/env/env.ts";
import { atEndOfTurn, beginTurn, endTurn } from "../../src/env/sockets/end-of-turn.ts";
import { Batch, type BatchMember } from "../../src/env/sockets/libuv/batch.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { KINDS, nameOf, needsOf, openPair, until } from "./pairs.ts";

/** Members that echo, and log what happens to them. */
function echoes(names: string): { events: string[]; read(name: string): void } {
  const batch = new Batch();
  const events: string[] = [];
  const members = [...names].map(
    (name): BatchMember => ({
      receive(chunk, length) {
        events.push(`run ${name}`);
        if (name === names.at(-1)) atEndOfTurn(() => events.push("commit"));
        batch.write(this, chunk, 0, length);
      },
      previewRead: () => NO_PART,
      receivePart: () => assert.fail("nothing was previewed"),
      transmit: (source, start, end) =>
        events.push(`write ${Buffer.from(source.subarray(start, end))}`) > 0,
    }),
  );
  return {
    events,
    read: (name) => batch.read(members[names.indexOf(name)]!, Buffer.from(name), 1),
  };
}

test("a lone client's requests are run, answered and committed at once", () => {
  const { events, read } = echoes("a");
  read("a");
  read("a");
  assert.deepEqual(events, ["run a", "write a", "commit", "run a", "write a", "commit"]);
});

test("work at the end of a turn runs in order, and cannot prolong the turn without end", async () => {
  const events: number[] = [];
  const again = (): void => {
    if (events.push(events.length) < 20) atEndOfTurn(again);
  };
  beginTurn();
  atEndOfTurn(again);
  assert.deepEqual(events, []);
  endTurn();
  assert.deepEqual(events, [0, 1, 2, 3, 4, 5, 6, 7]);
  await until(() => events.length === 20);
});

test("sockets that are ready together are all read, then run, then written", async (t) => {
  t.mock.method(performance, "now", () => 0);
  const { events, read } = echoes("abc");
  for (const name of "abc") read(name);
  assert.deepEqual(events.splice(0), ["run a", "write a"]);
  await until(1);
  assert.deepEqual(events, ["run b", "run c", "write b", "write c", "commit"]);
});

test("finished replies leave when the requests so far have taken long", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs++);
  const { events, read } = echoes("abc");
  for (const name of "abc") read(name);
  await until(1);
  assert.deepEqual(events.slice(2), ["run b", "write b", "run c", "write c", "commit"]);
});

for (const kind of KINDS.filter(({ base }) => base === "batched libuv")) {
  test(
    `${nameOf(kind)}: more links than a batch holds echo all, through pauses`,
    needsOf(kind),
    async (t) => {
      const seed = testSeed(1);
      t.diagnostic(seedText(seed));
      const random = new Random(seed);
      const noise = random.bytes(1 << 20);
      const pairs: (Awaited<ReturnType<typeof openPair>> & { from: number; to: number })[] = [];
      for (let n = 0; n < 150; n++) pairs.push({ ...(await openPair(t, kind)), from: n, to: n });
      for (const { link, peer, seen } of pairs) {
        peer.resume();
        seen.afterData = (chunk) => {
          const copy = Buffer.from(chunk);
          if (link.write(copy, 0, copy.length)) copy.fill(0);
          if (random.chance(0.1)) random.pick(pairs).link.pause();
        };
      }
      for (let round = 0; round < 10; round++) {
        const lengths = round % 2 === 0 ? [1, 32, 33] : [1, 3000, 16_384, 16_385, 70_000];
        for (const pair of pairs) {
          const start = pair.to;
          pair.to += random.pick(lengths);
          pair.peer.write(noise.subarray(start, pair.to));
        }
        await until(() => {
          for (const { link } of pairs) link.resume();
          return pairs.every(({ from, heard, to }) => heard.bytes >= to - from);
        });
      }
      for (const { from, heard, to } of pairs)
        assert.ok(heard.data.equals(noise.subarray(from, to)));
    },
  );

  test(
    `${nameOf(kind)}: with limited reads, a pause stops the next read`,
    needsOf(kind),
    async (t) => {
      const pairs = [await openPair(t, kind), await openPair(t, kind), await openPair(t, kind)];
      for (const { link, peer, seen } of pairs) {
        link.limitReads!(true);
        seen.afterData = () => link.pause();
        peer.write(Buffer.alloc(1 << 20));
      }
      await until(() => pairs.every(({ seen }) => seen.bytes > 0));
      await until(3);
      // A read of TLS can complete two records.
      for (const { link, seen } of pairs) assert.ok(seen.bytes + link.keptInput!() <= 32_768);
    },
  );
}
