/** Starts an application of the experiment `clients`, and counts what it reports. */
import { type ChildProcess, spawn } from "node:child_process";
import { exited, trackChild } from "../../server.ts";
import { APPLICATION_FILE } from "./application.ts";
import {
  inboxOf,
  JOB_VARIABLE,
  type Job,
  jobIdOf,
  type Listener,
  listOf,
  QUEUE,
  type Report,
} from "./job.ts";
import { ask } from "./topologies.ts";

export type Counts = {
  readonly errors: number;
  /** The longest time without a successful write, or without a job that ran. */
  readonly longestWaitMs: number;
  /** Of the writer and the blocking pop, those that did not work again. */
  readonly stuck: number;
  readonly deaf: number;
  readonly lost: number;
  readonly doubled: number;
};

/** What an application must do to count as working: hear the word, and finish newer work. */
export type Check = { readonly word: string; readonly sinceMs: number };

export class Observed {
  readonly job: Job;
  readonly #child: ChildProcess;
  readonly #reports: Report[] = [];
  #stderr = "";

  constructor(job: Job) {
    this.job = job;
    this.#child = spawn(process.execPath, [APPLICATION_FILE], {
      env: { ...process.env, [JOB_VARIABLE]: JSON.stringify(job) },
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    trackChild(this.#child);
    this.#child.on("message", (report) => this.#reports.push(report as Report));
    this.#child.stderr!.on("data", (chunk) => (this.#stderr += chunk));
  }

  /** The error that has ended the process, or null while it runs. */
  get crash(): string | null {
    if (this.#child.exitCode === null) return null;
    return /^\w*Error.*/m.exec(this.#stderr)?.[0] ?? `exit code ${this.#child.exitCode}`;
  }

  stop(): Promise<void> {
    this.#child.kill("SIGKILL");
    return exited(this.#child);
  }

  #all<Kind extends Report["kind"]>(kind: Kind): (Report & { kind: Kind })[] {
    return this.#reports.filter((one): one is Report & { kind: Kind } => one.kind === kind);
  }

  #unreached({ word }: Check): Listener[] {
    const { client, mode } = this.job;
    const listeners: Listener[] = client === "BullMQ" ? [] : ["pop", "channel"];
    if (client !== "BullMQ" && mode === "cluster") listeners.push("shard channel");
    const heard = this.#all("heard").filter((one) => one.word === word);
    return listeners.filter((listener) => !heard.some(({ by }) => by === listener));
  }

  #writes({ sinceMs }: Check): boolean {
    return this.#all("done").some(({ beganMs }) => beganMs > sinceMs);
  }

  passes(check: Check): boolean {
    return this.#writes(check) && this.#unreached(check).length === 0;
  }

  /** Sends the word to each listener that has not heard it. A new primary may still refuse. */
  async call(port: number, check: Check): Promise<void> {
    const { job } = this;
    const requests = {
      pop: ["RPUSH", inboxOf(job)],
      channel: ["PUBLISH", job.name],
      "shard channel": ["SPUBLISH", job.name],
    };
    for (const listener of this.#unreached(check))
      await ask(port, ...requests[listener], check.word).catch(() => {});
  }

  /** For a stopped application. `port` is the primary's. */
  async count(port: number, check: Check, startMs: number, endMs: number): Promise<Counts> {
    const { job } = this;
    const done = this.#all("done");
    const acknowledged = this.#all("acknowledged").map(({ n }) => n);
    const isQueue = job.client === "BullMQ";
    const effects = isQueue
      ? done.map(({ n }) => n)
      : ((await ask(port, "LRANGE", listOf(job), "0", "-1")) as string[]).map(Number);
    const distinct = new Set(effects);
    const missing = acknowledged.filter((n) => !distinct.has(n));
    // A job that has not run is not lost while the queue still has it.
    const keys = isQueue ? missing.map((n) => `${job.name}:${QUEUE}:${jobIdOf(n)}`) : [];
    const queued = keys.length === 0 ? 0 : Number(await ask(port, "EXISTS", ...keys));
    const times = [startMs, ...done.map(({ atMs }) => atMs).filter((ms) => ms > startMs), endMs];
    const unreached = this.#unreached(check);
    return {
      errors: this.#all("failed").filter(({ atMs }) => atMs >= startMs).length,
      longestWaitMs: Math.max(...times.slice(1).map((ms, i) => ms - times[i]!)),
      stuck: Number(!this.#writes(check)) + Number(unreached.includes("pop")),
      deaf: unreached.filter((listener) => listener !== "pop").length,
      lost: missing.length - queued,
      doubled: effects.length - distinct.size,
    };
  }
}
