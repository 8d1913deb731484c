/** Shows a thread's memory pressure in the statistics and the log. */
import { PRESSURE_LEVELS, type PressureLevel } from "../../observe/counter-table.ts";
import { statIndex } from "../../observe/counters.ts";
import type { ThreadContext } from "../context.ts";
import type { ClientMemory } from "./client-memory.ts";

/** The least time between two lines. A level is also shown for a second after it has passed. */
const LOG_EVERY_MS = 5000;
const SHOWN_MS = 1000;
const MB = 2 ** 20;
const LEVEL = statIndex("memory_pressure");

const EFFECTS: Readonly<Record<Exclude<PressureLevel, "none">, string>> = {
  tight: "clients with unread replies are slowed down",
  full: "long requests and replies wait",
  refusing: "new connections are refused, except for operators and replicas",
};

export class PressureReport {
  private readonly context: ThreadContext;
  private readonly memory: ClientMemory;
  private shown: PressureLevel = "none";
  private shownMs = 0;
  private logged: PressureLevel = "none";
  private loggedMs = Number.NEGATIVE_INFINITY;

  constructor(context: ThreadContext, memory: ClientMemory) {
    this.context = context;
    this.memory = memory;
  }

  reached(level: PressureLevel): void {
    const nowMs = this.context.store.clock.monotonicMs();
    const isLower = PRESSURE_LEVELS.indexOf(level) < PRESSURE_LEVELS.indexOf(this.shown);
    if (isLower && nowMs - this.shownMs < SHOWN_MS) return;
    this.shown = level;
    this.shownMs = nowMs;
  }

  /** The thread ends, and its row of statistics stays. */
  end(): void {
    this.context.keepingRows(() => {
      this.context.countFor(-1);
      this.context.stats.set(LEVEL, 0);
    });
  }

  tick(level: PressureLevel): void {
    const { context, memory } = this;
    this.reached(level);
    const { shown } = this;
    context.countFor(-1);
    context.stats.set(LEVEL, PRESSURE_LEVELS.indexOf(shown));
    const nowMs = context.store.clock.monotonicMs();
    if (shown === this.logged || nowMs - this.loggedMs < LOG_EVERY_MS) return;
    this.logged = shown;
    this.loggedMs = nowMs;
    const subject = `Memory pressure on thread ${context.thread}`;
    if (shown === "none") {
      context.log("notice", `${subject} has ended`);
      return;
    }
    const { estimatedLeft, socketBytes } = context.store.budget;
    const held = Math.round((memory.total() + socketBytes) / MB);
    const free = Math.max(0, Math.round(estimatedLeft / MB));
    const sizes = `${memory.clients()} clients hold ${held} MiB, and ${free} MiB are free`;
    context.log("warning", `${subject} is "${shown}": ${EFFECTS[shown]}. ${sizes}.`);
  }
}
