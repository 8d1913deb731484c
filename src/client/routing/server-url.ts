/** Reads the text by which a caller names a server. No error repeats it: it may hold a password. */
import { PORT_MAX } from "../../limits.ts";

export type ServerUrl = {
  /** Or the path of a unix socket. Empty if the text names none. */
  readonly host: string;
  readonly port: number | undefined;
  /** The login, database, `tls` and query, under the names of options. */
  readonly options: Readonly<Record<string, unknown>>;
};

/** A login may contain anything, since people often do not escape their passwords. */
const LOGIN = "((?:(?![?&](?:password|username)=).)*)@";
const QUERY = "(?:[?]([^#]*))?(?:#.*)?$";
const PARTS = new RegExp(`^(?:([a-z][\\w+.-]*)://)?(?:${LOGIN})?([^?#]*)${QUERY}`, "is");
/** A path may contain "@" too. */
const UNIX_PARTS = new RegExp(`^((?:redis[+])?unix)://(?:(?!/)${LOGIN})?(/[^?#]*)${QUERY}`, "is");
const PLACE = /^(\[[\da-f:.]+\]|[\p{L}\p{M}\w.-]*)(?::(\d*))?(?:\/(\d*)\/?)?$/iu;
/** `host/2` names a database instead. */
const PATH = /^\.{0,2}\/|^[^:@?/]+\/(?!\d*\/?$)[^:@?]+$/;
/** More digits are a name, as a container's may be. */
const PORT = /^\d{1,10}$/;
const BARE_IPV6 = /^[\da-f]*:[\da-f]*:[\da-f:.]*(?:%\w+)?$/i;
const FORM = "redis://user:password@host:port/db";

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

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
  const unix = UNIX_PARTS.exec(text);
  const [, scheme = "redis", login, place = "", query] = unix ?? PARTS.exec(text)!;
  const options: Record<string, unknown> = Object.fromEntries(new URLSearchParams(query));
  const [username, password] = (login ?? "").split(/:(.*)/s).map(unescaped);
  Object.assign(options, username && { username }, password && { password });
  if (unix !== null) return { host: unescaped(place), port: undefined, options };
  const [, host, port, db] = PLACE.exec(place) ?? [];
  if (host === undefined || !/^(?:redis|valkey)s?$/i.test(scheme))
    throw new TypeError(`the address is no host, and no URL like ${FORM}`);
  Object.assign(options, db && { db }, /ss$|ys$/i.test(scheme) && { tls: true });
  return { host: host.replace(/^\[(.*)\]$/, "$1"), port: portOf(port), options };
}
