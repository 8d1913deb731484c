/**
 * Tells the other members of a quorum that this one is loading, so that their elections wait. It
 * runs on a thread of its own, since `open` blocks the store's. It never votes.
 */
import { type Change, Config } from "../../config/config.ts";
import { rosterOf } from "../../config/roster.ts";
import { secured } from "../../config/tls.ts";
import { systemConfigHost } from "../../env/config-host.ts";
import type { Place } from "../../env/network.ts";
import type { World } from "../../env/world.ts";
import { LoadingMembers } from "../../quorum/loading-members.ts";
import { Mesh } from "../../quorum/mesh.ts";
import { electionSettingsOf, termsOf } from "../../quorum/terms.ts";
import { newHistoryId } from "../../replication/history.ts";

export type BeaconPlan = { readonly changes: readonly Change[]; readonly places: readonly Place[] };

export function openBeacon({ changes, places }: BeaconPlan, world: World): void {
  const config = new Config(systemConfigHost());
  config.apply(changes);
  const roster = rosterOf(config)!;
  const settings = electionSettingsOf(config, roster);
  const network = secured(world.network, config, "tls-quorum", () => {});
  const mesh = new Mesh({
    roster,
    secret: config.text("quorum-secret"),
    terms: termsOf(roster, settings),
    silenceMs: settings.downAfterMs,
    network,
    clock: world.clock,
    newId: () => newHistoryId(world.random),
    heard: () => {},
    log: () => {},
  });
  for (const place of places) network.listen(place, (link) => mesh.accept(link));
  const loading = new LoadingMembers(world.clock, settings.downAfterMs);
  mesh.tick();
  world.timers.every(settings.heartbeatMs, () => {
    mesh.tick();
    // Nobody reads the epoch of a member that is loading.
    const heartbeat = loading.heartbeat(0);
    for (const seat of roster.seats.keys())
      for (const id of settings.others) mesh.send(id, seat, heartbeat);
  });
}
