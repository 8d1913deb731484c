/** The kit's engine: loaded on first use, with a code cache that grows by stages. */
import { preloadEngine } from "../env/engine-loader.ts";
import { withRealTimers } from "../env/sandbox.ts";
import type { ensureFolderServer } from "../folder/ensure-server.ts";
import type { startCluster } from "./cluster.ts";
import type { endIdleServers, startGlobalServer, startReserved } from "./global-server.ts";
import type { projectDirectives } from "./project-directives.ts";
import type { memoryServer } from "./redirect/memory-server.ts";
import type { startServer } from "./server.ts";

export type KitEngine = {
  readonly endIdleServers: typeof endIdleServers;
  readonly ensureFolderServer: typeof ensureFolderServer;
  readonly memoryServer: typeof memoryServer;
  readonly projectDirectives: typeof projectDirectives;
  readonly startCluster: typeof startCluster;
  readonly startGlobalServer: typeof startGlobalServer;
  readonly startReserved: typeof startReserved;
  readonly startServer: typeof startServer;
};

/** Each has run more code than the one before. By a second start, commands have run too. */
const STAGES = ["server", "used server", "cluster"] as const;

export class LazyEngine {
  loaded: KitEngine | null = null;
  private readonly require: () => KitEngine;
  private save: (stage: number) => void = () => {};
  private starts = 0;

  constructor(require: () => KitEngine) {
    this.require = require;
  }

  get(): KitEngine {
    this.loaded ??= withRealTimers(() => {
      this.save = preloadEngine("kit");
      return this.require();
    });
    return this.loaded;
  }

  /** Saves the code that has run so far, and returns `value`. */
  started<T>(what: "server" | "cluster", value: T): T {
    const isUsed = this.starts++ > 0 && what === "server";
    this.save(STAGES.indexOf(isUsed ? "used server" : what));
    return value;
  }
}
