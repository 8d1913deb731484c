/** `--latency`: the time of a PING in milliseconds, a hundred times a second. */
import { checked } from "../../client/reply-values.ts";
import type { Terminal } from "../../env/process/terminal.ts";
import { realTime } from "../../env/real-time.ts";
import type { Caller } from "./caller.ts";
import type { Format } from "./format.ts";

const PAUSE_MS = 10;
const SAMPLING_MS = 1000;

/** For a person it goes on until Ctrl-C. For a program it prints one line after `forMs`. */
export async function latency(
  caller: Caller,
  terminal: Terminal,
  format: Format,
  forMs: number,
): Promise<void> {
  const connection = await caller.open();
  const endMs = realTime.nowMs() + (forMs > 0 ? forMs : SAMPLING_MS);
  let [least, most, total] = [Number.POSITIVE_INFINITY, 0, 0];
  for (let count = 1; ; count++) {
    const beganMs = realTime.nowMs();
    checked(await connection.call("PING"));
    const ms = realTime.nowMs() - beganMs;
    [least, most, total] = [Math.min(least, ms), Math.max(most, ms), total + ms];
    const [min, max, avg] = [least, most, total / count].map((each) => each.toFixed(2));
    if (format === "formatted") {
      terminal.print(`\x1b[0G\x1b[2Kmin: ${min}, max: ${max}, avg: ${avg} (${count} samples)`);
    } else if (realTime.nowMs() >= endMs) {
      const json = `{"min": ${min}, "max": ${max}, "avg": ${avg}, "count": ${count}}`;
      const line = [min, max, avg, count].join(format === "csv" ? "," : " ");
      terminal.print(`${format === "json" ? json : line}\n`);
      return;
    }
    await terminal.sleep(PAUSE_MS);
  }
}
