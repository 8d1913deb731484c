/** Protected mode on the quorum port, where only a secret or a certificate identifies a member. */
import { hostOf, normalIp } from "../base/ip-address.ts";
import type { Config } from "../config/config.ts";
import type { Roster } from "../config/roster.ts";
import { isLocalAddress } from "../server/session/protected-mode.ts";

/** One text for each IP address, without its zone. Null for a host name. */
function ipOf(host: string): string | null {
  return normalIp(host.replace(/%.*/, "").replace(/^::ffff:(?=[\d.]+$)/i, ""));
}

/** `remote` is an address with its port. */
export function admitsToQuorum(config: Config, { members }: Roster, remote: string): boolean {
  const isProtected = config.text("quorum-secret") === "" && !config.flag("tls-quorum");
  if (!config.protectedMode || !isProtected || isLocalAddress(remote)) return true;
  const from = ipOf(hostOf(remote));
  return members.some(({ host }) => {
    // A host name may resolve to any address, and to a different one after a restart.
    if (!/^[\d.]+$|:/.test(host)) return host !== "localhost";
    return from !== null && ipOf(host) === from;
  });
}
