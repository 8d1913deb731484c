/**
 * Processes that have the same shard owners and replicate each other: owner i of a replica is a
 * replica of owner i of its primary. They tell each other "<first port> <owners> <node id>" by
 * `REPLCONF zerohop-owners`. The first TLS port follows if there is one.
 */
import { latin1Bytes } from "../base/bytes.ts";
import { sha1Hex } from "../env/sha1.ts";
import { PORT_MAX } from "../limits.ts";

/** The owners of another process. */
export type OwnerSite = {
  readonly host: string;
  readonly firstPort: number;
  /** 0 for none. Without plain ports it is `firstPort` too. */
  readonly firstTlsPort: number;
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
  const [, port, count, nodeId = "", tls = 0] =
    /^(\d+) (\d+) ([0-9a-f]{40})(?: (\d+))?$/.exec(announced) ?? [];
  const [firstPort, firstTlsPort] = [Number(port), Number(tls)];
  if (Number(count) !== owners || Math.max(firstPort, firstTlsPort) + owners - 1 > PORT_MAX)
    return null;
  return {
    host,
    firstPort,
    firstTlsPort,
    ids: Array.from({ length: owners }, (_, i) => ownerId(nodeId, i)),
  };
}
