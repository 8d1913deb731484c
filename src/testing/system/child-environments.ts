/** Adapts every process and thread that this thread starts. */
import type { WorkerOptions } from "node:worker_threads";
import { isNode } from "../../env/runtime.ts";
import { replace } from "./dial-hooks.ts";

/** The variables to set in an environment. */
export type Additions = (env: NodeJS.ProcessEnv) => Readonly<Record<string, string>>;

/** Takes and returns a program and its arguments. */
export type Rewrite = (words: readonly string[], cwd: string) => string[];

/** The file that the additions make a child load. `isLoaded`: this thread began with it too. */
export type Preload = { readonly path: string; readonly isLoaded: boolean };

type Options = { readonly env?: NodeJS.ProcessEnv; readonly cwd?: unknown };
type Spawning = Options & { file: string; args: string[]; envPairs?: string[] };
type ShellCommand = { env(variables: unknown): unknown };
type Bun = {
  $: { (...template: unknown[]): ShellCommand; readonly ShellPromise: { prototype: ShellCommand } };
};

const THREAD_VARIABLES = "zerohop.threadVariables";

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function folderOf(options: Options | undefined): string {
  return typeof options?.cwd === "string" ? options.cwd : ".";
}

/** What a child inherits. A test runner's sandbox has only a copy. */
export function ownEnvironment(): NodeJS.ProcessEnv {
  return process.env;
}

/** The additions for this thread. One with `SHARE_ENV` does not find them in its environment. */
export function threadVariables(): NodeJS.ProcessEnv {
  const { getEnvironmentData } = process.getBuiltinModule("node:worker_threads");
  return (getEnvironmentData(THREAD_VARIABLES) ?? {}) as NodeJS.ProcessEnv;
}

export function adaptChildren(additions: Additions, rewrite: Rewrite, preload: Preload): void {
  const childProcess = process.getBuiltinModule("node:child_process");
  const threads = process.getBuiltinModule("node:worker_threads");
  const extended = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv => {
    const copy: NodeJS.ProcessEnv = {};
    // Node passes inherited properties on too.
    for (const name in env) copy[name] = env[name];
    return Object.assign(copy, additions(copy));
  };
  // All asynchronous functions end here, also in their promisified forms.
  replace(childProcess.ChildProcess.prototype, "spawn", (_child, [first], _callers, real) => {
    const options = first as Spawning | undefined;
    if (options?.envPairs !== undefined) {
      const env = Object.fromEntries(options.envPairs.map((pair) => pair.split(/(?!^)=(.*)/s)));
      options.envPairs = Object.entries(extended(env)).map((pair) => pair.join("="));
      const [file, ...rest] = rewrite([options.file, ...options.args.slice(1)], folderOf(options));
      Object.assign(options, { file, args: [options.args[0], ...rest] });
    }
    return real();
  });
  for (const name of ["spawnSync", "execFileSync", "execSync"])
    replace(childProcess, name, (_module, values, _callers, real) => {
      const at = name === "execSync" || isObject(values[1]) ? 1 : 2;
      const options = values[at] as Options | undefined;
      values[at] = { ...options, env: extended(options?.env ?? process.env) };
      if (Array.isArray(values[1])) {
        const [file, ...rest] = rewrite([values[0], ...values[1]].map(String), folderOf(options));
        if (typeof values[0] === "string") values.splice(0, 2, file, rest);
      }
      return real();
    });
  const adapter: ProxyHandler<typeof threads.Worker> = {
    construct(real, [file, options], target): object {
      const start = (own: unknown): object => Reflect.construct(real, [file, own], target);
      const env = isObject(options?.env) ? extended(options.env) : undefined;
      const variables = additions(env ?? process.env);
      threads.setEnvironmentData(THREAD_VARIABLES, variables);
      if (!("NODE_OPTIONS" in variables)) return start(options);
      // Bun's threads neither inherit a preload nor read one from their environment.
      if (!isNode)
        return start({ ...options, preload: [preload.path, options?.preload ?? []].flat() });
      if (env !== undefined) return start({ ...options, env });
      // With `execArgv`, Node reads NODE_OPTIONS again, and the program may have changed it.
      const { isLoaded } = preload;
      if (isLoaded && variables["NODE_OPTIONS"] === process.env["NODE_OPTIONS"])
        return start(options);
      return withVariables(variables, () =>
        isLoaded || options?.execArgv ? start(options) : startWithOwnFlags(start, options),
      );
    },
  };
  threads.Worker = new Proxy(threads.Worker, adapter);
  const { Bun: bun, Worker } = globalThis as unknown as {
    Bun?: Bun;
    Worker?: typeof threads.Worker;
  };
  if (bun === undefined) return;
  Reflect.set(globalThis, "Worker", new Proxy(Worker!, adapter));
  adaptBunChildren(bun, extended);
}

/** Bun's `node:child_process` ends in these functions too. */
function adaptBunChildren(bun: Bun, extended: (env: NodeJS.ProcessEnv) => NodeJS.ProcessEnv): void {
  for (const name of ["spawn", "spawnSync"])
    replace(bun, name, (_bun, values, _callers, real) => {
      const at = isObject(values[0]) ? 0 : 1;
      const options = values[at] as Options | undefined;
      values[at] = { ...options, env: extended(options?.env ?? process.env) };
      return real();
    });
  replace(bun.$.ShellPromise.prototype, "env", (_shell, values, _callers, real) => {
    values[0] = extended((values[0] as Options["env"]) ?? process.env);
    return real();
  });
  // A command has the variables of its shell, unless its own `env` is called.
  const variables = Object.getOwnPropertySymbols(bun.$).find((key) => key.description === "env");
  if (variables === undefined) return;
  bun.$ = new Proxy(bun.$, {
    apply: (shell, _self, values) => shell(...values).env(Reflect.get(shell, variables)),
  });
}

/** Spells out the flags that a thread would inherit. Node refuses those of the whole process. */
function startWithOwnFlags(
  start: (options: WorkerOptions) => object,
  options: WorkerOptions | undefined,
): object {
  const { execArgv } = process;
  try {
    return start({ ...options, execArgv });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== "ERR_WORKER_INVALID_EXEC_ARGV") throw error;
    const refused = message.split(/[:,] /);
    return start({ ...options, execArgv: execArgv.filter((flag) => !refused.includes(flag)) });
  }
}

function withVariables<T>(variables: ReturnType<Additions>, run: () => T): T {
  const before = Object.keys(variables).map((name) => [name, process.env[name]] as const);
  Object.assign(process.env, variables);
  try {
    return run();
  } finally {
    for (const [name, value] of before) {
      if (value === undefined) delete process.env[name];
      else process.env[name] = value;
    }
  }
}
