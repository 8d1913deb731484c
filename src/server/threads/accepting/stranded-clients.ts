/**
 * Disconnects the clients of stuck threads once this node has lost its lease or its role
 * (`node/role-loss.ts`). Clients look for the new primary only when their connection closes, and a
 * thread that waits for the disk or runs a script cannot close connections. So the main thread
 * closes them.
 *
 * Subscribers, replicas and the clients of the Sentinel port stay connected. The caller of a script
 * also stays until it has received its error, or it would send the script to each successor.
 */
import type { Config } from "../../../config/config.ts";
import { hangUp } from "../../../env/sockets/libuv/hang-up.ts";
import { FLAG_UNIX } from "../../../observe/client-flags.ts";
import { CLASS_NORMAL, type ClientRow, ClientTable } from "../../../observe/client-table.ts";
import { ReplicationStatus } from "../../../observe/replication-status.ts";
import { ThreadLoads } from "../../../observe/thread-loads.ts";
import { awaitsScript } from "../../dispatch/running-script.ts";
import type { SharedState } from "../shared-state.ts";
import type { RelayedClients } from "./relayed-clients.ts";

/**
 * A connection opened after the node lost its role or lease stays open this long: enough for SCRIPT
 * KILL or SHUTDOWN NOSAVE.
 */
const GRACE_MS = 1000;

export type StrandedParts = {
  readonly config: Config;
  readonly shared: SharedState;
  /** Null unless the main thread keeps the sockets, as on the portable I/O path. */
  readonly relayed: RelayedClients | null;
  nowMs(): number;
  log(text: string): void;
};

export class StrandedClients {
  private readonly parts: StrandedParts;
  private readonly clients: ClientTable;
  private readonly control: Int32Array;
  private readonly loads: ThreadLoads;
  private readonly status: ReplicationStatus;
  /**
   * The time from which each client may be closed if its thread is stuck. Set once this node has
   * lost its role or its lease.
   */
  private dueMs: Map<number, number> | null = null;

  constructor(parts: StrandedParts) {
    const { shared } = parts;
    this.parts = parts;
    this.clients = new ClientTable(shared.clients);
    this.control = new Int32Array(shared.control);
    this.loads = new ThreadLoads(shared.loads);
    this.status = new ReplicationStatus(shared.replication);
  }

  /** Called several times a second. */
  poll(): void {
    if (this.status.loss === "none") {
      this.dueMs = null;
      return;
    }
    const { clients, dueMs: earlier, loads, parts } = this;
    const nowMs = parts.nowMs();
    const all = clients.list();
    const firstDueMs = earlier === null ? nowMs : nowMs + GRACE_MS;
    const dueMs = new Map(all.map(({ id }) => [id, earlier?.get(id) ?? firstDueMs]));
    const stranded: ClientRow[] = [];
    const staying: ClientRow[] = [];
    for (const client of all) {
      const isDue = dueMs.get(client.id)! <= nowMs && loads.isStuck(client.thread, nowMs);
      (isDue && !this.mustStay(client) ? stranded : staying).push(client);
    }
    for (const client of stranded) {
      dueMs.set(client.id, Number.POSITIVE_INFINITY);
      // The thread must not run the client's pending requests, since the client will resend them
      // elsewhere.
      clients.kill(client);
      const isUnix = (client.flags & FLAG_UNIX) !== 0;
      if (client.descriptor >= 0) hangUp(client.descriptor, isUnix ? null : client.remote);
    }
    if (loads.isStuck(0, nowMs))
      parts.relayed?.hangUpExcept(staying, earlier === null ? 0 : GRACE_MS);
    if (earlier === null && stranded.length > 0)
      parts.log(
        `Disconnected ${stranded.length} clients of stuck threads, since this node has stopped being a primary`,
      );
    this.dueMs = dueMs;
  }

  private mustStay(client: ClientRow): boolean {
    const sentinelPort = this.parts.config.number("sentinel-port");
    const isSentinel = sentinelPort !== 0 && client.local.endsWith(`:${sentinelPort}`);
    return client.kind !== CLASS_NORMAL || isSentinel || awaitsScript(this.control, client);
  }
}
