/** The process's listeners, which the supervisor binds before any thread serves. */

import type { Server } from "node:net";
import { fromBinary } from "../../../base/bytes.ts";
import { busPortOf } from "../../../config/bus-port.ts";
import { AUTO_PORT, type Config } from "../../../config/config.ts";
import { errorText } from "../../../env/config-host.ts";
import { entropy } from "../../../env/entropy.ts";
import { UNIX_PATH_BYTES_MAX } from "../../../env/runtime.ts";
import { type Listener, listenTcp, listenUnix } from "../../../env/sockets/libuv/listen.ts";
import type { AcceptedHandle } from "../../../env/sockets/libuv/socket-link.ts";
import { sharedPortWarning, takenPortHint } from "../../../env/sockets/listeners/shared-port.ts";
import { OWNER_PORT_TRIES, OWNER_PORTS_FROM, OWNER_PORTS_TO } from "../../../limits.ts";
import type { Member, MemberPlan } from "../main/coordinator.ts";

/** A listener's purpose. `owner` is -1 unless it is an owner's port. */
export type Purpose = {
  readonly owner: number;
  readonly isUnix: boolean;
  readonly isTls: boolean;
  readonly isHttp: boolean;
  readonly isSentinel?: boolean;
};

export type Bound = Purpose & { readonly listener: Listener };

/** Receives connections, which may arrive as soon as the port is bound. */
export type Connected = (purpose: Purpose, handle: AcceptedHandle) => void;

/** An error at startup, whose message is one line for the user. */
export class BindError extends Error {}

export type Opened = { readonly port: number; close(): void };

/** Starts a Node server listening. */
function listenFor(
  server: Server,
  host: string,
  port: number,
  backlog: number,
): Promise<Opened & { readonly host: string }> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen({ host, port, backlog, ipv6Only: host.includes(":") }, () => {
      server.removeListener("error", reject);
      const address = server.address();
      const bound = typeof address === "object" && address !== null ? address.port : 0;
      resolve({ host, port: bound, close: () => server.close() });
    });
  });
}

/** Redis's bind words: "*" is any IPv4 address, "-" in front makes an address optional. */
type Address = { host: string; optional: boolean };

function addresses(bind: readonly string[]): Address[] {
  return bind.map((word) => {
    const optional = word.startsWith("-");
    const name = optional ? word.slice(1) : word;
    const host = name === "*" ? "0.0.0.0" : name === "::*" ? "::" : name;
    return { host, optional };
  });
}

function isMissing(error: unknown): boolean {
  const { code } = error as { code?: string };
  return code === "EADDRNOTAVAIL" || code === "EAFNOSUPPORT" || code === "EPROTONOSUPPORT";
}

type Open<T> = (host: string, port: number) => Promise<T>;

/**
 * Binds one port on every address of `bind`. With port 0, the first address determines the port.
 */
async function bindPort<T extends Opened>(
  directive: string,
  port: number,
  bind: readonly string[],
  open: Open<T>,
): Promise<T[]> {
  const opened: T[] = [];
  const list = directive === "admin-port" ? "admin-bind" : "bind";
  let chosen = port;
  for (const { host, optional } of addresses(bind)) {
    try {
      const listener = await open(host, chosen);
      chosen = listener.port;
      opened.push(listener);
    } catch (error) {
      if (optional && isMissing(error)) continue;
      for (const listener of opened) listener.close();
      const { code } = error as { code?: string };
      const isPort = code === "EADDRINUSE" || code === "EACCES";
      const what = isPort ? `${directive} ${chosen}` : `${list} ${host}`;
      const advice = `${takenPortHint(chosen)}; set another, or auto for any free one`;
      const hint = code === "EADDRINUSE" ? advice : "";
      throw new BindError(`${what}: ${lowerFirst(errorText(error))}${hint}`);
    }
  }
  if (opened.length === 0)
    throw new BindError(`${directive} ${port}: no address of ${list} is available`);
  return opened;
}

