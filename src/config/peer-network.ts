import type { Network } from "../env/network.ts";
import type { Config } from "./config.ts";
import { secured, type TlsSwitch } from "./tls.ts";

/** The network between servers: from `bind-source-addr`, and with TLS while `directive` is on. */
export function peerNetwork(
  network: Network,
  config: Config,
  directive: TlsSwitch,
  log: (level: "warning", text: string) => void,
): Network {
  const connect: Network["connect"] = (endpoint, opened) =>
    network.connect({ ...endpoint, source: config.text("bind-source-addr") }, opened);
  return secured({ ...network, connect }, config, directive, log);
}
