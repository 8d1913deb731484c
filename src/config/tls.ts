/**
 * TLS as the directives describe it. The certificates are read once at the start and at each CONFIG
 * SET of a `tls-` directive, and all threads adopt them. A thread reads the files by itself only
 * once `tls-auto-reload-interval` has passed. Connections that are open keep the old ones.
 */

import type { Link, LinkHandler } from "../env/env.ts";
import type { Network } from "../env/network.ts";
import {
  loadTls,
  openTls,
  type TlsContexts,
  type TlsIdentity,
  type TlsOptions,
} from "../env/sockets/tls/tls-context.ts";
import type { TlsRole } from "../env/sockets/tls/tls-handshake.ts";
import { withTls } from "../env/sockets/tls/tls-link.ts";
import { systemWaiting } from "../env/system.ts";
import type { Change, Config } from "./config.ts";
import type { DirectiveName } from "./directive-name.ts";

type Log = (level: "warning", text: string) => void;
type Offer = (link: Link) => LinkHandler | null;

const FOR_CLIENTS = ["tls-port", "shard-owners-tls-port", "http-tls-port"] as const;
const BETWEEN_SERVERS = ["tls-replication", "tls-cluster", "tls-quorum"] as const;
export type TlsSwitch = (typeof BETWEEN_SERVERS)[number];

/** Null if nothing uses TLS. */
function load(config: Config, changes: readonly Change[]): TlsContexts | string | null {
  const text = (name: DirectiveName): string =>
    changes.find((one) => one.name === name)?.text ?? config.text(name);
  const path = (name: DirectiveName): string =>
    text(name) && config.host.resolvePath(config.dir, text(name));
  const isBetweenServers = BETWEEN_SERVERS.some((name) => text(name) === "yes");
  const isForClients = FOR_CLIENTS.some((name) => text(name) !== "0");
  if (!isBetweenServers && !isForClients) return null;
  const missing = (["tls-cert-file", "tls-key-file"] as const).find((name) => text(name) === "");
  if (missing !== undefined) return `No ${missing} configured!`;
  const caFile = path("tls-ca-cert-file");
  const caFolder = path("tls-ca-cert-dir");
  if (caFile + caFolder === "" && (isBetweenServers || text("tls-auth-clients") !== "no")) {
    return "tls-ca-cert-file or tls-ca-cert-dir is needed for TLS between servers, and unless tls-auth-clients is no";
  }
  const identity = (prefix: "tls" | "tls-client"): TlsIdentity => ({
    cert: path(`${prefix}-cert-file`),
    key: path(`${prefix}-key-file`),
    password: text(`${prefix}-key-file-pass`),
  });
  return loadTls({
    server: identity("tls"),
    client: identity(text("tls-client-cert-file") === "" ? "tls" : "tls-client"),
    caFile,
    caFolder,
    dhFile: path("tls-dh-params-file"),
    protocols: text("tls-protocols"),
    ciphers: text("tls-ciphers"),
    suites: text("tls-ciphersuites"),
    prefersOwnCiphers: text("tls-prefer-server-ciphers") === "yes",
    sessionSeconds:
      text("tls-session-caching") === "yes" ? Number(text("tls-session-cache-timeout")) : 0,
  });
}

/** Why TLS cannot work with these changes, or null. */
export function tlsProblem(config: Config, changes: readonly Change[] = []): string | null {
  const result = load(config, changes);
  return typeof result === "string" ? `Failed to configure TLS: ${result}` : null;
}

/** `contexts` is made at the first use. */
type Loaded = { sinceMs: number; readonly options: TlsOptions; contexts?: TlsContexts };

const loaded = new WeakMap<Config, Loaded>();

/** What the files hold now. Undefined if nothing uses TLS, or if they are unusable. */
export function readTls(config: Config, changes: readonly Change[] = []): TlsOptions | undefined {
  const contexts = load(config, changes);
  return typeof contexts === "string" ? undefined : contexts?.options;
}

/** Serves these certificates from now on. With `mayBeOld`, a reload by the interval is due. */
export function adoptTls(config: Config, options: TlsOptions | undefined, mayBeOld = false): void {
  const sinceMs = mayBeOld ? Number.NEGATIVE_INFINITY : systemWaiting.now();
  if (options !== undefined) loaded.set(config, { sinceMs, options });
}

/** If the files have become unusable since they were checked, the contexts from before serve on. */
function contextsOf(config: Config, log: Log): TlsContexts | undefined {
  const sinceMs = systemWaiting.now();
  const intervalMs = config.number("tls-auto-reload-interval") * 1000;
  let last = loaded.get(config);
  if (last === undefined || (intervalMs > 0 && sinceMs - last.sinceMs >= intervalMs)) {
    const contexts = load(config, []);
    if (typeof contexts === "string") log("warning", `Failed to configure TLS: ${contexts}`);
    else if (contexts !== null) last = { sinceMs, options: contexts.options, contexts };
    if (last === undefined) return undefined;
    last.sinceMs = sinceMs;
    loaded.set(config, last);
  }
  last.contexts ??= openTls(last.options);
  return last.contexts;
}

/** Offers a link with TLS on it, and returns the handler for the bare one; null to close that. */
export function acceptTls(
  config: Config,
  log: Log,
  link: Link,
  offer: Offer,
  asked: string = config.text("tls-auth-clients"),
): LinkHandler | null {
  const context = contextsOf(config, log)?.server;
  if (context === undefined) return null;
  const failed = (reason: string): void =>
    log("warning", `Error accepting a TLS connection: ${reason}`);
  return withTls(
    link,
    { context, clientCertificate: asked as TlsRole["clientCertificate"], failed },
    offer,
  );
}

/** The same network, with TLS while a directive says so. Both sides show certificates. */
export function secured(network: Network, config: Config, directive: TlsSwitch, log: Log): Network {
  const failed = (reason: string): void =>
    log("warning", `Error opening a TLS connection: ${reason}`);
  return {
    ...network,
    listen: (place, accepted) =>
      network.listen(place, (link) =>
        config.flag(directive) ? acceptTls(config, log, link, accepted, "yes") : accepted(link),
      ),
    connect: (place, opened) =>
      network.connect(place, (link, isRefused) => {
        if (link === null || !config.flag(directive)) return opened(link, isRefused);
        const context = contextsOf(config, log)?.client;
        if (context === undefined) return opened(null, false);
        return withTls(link, { context, clientCertificate: null, failed }, (safe) =>
          opened(safe, false),
        );
      }),
  };
}
