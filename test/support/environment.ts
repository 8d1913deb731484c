/**
 * What the suites read from the environment, in one place.
 *
 *   CI=true               a missing redis-server, redis-cli or redis-benchmark is a failure
 *   ZEROHOP_LONG=1        also the cases that take minutes or gigabytes
 *   ZEROHOP_TEST_MAIN     an executable bundle to test instead of building dist/main.js
 *   ZEROHOP_TEST_CONTROL  set by `npm test -- --on`, if that bundle is an earlier release
 *   ZEROHOP_TEST_SUBJECT  a redis-server binary in our place: the suites judge themselves
 *   ZEROHOP_TEST_ORACLE   an older redis-server for interop, default the one on PATH
 *   REDIS8, VALKEY9       the folders with the programs of the references, Redis 8.8 and Valkey 9.1
 *   REDIS6_2, REDIS7_0, REDIS7_2, REDIS7_4   likewise for older versions, to compare `target` with
 *   ZEROHOP_TEST_THREADS  what servers get in place of any number of threads above one
 *   ZEROHOP_TEST_SLOWNESS   a factor on the time that a server may take to start, reply and stop
 *   ZEROHOP_TEST_PART     one part of a file that the runner splits, such as a page or a world
 *   ZEROHOP_TEST_SEED     the seed of every seeded test, as printed by a failure
 */
import { spawnSync } from "node:child_process";
import { accessSync, constants, existsSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

export const repositoryRoot: string = findRoot(path.dirname(fileURLToPath(import.meta.url)));

export const isLong: boolean = process.env["ZEROHOP_LONG"] === "1";

export const isCi: boolean = process.env["CI"] === "true";

export const slowness: number = Number(process.env["ZEROHOP_TEST_SLOWNESS"] ?? 1);

export const isOnRelease: boolean = process.env["ZEROHOP_TEST_CONTROL"] !== undefined;

export const subjectRedis: string | undefined = process.env["ZEROHOP_TEST_SUBJECT"];

/** CI's machine can run a ring, so there a fallback is a failure. */
export const expectsRing: boolean = isCi && process.platform === "linux";

export type Tool =
  | "cc"
  | "docker-compose"
  | "go"
  | "hadolint"
  | "ip"
  | "kubernetes-validate"
  | "prometheus"
  | "systemd-analyze"
  | "prlimit"
  | "openssl"
  | "redis-server"
  | "redis-6.2"
  | "redis-7.0"
  | "redis-7.2"
  | "redis-7.4"
  | "redis-8"
  | "valkey-9"
  | "redis-cli"
  | "redis-benchmark"
  | "chromium";

const REFERENCES: { readonly [tool in Tool]?: readonly [variable: string, program: string] } = {
  "redis-6.2": ["REDIS6_2", "redis-server"],
  "redis-7.0": ["REDIS7_0", "redis-server"],
  "redis-7.2": ["REDIS7_2", "redis-server"],
  "redis-7.4": ["REDIS7_4", "redis-server"],
  "redis-8": ["REDIS8", "redis-server"],
  "valkey-9": ["VALKEY9", "valkey-server"],
};

function notFound(tool: Tool): string {
  return `${tool} not found on ${REFERENCES[tool]?.[0] ?? "PATH"}`;
}

export function toolPath(tool: Tool): string | undefined {
  const oracle = process.env["ZEROHOP_TEST_ORACLE"];
  if (tool === "redis-server" && oracle !== undefined) return oracle;
  const [variable, program] = REFERENCES[tool] ?? ["PATH", tool];
  for (const folder of process.env[variable]?.split(path.delimiter) ?? []) {
    const candidate = path.join(folder, process.platform === "win32" ? `${program}.exe` : program);
    try {
      accessSync(candidate, constants.X_OK);
      return candidate;
    } catch {
      // Not in this folder: PATH lookup goes on with the next.
    }
  }
  return undefined;
}

/** Whether the redis-server for interop is of version 8 or later. Debian's is older. */
export function isRedis8OnPath(): boolean {
  const program = toolPath("redis-server");
  if (program === undefined) return false;
  return Number(/ v=(\d+)/.exec(String(spawnSync(program, ["--version"]).stdout))?.[1]) >= 8;
}

/** Options for a test that needs tools: skipped with the reason outside CI, failing in it. */
export function needs(...tools: Tool[]): { skip?: string } {
  const missing = tools.filter((tool) => toolPath(tool) === undefined);
  if (missing.length === 0 || isCi) return {};
  return { skip: missing.map(notFound).join(", ") };
}

/** Options for a test that only makes sense for our own server. */
export function needsOurs(): { skip?: string } {
  return subjectRedis === undefined ? {} : { skip: "ZEROHOP_TEST_SUBJECT names a redis-server" };
}

/** Options for a test of something that Windows lacks, such as "SIGSTOP". */
export function needsPosix(what: string): { skip?: string } {
  return process.platform === "win32" ? { skip: `not on Windows: ${what}` } : {};
}

/** Options for a test that reads /proc. */
export function needsLinux(): { skip?: string } {
  return process.platform === "linux" ? {} : { skip: "only Linux has /proc" };
}

export function needsWindows(): { skip?: string } {
  return process.platform === "win32" ? {} : { skip: "only on Windows" };
}

/** Options for a test that takes minutes or gigabytes. */
export function needsLong(): { skip?: string } {
  return isLong ? {} : { skip: "takes minutes or gigabytes: set ZEROHOP_LONG=1" };
}

/** Options for a test that makes a PID namespace and changes its user, as root can on Linux. */
export function needsNamespaces(): { skip?: string } {
  if (process.platform !== "linux") return { skip: "only Linux has namespaces" };
  const isAble = isCi || spawnSync("unshare", ["--pid", "--fork", "setpriv", "-d"]).status === 0;
  return isAble ? {} : { skip: "needs root, unshare and setpriv" };
}

/** The `threads` of a server for which a test asks for so many. */
export function testThreads<Asked>(asked: Asked): Asked | string {
  return Number(asked) > 1 ? (process.env["ZEROHOP_TEST_THREADS"] ?? asked) : asked;
}

/** Of the parts of a test file, those that this process runs. */
export function ownParts<Part extends string>(all: readonly Part[]): readonly Part[] {
  const own = process.env["ZEROHOP_TEST_PART"];
  if (own === undefined) return all;
  if (!all.includes(own as Part)) throw new Error(`this file has no part ${own}`);
  return [own as Part];
}

export function requireTool(tool: Tool): string {
  const found = toolPath(tool);
  if (found === undefined) throw new Error(notFound(tool));
  return found;
}

function findRoot(from: string): string {
  if (existsSync(path.join(from, "package.json"))) return from;
  const parent = path.dirname(from);
  if (parent === from) throw new Error("no package.json above the tests");
  return findRoot(parent);
}

/** Words for Node that let a program read files and nothing else. */
export function restricted(): string[] {
  return ["--permission", "--allow-fs-read=*"];
}
