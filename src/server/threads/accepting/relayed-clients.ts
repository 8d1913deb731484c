/**
 * Clients on the portable I/O path, where sockets cannot move between threads. The main thread
 * keeps them, terminates TLS, and relays their bytes to the one server thread. That thread can read
 * a relay while a script runs, so SCRIPT KILL works here too.
 */
import type { Config } from "../../../config/config.ts";
import { acceptTls } from "../../../config/tls.ts";
import type { ThreadPort } from "../../../env/channel.ts";
import type { Link, LinkHandler } from "../../../env/env.ts";
import { writeLog } from "../../../env/log.ts";
import type { AcceptedHandle } from "../../../env/sockets/libuv/socket-link.ts";
import { linkOf } from "../../../env/sockets/portable/net-link.ts";
import type { Multiplexer } from "../../../env/sockets/relay/multiplexer.ts";
import { type Relay, relayFrom } from "../../../env/sockets/relay/relay.ts";
import type { Purpose } from "./listeners.ts";

export type RelayedClient = Purpose & {
  /** Its channel in the multiplexer. */
  readonly id: number;
  readonly remote: string;
  readonly local: string;
};

type Addresses = { readonly remote: string; readonly local: string };

export class RelayedClients {
  private readonly config: Config;
  private readonly clients: ThreadPort;
  private readonly multiplexer: Multiplexer;
  private readonly nowMs: () => number;
  /** The open connections, each with the time at which it was announced. */
  private readonly open: Map<Link, { readonly relay: Relay; readonly sinceMs: number }> = new Map();

  constructor(config: Config, clients: ThreadPort, multiplexer: Multiplexer, nowMs: () => number) {
    this.config = config;
    this.clients = clients;
    this.multiplexer = multiplexer;
    this.nowMs = nowMs;
  }

  /** Announces a connection to the thread, and relays it from then on. */
  add(purpose: Purpose, handle: AcceptedHandle): void {
    const { config } = this;
    const link = linkOf(handle, purpose.isUnix ? config.unixsocket : null, config.tcpKeepalive);
    const relay = (plain: Link): LinkHandler => this.relay(purpose, plain);
    if (!purpose.isTls) {
      link.handler = relay(link);
      return;
    }
    link.handler = acceptTls(config, (level, text) => writeLog(config, level, text), link, relay);
    if (link.handler === null) link.destroy();
    else link.start();
  }

  private relay({ isHttp, isTls, isUnix, owner }: Purpose, link: Link): LinkHandler {
    const { clients, multiplexer, open } = this;
    const id = multiplexer.lastId + 1;
    const { local, remote } = link;
    const client: RelayedClient = { isHttp, isTls, isUnix, owner, local, remote, id };
    clients.postMessage(client);
    const destroy = (): void => {
      open.delete(link);
      link.destroy();
    };
    const relay = relayFrom(link, (receive) => multiplexer.open(id, receive), destroy);
    open.set(link, { relay, sinceMs: this.nowMs() });
    return relay;
  }

  /**
   * Closes the connections that are at least `ageMs` old and not in `staying`, even if the server
   * thread has not seen them yet. Clients of a Unix socket share one address, so listing one of
   * them keeps them all.
   */
  hangUpExcept(staying: readonly Addresses[], ageMs: number): void {
    const keyOf = ({ local, remote }: Addresses): string => `${remote} ${local}`;
    const kept = new Set(staying.map(keyOf));
    const latestMs = this.nowMs() - ageMs;
    for (const [link, { relay, sinceMs }] of this.open) {
      if (sinceMs > latestMs || kept.has(keyOf(link))) continue;
      this.open.delete(link);
      relay.hangUp();
    }
  }
}
