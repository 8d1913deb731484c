/**
 * Processes that have the same shard owners and replicate each other: owner i of a replica is a
 * replica of owner i of its primary. They tell each other "<first port> <owners> <node id>" by
 * `REPLCONF zerohop-owners`.
 */
import { latin1Bytes } from "../base/bytes.ts";
import { sha1Hex } from "../base/sha1.ts";
import { PORT_MAX } from "../limits.ts";

/** The owners of another process. */
export type OwnerSite = {
  readonly host: string;
  readonly firstPort: number;
  readonly ids: readonly string[];
};

/** Null stands for this process. */
export type Sites = {
  readonly primary: OwnerSite | null;
  readonly replicas: readonly (OwnerSite | null)[];
};

export function ownerId(nodeId: string, index: number): string {
  return index === 0 ? nodeId : sha1Hex(latin1Bytes(`${nodeId}:${index}`));
}

/** Null unless the process has announced exactly this many owners. */
export function siteOf(host: string, announced: string, owners: number): OwnerSite | null {
  const [, port, count, nodeId = ""] = /^(\d+) (\d+) ([0-9a-f]{40})$/.exec(announced) ?? [];
  const firstPort = Number(port);
  if (Number(count) !== owners || firstPort + owners - 1 > PORT_MAX) return null;
  return { host, firstPort, ids: Array.from({ length: owners }, (_, i) => ownerId(nodeId, i)) };
}
