/** The forms in which clients, tests and environment variables name a server. */

import { StoreError } from "../../api/errors.ts";
import { parseRedisUrl, type RedisUrl } from "../../base/redis-url.ts";
import { absolutePath } from "../../env/files/paths.ts";
import type { Endpoint } from "../../env/network.ts";
import { PORT_MAX } from "../../limits.ts";
import type { RedisAddress } from "../types.ts";

export const DEFAULT_PORT = 6379;
export const SENTINEL_PORT = 26_379;
/** As a port: every port of the host. */
export const ANY_PORT = "*";

/** The options of a client or socket that choose its server. */
export type Place = {
  readonly host?: string | null | undefined;
  readonly port?: number | string | null | undefined;
  readonly path?: string | null | undefined;
  /** With `sentinels`, the primary's name. */
  readonly name?: string | undefined;
  readonly sentinels?: unknown;
  /** The database within that server. */
  readonly db?: number | string | null | undefined;
};

/** The options of ioredis, of node-redis and of `ensureServer`. */
type Options = Place & {
  readonly url?: unknown;
  readonly dir?: unknown;
  readonly socket?: Place;
  readonly database?: number;
  readonly sentinelRootNodes?: unknown;
  readonly nodeClientOptions?: Options;
};

const LOOPBACK: readonly string[] = ["", "0.0.0.0", "127.0.0.1", "::1"];
const REDIS_URL = /^(?:redis|valkey)s?:\/\//i;
/** Ends the stem of a variable that names a service beside Redis, as in `REDIS_EXPORTER_PORT`. */
const COMPANION = /(?:_HTTPS?|_REST|COMMANDER|EXPORTER|INSIGHT)_?$/;
/** Two slashes begin a URL without its scheme. */
const PATH = /^(?!\/\/)((?:\.{0,2}[\\/]|[a-z]:[\\/]).[^?]*)(?:\?(.*))?$/i;

export function endpointOf({ host, port }: Place): Endpoint {
  const name = String(host ?? "")
    .toLowerCase()
    .replace(/^\[(.*)\]$/, "$1");
  return { host: LOOPBACK.includes(name) ? "localhost" : name, port: Number(port) || DEFAULT_PORT };
}

/** The same text for all places that mean one server. */
export function addressOf(place: Place): string {
  if (place.sentinels) return `sentinel ${place.name}`;
  const { host, port } = endpointOf(place);
  return place.path || `${host}:${place.port === ANY_PORT ? ANY_PORT : port}`;
}

/** A host that we tell clients. Nothing resolves it, so it can never lead elsewhere. */
export function madeUpHost(kind: "cluster" | "server", number: number): string {
  return `${kind}-${number}.invalid`;
}

export function isMadeUp(place: Place): boolean {
  return /^(?:cluster|server)-\d+\.invalid$/.test(endpointOf(place).host);
}

/** The place of a folder that was given to `ensureServer`. */
export function folderPlace(dir: string): Place {
  return { path: `folder ${absolutePath(dir)}` };
}

/** Reads a URL, `host`, `host:port`, a port, or a path. Null if the text is none of them. */
function placeOfText(given: string): Place | null {
  const text = given.trim();
  if (/^\d+$/.test(text)) return { port: text };
  const [, path, search] = PATH.exec(text) ?? [];
  if (path !== undefined)
    return withQuery({ path }, Object.fromEntries(new URLSearchParams(search)));
  const url = text === "" ? null : parseRedisUrl(text);
  if (url === null) return null;
  const { db, host, port, query, socket } = url;
  return withQuery({ host, port, path: socket, db }, query);
}

/** As in ioredis, a query gives the options that the rest of the URL leaves open. */
function withQuery(place: Place, query: RedisUrl["query"]): Place {
  const names = ["host", "port", "path", "db"] as const;
  const parts = names.map((name) => [name, place[name] || query[name]]);
  return Object.fromEntries(parts.filter(([, value]) => value));
}

/** Throws for an argument that names no server. */
export function placeOf(address: RedisAddress): Place {
  const place = readAddress(address);
  const port = place?.port ?? DEFAULT_PORT;
  const isPort = Number.isInteger(Number(port)) && Number(port) > 0 && Number(port) <= PORT_MAX;
  if (place !== null && (isPort || port === ANY_PORT)) return place;
  // The text is left out, since it may hold a password.
  throw new StoreError(
    "OPTION address: must be a Redis URL, host:port, a port, a path, { host, port } or { dir }",
  );
}

function readAddress(address: RedisAddress): Place | null {
  if (typeof address === "number") return { port: address };
  if (typeof address === "string") return placeOfText(address);
  if (typeof address !== "object" || address === null || Array.isArray(address)) return null;
  const options = address as Options;
  const { dir, host, name, path, port, socket, url } = options;
  const db = options.db ?? options.database ?? options.nodeClientOptions?.database;
  const sentinels = options.sentinels ?? options.sentinelRootNodes;
  if (dir !== undefined) return typeof dir === "string" ? { ...folderPlace(dir), db } : null;
  if (sentinels) return typeof name === "string" ? { name, sentinels, db } : null;
  if (host || port !== undefined || path) return { host, path, port, db };
  const own = { host: socket?.host, path: socket?.path, port: socket?.port, db };
  if (url === undefined) return own;
  // As in node-redis, a URL wins over the other options.
  const place = typeof url === "string" ? placeOfText(url) : null;
  return place && { ...own, ...place, port: place.port ?? own.port, db: place.db || db };
}

/** The seeds if the address names a cluster, or null. */
export function seedsOf(address: RedisAddress | readonly RedisAddress[]): Place[] | null {
  const seeds = (address as { rootNodes?: unknown } | null)?.rootNodes ?? address;
  return Array.isArray(seeds) ? seeds.map(placeOf) : null;
}

/** As in ioredis, text that is no number means database 0. */
export function databaseOf({ db }: Place): number {
  return Number.parseInt(String(db), 10) || 0;
}

/**
 * The servers that environment variables name: a Redis URL in any of them, and variables such as
 * `REDIS_HOST` with `REDIS_PORT`. `REDIS_URL` and `REDIS_HOST` come first.
 */
export function placesInEnvironment(env: Readonly<Record<string, string | undefined>>): Place[] {
  const names = new Set(["REDIS_URL", "REDIS_HOST", "REDIS_PORT", ...Object.keys(env)]);
  return [...names].flatMap((name) => {
    const value = env[name] ?? "";
    const [, stem, kind] =
      /^(.*(?:REDIS|VALKEY).*)(UR[LI]|ADDR(?:ESS)?|HOST|PORT)$/.exec(name) ?? [];
    if ((kind === undefined || COMPANION.test(stem!)) && !REDIS_URL.test(value)) return [];
    if (kind === "PORT" && env[`${stem}HOST`]) return [];
    const place = placeOfText(value);
    if (place === null) return [];
    return [kind === "HOST" ? { ...place, port: place.port ?? env[`${stem}PORT`] } : place];
  });
}
