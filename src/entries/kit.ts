/**
 * What the doors of the test kit share. It is small, and loads the engine only when a server is
 * needed. In a test runner's sandbox it hands out the worker's one copy, which lives outside.
 */
import { outsideSandbox, PROGRAM } from "../env/engine-loader.ts";
import { intoSandbox } from "../env/realm.ts";
import type { Sandbox } from "../env/sandbox.ts";
import { globalServer } from "../testing/current-server.ts";
import { DropIn } from "../testing/drop-in/redirect.ts";
import { LazyEngine } from "../testing/lazy-engine.ts";
import { Presets } from "../testing/preset.ts";
import type { ClusterOptions, ServerOptions, TestCluster, TestServer } from "../testing/types.ts";
import { ownEngine } from "./own-engine.ts";

type Kit = {
  startServer(options: ServerOptions): Promise<TestServer>;
  startCluster(options: ClusterOptions): Promise<TestCluster>;
  startGlobalServer(options: ServerOptions): Promise<TestServer>;
  globalServer(): TestServer;
  beginPreset(hasHttp: boolean): Promise<void>;
  loadIoredis(): unknown;
  replaceIoredis(): void;
};

const engine = new LazyEngine(ownEngine);
const presets = new Presets(engine);
const dropIn = new DropIn(engine);

export function kitFor(sandbox: Sandbox): Kit {
  return intoSandbox<Kit>(sandbox, {
    startServer: async (options) =>
      engine.started("server", await engine.get().startServer(options, PROGRAM, sandbox)),
    startCluster: async (options) =>
      engine.started("cluster", await engine.get().startCluster(options, PROGRAM, sandbox)),
    startGlobalServer: async (options) =>
      engine.started("server", await engine.get().startGlobalServer(options, PROGRAM, sandbox)),
    globalServer,
    beginPreset: (hasHttp) => presets.begin(sandbox, hasHttp),
    loadIoredis: () => dropIn.load(sandbox),
    replaceIoredis: () => dropIn.replace(sandbox),
  });
}

const outside = outsideSandbox<{ kitFor: typeof kitFor }>("kit.cjs");

export const kit: Kit = (outside?.kitFor ?? kitFor)(globalThis);
