/** The entry of the thread that speaks for an embedded member of a quorum while it loads. */
import { type BeaconPlan, openBeacon } from "../embed/node/loading-beacon.ts";
import { runCompanion } from "../env/companion-thread.ts";
import { systemWorld } from "../env/world.ts";
import { OwnedWorld } from "../node/owned-world.ts";

const life: OwnedWorld = new OwnedWorld(systemWorld(0));
runCompanion<BeaconPlan>(
  (plan) => openBeacon(plan, life.world),
  () => life.close(),
);
