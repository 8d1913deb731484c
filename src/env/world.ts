/** Everything that a node needs from outside, in one object: the system's, or a simulated one. */

import type { Container } from "../base/memory-budget.ts";
import { entropy } from "./entropy.ts";
import type { Clock, RandomSource, Timers } from "./env.ts";
import { type Descriptors, systemDescriptors } from "./files/descriptors.ts";
import { backgroundDisk, type Disk, waitingDisk } from "./files/disk.ts";
import { type Network, systemNetwork } from "./network.ts";
import type { ResolverLog } from "./resolver.ts";
import { SystemClock, soon, systemTimers } from "./system.ts";

export type Devices = {
  readonly network: Network;
  readonly disk: Disk;
  /** The same files, but it calls back before it returns: for work under the shards' locks. */
  readonly lockedDisk: Disk;
  /** Without it, only the thread that has opened a file or link writes to it. */
  readonly descriptors?: Descriptors | undefined;
  /** Without it, memory has no limit. */
  readonly container?: Container | undefined;
};

export type World = Devices & {
  readonly clock: Clock;
  /** Good enough for identities. */
  readonly random: RandomSource;
  readonly timers: Timers;
  /** Runs something once the current turn is over. */
  soon(run: () => void): void;
};

export function systemWorld(keepAliveSeconds: number, log?: ResolverLog): World {
  return {
    network: systemNetwork(keepAliveSeconds, true, log),
    disk: backgroundDisk,
    lockedDisk: waitingDisk,
    descriptors: systemDescriptors,
    clock: new SystemClock(),
    random: entropy,
    timers: systemTimers,
    soon,
  };
}