export type BindPlan = {
  config: Config;
  bind: readonly string[];
  connected: Connected;
  warn?(text: string): void;
};

/** A port for clients; `owner` is -1 for the plain one. */
async function bindClientPort(
  plan: BindPlan,
  directive: string,
  port: number,
  owner: number,
): Promise<Bound[]> {
  const isSentinel = directive === "sentinel-port";
  const purpose: Purpose = {
    owner,
    isUnix: false,
    isSentinel,
    isTls: isSentinel ? plan.config.flag("tls-replication") : directive.endsWith("tls-port"),
    isHttp: directive.startsWith("http-"),
  };
  const { connected } = plan;
  const backlog = plan.config.tcpBacklog;
  const warning = plan.warn === undefined ? null : await sharedPortWarning(port);
  const listeners = await bindPort(directive, port, plan.bind, (host, chosen) => {
    const endpoint = { host, port: chosen, backlog, ipv6Only: host.includes(":") };
    return listenTcp(endpoint, (handle) => connected(purpose, handle));
  });
  if (warning !== null) plan.warn?.(warning);
  return listeners.map((listener) => ({ ...purpose, listener }));
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}

export function closeAll(bound: readonly Bound[]): void {
  for (const { listener } of bound) listener.close();
}

async function bindOwners(
  plan: BindPlan,
  first: number,
  count: number,
  directive = "shard-owners-port",
): Promise<Bound[]> {
  const bound: Bound[] = [];
  for (let i = 0; i < count; i++) {
    try {
      bound.push(...(await bindClientPort(plan, directive, first + i, i)));
    } catch (error) {
      closeAll(bound);
      throw error;
    }
  }
  return bound;
}

/** Finds `count` consecutive free ports, holding each until all are bound. */
async function bindOwnersAnywhere(plan: BindPlan, count: number): Promise<Bound[]> {
  for (let tries = 0; tries < OWNER_PORT_TRIES; tries++) {
    // Stay below the ephemeral range, in which long runs of free ports are rare.
    const first = OWNER_PORTS_FROM + entropy.below(OWNER_PORTS_TO - count - OWNER_PORTS_FROM);
    try {
      return await bindOwners(plan, first, count);
    } catch (error) {
      if (!(error instanceof BindError)) throw error;
    }
  }
  throw new BindError(`shard-owners-port auto: found no ${count} free ports in a row`);
}

async function bindUnix(config: Config, connected: Connected): Promise<Bound> {
  const text = config.unixsocket;
  if (text.length > UNIX_PATH_BYTES_MAX) {
    throw new BindError(`unixsocket ${text}: longer than ${UNIX_PATH_BYTES_MAX} bytes`);
  }
  const purpose: Purpose = { owner: -1, isUnix: true, isTls: false, isHttp: false };
  const { tcpBacklog: backlog, unixsocketPerm: permissions } = config;
  try {
    const endpoint = {
      path: fromBinary(text),
      backlog,
      permissions,
      group: config.text("unixsocketgroup"),
    };
    const listener = await listenUnix(endpoint, (handle) => connected(purpose, handle));
    return { ...purpose, listener };
  } catch (error) {
    throw new BindError(`unixsocket ${text}: ${lowerFirst(errorText(error))}`);
  }
}

/** Binds the plain port; 0 lets the system choose. */
export function bindPlain(plan: BindPlan, port: number): Promise<Bound[]> {
  return bindClientPort(plan, "port", port, -1);
}

export async function bindTls(plan: BindPlan, port: number): Promise<Bound[]> {
  return port === 0 || plan.bind.length === 0 ? [] : bindClientPort(plan, "tls-port", port, -1);
}

