/** What CLUSTER asks of the main thread, where the node of a Redis Cluster decides. */

export type ClusterOrder =
  | { readonly kind: "meet"; readonly ip: string; readonly port: number; readonly busPort: number }
  | { readonly kind: "forget"; readonly id: string }
  /** First and last slots in turn; null for a word that is none. */
  | {
      readonly kind: "change-slots";
      readonly ends: readonly (number | null)[];
      readonly isAdded: boolean;
    }
  | { readonly kind: "flush-slots" }
  | {
      readonly kind: "open-slot";
      readonly slot: number;
      readonly state: "migrating" | "importing";
      readonly id: string;
    }
  | { readonly kind: "close-slot"; readonly slot: number }
  | { readonly kind: "give-slot"; readonly slot: number; readonly id: string }
  | { readonly kind: "bump-epoch" }
  | { readonly kind: "set-config-epoch"; readonly epoch: number }
  | { readonly kind: "replicate"; readonly id: string }
  | { readonly kind: "failover"; readonly mode: "default" | "force" | "takeover" }
  | { readonly kind: "reset"; readonly isHard: boolean }
  | { readonly kind: "save-config" }
  | { readonly kind: "nodes"; readonly isSecure?: boolean }
  | { readonly kind: "info" }
  | { readonly kind: "links" }
  | { readonly kind: "replicas"; readonly id: string; readonly isSecure?: boolean }
  | { readonly kind: "count-failure-reports"; readonly id: string };

/** A connection of the cluster bus. */
export type LinkFigures = {
  readonly isInbound: boolean;
  readonly node: string;
  readonly createdMs: number;
  readonly pending: number;
};

export type ClusterAnswer =
  | { readonly kind: "error" | "status" | "text"; readonly text: string }
  | { readonly kind: "lines"; readonly lines: readonly string[] }
  | { readonly kind: "integer"; readonly value: number }
  | { readonly kind: "links"; readonly links: readonly LinkFigures[] };

export type ClusterHost = {
  ask(order: ClusterOrder, done: (answer: ClusterAnswer) => void): void;
  /** Passes a message on to other nodes: all, or those of this shard. */
  publish(channel: Uint8Array, message: Uint8Array, isSharded: boolean): void;
};
