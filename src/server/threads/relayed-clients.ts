/**
 * Clients on the portable I/O path, where sockets cannot move between threads. The main thread
 * keeps them, terminates TLS, and relays their bytes to the one server thread. That thread can read
 * a relay while a script runs, so SCRIPT KILL works here too.
 */
import type { Config } from "../../config/config.ts";
import { acceptTls } from "../../config/tls.ts";
import type { ThreadPort } from "../../env/channel.ts";
import type { Link, LinkHandler } from "../../env/env.ts";
import { writeLog } from "../../env/log.ts";
import type { Multiplexer } from "../../env/sockets/multiplexer.ts";
import { linkOf } from "../../env/sockets/net-link.ts";
import { relayFrom } from "../../env/sockets/relay.ts";
import type { AcceptedHandle } from "../../env/sockets/socket-link.ts";
import type { Purpose } from "./listeners.ts";

export type RelayedClient = Purpose & {
  /** Its channel in the multiplexer. */
  readonly id: number;
  readonly remote: string;
  readonly local: string;
};

/** Announces a connection on `clients`, and relays it from then on. */
export function relayClient(
  config: Config,
  clients: ThreadPort,
  multiplexer: Multiplexer,
  { isHttp, isTls, isUnix, owner }: Purpose,
  handle: AcceptedHandle,
): void {
  const relay = (link: Link): LinkHandler => {
    const id = multiplexer.lastId + 1;
    const { local, remote } = link;
    clients.postMessage({
      isHttp,
      isTls,
      isUnix,
      owner,
      local,
      remote,
      id,
    } satisfies RelayedClient);
    return relayFrom(
      link,
      (receive) => multiplexer.open(id, receive),
      () => link.destroy(),
    );
  };
  const link = linkOf(handle, isUnix ? config.unixsocket : null, config.tcpKeepalive);
  if (!isTls) {
    link.handler = relay(link);
    return;
  }
  link.handler = acceptTls(config, (level, text) => writeLog(config, level, text), link, relay);
  if (link.handler === null) link.destroy();
  else link.start();
}
