/**
 * Recognizes Redis clients by the frames that open their sockets. Files are matched by their place
 * within the package, so that aliases, forks and every package manager's folders match too.
 */
import { type Caller, packageNameOf } from "../system/dial-hooks.ts";

export type ClientKind = "zerohop" | "other" | "http";

const IOREDIS_DIALER = /\/built\/connectors\/StandaloneConnector\.js$/;
/** Counts only as the direct caller: it also emits events, whose listeners may dial anything. */
const IOREDIS_SENTINEL_DIALER = /\/built\/connectors\/SentinelConnector\/index\.js$/;

const OTHER_DIALERS: readonly (readonly [file: RegExp, name: RegExp])[] = [
  // node-redis from version 4 on, and before that.
  [/\/dist\/lib\/client\/socket\.js$/, /^(?:create|#createSocket)$|create(?:Net|Tls)Socket$/],
  [/\/index\.js$/, /(?:^|\.)create_stream$/],
];

/** These frames only open connections: none of them calls the application's handlers. */
const HTTP_DIALERS: readonly (readonly [file: RegExp, name: RegExp])[] = [
  [/^node:(?:_http_agent|https|internal\/https?\/agent)$/, /create(?:Connection|Socket)$/],
  [/^node:(?:_http_|internal\/http\/)client$/, /ClientRequest$/],
  [/^node:internal\/http2\/core$/, /connect$/],
  [/^node:internal\/deps\/undici\/undici$|\/undici\/lib\/core\/connect\.js$/, /connect$/],
];

const OWN_CLIENT = /^(.*)\/dist\/client\.cjs$/;
const OWN_TOOLS = /^(.*)\/dist\/tools\.js$/;
const OWN_SERVER = /^(.*)\/dist\/(?:engine|server|local-cluster)\.cjs$/;

const names = new Map<string, string>();

function nameOf(folder: string): string {
  if (!names.has(folder)) names.set(folder, packageNameOf(folder));
  return names.get(folder)!;
}

/** The client that is opening a connection, or null. */
export function dialingClient(callers: readonly Caller[]): ClientKind | null {
  for (const [depth, { file, name }] of callers.entries()) {
    if (IOREDIS_DIALER.test(file) || (depth === 0 && IOREDIS_SENTINEL_DIALER.test(file)))
      return "other";
    const own = /^dial\d*$/.test(name) && OWN_CLIENT.exec(file);
    if (own && nameOf(own[1]!) === "zerohop") return "zerohop";
    const matches = ([files, names]: readonly [RegExp, RegExp]): boolean =>
      files.test(file) && names.test(name);
    if (OTHER_DIALERS.some(matches)) return "other";
    if (HTTP_DIALERS.some(matches)) return "http";
  }
  return null;
}

/** True for `zerohop cli`. With `--dir` it looks after a real server, like the other tools. */
export function isCliDialing(callers: readonly Caller[], argv: readonly string[]): boolean {
  const isCli = argv[2] === "cli" && !argv.some((word) => /^--dir(?:=|$)/.test(word));
  const tools = isCli && callers.find(({ file }) => OWN_TOOLS.test(file));
  return tools ? nameOf(OWN_TOOLS.exec(tools.file)![1]!) === "zerohop" : false;
}

/** True for the links of a ZeroHop server, such as a node of the kit's cluster, to its peers. */
export function isServerDialing(callers: readonly Caller[]): boolean {
  const dialer = callers.find(({ file }) => !/^node:|\/dist\/kit\.cjs$|^$/.test(file));
  const own = OWN_SERVER.exec(dialer?.file ?? "");
  return own !== null && nameOf(own[1]!) === "zerohop";
}

/** True if a client is looking up its server. Methods keep their names in a bundle. */
export function isClientResolving(callers: readonly Caller[]): boolean {
  if (callers.some(({ name }) => name === "resolveStartupNodeHostnames")) return true;
  // node-redis wants to know whether its server is on a private network.
  return callers.slice(0, 2).some(({ name }) => name === "getHandshakeCommand");
}
