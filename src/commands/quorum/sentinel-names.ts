/** The names under which Sentinel clients ask for the primary, and for the owners of scopes. */
import type { Config } from "../../config/config.ts";
import type { Roster } from "../../config/roster.ts";

/** By group. Scopes have one only with `scope-sentinel-names`: their prefix. */
export function sentinelNames(config: Config, { groups }: Roster): string[] {
  const scopes = config.flag("scope-sentinel-names") ? groups.slice(1) : [];
  return [config.text("quorum-name"), ...scopes.map(({ prefix }) => prefix)];
}
