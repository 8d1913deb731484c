/**
 * The process that sends the application's traffic. It uses the server's own links, on io_uring
 * where it can, since `node:net` would cost more than the servers that it measures.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { performance } from "node:perf_hooks";
import { createSecureContext, type SecureContext } from "node:tls";
import type { Link, LinkHandler } from "../../src/env/env.ts";
import { clientLink, clientPath, flushClients } from "../../src/env/sockets/client-link.ts";
import { linkOf } from "../../src/env/sockets/portable/net-link.ts";
import { withTls } from "../../src/env/sockets/tls/tls-link.ts";
import { Histogram } from "../histogram.ts";
import type { Shape } from "../options.ts";
import type { Request } from "./mix.ts";
import { ReplyCounter } from "./reply-counter.ts";
import { MAKERS } from "./shapes.ts";
import type { Destination, TrafficOrder, TrafficReport } from "./traffic.ts";

const CONNECTIONS = 32;
const RUN_MS_MAX = 300_000;
/** Timers are too coarse for a fixed rate. Replies are read between sleeps of this length. */
const SLEEP_MS = 0.05;

const { prefix, smoke } = JSON.parse(process.argv[2]!) as { prefix: string; smoke: boolean };
const sleeper = new Int32Array(new SharedArrayBuffer(4));

type Encoded = { readonly bytes: Buffer; readonly replies: number };
type Step = { readonly own: Encoded; readonly blocking?: Encoded; readonly reconnects: boolean };

function encode(commands: Request): Encoded {
  const text = commands.map(
    (args) => `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`,
  );
  return { bytes: Buffer.from(text.join(""), "latin1"), replies: commands.length };
}

const traces = new Map<Shape, readonly Step[]>();

function traceOf(shape: Shape): readonly Step[] {
  if (traces.has(shape)) return traces.get(shape)!;
  const { make, visits } = MAKERS[shape];
  const nextVisit = make(prefix);
  const trace = Array.from({ length: smoke ? 500 : visits }, (): Step => {
    const { blocking, commands, reconnects = false } = nextVisit();
    return { own: encode(commands), reconnects, ...(blocking && { blocking: encode([blocking]) }) };
  });
  traces.set(shape, trace);
  return trace;
}

function fail(reason: string): never {
  throw new Error(reason);
}

class Connection implements LinkHandler {
  private readonly client: Client;
  private readonly link: Link;
  private readonly replies = new ReplyCounter();
  private expected = 0;
  private readonly unanswered: { dueMs: number; lastReply: number }[] = [];

  constructor(client: Client, link: Link) {
    this.client = client;
    this.link = link;
  }

  send({ bytes, replies }: Encoded, dueMs: number): void {
    this.expected += replies;
    this.unanswered.push({ dueMs, lastReply: this.expected });
    this.link.write(bytes, 0, bytes.length);
  }

  onData(chunk: Uint8Array, length: number): void {
    const { client, replies, unanswered } = this;
    replies.feed(chunk, length);
    while (unanswered.length > 0 && unanswered[0]!.lastReply <= replies.count)
      client.answered(unanswered.shift()!.dueMs);
  }

  onDrain(): void {}

  onEnd(): void {
    this.link.destroy();
  }

  onClose(): void {
    if (this.unanswered.length > 0) fail("the server has closed a connection");
  }
}

class Client {
  private readonly pool: Pool;
  private own: Connection | null = null;
  private blocking: Connection | null = null;
  /** The step's first answer does not end it, if it uses both connections. */
  private isHalfAnswered = true;

  constructor(pool: Pool) {
    this.pool = pool;
  }

  async open(blocks: boolean): Promise<void> {
    this.own = await this.pool.connect(this);
    if (blocks) this.blocking = await this.pool.connect(this);
  }

  send({ blocking, own, reconnects }: Step, dueMs: number): void {
    if (blocking !== undefined) {
      this.isHalfAnswered = false;
      this.blocking!.send(blocking, dueMs);
    }
    if (!reconnects) {
      this.own!.send(own, dueMs);
      return;
    }
    this.own!.onEnd();
    void this.open(false).then(() => this.own!.send(own, dueMs));
  }

  answered(dueMs: number): void {
    if (this.isHalfAnswered) this.pool.answer(this, dueMs);
    else this.isHalfAnswered = true;
  }
}

