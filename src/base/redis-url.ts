/** Splits the URL of a server into its parts. Each caller decides which of them it accepts. */

/** A part that the URL leaves out is empty. */
export type RedisUrl = {
  readonly isTls: boolean;
  readonly username: string;
  /** Null if the login has no colon. */
  readonly password: string | null;
  /** IPv6 without brackets. */
  readonly host: string;
  /** Digits, or `*`. */
  readonly port: string;
  /** The path of a unix socket. */
  readonly socket: string;
  /** Whatever follows the host's slash. */
  readonly db: string;
  readonly query: Readonly<Record<string, string>>;
};

export const REDIS_URL_FORM = "redis://user:password@host:port/db";

/** A login may contain anything, since people often do not escape their passwords. */
const LOGIN = "((?:(?![?](?:[^?@]*&)?(?:password|username)=).)*)@";
const QUERY = "(?:[?]([^#]*))?(?:#.*)?$";
const PARTS = new RegExp(`^(?:(?:([a-z][\\w+.-]*):)?//)?(?:${LOGIN})?([^?#]*)${QUERY}`, "is");
/** A path may contain "@" too. */
const UNIX_PARTS = new RegExp(`^((?:redis[+])?unix)://(?:(?!/)${LOGIN})?(/[^?#]*)${QUERY}`, "is");
const PLACE =
  /^(?:\[([\da-f:.]+(?:%[\w.-]+)?)\]|([\p{L}\p{M}\w.-]*))(?::(\d*|\*))?(?:\/(.*?)\/?)?$/iu;

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Reads `redis`, `valkey`, their forms with TLS, `unix`, or no scheme. Null for anything else. */
export function parseRedisUrl(given: string): RedisUrl | null {
  const text = given.trim();
  const unix = UNIX_PARTS.exec(text);
  const [, scheme = "redis", login = "", place = "", search] = unix ?? PARTS.exec(text)!;
  const [username = "", password = null] = login.split(/:(.*)/s).map(unescaped);
  const common = { username, password, query: Object.fromEntries(new URLSearchParams(search)) };
  if (unix !== null)
    return { ...common, isTls: false, host: "", port: "", socket: unescaped(place), db: "" };
  const found = PLACE.exec(place);
  if (found === null || !/^(?:redis|valkey)s?$/i.test(scheme)) return null;
  const [, ipv6, name = "", port = "", db = ""] = found;
  return { ...common, isTls: /ss$|ys$/i.test(scheme), host: ipv6 ?? name, port, socket: "", db };
}
