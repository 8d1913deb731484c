import { mayKeepData } from "../commands/server/shutdown.ts";
import type { Config } from "../config/config.ts";
import type { ClusterEndpoint } from "../server/threads/control/cluster-rpc.ts";
import type { ClientAddress } from "../topology/client-address.ts";
import type { ClusterSettings } from "./state/host.ts";

function clientAddressOf(config: Config): ClientAddress {
  return {
    ipv4: config.text("cluster-announce-client-ipv4"),
    ipv6: config.text("cluster-announce-client-ipv6"),
    tcpPort: config.number("cluster-announce-client-port"),
    tlsPort: config.number("cluster-announce-client-tls-port"),
  };
}

/** A live view of the cluster directives, so that CONFIG SET takes effect. */
export function settingsOf(config: Config, endpoint: ClusterEndpoint): ClusterSettings {
  return {
    get nodeTimeoutMs() {
      return config.number("cluster-node-timeout");
    },
    get pingIntervalMs() {
      return config.number("cluster-ping-interval");
    },
    get replicaValidityFactor() {
      return config.number("cluster-replica-validity-factor");
    },
    get waitsForLastWrites() {
      return config.flag("cluster-wait-for-last-writes");
    },
    get isPersistent() {
      return mayKeepData(config);
    },
    get replicaPingPeriodMs() {
      return config.number("repl-ping-replica-period") * 1000;
    },
    get replicaTimeoutMs() {
      return config.number("repl-timeout") * 1000;
    },
    get replicaNoFailover() {
      return config.flag("cluster-replica-no-failover");
    },
    get failsOverOnCrash() {
      return config.flag("failover-on-crash");
    },
    get migrationBarrier() {
      return config.number("cluster-migration-barrier");
    },
    get allowReplicaMigration() {
      return config.flag("cluster-allow-replica-migration");
    },
    get requireFullCoverage() {
      return config.flag("cluster-require-full-coverage");
    },
    get linkBufferLimit() {
      return config.number("cluster-link-sendbuf-limit");
    },
    get tlsCluster() {
      return config.flag("tls-cluster");
    },
    get ip() {
      return config.announceIp;
    },
    get hostname() {
      return config.announceHostname;
    },
    get nodename() {
      return config.text("cluster-announce-human-nodename");
    },
    get forClients() {
      return clientAddressOf(config);
    },
    get tcpPort() {
      return config.number("cluster-announce-port") || endpoint.port;
    },
    get tlsPort() {
      return config.number("cluster-announce-tls-port") || config.number("tls-port");
    },
    get busPort() {
      return config.number("cluster-announce-bus-port") || endpoint.busPort;
    },
  };
}
