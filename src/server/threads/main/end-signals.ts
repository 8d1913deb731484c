/** Handles SIGTERM and SIGINT according to `shutdown-on-sigterm` and `shutdown-on-sigint`. */
import type { EndOptions } from "../../../commands/core/hosts/server.ts";
import type { Config } from "../../../config/config.ts";

export class EndSignals {
  private readonly config: Config;
  private readonly handOver: (done: () => void) => void;
  /** The options of the signal whose shutdown is waiting for a hand-over, or null. */
  private waiting: object | null = null;

  constructor(config: Config, handOver: (done: () => void) => void) {
    this.config = config;
    this.handOver = handOver;
  }

  /** Calls `end` after the hand-over, if there is one. A second signal skips the wait. */
  received(signal: string, end: (options: EndOptions) => void): void {
    const isTerm = signal !== "SIGINT";
    const words = this.config
      .text(isTerm ? "shutdown-on-sigterm" : "shutdown-on-sigint")
      .split(" ");
    const saves = words.find((word) => word === "save" || word === "nosave") ?? "as-configured";
    const options: EndOptions = {
      saves,
      forces: words.includes("force"),
      isNow: words.includes("now"),
      isSafe: words.includes("safe"),
    };
    const handsOver = words.includes("failover") || (isTerm && !options.isNow);
    if (!handsOver || this.waiting !== null) {
      this.waiting = null;
      end(options);
      return;
    }
    this.waiting = options;
    this.handOver(() => {
      if (this.waiting !== options) return;
      this.waiting = null;
      end(options);
    });
  }
}
