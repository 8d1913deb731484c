/** What only a ring could get wrong: its limits, and sharing a thread with Node's event loop. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import type { LoopUse } from "../../src/env/env.ts";
import { AioRing } from "../../src/env/linux/aio-ring.ts";
import { BUFFERS, type Ring } from "../../src/env/linux/ring.ts";
import { Uring } from "../../src/env/linux/uring.ts";
import { RING_NAMES } from "../../src/env/sockets/ring/open-ring.ts";
import { collectGarbage, loopUse } from "../../src/env/system.ts";
import { type Kind, needsOf, openPair, type Pair, ringOf, until } from "./pairs.ts";

function echo({ link, peer, seen }: Pair): void {
  seen.afterData = (chunk) => void link.write(chunk, 0, chunk.length);
  peer.resume();
}

for (const base of RING_NAMES)
  describe(`a ring on ${base}`, needsOf({ base }), () => {
    const RING: Kind = { base };
    const UNIX_RING: Kind = { base, isUnix: true };

    test("serves more sockets at once than it has buffers, or room for sends", async (t) => {
      const pairs: Pair[] = [];
      for (let n = 0; n < BUFFERS + 100; n++) pairs.push(await openPair(t, RING));
      for (const pair of pairs) echo(pair);
      const textOf = (n: number): string => `${n},`.repeat(n % 7 === 0 ? 20_000 : 1);
      for (const [n, { link, peer }] of pairs.entries()) {
        peer.write(textOf(n));
        link.write(Buffer.from("!"), 0, 1);
      }
      for (const [n, { heard }] of pairs.entries()) {
        await until(() => heard.bytes > textOf(n).length);
        assert.equal(String(heard.data), `!${textOf(n)}`);
      }
    });

    test("serves all sockets that are ready before the loop's next immediate", async (t) => {
      const pairs: Pair[] = [];
      for (let n = 0; n < BUFFERS + 100; n++) pairs.push(await openPair(t, UNIX_RING));
      await until(3);
      const served = await new Promise((resolve) => {
        const count = (): void => resolve(pairs.filter(({ seen }) => seen.bytes > 0).length);
        for (const { peer, seen } of pairs) {
          seen.afterData = () => setImmediate(count);
          peer.write("x");
        }
      });
      assert.equal(served, pairs.length);
    });

    test("gives costly input shorter turns, and keeps its order", async (t) => {
      const { peer, seen } = await openPair(t, RING);
      const sent = Buffer.from(Array.from({ length: 10_000 }, (_, n) => n).join());
      const word = new Int32Array(new SharedArrayBuffer(4));
      seen.afterData = ({ length }) => void Atomics.wait(word, 0, 0, length / 500);
      peer.write(sent);
      await until(() => seen.bytes === sent.length);
      assert.deepEqual(seen.data, sent);
      const [first, ...later] = seen.chunks.map(({ length }) => length);
      assert.ok(first! <= 16384 && Math.max(...later) <= 2048, `turns of ${first},${later}`);
    });

    test("cancels a receive again, and fails the connection if that never works", async (t) => {
      const [lucky, unlucky] = [await openPair(t, RING), await openPair(t, RING)];
      await until(3);
      const { mock } = t.mock.method(
        base === "aio" ? AioRing.prototype : (Uring.prototype as Ring),
        "cancelReceive",
      );
      mock.mockImplementationOnce(() => {});
      lucky.link.pause();
      lucky.link.resume();
      mock.mockImplementation(() => {});
      unlucky.link.pause();
      unlucky.link.resume();
      mock.restore();
      await until(() => unlucky.seen.closes === 1);
      const later = await openPair(t, RING);
      for (const { peer, seen } of [lucky, later]) {
        peer.write("x");
        await until(() => seen.bytes === 1);
      }
    });

    test("limits the reads of a link that has left it", async (t) => {
      for (const isLimitedFirst of [true, false]) {
        const { link, peer, seen } = await openPair(t, RING);
        if (isLimitedFirst) link.limitReads!(true);
        link.stopBatching!();
        if (!isLimitedFirst) link.limitReads!(true);
        peer.write(Buffer.alloc(1 << 20));
        await until(() => seen.bytes === 1 << 20);
        assert.ok(Math.max(...seen.chunks.map(({ length }) => length)) <= 32_768);
      }
    });

    test("lets no client that floods it starve another, or a timer", async (t) => {
      const [greedy, modest] = [await openPair(t, RING), await openPair(t, RING)];
      echo(modest);
      const { writeSync } = process.getBuiltinModule("node:fs");
      const { fd } = Reflect.get(greedy.peer, "_handle");
      const flood = Buffer.alloc(1 << 20);
      // It refills its socket from within each delivery, so the ring never runs dry.
      greedy.seen.afterData = () => {
        greedy.seen.chunks.length = 0;
        greedy.link.write(flood, 0, 40_000);
        try {
          writeSync(fd, flood);
        } catch (error) {
          assert.equal((error as { code?: string }).code, "EAGAIN");
        }
      };
      greedy.peer.write("x");
      for (let round = 1; round <= 20; round++) {
        const { bytes } = greedy.seen;
        modest.peer.write("?");
        await once(modest.peer, "data");
        await delay(0);
        assert.ok(greedy.seen.bytes - bytes < 64 << 20, "too many of the greedy client's turns");
      }
      assert.ok(greedy.seen.bytes > 1 << 20);
    });

    test("runs ticks, promises and an earlier timer that a handler has started", async (t) => {
      const { peer, seen } = await openPair(t, RING);
      const late = setTimeout(() => assert.fail("only the late timer woke the ring"), 30_000);
      await delay(1);
      const starts = [process.nextTick, queueMicrotask, (run: () => void) => setTimeout(run, 2)];
      for (const start of starts) {
        await new Promise<void>((resolve) => {
          seen.afterData = () => start(resolve);
          peer.write("x");
        });
      }
      clearTimeout(late);
    });

    test("sleeps while it is idle, counts that as idle time, and wakes for a message", async (t) => {
      await openPair(t, RING);
      const code =
        'setTimeout(() => require("node:worker_threads").parentPort.postMessage(1), 300)';
      const ring = ringOf(base);
      const useNow = (): LoopUse => {
        const { activeMs, cycles } = loopUse();
        return { activeMs: activeMs - ring.idleMs, cycles: cycles + ring.turns };
      };
      // A collection of the earlier tests' garbage would wake the loop for each of its steps.
      collectGarbage();
      const before = useNow();
      const startMs = performance.now();
      await once(new Worker(code, { eval: true }), "message");
      const { activeMs, cycles } = useNow();
      assert.ok(cycles - before.cycles < 200, `${cycles - before.cycles} turns`);
      assert.ok(activeMs - before.activeMs < performance.now() - startMs - 100);
    });
  });
