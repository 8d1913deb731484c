/** The settings in which tests run: what differs between the machines of users. */
import { expectsRing } from "../../test/support/environment.ts";
import { onMachine } from "../../test/support/machine.ts";

export type SettingName = "default" | "libuv" | "io_uring" | "portable" | "16-processors" | "long";

export type Setting = {
  /** The tests that a tier repeats in it, by the start of their paths. */
  readonly paths?: readonly string[];
  /** Cores that its jobs count as using, whatever they were recorded to get. */
  readonly cores?: number;
  readonly environment?: NodeJS.ProcessEnv;
};

const DEPEND_ON_SOCKETS: readonly string[] = [
  ...["test/links/slow-readers", "test/links/soak", "test/abuse/large"],
  ...["test/differential/protocol", "test/differential/blocked", "test/differential/pubsub"],
  ...["test/threads/busy", "test/threads/moves", "test/threads/scaling", "test/persistence/commit"],
  ...["test/replication/primary", "test/process/connections", "test/process/lifecycle"],
];

export const SETTINGS: Readonly<Record<SettingName, Setting>> = {
  default: {},
  // Users of macOS get this path, so it runs more than io_uring does.
  libuv: {
    paths: [...DEPEND_ON_SOCKETS, "test/clients/", "test/http", "test/security"],
    environment: { ZEROHOP_IO: "libuv" },
  },
  io_uring: { paths: DEPEND_ON_SOCKETS, environment: { ZEROHOP_IO: "io_uring" } },
  portable: {
    paths: [
      ...["test/client/", "test/clients/ioredis", "test/clients/node-redis"],
      ...["test/cluster/failover", "test/cluster/pubsub", "test/persistence/commit"],
    ],
    environment: { ZEROHOP_IO: "portable" },
  },
  "16-processors": {
    paths: [
      ...["test/smoke", "test/chaos/chaos", "test/differential/commands"],
      ...["test/differential/blocked", "test/differential/pubsub", "test/differential/tracking"],
    ],
    environment: {
      ...onMachine({ processors: 16 }),
      ZEROHOP_TEST_THREADS: "auto",
      ZEROHOP_SHUFFLE: "1",
    },
    cores: 2,
  },
  long: { environment: { ZEROHOP_LONG: "1" }, cores: 1 },
};

/** These test the choice of an I/O path, or run where libuv's handles cannot be had. */
const CHOOSE_THEIR_PATH: readonly string[] = [
  ...["test/links/contract", "test/links/ring", "test/links/io-path"],
  ...["test/process/portable", "test/windows/wine"],
  ...["test/process/runtimes", "test/process/start-errors", "test/embed/permission", "bench/"],
];

/** A container denies io_uring, so CI's tests take `aio`, although its machine would allow both. */
function defaultPath(file: string): NodeJS.ProcessEnv {
  const chooses = CHOOSE_THEIR_PATH.some((path) => file.startsWith(path));
  return expectsRing && !chooses ? { ZEROHOP_IO: "aio" } : {};
}

/** The environment to start a test with. */
export function environmentOf(name: SettingName, file: string): NodeJS.ProcessEnv {
  const env = { ...defaultPath(file), ...process.env, ...SETTINGS[name].environment };
  // With it Node reads all root certificates at every start, and the tests start thousands of
  // processes. Only long forms reach a registry, and the npm that installs an earlier release.
  if (env["ZEROHOP_LONG"] !== "1") {
    env["ZEROHOP_NPM_CA_CERTS"] ??= env["NODE_EXTRA_CA_CERTS"];
    delete env["NODE_EXTRA_CA_CERTS"];
  }
  return env;
}
