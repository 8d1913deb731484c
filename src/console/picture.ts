/** What the console's program and its page say to each other, as JSON. */
import type { Finding, Plan, Progress } from "../tool/cluster/plan.ts";
import type { Neighbours, Steps, Surroundings } from "./json-path.ts";

/** The slot map draws one cell for this many slots. */
export const SLOTS_PER_CELL = 4;

/** An edit of a JSON value sends its old and its new text, and both must fit in one request. */
export const EDITED_BYTES_MAX: number = 32 * 1024;
/** The most that the console fetches of one value. */
export const FETCHED_BYTES_MAX: number = 16 * 1024 * 1024;
/** As TYPE names it. */
export const JSON_TYPE = "ReJSON-RL";

/** The types that TYPE can name, and what the page calls them. */
export const TYPE_NAMES: ReadonlyMap<string, string> = new Map([
  ...["string", "hash", "list", "set", "zset", "stream", "array"].map(
    (type) => [type, type] as const,
  ),
  [JSON_TYPE, "JSON"],
  ["MBbloom--", "Bloom filter"],
  ["MBbloomCF", "Cuckoo filter"],
  ["CMSk-TYPE", "Count-Min Sketch"],
  ["TopK-TYPE", "Top-K"],
  ["TDIS-TYPE", "t-digest"],
  ["vectorset", "vector set"],
  ["TSDB-TYPE", "time series"],
]);

export function typeName(type: string): string {
  return TYPE_NAMES.get(type) ?? type;
}

export type Picture = {
  readonly round: number;
  /** The time since the nodes were asked. */
  readonly ageMs: number;
  /** The first address. A dangerous command is confirmed by typing it. */
  readonly name: string;
  /** The address of a node that answers. */
  readonly entrance: string;
  /** The names of the primaries that do not. */
  readonly silent: readonly string[];
  readonly kind: string;
  readonly isCluster: boolean;
  /** A node says that the cluster serves no keys. */
  readonly isDown: boolean;
  readonly nodes: readonly NodeCard[];
  /** A finding may point to keys, or to an index by its id. */
  readonly findings: readonly (Finding & { readonly pattern?: string; readonly index?: string })[];
  readonly slots: SlotPicture | null;
  readonly history: readonly Moment[];
  readonly keys: Readonly<Record<KeyList, readonly KeyLine[]>>;
  /** The part of all keys that the lists have seen, from 0 to 1. */
  readonly sampled: number;
  readonly scopes: readonly Readonly<Record<string, string>>[];
  /** With scopes, the like for the keys outside of them. */
  readonly otherKeys: Readonly<Record<string, string>> | null;
  /** With scopes, true unless a member that answers is known to hold a copy of every key. */
  readonly isScattered: boolean;
  readonly indexes: readonly IndexCard[];
  /** Moves that the console did not start. */
  readonly moves: readonly { readonly title: string; readonly detail: string }[];
  readonly events: readonly Happening[];
  /** Why a panel is empty or incomplete. */
  readonly missing: Partial<Record<Panel, string>>;
};

export type Panel = "nodes" | "slots" | "latency" | "keys" | "hottest" | "events" | "indexes";
export type KeyList = "biggest" | "hottest" | "tags" | "lasting" | "prefixes";

/** Null if it is unknown, as when a node does not answer. */
export type Figure = number | null;

export type NodeCard = {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  /** The number of its shard's colour. */
  readonly hue: number;
  readonly isPrimary: boolean;
  readonly isUp: boolean;
  readonly lacksQuorum: boolean;
  readonly state: string;
  readonly slots: number;
  readonly keys: Figure;
  readonly expiring: Figure;
  readonly memory: Figure;
  readonly maxmemory: Figure;
  readonly clients: Figure;
  readonly waiting: Figure;
} & Pace;

/** Calls a second, and the milliseconds within which 99 % of them ran. */
export type Pace = { readonly calls: Figure; readonly p99: Figure };
/** The pace of each shard with its replicas, by hue. */
export type Moment = { readonly unixMs: number; readonly paces: Readonly<Record<number, Pace>> };

