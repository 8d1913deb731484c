/** The port on which the nodes of a cluster, or the members of a quorum, talk to each other. */
import { CLUSTER_PORT_OFFSET, QUORUM_PORT_OFFSET } from "../limits.ts";
import type { Config } from "./config.ts";
import type { DirectiveName } from "./directive-name.ts";

export type BusPort = {
  /** The directive that names it. If that is 0, it is `portOffset` above the clients' port. */
  readonly portDirective: DirectiveName;
  readonly portOffset: number;
};

export const CLUSTER_BUS: BusPort = {
  portDirective: "cluster-port",
  portOffset: CLUSTER_PORT_OFFSET,
};
export const QUORUM_BUS: BusPort = { portDirective: "quorum-port", portOffset: QUORUM_PORT_OFFSET };

/** Beside a port that the system chooses, it chooses that of the bus too: 0. */
export function busPortOf(bus: BusPort, config: Config): number {
  const isTls =
    config.flag("tls-cluster") || (bus.portDirective === "quorum-port" && config.port === 0);
  const port = isTls ? config.number("tls-port") : config.port;
  return config.number(bus.portDirective) || (port > 0 ? port + bus.portOffset : 0);
}
