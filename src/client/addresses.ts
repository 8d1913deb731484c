/** Addresses are texts as Redis writes them: `host:port`, IPv6 without brackets. */
import type { Endpoint } from "../env/sockets/client-socket.ts";

const DEFAULT_PORT = 6379;

/** Also takes `[::1]:6379`, a host alone, a port alone and the path of a unix socket. */
export function parseAddress(address: string): Endpoint {
  if (address.startsWith("/")) return { host: address, port: 0 };
  if (/^\d+$/.test(address)) return { host: "127.0.0.1", port: Number(address) };
  const [, host = address, port = DEFAULT_PORT] = /^(.*):(\d+)$/.exec(address) ?? [];
  return { host: host.replace(/^\[(.*)\]$/, "$1"), port: Number(port) };
}

/** The usual form of an address. An empty host stands for the host of `asked`. */
export function normalAddress(address: string, asked = "127.0.0.1"): string {
  if (address.startsWith("/")) return address;
  const { host, port } = parseAddress(address);
  const askedHost = asked.startsWith("/") ? "127.0.0.1" : parseAddress(asked).host;
  return `${host || askedHost}:${port}`;
}

export function isLoopbackHost(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127\.[\d.]+$/.test(host);
}
