/**
 * Checks the arguments of `connect`. Users pass the options of other clients too, so each option
 * works or is refused: an ignored `ssl` would send the password in clear text.
 */
import { kindOf } from "../../api/options.ts";
import { nearest } from "../../base/nearest.ts";
import { isLoopbackHost, normalAddress } from "../addresses.ts";
import { type CacheSettings, cacheSettingsOf } from "../cache/cache-settings.ts";
import type { Access, Credentials } from "../peers.ts";
import { TIMEOUT_MS } from "./back-off.ts";
import { Login } from "./login.ts";
import { parseServerUrl, portOf, type ServerUrl } from "./server-url.ts";

export type ClientSettings = Omit<Access, keyof Credentials> & {
  readonly login: Login;
  /** The caller's own address comes first. */
  readonly seeds: readonly string[];
  readonly name: string | undefined;
  readonly retries: number;
  readonly timeoutMs: number;
  readonly readFrom: "primary" | "replica";
  readonly clientSideCache: CacheSettings | null;
};

type Given = Readonly<Record<string, unknown>>;

const DEFAULT_PORT = 6379;
const RETRIES = 16;
const KNOWN: readonly string[] = [
  ..."addressMap database db family host name password path port readFrom retries seeds".split(" "),
  ..."clientSideCache socket timeoutMs tls url username".split(" "),
];
/** Code for several environments leaves these in `socket` where it sets `tls: false`. */
const TLS_OPTIONS: readonly string[] = [
  ..."ca cert checkServerIdentity ciphers crl key maxVersion minVersion passphrase".split(" "),
  ..."pfx rejectUnauthorized secureContext secureProtocol servername".split(" "),
];
const PREFIX = "put the prefix into the keys";
const SENTINELS = "connect to a member of the quorum, or to the primary";
const NESTED = "write its options beside the others";
/** Each with its remedy. An empty value asks for nothing, and passes. */
const REFUSED: ReadonlyMap<string, string> = new Map([
  ["keyPrefix", PREFIX],
  ["prefix", PREFIX],
  ["sentinels", SENTINELS],
  ["sentinelRootNodes", SENTINELS],
  ["rootNodes", "name one node, and the others in seeds"],
  ["Connector", "name the server's address"],
  ["redisOptions", NESTED],
  ["defaults", NESTED],
  ["nodeClientOptions", NESTED],
]);
/** With such a value, these ask for nothing that the client would not do anyway. */
const HARMLESS: ReadonlyMap<string, (value: unknown) => boolean> = new Map([
  // The result of `ensureServer` has `close`, and a node of the kit's cluster has `id`.
  ["close", (value: unknown): boolean => typeof value === "function"],
  ["id", (value: unknown): boolean => typeof value === "string"],
]);
const OUR_NAMES: ReadonlyMap<string, string> = new Map([
  ["ssl", "tls"],
  ["useTLS", "tls"],
  ["connectionName", "name"],
  ["natMap", "addressMap"],
  ["nodeAddressMap", "addressMap"],
  ["scaleReads", "readFrom"],
  ["useReplicas", "readFrom"],
  ["commandTimeout", "timeoutMs"],
  ["connectTimeout", "timeoutMs"],
  ["maxRedirections", "retries"],
]);
const READ_FROM: ReadonlyMap<unknown, ClientSettings["readFrom"]> = new Map([
  ["primary", "primary"],
  ["master", "primary"],
  ["replica", "replica"],
  ["slave", "replica"],
] as const);

function isObject(value: unknown): value is Given {
  return (
    typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof URL)
  );
}

function isEmpty(value: unknown): boolean {
  return !value || ((value as { length?: number }).length === 0 && typeof value !== "function");
}

function refuse(name: string, reason: string): never {
  throw new TypeError(`option ${name} ${reason}`);
}

