/**
 * Tells the caches of this thread's clients that the test kit has changed a server's data or clock.
 * An invalidation would arrive too late for the test's next line. Unlike a module's variable, a
 * channel is the same for all bundles and sandboxes.
 */
import { type Channel, channel } from "node:diagnostics_channel";

export const kitChannel: Channel = channel("zerohop:kit-change");
