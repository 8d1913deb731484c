/**
 * Listeners as bare system handles, without Node's server objects. The first Node server that
 * listens in a process loads the cluster and DNS modules, which takes longer than binding all our
 * ports. These listeners share nothing with the other processes of a Node cluster, and keep the
 * process alive like any server.
 *
 * On the portable I/O path they are servers of `node:net`.
 */

import { chmodSync, chownSync, readFileSync } from "node:fs";
import type { Server } from "node:net";
import { getSystemErrorName } from "node:util";
import { hasFastPath } from "../io-path.ts";
import { makeWayForSocket } from "../listeners/unix-path.ts";
import { listenNet } from "../portable/net-link.ts";
import type { AcceptedHandle } from "./socket-link.ts";
import { binding } from "./stream-binding.ts";

export type ListeningHandle = AcceptedHandle & {
  onconnection: ((status: number, handle: AcceptedHandle | undefined) => void) | null;
  listen(backlog: number): number;
};

/** Receives connections as bare system handles. */
export type Accepted = (handle: AcceptedHandle) => void;

export type Listener = {
  readonly handle: AcceptedHandle;
  /** The bound address: a numeric address, or a path. */
  readonly address: string;
  /** The bound port; 0 for a Unix socket. */
  readonly port: number;
  /** Stops accepting connections. Existing connections stay open. */
  close(): void;
};

export type TcpEndpoint = {
  /** A numeric address, or a name to look up. */
  readonly host: string;
  /** 0 lets the system choose. */
  readonly port: number;
  readonly backlog: number;
  /** For an IPv6 address: whether to accept only IPv6, and not IPv4 as well. */
  readonly ipv6Only: boolean;
};

export type UnixEndpoint = {
  readonly path: string;
  readonly backlog: number;
  /** The socket's permissions; 0 keeps the system's default. */
  readonly permissions: number;
  /** A name in /etc/group, or a number. If empty, the process's own group. */
  readonly group?: string;
};

type SocketName = { address?: string; port?: number };

type TcpHandle = ListeningHandle & {
  bind(address: string, port: number, flags: number): number;
  bind6(address: string, port: number, flags: number): number;
  getsockname(name: SocketName): number;
};

type TcpBinding = {
  TCP: new (type: number) => TcpHandle;
  constants: { SERVER: number; UV_TCP_IPV6ONLY: number };
};

type PipeBinding = {
  Pipe: new (type: number) => ListeningHandle & { bind(path: string): number };
  constants: { SERVER: number };
};

const PORT_MAX = 65_535;

/** Rejects with the system's error. */
export async function listenTcp(endpoint: TcpEndpoint, accepted: Accepted): Promise<Listener> {
  const { port } = endpoint;
  if (!Number.isInteger(port) || port < 0 || port > PORT_MAX) {
    throw new RangeError(`a port is a whole number up to ${PORT_MAX}`);
  }
  if (!hasFastPath()) {
    const { backlog, host, ipv6Only } = endpoint;
    return listenerOf(await listenNet({ backlog, host, ipv6Only, port }, accepted), host);
  }
  const listener = listenOn(endpoint.host, endpoint, accepted);
  if (listener !== null) return listener;
  const { address } = await process.getBuiltinModule("node:dns").promises.lookup(endpoint.host);
  const found = listenOn(address, endpoint, accepted);
  if (found === null) throw new Error(`${endpoint.host} stands for no address`);
  return found;
}

function listenerOf(server: Server, name: string): Listener {
  const bound = server.address();
  const { address = name, port = 0 } = typeof bound === "object" && bound !== null ? bound : {};
  return { handle: server, address, port, close: () => void server.close() };
}

/** Listens at a numeric address. Throws the system's error. */
export function listenAt(endpoint: TcpEndpoint, accepted: Accepted): Listener {
  if (!hasFastPath()) throw new Error("the portable I/O path cannot bind a port synchronously");
  const listener = listenOn(endpoint.host, endpoint, accepted);
  if (listener === null) throw new Error(`${endpoint.host} is no address in numbers`);
  return listener;
}

/** Binds and listens. Returns null if `address` is not an IP address, and throws other errors. */
function listenOn(address: string, endpoint: TcpEndpoint, accepted: Accepted): Listener | null {
  const { TCP, constants } = binding("tcp_wrap") as TcpBinding;
  const handle = new TCP(constants.SERVER);
  const { port } = endpoint;
  // Never SO_REUSEPORT: any process of the same user could join the port and take its clients.
  const flags = endpoint.ipv6Only ? constants.UV_TCP_IPV6ONLY : 0;
  const isSix = address.includes(":");
  const status = isSix ? handle.bind6(address, port, flags) : handle.bind(address, port, flags);
  if (status !== 0 && getSystemErrorName(status) === "EINVAL") {
    handle.close();
    return null;
  }
  demand(handle, status);
  takeConnections(handle, accepted);
  demand(handle, handle.listen(endpoint.backlog));
  const name: SocketName = {};
  demand(handle, handle.getsockname(name));
  const close = (): void => handle.close();
  return { handle, address: name.address ?? "", port: name.port ?? 0, close };
}

/**
 * Listens at a Unix socket, replacing any that an earlier server left behind. Rejects with the
 * error.
 */
export async function listenUnix(endpoint: UnixEndpoint, accepted: Accepted): Promise<Listener> {
  const { path, backlog, permissions, group = "" } = endpoint;
  const groupId = group === "" ? -1 : groupIdOf(group);
  await makeWayForSocket(path);
  const handle = hasFastPath()
    ? listenPath(path, backlog, accepted)
    : await listenNet({ backlog, path }, accepted);
  if (groupId >= 0) chownSync(path, -1, groupId);
  if (permissions !== 0) chmodSync(path, permissions);
  return { handle, address: path, port: 0, close: () => void handle.close() };
}

/**
 * Listens on a Unix socket, or throws the system's error. A path that starts with a zero byte is an
 * abstract name, not a file.
 */
export function listenPath(path: string, backlog: number, accepted: Accepted): ListeningHandle {
  const { Pipe, constants } = binding("pipe_wrap") as PipeBinding;
  const handle = new Pipe(constants.SERVER);
  demand(handle, handle.bind(path));
  takeConnections(handle, accepted);
  demand(handle, handle.listen(backlog));
  return handle;
}

/** If `status` is an error code, closes the handle and throws a Node-style system error. */
function demand(handle: ListeningHandle, status: number): void {
  if (status === 0) return;
  handle.close();
  const code = getSystemErrorName(status);
  throw Object.assign(new Error(code), { code, errno: status });
}

export function takeConnections(listener: ListeningHandle, accepted: Accepted): void {
  listener.onconnection = (status, handle) => {
    if (status === 0 && handle !== undefined) accepted(handle);
  };
}

function groupIdOf(group: string): number {
  if (/^\d+$/.test(group)) return Number(group);
  const rows = readFileSync("/etc/group", "latin1")
    .split("\n")
    .map((line) => line.split(":"));
  const id = rows.find(([name]) => name === group)?.[2];
  if (id === undefined) throw new Error(`there is no group ${group}`);
  return Number(id);
}
