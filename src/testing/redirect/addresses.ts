/** The forms in which clients, tests and environment variables name a server. */
import { StoreError } from "../../api/errors.ts";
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
};

const LOOPBACK: readonly string[] = ["", "127.0.0.1", "::1"];
const REDIS_URL = /^(?:redis|valkey)s?:\/\//i;
/** Also without a scheme; the login may contain anything. */
const HOST_AND_PORT =
  /^(?:(?:redis|valkey)s?:\/\/(?:.*@)?)?(\[[\da-f:.]+\]|[\w.-]*)(?::(\d+|\*))?(?:[/?#].*)?$/i;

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

/** The place of a folder that was given to `ensureServer`. */
export function folderPlace(dir: string): Place {
  return { path: `folder ${absolutePath(dir)}` };
}

/** Reads a URL, `host`, `host:port`, a port, or a path. Null if the text is none of them. */
function placeOfText(text: string): Place | null {
  if (/^\d+$/.test(text)) return { port: text };
  if (/^(?:\.{0,2}[\\/]|[a-z]:[\\/])/i.test(text)) return { path: text };
  const match =
    text === "" || /^(?!redis|valkey)\w+:\/\//i.test(text) ? null : HOST_AND_PORT.exec(text);
  return match && { host: match[1], port: match[2] };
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
  const { dir, host, name, path, port, sentinels, url } = address as Place & {
    dir?: string;
    url?: string;
  };
  if (dir !== undefined) return typeof dir === "string" ? folderPlace(dir) : null;
  if (sentinels) return typeof name === "string" ? { name, sentinels } : null;
  if (host || port !== undefined || path) return { host, path, port };
  return url === undefined ? null : placeOfText(url);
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
    if (kind === undefined && !REDIS_URL.test(value)) return [];
    if (kind === "PORT" && env[`${stem}HOST`]) return [];
    const place = placeOfText(value);
    if (place === null) return [];
    return [kind === "HOST" ? { ...place, port: place.port ?? env[`${stem}PORT`] } : place];
  });
}
