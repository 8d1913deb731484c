/**
 * The timer of a real thread. It runs the housekeeping, reports the thread's load to the main
 * thread, and slows to one turn a second while the server is idle.
 */
import type { Clock, Timers } from "../../../env/env.ts";
import type { SerialShare, ThreadLoads } from "../../../observe/thread-loads.ts";
import { SAMPLE_MS } from "../scaling/scaler.ts";

const DOZE_MS = 1000;
/**
 * How long the server must be idle before a thread dozes (ticks once a second). By then the last
 * write is on disk, and INFO's rates are 0.
 */
const DOZE_AFTER_MS = 2500;
/** A load report may wait this long for the next tick, which saves a wake-up. */
const SLACK_MS = 20;

export type PacerHost = {
  readonly thread: number;
  readonly loads: ThreadLoads;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Pick<Timers, "after">;
  /** See `Housekeeper.turn`. */
  turn(): number;
  /** The total time for which the event loop was busy. */
  activeMs(): number;
  /** The share of the load since the last call that ran under one lock: see `SerialLoad`. */
  serialShare(): SerialShare;
  /** Commands that all threads have run. */
  commands(): number;
  /** No work needs frequent ticks. */
  mayDoze(): boolean;
  dozing(isOn: boolean): void;
  wake(thread: number): void;
};

export class Pacer {
  private readonly host: PacerHost;
  private reportedAtMs = 0;
  private reportedActiveMs = 0;
  private commands = 0;
  private usedAtMs = 0;
  /** Cancels the timer of a thread that dozes. */
  private cancelDoze: (() => void) | null = null;

  constructor(host: PacerHost) {
    this.host = host;
    this.begin();
  }

  private begin(): void {
    const { host } = this;
    const nowMs = host.clock.monotonicMs();
    this.usedAtMs = nowMs;
    this.report(0, nowMs, SAMPLE_MS);
    host.timers.after(SAMPLE_MS, this.turn);
  }

  /** Ends dozing, because there is work again. */
  rouse(): void {
    if (this.cancelDoze === null) return;
    this.cancelDoze();
    this.cancelDoze = null;
    this.begin();
    this.host.dozing(false);
  }

  private readonly turn = (): void => {
    const { host } = this;
    const wasDozing = this.cancelDoze !== null;
    this.cancelDoze = null;
    const tickMs = host.turn();
    const nowMs = host.clock.monotonicMs();
    const isDozing = this.isIdle(nowMs);
    const sinceMs = nowMs - this.reportedAtMs;
    if (isDozing || wasDozing || sinceMs >= SAMPLE_MS / 2) {
      const load = (host.activeMs() - this.reportedActiveMs) / Math.max(sinceMs, 1);
      this.report(Math.min(load, 1), nowMs, isDozing ? DOZE_MS : SAMPLE_MS);
    }
    const reportMs = this.reportedAtMs + SAMPLE_MS - nowMs;
    if (isDozing) this.cancelDoze = host.timers.after(DOZE_MS, this.turn);
    else host.timers.after(tickMs < reportMs + SLACK_MS ? tickMs : reportMs, this.turn);
    if (isDozing !== wasDozing) host.dozing(isDozing);
  };

  private report(load: number, nowMs: number, nextMs: number): void {
    const { host } = this;
    host.loads.reportSerial(host.thread, host.serialShare());
    host.loads.report(host.thread, load, nowMs + nextMs, nextMs === DOZE_MS);
    this.reportedAtMs = nowMs;
    this.reportedActiveMs = host.activeMs();
  }

  private isIdle(nowMs: number): boolean {
    const { host } = this;
    const commands = host.commands();
    if (commands === this.commands) return nowMs - this.usedAtMs >= DOZE_AFTER_MS && host.mayDoze();
    this.commands = commands;
    this.usedAtMs = nowMs;
    // Wake the dozing threads, since the commands may have left work in their shards.
    for (let other = 0; other < host.loads.contiguous; other++)
      if (other !== host.thread && host.loads.isDozing(other)) host.wake(other);
    return false;
  }
}
