/** Clients connect, pipeline, stall and reset at random. The long form runs for ten minutes. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import net from "node:net";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { until } from "../http/support.ts";
import { isLong } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { encodeCommand } from "../support/resp.ts";
import { startZeroHop } from "../support/servers.ts";

const CLIENTS = 24;
const PERIODS = 4;
const PERIOD_MS = isLong ? 150_000 : 1500;
const LENGTHS = [1, 20, 300, 5000, 16_384, 33_000, 70_000, 600_000];
const RSS_SLACK_BYTES = 96 << 20;

/** One connection. Each byte that it reads is compared, up to the point where it leaves. */
async function visit(port: number, key: string, random: Random, noise: Buffer): Promise<number> {
  const socket = net.connect({ host: "127.0.0.1", port, noDelay: true, allowHalfOpen: true });
  await once(socket, "connect");
  const requests: Buffer[] = [];
  const replies: Buffer[] = [];
  let value = noise.subarray(0, 0);
  const longest = random.between(1, LENGTHS.length);
  for (let n = 0, count = random.between(1, longest > 5 ? 20 : 300); n < count; n++) {
    const isSet = n === 0 || random.chance(0.3);
    const from = random.below(1000);
    if (isSet) value = noise.subarray(from, from + LENGTHS[random.below(longest)]!);
    requests.push(encodeCommand(isSet ? ["SET", key, value, "EX", 30] : ["GET", key]));
    if (isSet) replies.push(Buffer.from("+OK\r\n"));
    else replies.push(Buffer.from(`$${value.length}\r\n`), value, Buffer.from("\r\n"));
  }
  requests.push(encodeCommand(["DEL", key]));
  replies.push(Buffer.from(":1\r\n"));
  const [sent, wanted] = [Buffer.concat(requests), Buffer.concat(replies)];
  const leavesAt = random.chance(0.3) ? random.below(wanted.length) : wanted.length;
  for (let at = 0; at < sent.length;) {
    const end = at + random.pick([7, 1000, 100_000, sent.length, sent.length]);
    socket.write(sent.subarray(at, end));
    at = end;
    if (random.chance(0.3)) await delay(0);
  }
  if (random.chance(0.3) && leavesAt === wanted.length) socket.end();
  let at = 0;
  for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
    assert.ok(chunk.equals(wanted.subarray(at, at + chunk.length)), `a wrong reply at byte ${at}`);
    at += chunk.length;
    if (at >= leavesAt) break;
    if (random.chance(0.03)) await delay(random.below(60));
  }
  assert.ok(at >= leavesAt, "the server has closed the connection");
  if (leavesAt < wanted.length) socket.resetAndDestroy();
  else socket.destroy();
  return at;
}

const onLinux = process.platform === "linux" ? {} : { skip: "reads /proc" };

test("every reply is right, and descriptors and RSS end level", onLinux, async (t) => {
  const seed = testSeed(1);
  t.diagnostic(seedText(seed));
  const server = await startZeroHop({ threads: 2, save: "" });
  const admin = await server.connect();
  const noise = new Random(seed).bytes(1 << 20);
  const descriptors = (): number => readdirSync(`/proc/${server.pid}/fd`).length;
  const rss = (): number =>
    1024 * Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, "utf8"))![1]);
  await admin.call("PING");
  const atRest = descriptors();
  const sizes: number[] = [];
  let [visits, bytes] = [0, 0];
  for (let period = 0; period < PERIODS; period++) {
    const endMs = Date.now() + PERIOD_MS;
    const client = async (n: number): Promise<void> => {
      const random = new Random(seed + 1000 * period + n);
      while (Date.now() < endMs) {
        // A connection that was reset may still run its requests, so no other uses its key.
        const key = `k${visits++}`;
        const read = await visit(server.port, key, random, noise);
        bytes += read;
        await admin.call("DEL", key);
      }
    };
    await Promise.all(Array.from({ length: CLIENTS }, (_, n) => client(n)));
    await until(() => descriptors() <= atRest);
    await admin.call("FLUSHALL");
    sizes.push(rss());
  }
  t.diagnostic(`${visits} connections, ${bytes} bytes, RSS in MiB: ${sizes.map((n) => n >> 20)}`);
  assert.ok(sizes.at(-1)! < Math.max(...sizes.slice(0, 2)) + RSS_SLACK_BYTES);
  await server.stop();
});