/** Binds `http-tls-port`, and `port` as `http-port`. */
export async function bindHttp(plan: BindPlan, port: number): Promise<Bound[]> {
  if (plan.bind.length === 0) return [];
  const plain = port === 0 ? [] : await bindClientPort(plan, "http-port", Math.max(port, 0), -1);
  const tlsPort = plan.config.number("http-tls-port");
  if (tlsPort === 0) return plain;
  try {
    return [...plain, ...(await bindClientPort(plan, "http-tls-port", tlsPort, -1))];
  } catch (error) {
    closeAll(plain);
    throw error;
  }
}

export async function bindSentinel(plan: BindPlan): Promise<Bound[]> {
  const port = plan.config.number("sentinel-port");
  return port === 0 || plan.bind.length === 0
    ? []
    : bindClientPort(plan, "sentinel-port", port, -1);
}

export type BindAll = {
  readonly config: Config;
  readonly connected: Connected;
  readonly warn: (text: string) => void;
  /** A factory for the admin port's server, if that port is configured. */
  readonly makeAdmin: (() => Server) | null;
  /** The cluster or quorum bus to listen for, or null. Its `listen` throws the system's error. */
  readonly bus: (MemberPlan & Pick<Member, "accept">) | null;
};

/** Binds all configured client listeners. */
async function bindClients(wanted: BindAll, bound: Bound[]): Promise<void> {
  const { config, connected, warn } = wanted;
  const { bind } = config;
  const plan = { config, bind, connected, warn };
  const ownersTakePort = config.owners > 0 && config.port === config.ownersPort && config.port > 0;
  if (config.port !== 0 && !ownersTakePort) {
    const port = config.port === AUTO_PORT ? 0 : config.port;
    bound.push(...(await bindPlain(plan, port)));
  }
  if (config.owners > 0 && config.ownersPort !== 0) {
    const auto = config.ownersPort === AUTO_PORT;
    bound.push(
      ...(auto
        ? await bindOwnersAnywhere(plan, config.owners)
        : await bindOwners(plan, config.ownersPort, config.owners)),
    );
  }
  const firstTls = config.number("shard-owners-tls-port");
  if (firstTls !== 0)
    bound.push(...(await bindOwners(plan, firstTls, config.owners, "shard-owners-tls-port")));
  bound.push(...(await bindTls(plan, config.number("tls-port"))));
  bound.push(...(await bindHttp(plan, config.httpPort)));
  bound.push(...(await bindSentinel(plan)));
  if (config.unixsocket !== "") bound.push(await bindUnix(config, connected));
}

export type BoundAll = {
  readonly clients: Bound[];
  /** The admin port as bound; 0 if there is none. */
  readonly adminPort: number;
  /** The first address of the admin port. */
  readonly adminHost: string;
  readonly busPort: number;
};

/** By default, the bus listens on the same addresses as the client ports. */
async function bindBus({ config, bus }: BindAll): Promise<number> {
  if (bus === null) return 0;
  const [first] = await bindPort(
    bus.portDirective,
    busPortOf(bus, config),
    bus.bind ?? config.bind,
    async (host, port) => {
      await bus.network.reserve?.({ host, port });
      return bus.network.listen({ host, port }, bus.accept);
    },
  );
  return first!.port;
}

/** Binds all configured listeners, or throws BindError with nothing left bound. */
export async function bindAll(wanted: BindAll): Promise<BoundAll> {
  const { config, makeAdmin } = wanted;
  const clients: Bound[] = [];
  try {
    await bindClients(wanted, clients);
    const busPort = await bindBus(wanted);
    if (makeAdmin === null) return { clients, adminPort: 0, adminHost: "", busPort };
    const port = config.adminPort === AUTO_PORT ? 0 : config.adminPort;
    const [first] = await bindPort("admin-port", port, config.adminBind, (host, chosen) =>
      listenFor(makeAdmin(), host, chosen, config.tcpBacklog),
    );
    return { clients, adminPort: first!.port, adminHost: first!.host, busPort };
  } catch (error) {
    closeAll(clients);
    throw error;
  }
}
