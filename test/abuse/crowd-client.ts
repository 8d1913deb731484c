/** One client of a crowd: it sends what its plan says, and checks every reply. */
import net from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import tls from "node:tls";
import { deferred } from "../support/resp.ts";

export type Transport = "tcp" | "tls" | "http";

/** A request, or several that belong together, and the start of each reply. */
export type Step = { readonly bytes: Buffer; readonly replies: readonly RegExp[] };

/**
 * `slow` reads all, with pauses. `stopped` reads nothing after it was admitted. `stalled` stops
 * within its first request, and `leaving` closes once it has sent its first pipeline.
 */
export type Pace = "fast" | "slow" | "stopped" | "stalled" | "leaving";

export type Plan = {
  readonly transport: Transport;
  readonly role: string;
  readonly pace: Pace;
  /** It gets messages that it has not asked for, so the server may close it. */
  readonly isListener: boolean;
  /** The first step shows whether the server admits it. */
  readonly greeting: Step;
  /** Each pipeline is sent at once, when the one before has its replies. */
  readonly pipelines: readonly (readonly Step[])[];
};

export type Outcome = "served" | "refused" | "closed";

/** Over HTTP, a client that the server closes gets this in place of its reply. */
const CLOSED = /The server closed the connection before it replied/;
const REFUSAL = /max number of clients reached/;
/** A slow client takes this much between two pauses. */
const SLOW_BYTES = 128 << 10;
const SLOW_PAUSE_MS = 100;
const HEAD_BYTES = 200;

/** Finds the ends of replies without keeping their long parts. It reports the start of each. */
class Replies {
  private readonly isHttp: boolean;
  private readonly found: (head: string) => void;
  private line = "";
  private head = "";
  private skipped = 0;
  /** RESP: the elements that the reply still lacks. HTTP: the body's length, or -1 for chunks. */
  private owed = 0;
  private isInBody = false;

  constructor(isHttp: boolean, found: (head: string) => void) {
    this.isHttp = isHttp;
    this.found = found;
  }

  push(chunk: Buffer): void {
    for (let at = 0; at < chunk.length;) {
      const lineEnd = this.skipped > 0 ? -1 : chunk.indexOf(10, at);
      const end = Math.min(
        this.skipped > 0 ? at + this.skipped : lineEnd + 1 || Infinity,
        chunk.length,
      );
      const isShown = this.head.length < HEAD_BYTES && (!this.isHttp || this.isInBody);
      if (isShown) this.head += chunk.toString("latin1", at, Math.min(end, at + HEAD_BYTES));
      if (this.skipped > 0) {
        this.skipped -= end - at;
        if (this.skipped === 0 && this.owed === 0) this.finish();
      } else {
        this.line += chunk.toString("latin1", at, end);
        if (lineEnd >= 0) this.takeLine();
      }
      at = end;
    }
  }

  private takeLine(): void {
    const line = this.line.trimEnd();
    this.line = "";
    if (this.isHttp) this.takeHttpLine(line);
    else {
      const count = Number(line.slice(1));
      const items = "*>".includes(line[0]!) ? Math.max(count, 0) : line[0] === "%" ? 2 * count : 0;
      this.owed = Math.max(this.owed, 1) - 1 + items;
      if (line[0] === "$" && count >= 0) this.skipped = count + 2;
      else if (this.owed === 0) this.finish();
    }
  }

  private takeHttpLine(line: string): void {
    if (this.isInBody) {
      const size = Number.parseInt(line, 16);
      this.skipped = size + 2;
      this.owed = size === 0 ? 0 : -1;
    } else if (line === "") {
      this.isInBody = true;
      this.skipped = Math.max(this.owed, 0);
      this.owed = Math.min(this.owed, 0);
    } else if (/^content-length/i.test(line)) this.owed = Number(line.split(":")[1]);
    else if (/^transfer-encoding/i.test(line)) this.owed = -1;
  }

  private finish(): void {
    const { head } = this;
    this.head = "";
    this.isInBody = false;
    this.found(head);
  }
}

export class CrowdClient {
  readonly plan: Plan;
  outcome: Outcome = "served";
  private readonly socket: net.Socket;
  private wanted: RegExp[] = [];
  private answered = deferred<void>();
  private isAdmitted = false;
  private wrong: string | null = null;

  constructor(plan: Plan, port: number, secureContext: tls.SecureContext) {
    const address = { host: "127.0.0.1", port };
    const replies = new Replies(plan.transport === "http", (head) => this.take(head));
    this.plan = plan;
    this.socket =
      plan.transport === "tls" ? tls.connect({ ...address, secureContext }) : net.connect(address);
    let unpaused = 0;
    this.socket.on("data", (chunk: Buffer) => {
      replies.push(chunk);
      unpaused += chunk.length;
      if (plan.pace !== "slow" || unpaused < SLOW_BYTES) return;
      unpaused = 0;
      this.socket.pause();
      void delay(SLOW_PAUSE_MS).then(() => this.socket.resume());
    });
    this.socket.on("error", () => {});
    this.socket.on("close", () => {
      if (this.outcome === "served") this.outcome = "closed";
      this.answered.resolve();
    });
  }

  private take(head: string): void {
    if (this.plan.isListener && this.isAdmitted && this.plan.pipelines.length === 0) return;
    if (head[0] === ">") return;
    if (!this.isAdmitted && REFUSAL.test(head)) this.outcome = "refused";
    else if (CLOSED.test(head)) this.outcome = "closed";
    else if (!this.wanted.shift()?.test(head)) this.wrong ??= JSON.stringify(head);
    if (this.wanted.length > 0) return;
    this.isAdmitted = this.outcome === "served";
    this.answered.resolve();
  }

  private send(steps: readonly Step[]): Promise<void> {
    if (this.outcome !== "served") return Promise.resolve();
    this.answered = deferred();
    this.wanted = steps.flatMap(({ replies }) => replies);
    this.socket.cork();
    for (const { bytes } of steps) this.socket.write(bytes);
    this.socket.uncork();
    return this.answered.promise;
  }

  greet(): Promise<void> {
    return this.send([this.plan.greeting]);
  }

  async run(): Promise<void> {
    const { pace, pipelines } = this.plan;
    if (pace === "stopped") {
      this.socket.pause();
      void this.send(pipelines.flat());
    } else if (pace === "stalled") {
      const bytes = pipelines[0]?.[0]?.bytes ?? Buffer.alloc(0);
      void this.send([
        { bytes: bytes.subarray(0, bytes.length * 0.8), replies: pipelines[0]?.[0]?.replies ?? [] },
      ]);
    } else if (pace === "leaving") {
      void this.send(pipelines[0] ?? []);
      this.socket.end(() => this.close());
    } else for (const steps of pipelines) await this.send(steps);
  }

  /** It only sends requests, and keeps reading. */
  get isHealthy(): boolean {
    const { isListener, pace } = this.plan;
    return !isListener && (pace === "fast" || pace === "slow");
  }

  /** A healthy client that was admitted gets every reply. */
  get complaint(): string | null {
    const { pace, role, transport } = this.plan;
    const name = `a ${pace} ${role} over ${transport}`;
    if (this.wrong !== null) return `${name} got the wrong reply ${this.wrong}`;
    if (!this.isAdmitted && this.outcome !== "refused")
      return `${name} was closed without an error`;
    return this.isHealthy && this.outcome === "closed" ? `${name} was closed` : null;
  }

  close(): void {
    this.socket.destroy();
  }
}
