/** A message of the cluster bus as an object: what `codec.ts` reads and writes. */

/** Bits of a node's flags, as they travel. Redis's words for them are in `state/node-text.ts`. */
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
/** Replicas without work may move to this primary. */
export const NODE_MIGRATE_TO = 256;
/** A replica that never stands for election. */
export const NODE_NOFAILOVER = 512;

/** Bits of the message flags. */
export const MESSAGE_PAUSED = 1;
/** A vote is wanted although the primary is up. */
export const MESSAGE_FORCEACK = 2;
/** The sender understands extensions of pings. */
export const MESSAGE_EXTENSIONS = 4;
/** The third byte of the flags, which Redis ignores. The sender keeps to the flags that follow. */
export const MESSAGE_ZEROHOP: number = 1 << 16;
/** A vote is wanted from those who have found the primary's ports closed. */
export const MESSAGE_CRASH: number = 2 << 16;
/** The sender is loading a dataset, so its offset may rise. */
export const MESSAGE_LOADING: number = 4 << 16;
/** The sender is a replica whose link is down, and has applied all that came by it. */
export const MESSAGE_FINAL: number = 8 << 16;
/** The sender is a replica whose data is recent enough to stand for election. */
export const MESSAGE_RECENT: number = 16 << 16;
/** The sender is a primary that has lost data in a restart, and wants to be replaced. */
export const MESSAGE_YIELDING: number = 32 << 16;
/** In a ping or pong: the receiver counts as failed, so the sender may vote for its replica. */
export const MESSAGE_NO_LEASE: number = 64 << 16;
/** In a ping or pong: the sender has voted for a replica of the receiver, and that is silent. */
export const MESSAGE_OPEN_VOTE: number = 128 << 16;
/** The same bit from a replica: it has won an election, and is saving that before it claims. */
export const MESSAGE_ELECTED: number = 128 << 16;

/** Kinds by their number on the wire, in the words of CLUSTER INFO. */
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
  /** Announced address; empty: the one that the connection comes from. */
  readonly ip: string;
  /** The port for clients: of TLS if the bus uses TLS. */
  readonly port: number;
  /** The port for clients of the other kind; 0: none. */
  readonly otherPort: number;
  readonly busPort: number;
  readonly currentEpoch: number;
  /** These three are its primary's if the sender is a replica. */
  readonly configEpoch: number;
  readonly slots: Uint8Array;
  /** Id of its primary; empty if it is one. */
  readonly replicaOf: string;
  /** These two are its `Rank`. */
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
  /** Ours: see `sync/message.ts` and `state/slot-move-notices.ts`. */
  | { readonly kind: "module"; readonly text: string }
  | { readonly kind: "auth-req" | "auth-ack" | "mfstart" };

export type Packet = { readonly header: Header; readonly body: Body };

export const NO_EXTENSIONS: Extensions = {
  hostname: "",
  nodename: "",
  forgotten: [],
  shardId: "",
};