function checkNames(options: Given): void {
  for (const name of Object.keys(options).filter((each) => !KNOWN.includes(each))) {
    const value = options[name];
    if (REFUSED.has(name) ? isEmpty(value) : value === undefined || value === null) continue;
    if (REFUSED.has(name)) refuse(name, `is not supported: ${REFUSED.get(name)}`);
    if (HARMLESS.get(name)?.(value)) continue;
    const meant = OUR_NAMES.get(name) ?? nearest(name, KNOWN);
    throw new TypeError(`unknown option ${name}${meant ? `; did you mean ${meant}?` : ""}`);
  }
}

function numberOf(name: string, value: unknown, fallback: number): number {
  if (value === undefined || value === null || value === "") return fallback;
  const number = typeof value === "number" || typeof value === "string" ? Number(value) : -1;
  return number >= 0 ? number : refuse(name, "must be a number of at least 0");
}

/** Database 0 is every client's default, so it yields to another. */
function databaseOf(sources: readonly Given[]): number {
  const given = sources.flatMap((source) =>
    ["db", "database"].map((name) => numberOf(name, source[name], 0)),
  );
  const [db = 0, other] = new Set(given.filter((each) => each !== 0));
  if (other !== undefined) refuse("db", `is given twice, as ${db} and as ${other}`);
  return Number.isInteger(db) ? db : refuse("db", "must be a whole number");
}

function tlsOf(sources: readonly Given[]): Access["tls"] {
  const fromText = (tls: unknown): unknown =>
    tls === "true" || tls === "false" ? tls === "true" : tls;
  const given = sources.map(({ tls }) => fromText(tls) ?? "").filter((tls) => tls !== "");
  if (given.some((tls) => typeof tls !== "boolean" && !isObject(tls)))
    refuse("tls", "must be true, false or the options of tls.connect");
  if (!given.some(Boolean)) return undefined;
  if (given.includes(false)) refuse("tls", "is false, but the address asks for TLS");
  return given.find(isObject) ?? {};
}

function nameOf(name: unknown): string | undefined {
  if (name === undefined || (typeof name === "string" && /^[!-~]+$/.test(name))) return name;
  return refuse("name", "must be a string of printable ASCII, without blanks");
}

function familyOf(given: unknown = 0): Access["family"] {
  const family = ([0, 4, 6] as const).find((each) => String(each) === String(given));
  return family ?? refuse("family", "must be 0, 4 or 6");
}

function urlOf(name: string, text: unknown): ServerUrl {
  if (typeof text === "string" || typeof text === "number" || text instanceof URL)
    return parseServerUrl(String(text));
  throw new TypeError(`${name} is ${kindOf(text)}: a string`);
}

function addressOf({ host, port }: Pick<ServerUrl, "host" | "port">): string {
  if (host.startsWith("/")) return host;
  return normalAddress(`${host}:${host.includes("/") ? 0 : (port ?? DEFAULT_PORT)}`);
}

/** Reads `host`, `port` and `path`. */
function placeIn(source: Given): ServerUrl {
  const { host, path } = source;
  const file = typeof path === "string" && /^[^/]+$/.test(path) ? `./${path}` : path;
  const url = urlOf("option host", file || host || "");
  return { ...url, port: url.port ?? portOf(source["port"]) };
}

/** The servers that the options `url` and `socket` of node-redis name. */
function serversIn(options: Given, named: readonly ServerUrl[] = []): ServerUrl[] {
  const urls = options["url"] ? [urlOf("option url", options["url"])] : [];
  const socket = isObject(options["socket"]) ? options["socket"] : {};
  const { host: _host, path: _path, port: _port, family, tls: given, ...rest } = socket;
  const isAsked = [...named, ...urls].some((url) => url.options["tls"] === true);
  const tls = given ?? (isAsked && Object.keys(rest).length > 0 ? true : undefined);
  for (const [name, value] of tls ? [] : Object.entries(rest)) {
    if (!TLS_OPTIONS.includes(name)) checkNames({ [`socket.${name}`]: value });
    else if (tls !== false && value !== undefined)
      refuse(`socket.${name}`, "needs a rediss:// URL, or socket.tls");
  }
  return [...urls, { ...placeIn(socket), options: { tls: tls && rest, family } }];
}

