/**
 * The process that sends the application's traffic. It uses the server's own links, on io_uring
 * where it can, since `node:net` would cost more than the servers that it measures.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { performance } from "node:perf_hooks";
import { createSecureContext } from "node:tls";
import type { Link, LinkHandler } from "../../src/env/env.ts";
import { clientLink, clientPath, flushClients } from "../../src/env/sockets/client-link.ts";
import { linkOf } from "../../src/env/sockets/portable/net-link.ts";
import { withTls } from "../../src/env/sockets/tls/tls-link.ts";
import { Histogram } from "../histogram.ts";
import { applicationMix } from "./mix.ts";
import { ReplyCounter } from "./reply-counter.ts";
import type { Destination, TrafficOrder, TrafficReport } from "./traffic.ts";

const CONNECTIONS = 32;
const RUN_MS_MAX = 300_000;
/** Timers are too coarse for a fixed rate. Replies are read between sleeps of this length. */
const SLEEP_MS = 0.05;

const { requests, prefix } = JSON.parse(process.argv[2]!) as { requests: number; prefix: string };
const nextRequest = applicationMix({ seed: 1, prefix });
const trace = Array.from({ length: requests }, () => {
  const commands = nextRequest();
  const text = commands.map(
    (args) => `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`,
  );
  return { bytes: Buffer.from(text.join(""), "latin1"), replies: commands.length };
});
const sleeper = new Int32Array(new SharedArrayBuffer(4));

function fail(reason: string): never {
  throw new Error(reason);
}

class Client implements LinkHandler {
  private readonly pool: Pool;
  private readonly link: Link;
  private readonly replies = new ReplyCounter();
  private expected = 0;
  private readonly unanswered: { dueMs: number; lastReply: number }[] = [];

  constructor(pool: Pool, link: Link) {
    this.pool = pool;
    this.link = link;
    pool.clients.push(this);
  }

  send(dueMs: number): void {
    const { bytes, replies } = trace[this.pool.sent++ % trace.length]!;
    this.expected += replies;
    this.unanswered.push({ dueMs, lastReply: this.expected });
    this.link.write(bytes, 0, bytes.length);
  }

  onData(chunk: Uint8Array, length: number): void {
    const { pool, replies, unanswered } = this;
    replies.feed(chunk, length);
    while (unanswered.length > 0 && unanswered[0]!.lastReply <= replies.count)
      pool.answer(this, unanswered.shift()!.dueMs);
  }

  onDrain(): void {}

  onEnd(): void {
    this.link.destroy();
  }

  onClose(): void {
    if (this.pool.state !== "idle") fail("the server has closed a connection");
    pools.delete(this.pool.port);
  }
}

/** The connections to one server. */
class Pool {
  readonly port: number;
  readonly clients: Client[] = [];
  state: "idle" | "flat out" | "paced" | "draining" = "idle";
  sent = 0;
  private answered = 0;
  private beganMs = 0;
  private histogram = new Histogram();

  constructor(port: number) {
    this.port = port;
  }

  start(rate: number): void {
    this.histogram = new Histogram();
    this.beganMs = performance.now();
    this.state = rate === 0 ? "flat out" : "paced";
    if (rate === 0) for (const client of this.clients) client.send(this.beganMs);
    else this.pace(this.beganMs, 1000 / rate);
  }

  /** Sends each request when it is due, whether or not earlier ones have their replies. */
  private pace(firstDueMs: number, gapMs: number): void {
    if (this.state !== "paced") return;
    let dueMs = firstDueMs;
    const leftMs = dueMs - performance.now();
    if (leftMs > 0)
      Atomics.wait(sleeper, 0, 0, this.answered < this.sent ? Math.min(leftMs, SLEEP_MS) : leftMs);
    for (const nowMs = performance.now(); dueMs <= nowMs; dueMs += gapMs)
      this.clients[this.sent % CONNECTIONS]!.send(dueMs);
    flushClients();
    setImmediate(() => this.pace(dueMs, gapMs));
  }

  answer(client: Client, dueMs: number): void {
    const nowMs = performance.now();
    this.answered++;
    this.histogram.record((nowMs - dueMs) * 1e6);
    if (this.state === "flat out") client.send(nowMs);
    else if (this.state === "draining") this.stop();
  }

  stop(): void {
    this.state = this.answered < this.sent ? "draining" : "idle";
    if (this.state === "draining") return;
    const { beganMs, histogram } = this;
    process.send!({
      requests: histogram.count,
      ms: performance.now() - beganMs,
      p99Ms: histogram.percentileNs(0.99) / 1e6,
    } satisfies TrafficReport);
  }
}

const pools = new Map<number, Pool>();

async function openPool({ authority, port }: Destination): Promise<Pool> {
  const pool = new Pool(port);
  const context =
    authority === undefined ? null : createSecureContext({ ca: readFileSync(authority) });
  const offer = (link: Link): Client => new Client(pool, link);
  for (let n = 0; n < CONNECTIONS; n++) {
    const socket = connect({ port, host: "127.0.0.1" }).pause();
    await once(socket, "connect");
    const link = (context === null ? clientLink : linkOf)(Reflect.get(socket, "_handle"), null, 0);
    link.handler =
      context === null
        ? offer(link)
        : withTls(link, { context, clientCertificate: null, failed: fail }, offer);
    link.start();
  }
  pools.set(port, pool);
  return pool;
}

// The variable is meant for the server.
delete process.env["ZEROHOP_IO"];
clientPath();
process.on("disconnect", () => process.exit());
for (;;) {
  const [{ rate, to }] = (await once(process, "message")) as [TrafficOrder];
  const pool = pools.get(to.port) ?? (await openPool(to));
  process.send!("started");
  pool.start(rate);
  await once(process, "message", { signal: AbortSignal.timeout(RUN_MS_MAX) });
  pool.stop();
}
