/** Prints what the tool has to say: as text, or with `--json` as one object a line. */
import { toBinary } from "../../base/bytes.ts";
import type { Terminal } from "../../env/process/terminal.ts";
import { realTime } from "../../env/real-time.ts";
import { counted, duration, grouped, size, table } from "../wording.ts";
import { type CopyProgress, measured, type Plan, type Progress } from "./plan.ts";
import type { Checkup } from "./verbs/check.ts";

export type Message =
  | ({ type: "check" } & Checkup)
  | ({ type: "plan" } & Plan)
  | ({ type: "progress" } & (Progress | CopyProgress))
  | { type: "step" | "note" | "done"; text: string }
  | { type: "refused" | "failed" | "stopped"; text: string; advice: string };

const CLEAR_LINE = "\r\x1b[K";
/** The states of a node that has told its figures, which may all be 0. */
const ANSWERING = /^(?:primary|replica)(?!, stalled)/;
const HEADS = { refused: "Refused", failed: "Failed", stopped: "Stopped" };

function checkLines({ nodes, findings }: Checkup): string[] {
  const rows = nodes.map((node) => [
    `${node.role === "replica" ? "  " : ""}${node.name}${node.name === node.address ? "" : ` (${node.address})`}`,
    node.id.slice(0, 8),
    node.state,
    node.role === "primary" ? grouped(node.slots) : "",
    ...(node.bytes === 0 && !ANSWERING.test(node.state)
      ? []
      : [grouped(node.keys), size(node.bytes), grouped(node.callsPerSecond)]),
  ]);
  const lines = [
    ...table("lllrrrr", [["Node", "Id", "State", "Slots", "Keys", "Memory", "Calls/s"], ...rows]),
    "",
  ];
  for (const { level, what, why, mend } of findings) {
    lines.push(`${level === "problem" ? "Problem" : "Warning"}: ${what} ${why}`);
    if (mend) lines.push(`  Run: zerohop cluster ${mend.join(" ")}`);
  }
  if (findings.every(({ level }) => level !== "problem"))
    lines.push("All slots are served, and all nodes agree.");
  return lines;
}

function planLines({ title, steps, moves = [], balance, notes }: Plan): string[] {
  const lines =
    steps.length === 0 ? [] : [`${title}:`, ...steps.map((text, i) => `  ${i + 1}. ${text}`)];
  if (moves.length > 0) {
    const rows = moves.map((move) => [
      move.from,
      move.to,
      grouped(move.slots),
      grouped(move.keys),
      size(move.bytes),
      move.way === "MIGRATE" ? "key by key" : "atomically",
    ]);
    lines.push("", ...table("llrrrl", [["From", "To", "Slots", "Keys", "Size", "How"], ...rows]));
  }
  if (moves.length > 0 && balance !== undefined) {
    const { by, nodes } = balance;
    const rows = nodes.map(({ name, before, after }) => [
      name,
      measured(by, before),
      measured(by, after),
    ]);
    lines.push("", ...table("lrr", [[`By ${by}`, "Before", "After"], ...rows]));
  }
  if (lines.length > 0) lines.push("");
  return [...lines, ...notes.map((note) => `Note: ${note}`)];
}

function progressLine({
  slots,
  slotsTotal,
  keys,
  bytesPerSecond,
  leftMs,
  longestPauseMs,
}: Progress): string {
  const parts = [
    `${grouped(slots)}/${counted(slotsTotal, "slot")}`,
    counted(keys, "key"),
    `${size(bytesPerSecond)}/s`,
  ];
  if (slots < slotsTotal) parts.push(`${duration(Math.max(1000, leftMs))} left`);
  if (longestPauseMs !== null) parts.push(`longest pause ${duration(longestPauseMs)}`);
  return `  ${parts.join("  ")}`;
}

function copyLine({ bytes, bytesTotal, keys, bytesPerSecond }: CopyProgress): string {
  const rate = `${size(bytesPerSecond)}/s`;
  if (bytesTotal === null) return `  ${size(bytes)}  ${rate}`;
  const leftMs = Math.max(1000, (1000 * (bytesTotal - bytes)) / bytesPerSecond);
  const left = bytes < bytesTotal ? `  ${duration(leftMs)} left` : "";
  return `  ${size(bytes)}/${size(bytesTotal)}  ${counted(keys, "key")}  ${rate}${left}`;
}

function isUnfinished(progress: Progress | CopyProgress): boolean {
  if ("slots" in progress) return progress.slots < progress.slotsTotal;
  return progress.bytes !== progress.bytesTotal;
}

function linesOf(message: Message): string[] {
  if (message.type === "check") return checkLines(message);
  if (message.type === "plan") return planLines(message);
  if (message.type === "progress")
    return ["slots" in message ? progressLine(message) : copyLine(message)];
  if ("advice" in message)
    return [`${HEADS[message.type]}: ${message.text}`, `  ${message.advice}`];
  return [message.type === "step" ? `${message.text} ...` : message.text];
}

export class Printer {
  readonly #terminal: Terminal;
  readonly #isJson: boolean;
  /** The first progress line waits too: an estimate needs some work to go by. */
  #nextProgressMs = 0;
  /** A progress line stands on the screen, and the next output replaces it. */
  #isLineOpen = false;

  constructor(terminal: Terminal, isJson: boolean) {
    this.#terminal = terminal;
    this.#isJson = isJson;
  }

  print(message: Message): void {
    const isLive = this.#terminal.isShown && !this.#isJson;
    const isPassing = message.type === "progress" && isUnfinished(message);
    if (isPassing && realTime.nowMs() < this.#nextProgressMs) return;
    this.#nextProgressMs = realTime.nowMs() + (isLive ? 250 : 2000);
    if (this.#isLineOpen) this.#terminal.print(CLEAR_LINE);
    this.#isLineOpen = isLive && isPassing;
    const lines = this.#isJson ? [JSON.stringify(message)] : linesOf(message);
    const text = lines.map((line) => (this.#isLineOpen ? line : `${line}\n`)).join("");
    const bytes = toBinary(text);
    if ("advice" in message && !this.#isJson) this.#terminal.complain(bytes);
    else this.#terminal.print(bytes);
  }
}
