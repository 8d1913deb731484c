import type { LoopUse } from "../env/env.ts";
import type { OomScoreFile } from "../env/process/oom-score.ts";
import { systemUsage, type Usage } from "../env/process/usage.ts";
import { block, heapUsed, loopUse, soon } from "../env/system.ts";
import type { FileLocks } from "../server/file-locks.ts";
import type { Hosting } from "../server/hosting.ts";
import type { Ending } from "./call-host.ts";
import { guestHosting } from "./guest-hosting.ts";

export class GuestHost {
  readonly hosting: Hosting = guestHosting();
  /** Null until the handle has locked its files, and after it has closed. */
  fileLocks: FileLocks | null = null;
  /** The last warning that a server would have logged. */
  lastWarning = "";
  /** Listeners, blocked calls and subscriptions, which end with the handle. */
  readonly endings: Set<Ending> = new Set();
  /** The OOM score belongs to the application, so the store leaves it alone. */
  readonly oomScore: OomScoreFile = {
    read: () => null,
    write: () => "the process is the application's",
  };

  sleep(ms: number): void {
    block(ms);
  }

  /** Prints nothing, because standard output belongs to the application. */
  log(level: string, text: string): void {
    if (level === "warning") this.lastWarning = text;
  }

  heapUsed(): number {
    return heapUsed();
  }

  loopUse(): LoopUse {
    return loopUse();
  }

  usage(): Usage {
    return systemUsage();
  }

  /** A client must not end the application, so SHUTDOWN closes only the handle's listeners. */
  shutdown(): void {
    soon(() => {
      for (const ending of this.endings) if (ending.isListener) void ending.close();
    });
  }

  protected endListening(): void {
    const endings = [...this.endings];
    // Cleared first, because a broken store calls this method recursively.
    this.endings.clear();
    for (const ending of endings) ending.halt();
  }
}
