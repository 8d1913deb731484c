/**
 * Checks a client's pending output against its class's `client-output-buffer-limit`. The hard limit
 * applies at once, the soft limit after the configured number of whole seconds.
 */
import type { OutputLimit } from "../../config/config.ts";

export class OutputWatch {
  /** The Unix time in seconds when the soft limit was reached; 0 while below it. */
  private softSince = 0;

  /** True if the client must be closed. */
  isOver(limit: OutputLimit, pendingBytes: number, unixMs: number): boolean {
    const { hardBytes, softBytes, softSeconds } = limit;
    if (hardBytes !== 0 && pendingBytes >= hardBytes) return true;
    if (softBytes === 0 || pendingBytes < softBytes) {
      this.softSince = 0;
      return false;
    }
    const now = Math.floor(unixMs / 1000);
    if (this.softSince === 0) this.softSince = now;
    return now - this.softSince > softSeconds;
  }
}
