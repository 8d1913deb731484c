/** Bun and Deno provide Node's public modules, but not its internals. */
export const isNode: boolean =
  process.versions["bun"] === undefined && process.versions["deno"] === undefined;

export const isMac: boolean = process.platform === "darwin";
export const isWindows: boolean = process.platform === "win32";

/** These ask a process to end. On Windows, Ctrl-Break and closing the console do too. */
export const END_SIGNALS: readonly NodeJS.Signals[] = isWindows
  ? ["SIGTERM", "SIGINT", "SIGBREAK", "SIGHUP"]
  : ["SIGTERM", "SIGINT"];

/** Whether Node's --permission denies this. */
export function isDenied(scope: "net" | "worker"): boolean {
  const { permission } = process as { permission?: { has(scope: string): boolean } };
  return isNode && permission?.has(scope) === false;
}

/** The longest path of a Unix socket. macOS and the BSDs have less room than Linux. */
export const UNIX_PATH_BYTES_MAX: number = /darwin|bsd/.test(process.platform) ? 103 : 107;

/** Whether the use of an API with a pending deprecation would end the process. */
export function throwsAtPendingDeprecations(): boolean {
  const { env, execArgv, noDeprecation, throwDeprecation } = process;
  if (!throwDeprecation || noDeprecation) return false;
  const options = [...execArgv, env["NODE_OPTIONS"]].join(" ");
  return env["NODE_PENDING_DEPRECATION"] === "1" || /--pending[-_]deprecation/.test(options);
}

/** Runs something without the warning that Node gives at the first use of an unstable API. */
export function withoutWarnings<Result>(run: () => Result): Result {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return run();
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** Calls `used` before each command of Bun's own Redis client. Does nothing elsewhere. */
export function onBunClientUse(used: () => void): void {
  const { Bun: bun } = globalThis as { Bun?: { RedisClient?: { prototype: object } } };
  const prototype = bun?.RedisClient?.prototype ?? {};
  const apply = (method: () => unknown, self: unknown, values: unknown[]): unknown => {
    used();
    return Reflect.apply(method, self, values);
  };
  for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(prototype)))
    if (typeof value === "function" && name !== "constructor" && name !== "close")
      Reflect.set(prototype, name, new Proxy(value, { apply }));
}
