/**
 * Random and damaged requests: our bytes are those of Redis 8.8, a witness on another
 * connection is not disturbed, nobody is left behind, and memory stays flat. A million requests
 * with ZEROHOP_LONG=1.
 */

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { isLong, needs, subjectRedis } from "../support/environment.ts";
import { reportFigure } from "../support/figures.ts";
import { until } from "../support/owners.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { converse, type RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { type Server, startReference, startZeroHop } from "../support/servers.ts";
import { makeConversation, makeNoise } from "./mutate.ts";
import {
  connectedClients,
  memoryField,
  reportWitness,
  residentBytes,
  startWitness,
} from "./witness.ts";

const REQUESTS = isLong ? 1_000_000 : 20_000;
/** Conversations before the baseline. The first 10,000 add 50 MiB to malloc's arenas, once. */
const WARM_UP = isLong ? 10_000 : 200;
const EXTRA_REQUESTS = 10_000;
const NOISE = isLong ? 100_000 : 3000;
const FLAT_BYTES = 48 * 2 ** 20;

/**
 * Redis 8.8 never finds the end of a request's first line after a zero byte, and stays silent. We
 * answer with a protocol error. All replies before it must still be those of Redis.
 */
function withoutNulError(sent: string, replies: string): string {
  const hasNulInCount = /\*[^\r]*\0/.test(sent);
  const reasons = `NUL byte in inline request${hasNulInCount ? "|invalid multibulk length" : ""}`;
  return sent.includes("\0")
    ? replies.replace(new RegExp(`-ERR Protocol error: (${reasons})\r\n$`), "")
    : replies;
}

describe("bad input", needs("redis-8"), () => {
  let oracle: Server;
  let subject: Server;
  const controls: RespClient[] = [];

  before(async () => {
    oracle = await startReference();
    subject = await startZeroHop(
      { threads: 4, "enable-debug-command": "yes" },
      { environment: { ZEROHOP_CHECK: "1" } },
    );
    controls.push(await oracle.connect(), await subject.connect());
  });

  after(async () => {
    await oracle?.stop();
    await subject?.stop();
  });

  async function assertSame(bytes: string, hint: string): Promise<void> {
    await Promise.all(controls.map((control) => control.call("DEL", "a", "b", "c", "", "\x00")));
    const ours = (await converse(subject.address, bytes)).toString("latin1");
    const common = withoutNulError(bytes, ours);
    const redis = (await converse(oracle.address, bytes, common.length)).toString("latin1");
    if (redis !== common) assert.equal(ours, redis, `${JSON.stringify(bytes)} (${hint})`);
  }

  test(`${REQUESTS} damaged requests are answered as Redis answers them`, async (t) => {
    const seed = testSeed(90_210);
    const random = new Random(seed);
    const witness = await startWitness(subject);
    t.after(() => witness.stop());
    for (let i = 0; i < WARM_UP; i++)
      await assertSame(makeConversation(random).bytes, seedText(seed));
    const residentBefore = residentBytes(subject);
    // Just before V8 shrinks its heaps, the process is 16 MiB larger for about a second. The load
    // continues past such a peak, which only makes a leak larger.
    let grown = Number.POSITIVE_INFINITY;
    for (let sent = 0; grown >= FLAT_BYTES && sent < REQUESTS + EXTRA_REQUESTS;) {
      const { bytes, requests } = makeConversation(random);
      sent += requests;
      await assertSame(bytes, seedText(seed));
      if (sent >= REQUESTS) grown = residentBytes(subject) - residentBefore;
    }
    const seen = await witness.stop();
    reportWitness(t, seen);
    assert.ok(seen.rounds > 100, `the witness only got ${seen.rounds} turns`);
    reportFigure(t, "growth from damaged requests", grown / 2 ** 20);
    assert.ok(grown < 3 * FLAT_BYTES, `resident memory grew by ${grown} bytes`);
  });

  test(`${NOISE} pieces of noise`, async (t) => {
    const seed = testSeed(90_211);
    const random = new Random(seed);
    const witness = await startWitness(subject);
    t.after(() => witness.stop());
    for (let i = 0; i < NOISE; i++) await assertSame(makeNoise(random), seedText(seed));
    reportWitness(t, await witness.stop());
  });

  test("every truncation of a corpus", async (t) => {
    const seed = testSeed(90_212);
    const random = new Random(seed);
    const witness = await startWitness(subject);
    t.after(() => witness.stop());
    for (let i = 0; i < (isLong ? 200 : 12); i++) {
      const { bytes } = makeConversation(random);
      for (let end = 1; end < bytes.length; end++) {
        await assertSame(bytes.slice(0, end), seedText(seed));
      }
    }
    reportWitness(t, await witness.stop());
  });

  test("afterwards nobody is left, the heap is sound and the keyspace empties", async () => {
    await until("all connections are gone", async () => (await connectedClients(subject)) <= 1);
    const [, control] = controls as [RespClient, RespClient];
    if (subjectRedis !== undefined) return;
    assert.equal(show((await control.call("DEBUG", "HEAP-CHECK")).reply), "+OK");
    await control.call("FLUSHALL");
    assert.equal(show((await control.call("DBSIZE")).reply), ":0");
    await until(
      "memory comes back",
      async () => (await memoryField(subject, "used_memory")) < 2 ** 20,
    );
    assert.equal(show((await control.call("DEBUG", "HEAP-CHECK")).reply), "+OK");
  });
});
