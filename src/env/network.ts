/**
 * Connections to other processes. `systemNetwork` is the real thing; the simulator and tests have
 * their own.
 */

import { clearTimeout, setTimeout } from "node:timers";
import { PORT_MAX } from "../limits.ts";
import { type Dial, dialAny, dialHandle } from "./dial.ts";
import type { Link, LinkHandler } from "./env.ts";
import { dialByName } from "./named-dial.ts";
import { Resolver, type ResolverLog } from "./resolver.ts";
import { isDenied } from "./runtime.ts";
import { hasFastPath } from "./sockets/io-path.ts";
import { type Listener, listenAt, listenTcp, type TcpEndpoint } from "./sockets/libuv/listen.ts";
import type { AcceptedHandle } from "./sockets/libuv/socket-link.ts";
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
   * who hears what comes in; null gives the link back. The returned function gives up. `source` is
   * the local address or name to connect from, if that is possible.
   */
  connect(
    endpoint: Endpoint & { readonly source?: string },
    opened: (link: Link | null, isRefused: boolean) => LinkHandler | null,
  ): () => void;
  /** Calls back later with all addresses of a name; none on failure. Absent without DNS. */
  resolve?(host: string, done: (ips: readonly string[]) => void): void;
};

const BACKLOG = 511;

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
    ...connector(start, log, connectNet),
  };
}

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
      const { host, port, source } = endpoint;
      const dialFrom = (sources: readonly string[]): (() => void) =>
        dialByName<AcceptedHandle>(
          resolver,
          host,
          (addresses, done) => dialAny(dial, { addresses, port, sources }, done),
          (handle, isRefused) => {
            if (handle === null) opened(null, isRefused);
            else start(handle, (link) => opened(readingToEnd(link), false));
          },
        );
      if (!source) return dialFrom([]);
      let giveUp = resolver.resolve(source, (found) => {
        giveUp = dialFrom(found.map(({ address }) => address));
      });
      return () => giveUp();
    },
  };
}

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
    ...connector(start, log, dialHandle),
  };
}