/** The first host and the first port count. Null if a later one differs, and is not the default. */
function commonAddress(servers: readonly ServerUrl[], defaultHost: string): string | null {
  const hosts = servers.map(({ host }) => host).filter(Boolean);
  const ports = servers.flatMap(({ port }) => (port === undefined ? [] : [port]));
  const agrees =
    hosts.every((host) => host === hosts[0] || isLoopbackHost(host)) &&
    ports.every((port) => port === ports[0] || port === DEFAULT_PORT);
  return agrees ? addressOf({ host: hosts[0] ?? defaultHost, port: ports[0] }) : null;
}

function firstAddress(servers: readonly ServerUrl[], options: Given, defaultHost = ""): string {
  const address = commonAddress([...servers, placeIn(options)], defaultHost);
  if (address !== null) return address;
  throw new TypeError("the address and the options name different servers");
}

function seedOf(seed: unknown): string {
  if (isObject(seed)) return firstAddress(serversIn(seed), seed);
  // Redis writes IPv6 without brackets, with the port after the last colon.
  const text =
    typeof seed === "string" ? seed.replace(/^([\da-f:]*:[\da-f:.]*):(?=\d+$)/i, "[$1]:") : seed;
  return addressOf(urlOf("a seed", text));
}

/** An empty seed, as from an unset variable, must not stand for the default address. */
function seedsOf(given: unknown): string[] {
  const isList = typeof given === "object" && given !== null && Symbol.iterator in given;
  return (isList ? [...(given as Iterable<unknown>)] : [given]).filter(Boolean).map(seedOf);
}

/** Takes `(host, port, options?)`, `(url, options?)`, `(port, host?, options?)` or `(options)`. */
export function settingsOf(args: readonly unknown[]): ClientSettings {
  const options = args.find(isObject) ?? {};
  const words = args.filter((arg) => arg !== options && (arg ?? "") !== "" && arg !== 0);
  // An unset variable must not lead to whatever listens on this machine.
  if (words.length === 0 && args[0] !== options) {
    const given = args[0] === "" ? "empty" : kindOf(args[0]);
    throw new TypeError(`the address is ${given}: write connect("redis://localhost:6379")`);
  }
  const named = words.map((word) =>
    urlOf("the address", typeof word === "number" ? portOf(word) : word),
  );
  const servers = [...named, ...serversIn(options, named)];
  // As in both libraries, a URL's login wins.
  const sources = [...servers.map((server) => server.options), placeIn(options).options, options];
  for (const source of sources) checkNames(source);
  const first = (name: string): unknown =>
    sources.map((source) => source[name]).find((value) => (value ?? "") !== "");
  const addressMap = first("addressMap") || undefined;
  if (addressMap !== undefined && !isObject(addressMap) && typeof addressMap !== "function")
    refuse("addressMap", `is ${kindOf(addressMap)}: an object or a function`);
  // Certificates name "localhost" rather than its address.
  const defaultHost = tlsOf(sources) === undefined ? "" : "localhost";
  const readFrom =
    READ_FROM.get(first("readFrom") || "primary") ??
    refuse("readFrom", 'must be "primary" or "replica"');
  const clientSideCache = cacheSettingsOf(first("clientSideCache"));
  if (clientSideCache !== null && readFrom === "replica")
    refuse("clientSideCache", 'needs readFrom "primary": a replica may lag by any time');
  return {
    name: nameOf(first("name")),
    family: familyOf(first("family")),
    seeds: [firstAddress(servers, options, defaultHost), ...seedsOf(first("seeds"))],
    login: new Login(options, (name) => (first(name) || undefined)?.toString()),
    // Each new connection reads it, since the application may rotate its certificate.
    get tls() {
      return tlsOf(sources);
    },
    db: databaseOf(sources),
    addressMap: addressMap as Access["addressMap"],
    retries: numberOf("retries", first("retries"), RETRIES),
    timeoutMs: numberOf("timeoutMs", first("timeoutMs"), TIMEOUT_MS),
    readFrom,
    clientSideCache,
  };
}
