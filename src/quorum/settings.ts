/** The settings of elections, and those on which all members must agree. */
import { latin1Bytes } from "../base/bytes.ts";
import type { Config } from "../config/config.ts";
import type { Roster } from "../config/roster.ts";
import { sha256Hex } from "../env/sha256.ts";
import type { ElectionSettings } from "./election.ts";

export function electionSettingsOf(config: Config, roster: Roster): ElectionSettings {
  return {
    id: roster.self.id,
    others: roster.members.filter((member) => member !== roster.self).map(({ id }) => id),
    heartbeatMs: config.number("quorum-heartbeat-ms"),
    downAfterMs: config.number("quorum-down-after-ms"),
    electionTimeoutMs: config.number("quorum-election-timeout-ms"),
    syncReplicas: config.number("min-sync-replicas"),
  };
}

export function sharedSettingsOf({ members, groups }: Roster, settings: ElectionSettings): string {
  const { downAfterMs, electionTimeoutMs, heartbeatMs, syncReplicas } = settings;
  const sync = syncReplicas ? `, min-sync-replicas ${syncReplicas}` : "";
  const ids = members.map(({ id }) => id).sort();
  const prefixes = sha256Hex(latin1Bytes(groups.map(({ prefix }) => prefix).join())).slice(0, 16);
  const timings = `${heartbeatMs}/${downAfterMs}/${electionTimeoutMs}`;
  // A member of 0.12.0 reads no protocol version, but logs that this text differs from its own.
  const streams = groups.length > 1 ? ", scopes as in 0.13.0" : "";
  return `timings ${timings}, members ${ids.join("/")}, prefixes ${prefixes}${sync}${streams}`;
}
