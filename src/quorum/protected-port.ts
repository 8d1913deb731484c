/** Protected mode on the quorum port, where only a secret or a certificate identifies a member. */
import type { Config } from "../config/config.ts";
import type { Roster } from "../config/roster.ts";
import { isLocalAddress } from "../server/session/protected-mode.ts";

const IPV4 = /^[\d.]+$/;

/** Normalizes an address: its zone, case and zeros. */
function canonical(host: string): string {
  const bare = host.replace(/%.*/, "").replace(/^::ffff:(?=[\d.]+$)/i, "");
  const url = `http://[${bare}]`;
  return URL.canParse(url) ? new URL(url).hostname : bare;
}

/** `remote` is an address with its port. */
export function admitsToQuorum(config: Config, { members }: Roster, remote: string): boolean {
  const isProtected = config.text("quorum-secret") === "" && !config.flag("tls-quorum");
  if (!config.protectedMode || !isProtected || isLocalAddress(remote)) return true;
  const from = canonical(remote.replace(/:\d+$/, "").replace(/^\[|\]$/g, ""));
  return members.some(({ host }) => {
    // A host name may resolve to any address, and to a different one after a restart.
    if (!IPV4.test(host) && !host.includes(":")) return host !== "localhost";
    return canonical(host) === from;
  });
}
