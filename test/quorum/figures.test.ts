/** How long writes stop, after a kill and during a large move. */

import assert from "node:assert/strict";
import { loadavg } from "node:os";
import { describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { load, stopAll } from "../replication/support.ts";
import { needsLong } from "../support/environment.ts";
import { reportFigure } from "../support/figures.ts";
import type { Argument } from "../support/resp.ts";
import { type Member, planTrio, startTrio, untilEqual, writerFirst } from "./members.ts";

const WRITES_PER_MS = 10;
const ELEMENT = "x".repeat(1000);
const SCOPE_BYTES = 2 ** 30;

/** About 100 kB in each of six types. */
function everyType(n: number): Argument[][] {
  const each = <T>(make: (i: number) => T): T[] => Array.from({ length: 100 }, (_, i) => make(i));
  return [
    ["MSET", ...each((i) => [`x:string${n}.${i}`, ELEMENT]).flat()],
    ["RPUSH", `x:list${n}`, ...each(() => ELEMENT)],
    ["SADD", `x:set${n}`, ...each((i) => i + ELEMENT)],
    ["HSET", `x:hash${n}`, ...each((i) => [i, ELEMENT]).flat()],
    ["ZADD", `x:sorted${n}`, ...each((i) => [i, i + ELEMENT]).flat()],
    ...each(() => ["XADD", `x:stream${n}`, "*", "f", ELEMENT]),
    ["XGROUP", "CREATE", `x:stream${n}`, "group", 0],
    ["XREADGROUP", "GROUP", "group", "ada", "COUNT", 2, "STREAMS", `x:stream${n}`, ">"],
  ];
}

/** Increments at a steady rate and follows the scope, from a second before the move to after it. */
async function moveUnderLoad(from: Member, to: Member) {
  let client = await from.server.connect();
  const next = await to.server.connect();
  const found = { counted: 0, silenceMs: 0, moveMs: 0 };
  let isOver = false;
  const writing = (async () => {
    const beganMs = performance.now();
    for (let lastMs = beganMs; !isOver; await delay(1)) {
      const due = Math.min(500, (performance.now() - beganMs) * WRITES_PER_MS - found.counted);
      for (const { raw } of await client.pipeline(
        Array.from({ length: due }, () => ["INCR", "x:n"]),
      )) {
        if (raw.includes("MISDIRECTED")) client = next;
        if (raw.includes("-")) continue;
        found.counted++;
        if (found.moveMs !== 0)
          found.silenceMs = Math.max(found.silenceMs, performance.now() - lastMs);
        lastMs = performance.now();
      }
    }
  })();
  await delay(1000);
  found.moveMs = -performance.now();
  const reply = await from.say(`MOVE-SCOPE x: FROM ${from.id} TO ${to.id}`);
  found.moveMs += performance.now();
  await delay(500);
  isOver = true;
  await writing;
  assert.equal(reply, "+OK");
  return found;
}

describe("figures", needsLong(), () => {
  for (const [heartbeat, downAfter, timeout, figure] of [
    [200, 5000, 3000, "failover with default timings"],
    [50, 500, 300, "failover with short timings"],
  ] as const) {
    test(`kill -9 under load with quorum-down-after-ms ${downAfter}`, async (t) => {
      const timings = {
        "quorum-heartbeat-ms": heartbeat,
        "quorum-down-after-ms": downAfter,
        "quorum-election-timeout-ms": timeout,
      };
      const [old, ...others] = await writerFirst(await startTrio(t, timings));
      await old.untilSays("WAIT 2 100", ":2");
      const loads = await load(old.server, 1, 2);
      await delay(1000);
      const beganMs = performance.now();
      await Promise.all([old.kill(), writerFirst(others)]);
      const ms = Math.round(performance.now() - beganMs);
      await stopAll(loads);
      t.diagnostic(`a new primary writes after ${ms} ms; load average ${loadavg()[0]}`);
      reportFigure(t, figure, ms);
      await untilEqual(others);
    });
  }

  test("MOVE-SCOPE of 1 GiB under 10,000 writes a second", async (t) => {
    const members = await planTrio(t, { scopes: "x:=a", "scope-follow": "none" });
    const [a, b] = members;
    await Promise.all(members.map((member) => member.start()));
    await writerFirst([a], "x:probe");
    for (let n = 0; n < SCOPE_BYTES / (600 * ELEMENT.length); n++)
      await a.client.pipeline(everyType(n));
    const moves = {
      "has nothing": await moveUnderLoad(a, b),
      follows: await moveUnderLoad(b, a),
    };
    for (const [target, { moveMs, silenceMs }] of Object.entries(moves)) {
      t.diagnostic(`target ${target}: ${moveMs | 0} ms, longest silence ${silenceMs | 0} ms`);
      reportFigure(t, "move of a scope of 1 GiB", moveMs);
      reportFigure(t, "pause in that move", silenceMs);
    }
    t.diagnostic(`${await a.say("SCOPE MOVES")}; load average ${loadavg()[0]}`);
    assert.equal(
      Number(await a.say("GET x:n")),
      moves["has nothing"].counted + moves.follows.counted,
    );
    await untilEqual([a, b]);
  });
});
