/** A client's identity and settings: the data that commands read. */

import type { TrackingOptions } from "../../commands/connection/host.ts";
import { Subscriptions } from "../../commands/pubsub/host.ts";
import type { SessionUser } from "../../commands/server/host.ts";
import type { ReplicaOptions } from "../../commands/server/replication-host.ts";
import { Transaction } from "../../commands/transactions/transaction.ts";
import type { Link } from "../../env/env.ts";
import { CLASS_NORMAL, type ClientTotals } from "../../observe/client-table.ts";
import type { ThreadContext } from "../context.ts";
import type { SessionStart } from "./session-host.ts";

export class SessionState {
  readonly id: number;
  readonly server: ThreadContext;
  readonly row: number;
  readonly ownerPort: number;
  readonly node: number;
  readonly createdMs: number;
  readonly remote: string;
  readonly local: string;
  readonly isUnix: boolean;
  readonly isLocal: boolean;
  readonly isSecure: boolean;
  readonly isHttp: boolean;
  readonly isSentinel: boolean;
  protected mayHaveCertificate: boolean;
  db = 0;
  proto = 2;
  name = "";
  libName = "";
  libVersion = "";
  readonlyMode = false;
  isAsking = false;
  noTouch = false;
  noEvict = false;
  takesRedirects = false;
  readonly totals: ClientTotals;
  /** One of the CLASS constants. */
  kind: number = CLASS_NORMAL;
  isMonitoring = false;
  readonly isApplying: boolean = false;
  isPausable = true;
  replica: ReplicaOptions | null = null;
  user: SessionUser;
  isAuthenticated: boolean;
  tracking: TrackingOptions | null = null;
  caching: boolean | null = null;
  readonly transaction: Transaction = new Transaction();
  readonly subscriptions: Subscriptions = new Subscriptions();
  isNested = false;
  failedLogins = 0;
  progress: unknown = null;

  constructor(context: ThreadContext, link: Link, start: SessionStart) {
    this.server = context;
    this.id = start.id;
    this.row = start.row;
    this.totals = context.clients.totals(start.row);
    this.ownerPort = start.ownerPort;
    this.node = context.cluster === null ? start.ownerPort : 0;
    this.isUnix = start.isUnix;
    this.isSecure = link.isSecure === true;
    this.isHttp = link.isHttp === true;
    const sentinelPort = context.groups === null ? 0 : context.config.number("sentinel-port");
    this.isSentinel = sentinelPort !== 0 && link.local.endsWith(`:${sentinelPort}`);
    this.mayHaveCertificate = this.isSecure;
    this.remote = link.remote;
    this.local = link.local;
    this.isLocal = start.isUnix || isLoopback(link.remote);
    this.createdMs = context.store.clock.unixMs;
    const { initial } = context.services.users;
    this.user = initial;
    this.isAuthenticated = initial.isOpen;
  }

  /** An owner's port shows the keys of that owner only. */
  seesSlot(slot: number): boolean {
    const { config, topology } = this.server;
    if (this.ownerPort < 0 || config.ownersSeeAll) return true;
    const { firstSlot, lastSlot } = topology!.nodes[this.ownerPort]!;
    return slot >= firstSlot && slot <= lastSlot;
  }

  /** RESET: restores a new client's state, except for the library name. */
  protected resetState(): void {
    this.kind = CLASS_NORMAL;
    const { initial } = this.server.services.users;
    this.user = initial;
    this.isAuthenticated = initial.isOpen;
    this.isAsking = false;
    this.db = 0;
    this.proto = 2;
    this.name = "";
    this.readonlyMode = false;
    this.noTouch = false;
    this.noEvict = false;
  }
}

function isLoopback(remote: string): boolean {
  return remote.startsWith("127.") || remote.startsWith("[::1]");
}
