/**
 * What the doors of the test kit share. It is small, and loads the engine only when a server is
 * needed. In a test runner's sandbox it hands out the worker's one copy, which lives outside.
 *
 * The kit takes `Date` and the environment from each test file's global object.
 */
import { outsideSandbox, ownFolder, PROGRAM } from "../env/engine-loader.ts";
import type { Sandbox } from "../env/sandbox.ts";
import { globalServer } from "../testing/current-server.ts";
import { LazyEngine } from "../testing/lazy-engine.ts";
import { Presets } from "../testing/preset.ts";
import { placeOf } from "../testing/redirect/addresses.ts";
import { DropIn } from "../testing/redirect/drop-in.ts";
import { type HasEnded, Redirect } from "../testing/redirect/redirect.ts";
import type { Route } from "../testing/redirect/routes.ts";
import { type JestPreset, jestPreset } from "../testing/system/jest-run.ts";
import { intoSandbox } from "../testing/system/realm.ts";
import {
  ROOT_CHECK_FILE,
  settleVitest,
  tellsPlugins,
  type Vitest,
} from "../testing/system/vitest-run.ts";
import type {
  ClusterOptions,
  RedisAddress,
  ServerOptions,
  TestCluster,
  TestServer,
} from "../testing/types.ts";
import { ownEngine } from "./own-engine.ts";

type Kit = {
  startServer(options: ServerOptions): Promise<TestServer>;
  startCluster(options: ClusterOptions): Promise<TestCluster>;
  startGlobalServer(options: ServerOptions): Promise<TestServer>;
  globalServer(): TestServer;
  beginPreset(hasHttp: boolean, hasEnded?: HasEnded): Promise<void>;
  register(hasEnded: HasEnded): void;
  /** For Jest's main process. Returns the preset with this setup file. */
  guardJest(line: string): JestPreset;
  /** For Vitest's main process. Takes a project's folder, or null for the root. */
  guardVitest(project: string | null): void;
  followVitest(vitest: Vitest): void;
  vitestRootCheck(): string;
  serverAt(address?: RedisAddress | readonly RedisAddress[]): TestServer;
  route(addresses: readonly RedisAddress[], route: Route): void;
  /** True if the project's "ioredis" can be replaced by the drop-in. */
  registerIoredis(hasEnded: HasEnded): boolean;
  loadIoredis(): unknown;
  replaceIoredis(): void;
};

const engine = new LazyEngine(ownEngine);
const presets = new Presets(engine);
const redirect = new Redirect(engine);
const dropIn = new DropIn();

export function kitFor(sandbox: Sandbox): Kit {
  return intoSandbox<Kit>(sandbox, {
    startServer: async (options) =>
      engine.started("server", await engine.get().startServer(options, PROGRAM, sandbox)),
    startCluster: async (options) =>
      engine.started("cluster", await engine.get().startCluster(options, PROGRAM, sandbox)),
    startGlobalServer: async (options) =>
      engine.started("server", await engine.get().startGlobalServer(options, PROGRAM, sandbox)),
    globalServer,
    beginPreset(hasHttp, hasEnded = () => undefined) {
      redirect.register(sandbox, "preset", hasEnded);
      return presets.begin(sandbox, hasHttp);
    },
    register: (hasEnded) => redirect.register(sandbox, "register", hasEnded),
    guardJest(line) {
      redirect.guardJest(sandbox);
      return jestPreset(line);
    },
    guardVitest(project) {
      // Vitest also reads the projects that it will not run. Those that run call `followVitest`.
      const file = redirect.guardRunner(sandbox);
      if (project === null || !tellsPlugins(project)) file.runnerClaim = "all";
    },
    followVitest(vitest) {
      redirect.guardRunner(sandbox).runnerClaim = settleVitest(vitest);
    },
    vitestRootCheck: () => `${ownFolder()}/${ROOT_CHECK_FILE}`,
    serverAt: (address) => redirect.activeFile(sandbox, "serverAt", false).servers.forTest(address),
    route(addresses, route) {
      const method = route === "memory" ? "intercept" : "passThrough";
      redirect.activeFile(sandbox, method, true).routes.set(addresses.map(placeOf), route);
    },
    registerIoredis(hasEnded) {
      redirect.register(sandbox, "ioredis", hasEnded);
      return dropIn.isAvailable;
    },
    loadIoredis: () => dropIn.load(redirect.fileOf(sandbox)),
    replaceIoredis: () => dropIn.replace(redirect.fileOf(sandbox)),
  });
}

const outside = outsideSandbox<{ kitFor: typeof kitFor }>("kit.cjs");

export const kit: Kit = (outside?.kitFor ?? kitFor)(globalThis);
