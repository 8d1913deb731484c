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
const PARTS = /^(?:([a-z][\w+.-]*):\/\/)?(?:(.*)@)?([^?#]*)(?:\?([^#]*))?(?:#.*)?$/is;
const PLACE = /^(\[[\da-f:.]+\]|[\w.-]*)(?::(\d*))?(?:\/(\d*)\/?)?$/i;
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
  if (text.startsWith("/") || BARE_IPV6.test(text))
    return { host: text, port: undefined, options: {} };
  if (/^\d+$/.test(text) && text !== "0") return { host: "", port: portOf(text), options: {} };
  const [, scheme = "redis", login, place = "", query] = PARTS.exec(text)!;
  const options: Record<string, unknown> = Object.fromEntries(new URLSearchParams(query));
  const [username, password] = (login ?? "").split(/:(.*)/s).map(unescaped);
  Object.assign(options, username && { username }, password && { password });
  if (/^(?:redis\+)?unix$/i.test(scheme) && place.startsWith("/"))
    return { host: unescaped(place), port: undefined, options };
  const [, host, port, db] = PLACE.exec(place) ?? [];
  if (host === undefined || !/^(?:redis|valkey)s?$/i.test(scheme))
    throw new TypeError(`the address is no host, and no URL like ${FORM}`);
  Object.assign(options, db && { db }, /ss$|ys$/i.test(scheme) && { tls: true });
  return { host: host.replace(/^\[(.*)\]$/, "$1"), port: portOf(port), options };
}
