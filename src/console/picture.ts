/** What the console's program and its page say to each other, as JSON. */
import type { Finding, Plan, Progress } from "../tool/cluster/plan.ts";

/** The slot map draws one cell for this many slots. */
export const SLOTS_PER_CELL = 4;

export type Picture = {
  readonly round: number;
  /** The first address. A dangerous command is confirmed by typing it. */
  readonly name: string;
  readonly kind: string;
  readonly isCluster: boolean;
  readonly nodes: readonly NodeCard[];
  readonly findings: readonly (Finding & { readonly pattern?: string })[];
  readonly slots: SlotPicture | null;
  readonly history: readonly Moment[];
  readonly keys: Readonly<Record<KeyList, readonly KeyLine[]>>;
  /** The part of all keys that the lists have seen, from 0 to 1. */
  readonly sampled: number;
  readonly scopes: readonly Readonly<Record<string, string>>[];
  /** Moves that the console did not start. */
  readonly moves: readonly { readonly title: string; readonly detail: string }[];
  readonly events: readonly Happening[];
  /** Why a panel is empty or incomplete. */
  readonly missing: Partial<Record<Panel, string>>;
};

export type Panel = "nodes" | "slots" | "latency" | "keys" | "hottest" | "events";
export type KeyList = "biggest" | "hottest" | "tags" | "lasting" | "prefixes";

export type NodeCard = {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  /** The number of its shard's colour. */
  readonly hue: number;
  readonly isPrimary: boolean;
  readonly isUp: boolean;
  readonly state: string;
  readonly slots: number;
  readonly keys: number;
  readonly expiring: number;
  readonly memory: number;
  readonly maxmemory: number;
  readonly clients: number;
  readonly waiting: number;
} & Pace;

/** Calls a second, and the milliseconds within which 99 % of them ran. */
export type Pace = { readonly calls: number; readonly p99: number | null };
/** The pace of each primary, by hue. */
export type Moment = { readonly unixMs: number; readonly paces: Readonly<Record<number, Pace>> };

export type Heat = {
  readonly cells: readonly number[];
  readonly peak: { readonly slot: number; readonly label: string } | null;
};

export type SlotPicture = {
  /** In order, without gaps. `toId` is set while the slots move. */
  readonly ranges: readonly {
    first: number;
    last: number;
    id: string | null;
    toId: string | null;
  }[];
  readonly heat: Partial<Record<"keys" | "memory" | "calls", Heat>>;
};

export type KeyLine = {
  readonly name: string;
  /** Null if the keys lie on several shards. */
  readonly hue: number | null;
  readonly what: string;
  readonly figure: string;
  /** Finds these keys with SCAN. */
  readonly pattern: string;
};

export type Happening = {
  readonly unixMs: number;
  readonly title: string;
  readonly detail: string;
  readonly steps?: readonly { readonly ms: number; readonly text: string }[];
};

export type Running = {
  readonly title: string;
  step: string;
  progress: Progress | null;
  isStopping: boolean;
  isPaused: boolean;
};

/** `id` is the key's bytes in base64. */
export type KeyInfo = {
  readonly id: string;
  readonly name: string;
  readonly type: string;
  readonly bytes: number;
  readonly ttlMs: number;
};
/** `next` is null on the last page. */
export type KeyPage = {
  readonly keys: readonly (KeyInfo & { readonly node: string })[];
  readonly next: string | null;
};
export type ValuePage = {
  readonly what: string;
  readonly rows: readonly (readonly string[])[];
  /** For each row, the field, index or member that names it, in base64; null if it is read-only. */
  readonly parts: readonly (string | null)[];
  readonly next: string | null;
};

/** An edit replaces the last text of a row, which must still be `old`. */
/** `part` names a field, or a member that has a score; `text` is its value. */
export type NewPart = { readonly type: string; readonly part: string; readonly text: string };

export type KeyChange =
  | { readonly kind: "edit"; readonly part: string; readonly old: string; readonly text: string }
  | ({ readonly kind: "add" } & NewPart)
  | { readonly kind: "expire"; readonly seconds: string }
  | { readonly kind: "delete" };

/** Each is a POST to `/console/<name>`: its body, and its answer. */
export type Api = {
  /** With `after`, the answer waits for another round than that one. */
  view: [{ after?: number }, Picture & { mayWrite: boolean; running: Running | null }];
  keys: [{ pattern: string; cursor: string }, KeyPage];
  value: [
    { node: string; id: string; cursor: string },
    ValuePage & { type: string; ttlMs: number },
  ];
  change: [{ node: string; id: string } & KeyChange, null];
  create: [{ name: string } & NewPart, Pick<KeyPage["keys"][number], "id" | "name" | "node">];
  /** Names for completion, sorted: "GET", "CLIENT LIST". */
  commands: [object, string[]];
  /** `node` is an id, "key" for the node of the first key, or "all" for all primaries. */
  command: [{ node: string; line: string; confirmed: string }, { node: string; text: string }[]];
  /** `words` are those of `zerohop cluster`. */
  plan: [{ words: readonly string[] }, Plan];
  run: [{ words: readonly string[]; confirmed: string }, null];
  pause: [{ isPaused: boolean }, null];
  cancel: [object, null];
};

export const STATUS = {
  bad: 400,
  login: 401,
  forbidden: 403,
  missing: 404,
  refused: 409,
  confirm: 428,
  failed: 502,
} as const;

/** A request that was turned down, with its HTTP status. */
export class Denial extends Error {
  readonly status: number;

  constructor(status: number, text: string) {
    super(text);
    this.status = status;
  }
}
