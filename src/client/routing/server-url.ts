/** Reads the text by which a caller names a server. No error repeats it: it may hold a password. */
import { parseRedisUrl, REDIS_URL_FORM } from "../../base/redis-url.ts";
import { PORT_MAX } from "../../limits.ts";

export type ServerUrl = {
  /** Or the path of a unix socket. Empty if the text names none. */
  readonly host: string;
  readonly port: number | undefined;
  /** The login, database, `tls` and query, under the names of options. */
  readonly options: Readonly<Record<string, unknown>>;
};

/** `host/2` names a database instead. */
const PATH = /^\.{0,2}\/|^[^:@?/]+\/(?!\d*\/?$)[^:@?]+$/;
/** More digits are a name, as a container's may be. */
const PORT = /^\d{1,10}$/;
const BARE_IPV6 = /^[\da-f]*:[\da-f]*:[\da-f:.]*(?:%\w+)?$/i;

export function portOf(given: unknown): number | undefined {
  if (given === undefined || given === null || given === "") return undefined;
  const port = /^\d+$/.test(String(given)) ? Number(given) : -1;
  if (port < 0 || port > PORT_MAX) throw new TypeError(`the port must be from 0 to ${PORT_MAX}`);
  return port;
}

/** Takes a URL, a host, `host:port`, a port, or the path of a unix socket. */
export function parseServerUrl(given: string): ServerUrl {
  const text = given.trim();
  if (PATH.test(text) || BARE_IPV6.test(text)) return { host: text, port: undefined, options: {} };
  if (PORT.test(text) && text !== "0") return { host: "", port: portOf(text), options: {} };
  const url = parseRedisUrl(text);
  if (url === null || !/^\d*$/.test(url.db))
    throw new TypeError(`the address is no host, and no URL like ${REDIS_URL_FORM}`);
  const { db, host, isTls, password, port, query, socket, username } = url;
  const stated = Object.entries({ username, password, db, tls: isTls }).filter(
    ([, value]) => value,
  );
  const options = { ...query, ...Object.fromEntries(stated) };
  return { host: socket || host, port: portOf(port), options };
}
