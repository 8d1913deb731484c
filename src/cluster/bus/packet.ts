/** The decoded form of a cluster bus message; `codec.ts` reads and writes it. */
import { type ClientAddress, NO_CLIENT_ADDRESS } from "../../topology/client-address.ts";

/** Node flags, as on the wire. Redis's names for them are in `state/nodes-conf.ts`. */
export const NODE_PRIMARY = 1;
export const NODE_REPLICA = 2;
/** The sender cannot reach it. */
export const NODE_PFAIL = 4;
/** A majority of primaries cannot reach it. */
export const NODE_FAIL = 8;
export const NODE_MYSELF = 16;
/** Its id is not known yet. */
export const NODE_HANDSHAKE = 32;
export const NODE_NOADDR = 64;
/** The next connection begins with MEET. */
export const NODE_MEET = 128;
/** Spare replicas may migrate to this primary. */
export const NODE_MIGRATE_TO = 256;
/** A replica that never stands for election. */
export const NODE_NOFAILOVER = 512;
/** Valkey 8 and later offer short headers for published messages. Redis has no such flag. */
const NODE_VALKEY = 2048;

/** Bits of the message flags. */
export const MESSAGE_PAUSED = 1;
/** Requests a vote even though the primary is up. */
export const MESSAGE_FORCEACK = 2;
/** The sender understands extensions of pings. */
export const MESSAGE_EXTENSIONS = 4;
/** The second byte of the flags, which Redis ignores. See `state/releases.ts`. */
export const MESSAGE_RELEASE_RULE: number = 1 << 8;
/** In a ping or pong: the sender has voted for a replica of the receiver, or knows a successor. */
export const MESSAGE_CONTESTED: number = 2 << 8;
/** The third byte of the flags, which Redis ignores. The sender supports the flags below. */
export const MESSAGE_ZEROHOP: number = 1 << 16;
/** Requests a vote from nodes that have found the primary's ports closed. */
export const MESSAGE_CRASH: number = 2 << 16;
/** The sender is loading a dataset, so its offset may rise. */
export const MESSAGE_LOADING: number = 4 << 16;
/** The sender is a replica whose link is down, and has applied everything it received. */
export const MESSAGE_FINAL: number = 8 << 16;
/** The same bit from a primary: it has made its last write, and its files have all of its data. */
export const MESSAGE_ENDED: number = 8 << 16;
/** The sender is a replica whose data is recent enough to stand for election. */
export const MESSAGE_RECENT: number = 16 << 16;
/** The same bit from a primary: it has no persistence, or stops with NOSAVE, NOW or FORCE. */
export const MESSAGE_VOLATILE: number = 16 << 16;
/** The sender is a primary that has lost data in a restart, and wants to be replaced. */
export const MESSAGE_YIELDING: number = 32 << 16;
/** The same bit from a replica: it could not serve as a primary, for a reason of its own. */
export const MESSAGE_UNFIT: number = 32 << 16;
/** In a ping or pong: the receiver counts as failed, so the sender may vote for its replica. */
export const MESSAGE_NO_LEASE: number = 64 << 16;
/** The same bit in a vote request: the sender was shut down, and has had no link since. */
export const MESSAGE_RESTARTED: number = 64 << 16;
/** In a ping or pong: the sender voted for a replica of the receiver that has since been silent. */
export const MESSAGE_OPEN_VOTE: number = 128 << 16;
/** The same bit from a replica: it may yet win its election, or is saving that it has. */
export const MESSAGE_ELECTED: number = 128 << 16;

/** Indexed by wire number, and named as in CLUSTER INFO. */
export const PACKET_KINDS = [
  "ping",
  "pong",
  "meet",
  "fail",
  "publish",
  "auth-req",
  "auth-ack",
  "update",
  "mfstart",
  "module",
  "publishshard",
] as const;

export type PacketKind = (typeof PACKET_KINDS)[number];

/** What every message says about its sender. Byte ranges are views of the message. */
export type Header = {
  readonly sender: string;
  /** NODE_*. */
  readonly flags: number;
  /** The announced address; if empty, use the connection's source address. */
  readonly ip: string;
  /** The client port: the TLS one if the bus uses TLS. */
  readonly port: number;
  /** The other client port (plain or TLS); 0 for none. */
  readonly otherPort: number;
  readonly busPort: number;
  readonly currentEpoch: number;
  /** If the sender is a replica, this field and the next two describe its primary. */
  readonly configEpoch: number;
  readonly slots: Uint8Array;
  /** The ID of the sender's primary; empty if the sender is a primary. */
  readonly replicaOf: string;
  /** `offset` and `generation` make up the sender's `Rank`. */
  readonly offset: number;
  readonly generation: readonly [epoch: number, ms: number, history: number] | null;
  /** The sender thinks that the cluster is down. */
  readonly isDown: boolean;
  /** MESSAGE_*. */
  readonly messageFlags: number;
};

/** What the sender knows about a third node. */
export type GossipEntry = {
  readonly id: string;
  /** Unix seconds; 0: never, or no ping is under way. */
  readonly pingSent: number;
  readonly pongReceived: number;
  readonly ip: string;
  readonly port: number;
  readonly otherPort: number;
  readonly busPort: number;
  readonly flags: number;
};

/** Empty texts are not sent. */
export type Extensions = {
  readonly hostname: string;
  readonly nodename: string;
  readonly forgotten: readonly { readonly id: string; readonly seconds: number }[];
  readonly shardId: string;
  readonly forClients: ClientAddress;
};

export type PingBody = {
  readonly kind: "ping" | "pong" | "meet";
  readonly gossip: readonly GossipEntry[];
  readonly extensions: Extensions;
};

export type Body =
  | PingBody
  | { readonly kind: "fail"; readonly id: string }
  | {
      readonly kind: "publish" | "publishshard";
      readonly channel: Uint8Array;
      readonly message: Uint8Array;
    }
  | {
      readonly kind: "update";
      readonly id: string;
      readonly configEpoch: number;
      readonly slots: Uint8Array;
    }
  /** Ours: see `sync/message.ts`, and the notices, releases and final ranks in `state/`. */
  | { readonly kind: "module"; readonly text: string }
  | { readonly kind: "auth-req" | "auth-ack" | "mfstart" };

export type Packet = { readonly header: Header; readonly body: Body };

export const NO_EXTENSIONS: Extensions = {
  hostname: "",
  nodename: "",
  forgotten: [],
  shardId: "",
  forClients: NO_CLIENT_ADDRESS,
};

/**
 * Whether the sender is ZeroHop or Valkey, to which extensions 4 to 7 are the address for clients.
 * Redis 8 must never get them: it would take extension 4 for the cluster's internal password.
 */
export function knowsClientAddress({ flags, messageFlags }: Header): boolean {
  return (messageFlags & MESSAGE_ZEROHOP) !== 0 || (flags & NODE_VALKEY) !== 0;
}
