/**
 * Connections to other processes. `systemNetwork` is the real thing; the simulator and tests have
 * their own.
 */

import type { LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";
import { clearTimeout, setImmediate, setTimeout } from "node:timers";
import { getSystemErrorName } from "node:util";
import { PORT_MAX } from "../limits.ts";
import type { Link, LinkHandler } from "./env.ts";
import { dialByName } from "./named-dial.ts";
import { Resolver, type ResolverLog } from "./resolver.ts";
import { isDenied } from "./runtime.ts";
import { hasFastPath } from "./sockets/io-path.ts";
import { type Listener, listenAt, listenTcp, type TcpEndpoint } from "./sockets/libuv/listen.ts";
import type { AcceptedHandle } from "./sockets/libuv/socket-link.ts";
import { binding } from "./sockets/libuv/stream-binding.ts";
import type { ReservedPort } from "./sockets/listeners/reserved-port.ts";
import { connectNet, linkOf, NetHandle, type StartableLink } from "./sockets/portable/net-link.ts";

export type Endpoint = { readonly host: string; readonly port: number };

export type Listening = {
  /** As bound. */
  readonly port: number;
  /** Takes no more connections; those there are go on. */
  close(): void;
};

export type Network = {
  /**
   * Present where binding takes time: then each `listen` must be preceded by this, with the same
   * endpoint. Rejects with the system's error. Closing the result gives up a port that `listen` has
   * not taken, and does nothing afterwards.
   */
  reserve?(endpoint: Endpoint): Promise<{ close(): void }>;
  /**
   * Takes connections; `accepted` returns who hears what comes in, or null to close the link. The
   * host is an address in numbers. Throws the system's error.
   */
  listen(endpoint: Endpoint, accepted: (link: Link) => LinkHandler | null): Listening;
  /**
   * Opens a connection and calls back later: with the link, or with null and whether the other side
   * has refused it, which says that the machine lives and the process does not. `opened` returns
   * who hears what comes in; null gives the link back. The returned function gives up.
   */
  connect(
    endpoint: Endpoint,
    opened: (link: Link | null, isRefused: boolean) => LinkHandler | null,
  ): () => void;
  /** Calls back later with all addresses of a name; none on failure. Absent without DNS. */
  resolve?(host: string, done: (ips: readonly string[]) => void): void;
};

type ConnectRequest = { oncomplete: (status: number) => void };

type TcpHandle = AcceptedHandle & {
  connect(request: ConnectRequest, address: string, port: number): number;
  connect6(request: ConnectRequest, address: string, port: number): number;
};

type TcpBinding = {
  TCP: new (type: number) => TcpHandle;
  TCPConnectWrap: new () => ConnectRequest;
  constants: { SOCKET: number };
};

const BACKLOG = 511;
/** How long an address may be silent before the next is tried as well. */
const NEXT_ADDRESS_MS = 250;

/**
 * Keep-alive probes find dead peers that are never written to. Without `holds`, the process may
 * end while ports and links are open. `log` hears of failed name lookups.
 */
export function systemNetwork(keepAliveSeconds: number, holds = true, log?: ResolverLog): Network {
  return (hasFastPath() ? fastNetwork : portableNetwork)(keepAliveSeconds, holds, log);
}

/** Like `systemNetwork` without `holds`, but the first `listen` on one of these ports takes it. */
export function networkWith(reserved: readonly ReservedPort[]): Network {
  const network = systemNetwork(0, false);
  const start = starter(0, false);
  const free = new Map(reserved.map((each) => [each.port, each]));
  return {
    ...network,
    listen(endpoint, accepted) {
      const port = free.get(endpoint.port);
      if (port === undefined) return network.listen(endpoint, accepted);
      free.delete(endpoint.port);
      port.accepted = (socket) => start(new NetHandle(socket), accepted);
      return port;
    },
  };
}

type Start = (
  handle: AcceptedHandle,
  handlerOf: (link: StartableLink) => LinkHandler | null,
) => void;

function starter(keepAliveSeconds: number, holds: boolean): Start {
  return (handle, handlerOf) => {
    if (!holds) handle.unref();
    const link = linkOf(handle, null, keepAliveSeconds);
    link.handler = handlerOf(link);
    if (link.handler === null) link.destroy();
    else link.start();
  };
}

function tcpEndpoint({ host, port }: Endpoint): TcpEndpoint {
  return { host, port, backlog: BACKLOG, ipv6Only: host.includes(":") };
}

export function portableNetwork(
  keepAliveSeconds: number,
  holds = true,
  log?: ResolverLog,
): Network {
  const start = starter(keepAliveSeconds, holds);
  type Reserved = { endpoint: Endpoint; listener: Listener; accepted: Parameters<Start>[1] };
  const reserved = new Set<Reserved>();
  return {
    async reserve(endpoint) {
      const listener = await listenTcp(tcpEndpoint(endpoint), (handle) =>
        start(handle, entry.accepted),
      );
      const entry: Reserved = { endpoint, listener, accepted: () => null };
      if (!holds) listener.handle.unref();
      reserved.add(entry);
      return { close: () => void (reserved.delete(entry) && listener.close()) };
    },
    listen(endpoint, accepted) {
      const entry = [...reserved].find(
        (each) => each.endpoint.host === endpoint.host && each.endpoint.port === endpoint.port,
      );
      if (entry === undefined)
        return listenAt(tcpEndpoint(endpoint), (handle) => start(handle, accepted));
      reserved.delete(entry);
      entry.accepted = accepted;
      return entry.listener;
    },
    ...connector(start, log, dialNet),
  };
}

/** Calls back later, once. Returns what gives up. */
type Dial = (
  addresses: readonly LookupAddress[],
  endpoint: Endpoint,
  done: (handle: AcceptedHandle | null, isRefused: boolean) => void,
) => () => void;

function connector(
  start: Start,
  log: ResolverLog | undefined,
  dial: Dial,
): Pick<Network, "connect" | "resolve"> {
  const resolver = new Resolver(log ?? (() => {}));
  return {
    resolve: (host, done) => resolver.resolveIps(host, done),
    connect(endpoint, opened) {
      if (endpoint.port !== (endpoint.port & PORT_MAX) || isDenied("net")) {
        const failure = setTimeout(() => opened(null, false), 0);
        return () => clearTimeout(failure);
      }
      return dialByName<AcceptedHandle>(
        resolver,
        endpoint.host,
        (addresses, done) => dial(addresses, endpoint, done),
        (handle, isRefused) => {
          if (handle === null) opened(null, isRefused);
          else start(handle, (link) => opened(readingToEnd(link), false));
        },
      );
    },
  };
}

const dialNet: Dial = (addresses, endpoint, done) => {
  const lookup: LookupFunction = (_host, _options, found) =>
    process.nextTick(found, null, [...addresses]);
  return connectNet({ ...endpoint, lookup }, done);
};

/** A replica must get all that its primary has sent, though it cannot acknowledge any more. */
function readingToEnd(link: StartableLink): Link {
  link.readToEnd();
  return link;
}

function fastNetwork(keepAliveSeconds: number, holds: boolean, log?: ResolverLog): Network {
  const start = starter(keepAliveSeconds, holds);
  return {
    listen(endpoint, accepted) {
      const listener = listenAt(tcpEndpoint(endpoint), (handle) => start(handle, accepted));
      if (!holds) listener.handle.unref();
      return listener;
    },
    ...connector(start, log, dialAny),
  };
}

/**
 * Dials the addresses in order, each one as soon as the one before has failed or is slow, and keeps
 * the first connection. A failure is a refusal only if all refused. Returns what gives up.
 */
function dialAny(
  addresses: readonly LookupAddress[],
  { port }: Endpoint,
  done: (handle: TcpHandle | null, isRefused: boolean) => void,
): () => void {
  const pending = new Set<TcpHandle>();
  let next = 0;
  let refusals = 0;
  let timer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    clearTimeout(timer);
    for (const handle of pending) handle.close();
    pending.clear();
  };
  const dialNext = (): void => {
    clearTimeout(timer);
    const handle = dial(addresses[next++]!.address, port, (status) => {
      // Closing a handle calls back too.
      if (!pending.delete(handle)) return;
      if (status === 0) {
        stop();
        done(handle, false);
        return;
      }
      handle.close();
      if (getSystemErrorName(status) === "ECONNREFUSED") refusals++;
      if (next < addresses.length) dialNext();
      else if (pending.size === 0) done(null, refusals === addresses.length);
    });
    pending.add(handle);
    if (next < addresses.length) timer = setTimeout(dialNext, NEXT_ADDRESS_MS).unref();
  };
  dialNext();
  return stop;
}

/** `done` is called later, once. */
function dial(address: string, port: number, done: (status: number) => void): TcpHandle {
  const { TCP, TCPConnectWrap, constants } = binding("tcp_wrap") as TcpBinding;
  const handle = new TCP(constants.SOCKET);
  const request = new TCPConnectWrap();
  request.oncomplete = done;
  const isSix = address.includes(":");
  const status = isSix
    ? handle.connect6(request, address, port)
    : handle.connect(request, address, port);
  if (status !== 0) setImmediate(() => done(status));
  return handle;
}
