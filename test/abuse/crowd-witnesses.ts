/** Three clients that watch a crowd: a bystander, an operator, and the workers of a queue. */
import assert from "node:assert/strict";
import net from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { say } from "../replication/support.ts";
import { slowness } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { encodeCommand, type RespClient } from "../support/resp.ts";
import type { Server } from "../support/servers.ts";

/** Three times the bound of two seconds, beyond what a `PING` waits on the same busy server. */
const WAIT_MS_MAX = 6000;
const JOBS = 20_000;
const WORKERS = 4;
const PATIENCE_MS: number = 1000 * slowness;
/** A job is lost if it was still in the queue this many looks after its worker had left. */
const LATE_LOOKS = 25;
const RESULT = "r".repeat(100_000);

export class Witnesses {
  /** The waits that were too long, and the replies that were errors. */
  readonly stuck: string[] = [];
  readonly errors: string[] = [];
  /** The jobs that were popped long after their worker had left, and all that nobody has. */
  readonly losses: { lateJobs: number; jobs: number; messages: number } = {
    lateJobs: 0,
    jobs: 0,
    messages: 0,
  };
  longestMs = 0;
  private readonly server: Server;
  private readonly taken: number[] = [];
  private readonly loops: Promise<void>[] = [];
  private readonly clients: RespClient[] = [];
  /** The first job of the queue, at each look. Looks slow down with a busy machine. */
  private readonly heads: number[] = [];
  private published = 0;
  private heard = "";
  private subscriber!: net.Socket;
  private isOn = true;

  constructor(server: Server) {
    this.server = server;
  }

  private async connect(): Promise<RespClient> {
    const client = Object.assign(await this.server.connect(), { timeoutMs: 300_000 });
    this.clients.push(client);
    return client;
  }

  /** Call before the crowd connects. The result starts the witnesses. */
  async prepare(): Promise<() => void> {
    const [bystander, clock] = [await this.connect(), await this.connect()];
    const observer = await this.connect();
    await bystander.call("RPUSH", "jobs", ...Array.from({ length: JOBS }, (_, n) => n));
    this.subscriber = net.connect(this.server.port, "127.0.0.1").on("error", () => {});
    this.subscriber.write(encodeCommand(["SUBSCRIBE", "aside"]));
    await new Promise((done) => this.subscriber.once("data", done));
    this.subscriber.on("data", (bytes) => (this.heard += bytes));
    return () => {
      this.repeat(100, () => this.standBy(bystander, clock));
      this.repeat(100, async () => {
        const { raw } = await observer.call("LINDEX", "jobs", 0);
        this.heads.push(Number(raw.toString().split("\r\n")[1] || JOBS));
      });
      this.repeat(1000, () => this.operate());
      for (let n = 0; n < WORKERS; n++) this.repeat(200, () => this.work(n % 2 === 0));
    };
  }

  private repeat(everyMs: number, step: () => Promise<void>): void {
    const loop = async (): Promise<void> => {
      for (; this.isOn; await delay(everyMs)) await step();
    };
    this.loops.push(loop().catch((error: Error) => void this.errors.push(error.message)));
  }

  private async ask(client: RespClient, clock: RespClient, words: string[]): Promise<void> {
    const [reply, pongMs] = await Promise.all([
      say(client, ...words).then((text) => ({ text, ms: performance.now() })),
      clock.call("PING").then(() => performance.now()),
    ]);
    const ms = Math.round(reply.ms - pongMs);
    this.longestMs = Math.max(this.longestMs, ms);
    if (ms > WAIT_MS_MAX) this.stuck.push(`${words[0]} waited for ${ms} ms`);
    if (reply.text.startsWith("-")) this.errors.push(`${words[0]}: ${reply.text}`);
  }

  private async standBy(client: RespClient, clock: RespClient): Promise<void> {
    for (const line of ["SET aside 1", "GET aside", "EVAL return(1) 0", "PUBLISH aside hello"])
      await this.ask(client, clock, line.split(" "));
    this.published++;
  }

  private async operate(): Promise<void> {
    const [operator, clock] = [await this.connect(), await this.connect()];
    for (const line of ["DBSIZE", "SCAN 0", "MEMORY USAGE page:100", "UNLINK none"])
      await this.ask(operator, clock, line.split(" "));
    operator.close();
    clock.close();
  }

  /**
   * A worker connects, may store a long result, and pops. It leaves when its patience ends, but
   * reads on, so that a job that was already on its way does not count as lost.
   */
  private async work(hasResult: boolean): Promise<void> {
    const socket = net.connect({ port: this.server.port, host: "127.0.0.1", allowHalfOpen: true });
    let [text, leftAt] = ["", Number.POSITIVE_INFINITY];
    const leave = (): void => {
      leftAt = Math.min(leftAt, this.heads.length);
      socket.end();
    };
    let timer: NodeJS.Timeout | undefined;
    socket.on("error", () => {}).on("end", leave);
    socket.write(encodeCommand(["PING"]));
    socket.once("data", () => {
      timer = setTimeout(leave, PATIENCE_MS);
      if (hasResult) socket.write(encodeCommand(["SET", "result", RESULT, "EX", 3600]));
      socket.write(encodeCommand(["BLPOP", "jobs", 1]));
    });
    socket.on("data", (bytes) => {
      text += bytes;
      const job = /jobs\r\n\$\d+\r\n(\d+)\r\n/.exec(text)?.[1];
      if (job === undefined) return;
      this.taken.push(Number(job));
      if (Number(job) >= (this.heads[leftAt + LATE_LOOKS] ?? JOBS)) this.losses.lateJobs++;
      leave();
    });
    await new Promise((done) => socket.on("close", done));
    clearTimeout(timer);
  }

  /** A crowd that has only stopped is over at once, so the bystander goes on for a while. */
  async linger(): Promise<void> {
    const least = this.published + 10;
    await until(
      "the bystander is served",
      async () => this.published >= least || this.errors.length > 0,
      300_000,
    );
  }

  /** Call when the crowd has left. */
  async finish(admin: RespClient): Promise<void> {
    this.isOn = false;
    await Promise.all(this.loops);
    const { raw } = await admin.call("LRANGE", "jobs", 0, -1);
    const left = [...raw.toString().matchAll(/^(\d+)\r$/gm)].map(([, job]) => Number(job));
    const all = new Set([...this.taken, ...left]);
    assert.equal(all.size, this.taken.length + left.length, "a job was handed out twice");
    this.losses.jobs = JOBS - all.size;
    const ended = new Promise((done) => this.subscriber.on("close", done));
    if (!this.subscriber.destroyed) await Promise.all([this.subscriber.end(), ended]);
    this.losses.messages = this.published - (this.heard.split("hello").length - 1);
    this.close();
  }

  close(): void {
    this.isOn = false;
    this.subscriber?.destroy();
    for (const client of this.clients) client.close();
  }
}
