/** The command line of `zerohop cli`: redis-cli's, as far as it goes. */
import { parseRedisUrl, REDIS_URL_FORM } from "../../base/redis-url.ts";
import type { Terminal } from "../../env/process/terminal.ts";
import type { Format } from "./format.ts";

export type CliOptions = {
  host: string;
  port: number;
  /** The path of a unix socket, which overrides both; or empty. */
  socket: string;
  /** A folder whose server is meant, in place of all three; or null. */
  dir: string | null;
  user: string;
  password: string;
  db: number;
  isTls: boolean;
  /** Paths of PEM files, by the name of Node's option. */
  tlsFiles: { ca?: string; cert?: string; key?: string };
  proto: 0 | 2 | 3;
  /** Follows MOVED and ASK. */
  isCluster: boolean;
  /** Null: what fits where the output goes. */
  format: Format | null;
  repeat: number;
  intervalMs: number;
  /** The last word of the command is what standard input has. */
  takesInput: boolean;
  failsOnError: boolean;
  /** Others may see the command line. The cluster tool's variable may be for another server. */
  passwordFrom: "command line" | "REDISCLI_AUTH" | "ZEROHOP_PASSWORD";
  warns: boolean;
  mode: "commands" | "scan" | "bigkeys" | "pipe" | "eval" | "rdb" | "latency" | "help" | "version";
  /** Of `--eval` or `--rdb`. */
  file: string;
  pipeTimeoutSeconds: number;
  pattern: string;
  count: number;
  command: string[];
};

export class UsageError extends Error {}

type Setter = (options: CliOptions, value: string) => void;

function number(value: string): number {
  const n = Number(value);
  if (value === "" || !Number.isFinite(n)) throw new UsageError(`"${value}" is not a number`);
  return n;
}

function setPassword(options: CliOptions, value: string): void {
  options.password = value;
  options.passwordFrom = "command line";
}

const WITH_VALUE: Readonly<Record<string, Setter>> = {
  "-h": (options, value) => (options.host = value),
  "-p": (options, value) => (options.port = number(value)),
  "-s": (options, value) => (options.socket = value.includes("/") ? value : `./${value}`),
  "--dir": (options, value) => (options.dir = value),
  "-a": setPassword,
  "--pass": setPassword,
  "--user": (options, value) => (options.user = value),
  "-u": takeUrl,
  "--cacert": (options, value) => (options.tlsFiles.ca = value),
  "--ca": (options, value) => (options.tlsFiles.ca = value),
  "--cert": (options, value) => (options.tlsFiles.cert = value),
  "--key": (options, value) => (options.tlsFiles.key = value),
  "-n": (options, value) => (options.db = number(value)),
  "-r": (options, value) => (options.repeat = number(value)),
  "-i": (options, value) => (options.intervalMs = number(value) * 1000),
  "--eval": (options, file) => Object.assign(options, { mode: "eval", file }),
  "--rdb": (options, file) => Object.assign(options, { mode: "rdb", file }),
  "--pipe-timeout": (options, value) => (options.pipeTimeoutSeconds = number(value)),
  "--pattern": (options, value) => (options.pattern = value),
  "--count": (options, value) => (options.count = number(value)),
};

const ALONE: Readonly<Record<string, (options: CliOptions) => void>> = {
  "-2": (options) => (options.proto = 2),
  "-3": (options) => (options.proto = 3),
  "-c": (options) => (options.isCluster = true),
  "-e": (options) => (options.failsOnError = true),
  "-x": (options) => (options.takesInput = true),
  "--tls": (options) => (options.isTls = true),
  "--raw": (options) => (options.format = "raw"),
  "--no-raw": (options) => (options.format = "formatted"),
  "--csv": (options) => (options.format = "csv"),
  "--json": (options) => (options.format = "json"),
  "--scan": (options) => (options.mode = "scan"),
  "--bigkeys": (options) => (options.mode = "bigkeys"),
  "--pipe": (options) => (options.mode = "pipe"),
  "--latency": (options) => (options.mode = "latency"),
  "--no-auth-warning": (options) => (options.warns = false),
  "--help": (options) => (options.mode = "help"),
  "--version": (options) => (options.mode = "version"),
};

/** Every part except for the scheme may be left out. */
function takeUrl(options: CliOptions, value: string): void {
  const url = value.includes("://") ? parseRedisUrl(value) : null;
  const db = url?.db || url?.query["db"] || "";
  // The text is left out, since it may hold a password.
  if (url === null || !/^\d*$/.test(url.port + db))
    throw new UsageError(`the URL is not like ${REDIS_URL_FORM}`);
  const username = url.username || url.query["username"] || "";
  const password = url.password ?? url.query["password"];
  if (url.isTls) options.isTls = true;
  // As in redis-cli, one word alone is the password.
  if (password !== undefined) options.user = username;
  if (password !== undefined || username !== "") setPassword(options, password ?? username);
  if (url.host !== "") options.host = url.host;
  if (url.port !== "") options.port = Number(url.port);
  if (url.socket !== "") options.socket = url.socket;
  if (db !== "") options.db = Number(db);
}

/** Options end where the command begins. */
export function readOptions({ variable, words }: Terminal): CliOptions {
  const passwordFrom =
    variable("REDISCLI_AUTH") === undefined ? "ZEROHOP_PASSWORD" : "REDISCLI_AUTH";
  const options: CliOptions = {
    host: "127.0.0.1",
    port: 6379,
    socket: "",
    dir: null,
    user: "",
    password: variable(passwordFrom) ?? "",
    db: 0,
    isTls: false,
    tlsFiles: {},
    proto: 0,
    isCluster: false,
    format: null,
    repeat: 1,
    intervalMs: 0,
    takesInput: false,
    failsOnError: false,
    passwordFrom,
    warns: true,
    mode: "commands",
    file: "",
    pipeTimeoutSeconds: 30,
    pattern: "",
    count: 0,
    command: [],
  };
  const given: string[] = [];
  let at = 0;
  for (; at < words.length && words[at]!.startsWith("-"); at++) {
    const word = words[at]!;
    given.push(word);
    const setter = WITH_VALUE[word];
    if (setter !== undefined) {
      const value = words[++at];
      if (value === undefined) throw new UsageError(`${word} needs a value`);
      setter(options, value);
    } else {
      const alone = ALONE[word];
      if (alone === undefined) throw new UsageError(`unknown option ${word}`);
      alone(options);
    }
  }
  options.command = words.slice(at);
  if (options.dir === "") throw new UsageError("--dir needs a value");
  const place = given.find((word) => ["-h", "-p", "-s", "-u", "--tls"].includes(word));
  if (options.dir !== null && place !== undefined)
    throw new UsageError(`--dir names the server, so ${place} does not apply`);
  if (["pipe", "rdb", "latency"].includes(options.mode) && at < words.length)
    throw new UsageError(`--${options.mode} takes no command`);
  if (options.proto === 0) options.proto = options.format === "json" ? 3 : 2;
  return options;
}