export type Heat = {
  readonly cells: readonly Figure[];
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
  /** The figure without rounding. */
  readonly exact: string;
  /** Finds these keys with SCAN. */
  readonly pattern: string;
  /** Of a single key: its bytes in base64. */
  readonly id?: string;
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

/** The last job, if it has failed. */
export type Failed = {
  readonly title: string;
  readonly reason: string;
  readonly slots: number;
  readonly slotsLeft: number;
};

/** `id` is the key's bytes in base64. */
export type KeyInfo = {
  readonly id: string;
  readonly name: string;
  readonly type: string;
  readonly bytes: number;
  readonly ttlMs: number;
  /** Of a search result: some of its fields, with the start of their values. */
  readonly fields?: readonly (readonly [name: string, text: string])[];
};
export type Key = Pick<KeyInfo, "id" | "name"> & {
  readonly node: string;
  readonly database?: number;
};
/** Where a request finds a key. The default database is 0. */
export type Place = Omit<Key, "name">;
/** An empty `type` stands for all. */
export type KeyFilter = {
  readonly pattern: string;
  readonly type?: string;
  readonly database?: number;
};
/** `next` is null on the last page. */
export type KeyPage = {
  readonly keys: readonly (KeyInfo & { readonly node: string })[];
  /** How many more the user may not read. */
  readonly denied: number;
  readonly next: string | null;
};
export type ValuePage = {
  readonly what: string;
  /** A stream's entry is its ID, then its fields and their values. */
  readonly rows: readonly (readonly string[])[];
  /** For each row, the field, index or member that names it, in base64; null if it is read-only. */
  readonly parts: readonly (string | null)[];
  /** For each row, how to show it in full or remove it. */
  readonly handles?: readonly (RowHandle | null)[];
  /** Of a collection, which can be searched: whether its rows come from the end. */
  readonly isReversed?: boolean;
  /** In place of a row, for a JSON document that is too large to fetch whole. */
  readonly root?: JsonValue;
  /** For each row, the bytes of its last text if they may be a vector. */
  readonly binaries?: readonly (Binary | null)[];
  /** For a filter or sketch: the label of the input that tests an item. */
  readonly test?: string;
  readonly chart?: SeriesChart;
  /** Names and values that describe the key, apart from its rows. */
  readonly facts?: readonly (readonly string[])[];
  /** For each row, a remark beside it. */
  readonly notes?: readonly string[];
  /** For each field of a hash, its time to live; negative if it has none. */
  readonly ttlsMs?: readonly number[];
  readonly next: string | null;
};

/** The outline of a time series. Each point stands for the samples of `bucketMs`. */
export type SeriesChart = {
  readonly bucketMs: number;
  readonly points: readonly (readonly [time: number, least: number, most: number])[];
};

export type RowHandle = {
  readonly reference: string;
  readonly isCut: boolean;
  readonly isRemovable: boolean;
};

/** A consumer group. `id` is its name's bytes in base64, and `lag` is null if it is unknown. */
export type StreamGroup = {
  readonly id: string;
  readonly name: string;
  readonly consumers: number;
  readonly pending: number;
  readonly lastDelivered: string;
  readonly lag: number | null;
};
export type PendingPage = {
  readonly entries: readonly { id: string; consumer: string; idleMs: number; deliveries: number }[];
  readonly next: string | null;
};

/** The page chooses the id. `channels` is a name or a pattern, and null for commands. */
export type LiveRequest = { readonly id: string; readonly channels: string | null };
/** `source` is a client, or a channel. */
export type LiveLine = { readonly unixMs: number; readonly source: string; readonly text: string };
export type LivePage = { readonly lines: readonly LiveLine[]; readonly skipped: number };

/** `format` is the type of the elements, if an index names it or the bytes suggest it. */
export type Binary = { readonly base64: string; readonly format: string | null };

/** `text` is null if the value is too large to come with its parent's page. */
export type JsonValue = {
  readonly type: string;
  readonly bytes: number;
  readonly text: string | null;
};
export type JsonChild = JsonValue & {
  readonly step: string | number;
  readonly neighbours?: Neighbours;
};
/** Some of the `count` children of an array or object, or the text of another value. */
export type DocumentPage = {
  readonly type: string;
  readonly count: number;
  readonly text: string | null;
  readonly children: readonly JsonChild[];
  /** On the first page of an element of the outermost array, if it may be changed: its digest. */
  readonly digest: string | null;
  readonly next: string | null;
};

/** `id` is the name's bytes in base64, and `on` is HASH or JSON. */
export type IndexCard = Key & {
  readonly on: string;
  readonly prefixes: readonly string[];
  readonly fields: readonly {
    readonly identifier: string;
    readonly name: string;
    readonly type: string;
    /** Of a vector; else empty and 0. */
    readonly format: string;
    readonly dimensions: number;
  }[];
  readonly documents: number;
  readonly bytes: number;
  /** From 0 to 1 during a build. */
  readonly progress: number | null;
  readonly failures: number;
  readonly lastFailure: { readonly key: Key; readonly reason: string } | null;
};

/** `part` names a field, or a member that has a score; `text` is its value. */
export type NewPart = { readonly type: string; readonly part: string; readonly text: string };

/** The value at `steps` must still be `old`. An insertion adds a member, or else a last element. */
export type DocumentChange = { readonly steps: Steps; readonly within?: Surroundings | null } & (
  | { readonly kind: "replace"; readonly old: string; readonly text: string }
  | { readonly kind: "remove"; readonly old: string }
  | { readonly kind: "insert"; readonly name: string | null; readonly text: string }
);

/** One of the visitor's own edits: the row as it was, and the `digestOf` its new text. */
export type OwnEdit = { readonly reference: string; readonly digest: string };

/** An edit replaces the last text of a row, which must still be `old`, and at its `reference`. */
export type KeyChange =
  | DocumentChange
  | {
      readonly kind: "edit";
      /** Those since `reference` was read. */
      readonly since?: readonly OwnEdit[];
      readonly part: string;
      readonly old: string;
      readonly text: string;
      readonly reference?: string | undefined;
    }
  | ({ readonly kind: "add" } & NewPart)
  | { readonly kind: "expire"; readonly seconds: string }
  | { readonly kind: "remove-row"; readonly reference: string }
  | { readonly kind: "rename"; readonly name: string }
  | { readonly kind: "delete" };

/** Each is a POST to `/console/<name>`: its body, and its answer. */
export type Api = {
  /** With `after`, the answer waits for another round than that one. */
  view: [
    { after?: number },
    Picture & { mayWrite: boolean; running: Running | null; failed: Failed | null },
  ];
  /** The number of keys in each database. */
  prefixes: [
    { database: number },
    { lines: Pick<KeyLine, "name" | "pattern" | "figure" | "exact">[]; hint: string; next: null },
  ];
  databases: [object, number[]];
  keys: [KeyFilter & { cursor: string }, KeyPage];
  /** What PTTL says of each key. */
  expiries: [{ database: number; ids: readonly string[] }, number[]];
  /** Each goes through some of the keys, and says how many matched. */
  count: [KeyFilter & { cursor: string }, { count: number; next: string | null }];
  delete: [
    KeyFilter & { cursor: string; confirmed: string },
    { count: number; next: string | null },
  ];
  /** The usual order has the newest entries and the highest scores first. The default is forward. */
  value: [
    Place & { cursor: string; order?: "forward" | "reverse" | "usual"; sought?: string },
    ValuePage & { type: string; ttlMs: number; name: string; node: string },
  ];
  /** A row in full. */
  row: [Place & { reference: string }, { row: string[]; part: string | null; note?: string }];
  /** Only a renaming has an answer. */
  change: [Place & KeyChange, Key | null];
  create: [{ name: string; database?: number } & NewPart, Key];
  document: [Place & { steps: Steps; cursor: string }, DocumentPage];
  /** What a filter or sketch says about an item. */
  test: [Place & { item: string }, string];
  groups: [Place, StreamGroup[]];
  pending: [Place & { group: string; cursor: string }, PendingPage];
  /** The first request of a view has `isFirst`. Each later one gets what has happened since. */
  live: [LiveRequest & { isFirst: boolean }, LivePage];
  "live-end": [Pick<LiveRequest, "id">, null];
  /** `id` is that of an index. */
  search: [
    { node: string; id: string; query: string; cursor: string },
    KeyPage & { total: number },
  ];
  /** Names for completion, sorted: "GET", "CLIENT LIST". */
  commands: [object, string[]];
  /** `node` is an id, "key" for the node of the first key, or "all" for all primaries. */
  command: [
    { node: string; line: string; confirmed: string; database?: number },
    { node: string; text: string }[],
  ];
  /** `words` are those of `zerohop cluster`. */
  plan: [{ words: readonly string[] }, Plan & { id: string }];
  /** `id` is that of a plan. */
  run: [{ id: string; confirmed: string }, null];
  pause: [{ isPaused: boolean }, null];
  cancel: [object, null];
  /** Forgets the job that has failed. */
  dismiss: [object, null];
};

/** Begins the refusal of a console that asks for its token, and not for a login. */
export const TOKEN_CODE = "TOKEN";

export const STATUS = {
  bad: 400,
  login: 401,
  forbidden: 403,
  missing: 404,
  refused: 409,
  confirm: 428,
  failed: 502,
} as const;

export const CHANGED = "Somebody else has changed this key. Nothing was written.";

/** A request that was turned down, with its HTTP status. */
export class Denial extends Error {
  readonly status: number;

  constructor(status: number, text: string) {
    super(text);
    this.status = status;
  }
}
