/**
 * Has V8 compile a primary's code before clients need it. A replica, or an idle node of a cluster
 * or quorum, runs sample traffic on scratch servers in its first thread. They share code with the
 * real server, and nothing else.
 *
 * It runs once, in short steps, and only while the thread has time to spare.
 */
import { forgetScratchRanges } from "../base/byte-range.ts";
import { errorText } from "../env/config-host.ts";
import { clientLoopUse } from "../env/sockets/client-link.ts";
import { collectGarbage, systemTimers, systemWaiting } from "../env/system.ts";
import { budget, UNLIMITED } from "../lua/budget.ts";
import type { ThreadContext } from "../server/context.ts";
import { exercise } from "./exercise.ts";
import { ScratchSite } from "./scratch-site.ts";

/** Under a memory cap, it needs this much room at its start, and half of it to go on. */
const ROOM_BYTES: number = 128 << 20;
/** The thread's load, warm-up included, stays below this. That is too little to start a thread. */
const LOAD_MAX = 0.6;
/** A primary with more commands a second than this is not idle. */
const IDLE_RATE = 100;
/** How long the conditions must hold before it starts. */
const SETTLE_MS = 500;
/** However little time it gets, it frees its memory after this long. */
const LIMIT_MS = 30_000;
/** The idle time that it can save up, which bounds a burst of steps. */
const CREDIT_MS_MAX = 1;
const SUSPENDED_MS = 100;
/** V8 keeps unused hidden classes, and the closures in them, through two collections. */
const COLLECTIONS = 3;

export class WarmUp {
  private state: "waiting" | "running" | "suspended" | "over" = "waiting";
  private readonly context: ThreadContext;
  private site: ScratchSite | null = null;
  /** While it waits, since when it could run. Afterwards, when it began. */
  private sinceMs: number = systemWaiting.now();
  private lastTick = { atMs: 0, commands: 0 };
  /** The value of `unusedMs` at which it has no credit. */
  private spentMs = 0;

  constructor(context: ThreadContext) {
    this.context = context;
  }

  /** With each turn of the housekeeping. */
  tick(): void {
    if (this.state === "over") return;
    const nowMs = systemWaiting.now();
    const isOn = this.context.config.flag("warm-up");
    const mayRun = isOn && this.mayRun(nowMs);
    if (this.state === "waiting") {
      if (!mayRun) this.sinceMs = nowMs;
      else if (nowMs - this.sinceMs >= SETTLE_MS) this.begin();
    } else if (!isOn) this.end("stopped: it was turned off");
    else if (!this.context.store.budget.hasSpare(ROOM_BYTES / 2))
      this.end("stopped: memory is short");
    else if (nowMs - this.sinceMs > LIMIT_MS) this.end("stopped: the server is busy");
    else this.state = mayRun ? "running" : "suspended";
  }

  private mayRun(nowMs: number): boolean {
    const { cluster, files, groups, replication, stats } = this.context;
    const { lastTick } = this;
    const commands = stats.sum("commands_processed");
    this.lastTick = { atMs: nowMs, commands };
    if (files.get("loading_since") !== 0) return false;
    if (replication.primary !== null) return replication.primary.state === "connected";
    const rate = (1000 * (commands - lastTick.commands)) / (nowMs - lastTick.atMs);
    return (cluster !== null || groups !== null) && rate <= IDLE_RATE;
  }

  private begin(): void {
    if (!this.context.store.budget.hasSpare(ROOM_BYTES)) {
      this.end("skipped: memory is short");
      return;
    }
    const failed = (error: unknown): void => this.end(`stopped: ${errorText(error)}`);
    const site = new ScratchSite(this.context, failed);
    this.site = site;
    this.state = "running";
    this.sinceMs = systemWaiting.now();
    this.spentMs = unusedMs();
    exercise(site, this.context.cluster !== null, () => this.pause(site)).then(
      () => this.end("done"),
      failed,
    );
  }

  private async pause(site: ScratchSite): Promise<void> {
    for (;;) {
      const unused = unusedMs();
      const creditMs = Math.min(Math.max(unused - this.spentMs, -SUSPENDED_MS), CREDIT_MS_MAX);
      this.spentMs = unused - creditMs;
      if (this.state === "running" && creditMs > 0) return;
      await site.sleep(this.state === "running" ? Math.ceil(-creditMs / LOAD_MAX) : SUSPENDED_MS);
    }
  }

  private end(outcome: string): void {
    if (this.state === "over") return;
    this.state = "over";
    this.context.log("notice", `Warm-up ${outcome}.`);
    if (this.site === null) return;
    this.site.close();
    this.site = null;
    for (let n = 1; n <= COLLECTIONS; n++) systemTimers.after(n * SUSPENDED_MS, freeScratchStores);
  }
}

/** V8 does not know the size of shared memory, so it would see no reason to collect. */
function freeScratchStores(): void {
  forgetScratchRanges();
  budget.limits = UNLIMITED;
  collectGarbage();
}

/** How much longer the thread could have worked so far, without exceeding `LOAD_MAX`. */
function unusedMs(): number {
  return LOAD_MAX * systemWaiting.now() - clientLoopUse().activeMs;
}
