/** This server's role and membership, as the main thread sees them in the control log. */
import {
  newReplicationView,
  type ReplicationView,
} from "../../../commands/core/hosts/replication.ts";
import type { ClusterRow } from "../../../topology/cluster-map.ts";
import type { GroupsView } from "../../../topology/group-map.ts";
import type { ControlEntry } from "../control/control-entry.ts";

export class Standing {
  replication: ReplicationView = newReplicationView("");
  /** Null outside a cluster. */
  nodes: readonly ClusterRow[] | null = null;
  /** Null outside a quorum. */
  groups: GroupsView | null = null;
  /** The link to a primary has been up at least once since startup. */
  hasLinked = false;
  /** The server's files show that it belonged to a cluster or quorum before this start. */
  wasMember = false;

  note(entry: ControlEntry): void {
    if (entry.kind === "cluster" && this.nodes === null) this.wasMember = entry.nodes.length > 1;
    if (entry.kind === "groups" && this.groups === null)
      this.wasMember = entry.view.rows.some(({ epoch }) => epoch > 0);
    if (entry.kind === "replication") this.replication = { ...this.replication, ...entry.changes };
    else if (entry.kind === "cluster") this.nodes = entry.nodes;
    else if (entry.kind === "groups") this.groups = entry.view;
    this.hasLinked ||= this.replication.primary?.state === "connected";
  }
}