/** The connections to one server, for one shape. Blocking shapes can only run flat out. */
class Pool {
  private readonly port: number;
  private readonly context: SecureContext | null;
  private readonly trace: readonly Step[];
  private readonly clients: Client[] = [];
  private state: "idle" | "flat out" | "paced" | "draining" = "idle";
  private sent = 0;
  private answered = 0;
  private sentMax = 0;
  private beganMs = 0;
  private histogram = new Histogram();

  constructor({ authority, port }: Destination, shape: Shape) {
    this.port = port;
    this.context =
      authority === undefined ? null : createSecureContext({ ca: readFileSync(authority) });
    this.trace = traceOf(shape);
  }

  async open(): Promise<void> {
    const blocks = this.trace[0]!.blocking !== undefined;
    for (let n = 0; n < CONNECTIONS; n += blocks ? 2 : 1) {
      this.clients.push(new Client(this));
      await this.clients.at(-1)!.open(blocks);
    }
  }

  async connect(client: Client): Promise<Connection> {
    const { context, port } = this;
    const socket = connect({ port, host: "127.0.0.1" }).pause();
    await once(socket, "connect");
    const link = (context === null ? clientLink : linkOf)(Reflect.get(socket, "_handle"), null, 0);
    let connection: Connection | undefined;
    const offer = (each: Link): Connection => (connection = new Connection(client, each));
    link.handler =
      context === null
        ? offer(link)
        : withTls(link, { context, clientCertificate: null, failed: fail }, offer);
    link.start();
    return connection!;
  }

  private sendNext(client: Client, dueMs: number): void {
    if (this.state === "draining") return;
    client.send(this.trace[this.sent++ % this.trace.length]!, dueMs);
    if (this.sent === this.sentMax) this.stop();
  }

  start(rate: number, requests: number): void {
    this.sentMax = this.sent + requests;
    this.histogram = new Histogram();
    const beganMs = performance.now();
    this.beganMs = beganMs;
    this.state = rate === 0 ? "flat out" : "paced";
    if (rate === 0) for (const client of this.clients) this.sendNext(client, beganMs);
    else this.pace(beganMs, 1000 / rate);
  }

  /** Sends each request when it is due, whether or not earlier ones have their replies. */
  private pace(firstDueMs: number, gapMs: number): void {
    if (this.state !== "paced") return;
    let dueMs = firstDueMs;
    const leftMs = dueMs - performance.now();
    if (leftMs > 0)
      Atomics.wait(sleeper, 0, 0, this.answered < this.sent ? Math.min(leftMs, SLEEP_MS) : leftMs);
    for (const nowMs = performance.now(); dueMs <= nowMs; dueMs += gapMs)
      this.sendNext(this.clients[this.sent % CONNECTIONS]!, dueMs);
    flushClients();
    setImmediate(() => this.pace(dueMs, gapMs));
  }

  answer(client: Client, dueMs: number): void {
    const nowMs = performance.now();
    this.answered++;
    this.histogram.record((nowMs - dueMs) * 1e6);
    if (this.state === "flat out") this.sendNext(client, nowMs);
    else if (this.state === "draining") this.stop();
  }

  stop(): void {
    this.state = this.answered < this.sent ? "draining" : "idle";
    if (this.state === "draining") return;
    const { histogram } = this;
    process.send!({
      requests: histogram.count,
      ms: performance.now() - this.beganMs,
      p99Ms: histogram.percentileNs(0.99) / 1e6,
    } satisfies TrafficReport);
  }
}

const pools = new Map<string, Pool>();

// The variable is meant for the server.
delete process.env["ZEROHOP_IO"];
clientPath();
process.on("disconnect", () => process.exit());
for (;;) {
  const [{ rate, requests, shape, to }] = (await once(process, "message")) as [TrafficOrder];
  const name = `${to.pid} ${to.port} ${shape}`;
  let pool = pools.get(name);
  if (pool === undefined) {
    pool = new Pool(to, shape);
    pools.set(name, pool);
    await pool.open();
  }
  pool.start(rate, requests ?? Number.POSITIVE_INFINITY);
  if (requests !== undefined) continue;
  process.send!("started");
  await once(process, "message", { signal: AbortSignal.timeout(RUN_MS_MAX) });
  pool.stop();
}
