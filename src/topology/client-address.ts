/**
 * The address that a node announces for clients alone, with `cluster-announce-client-*`. Nodes
 * never dial it.
 */

/** An empty address or a port of 0 is not set: clients then get the one that nodes use. */
export type ClientAddress = {
  readonly ipv4: string;
  readonly ipv6: string;
  readonly tcpPort: number;
  readonly tlsPort: number;
};

export const NO_CLIENT_ADDRESS: ClientAddress = { ipv4: "", ipv6: "", tcpPort: 0, tlsPort: 0 };

/** How a client has connected. */
export type ClientPath = { readonly isIpv6?: boolean; readonly isSecure?: boolean };

type Addressed = {
  readonly ip: string;
  readonly tcpPort: number;
  readonly tlsPort: number;
  readonly forClients?: ClientAddress;
};

export function isSameAddress(a: ClientAddress, b: ClientAddress): boolean {
  return (
    a.ipv4 === b.ipv4 && a.ipv6 === b.ipv6 && a.tcpPort === b.tcpPort && a.tlsPort === b.tlsPort
  );
}

/** `local` is the "ip:port" that a client connected to. */
export function isIpv6({ local }: { readonly local: string }): boolean {
  return local.startsWith("[") && !local.startsWith("[::ffff:");
}

/** The node's address and ports for a client on IPv4 or IPv6. */
export function shownAddress(
  { forClients = NO_CLIENT_ADDRESS, ip, tcpPort, tlsPort }: Addressed,
  isOnIpv6: boolean,
): Omit<Addressed, "forClients"> {
  return {
    ip: (isOnIpv6 ? forClients.ipv6 : forClients.ipv4) || ip,
    tcpPort: forClients.tcpPort || tcpPort,
    tlsPort: forClients.tlsPort || tlsPort,
  };
}
