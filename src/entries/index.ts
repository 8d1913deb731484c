/**
 * The main entry: the embedded store, and a folder's server. The reference below is copied into the
 * declarations, which use Buffer. TypeScript 6 loads only the types that are named, and under
 * skipLibCheck an unknown Buffer silently becomes `any`.
 */
/// <reference types="node" preserve="true" />

import type { BitfieldStep, BitRange } from "../api/bitmap.ts";
import type { Keys, WaitOptions } from "../api/blocking.ts";
import { StoreBroken, StoreError } from "../api/errors.ts";
import type {
  BloomInsertOptions,
  BloomOptions,
  CuckooInsertOptions,
  CuckooOptions,
  FilterChunk,
} from "../api/filters.ts";
import type {
  Found,
  GeoaddOptions,
  GeosearchOptions,
  LengthUnit,
  Places,
  Position,
} from "../api/geo.ts";
import type { Field, HsetexOptions } from "../api/hash.ts";
import type { JsonSetOptions, JsonValue } from "../api/json.ts";
import type { CopyOptions, ExpireCondition, ScanOptions, ScanPage } from "../api/keys.ts";
import type { ListEnd, LposOptions, PoppedElements } from "../api/list.ts";
import type { Flat, PairsOf } from "../api/record-methods.ts";
import type { TDigestMergeOptions, TDigestOptions } from "../api/sketches.ts";
import type {
  CombineOptions,
  RangeBound,
  Scored,
  Scores,
  ZaddOptions,
  ZrangeOptions,
} from "../api/sorted-set.ts";
import type {
  BufferFields,
  CountOption,
  DeletePolicy,
  StreamEntry,
  StreamIds,
  TextFields,
  TrimOptions,
  XaddOptions,
  XcfgsetOptions,
} from "../api/stream.ts";
import type {
  ClaimedEntries,
  ConsumerInfo,
  GroupInfo,
  NackMode,
  PendingEntry,
  PendingSummary,
  StreamInfo,
  XclaimOptions,
  XgroupCreateOptions,
  XnackOptions,
  XpendingOptions,
  XreadgroupOptions,
} from "../api/stream-groups.ts";
import type {
  CompareOptions,
  ExpiryOptions,
  GetexOptions,
  Incremented,
  IncrexOptions,
  MsetexOptions,
  Pairs,
  SetOptions,
  ValuePairs,
} from "../api/string.ts";
import type {
  DuplicatePolicy,
  SeriesAggregator,
  SeriesOptions,
  SeriesRange,
  SeriesRangeOptions,
  SeriesSample,
} from "../api/time-series.ts";
import type { Many, Text, Value, Word } from "../api/words.ts";
import type { CommandTable } from "../commands/core/table.ts";
import type { Multi, Watch } from "../embed/sessions/multi.ts";
import type { Database, Store } from "../embed/store.ts";
import type {
  EvictionPolicy,
  IoredisOptions,
  ListenAddress,
  ListenOptions,
  OpenOptions,
  OptionValue,
  ReplicaOptions,
  StoreHandle,
  StoreOptions,
} from "../embed/types.ts";
import { preloadStore } from "../env/engine-loader.ts";
import { withRealTimers } from "../env/sandbox.ts";
import type { FolderCloseOptions, FolderServer, FolderServerOptions } from "../folder/types.ts";
import { ownEngine } from "./own-engine.ts";
import { ownFolderTools } from "./own-folder.ts";

type Loaded = {
  readonly engine: ReturnType<typeof ownEngine>;
  readonly commands: CommandTable;
  saveCache(hasFiles: boolean): void;
};

let loaded: Loaded | null = null;

/** Loads the engine for the first store. A process that only calls `ensureServer` does without. */
function load(): Loaded {
  loaded ??= withRealTimers(() => {
    const saveCache = preloadStore();
    const engine = ownEngine();
    return { engine, commands: engine.serverCommands(), saveCache };
  });
  return loaded;
}

/**
 * Creates a store in this process, or with `{ handle }` opens another thread's store. Options are
 * directives in camelCase. It is synchronous, and throws a StoreError if it fails.
 */
export function open(options: OpenOptions = {}): Store {
  const { commands, engine, saveCache } = load();
  const store = engine.openStore(options, commands);
  saveCache("dir" in options || "appendonly" in options);
  return store;
}

/**
 * Creates a read-only replica of the server at `url`: Redis, Valkey, ZeroHop, or a store that
 * listens. It reconnects automatically, and keeps the process alive until it is closed.
 */
export function openReplica(url: string, options: ReplicaOptions = {}): Promise<Store> {
  const { commands, engine } = load();
  return engine.openReplicaStore(url, options, commands);
}

/**
 * Finds or starts the server of the folder `dir`, which any number of processes can share. It is
 * restarted if it dies, and stops a few seconds after its last caller. Other options are directives
 * in camelCase. Resolves once the data is loaded, or rejects with a StoreError.
 */
export async function ensureServer(options: FolderServerOptions): Promise<FolderServer> {
  // `zerohop/register` puts a server in memory here, so that tests touch no folder.
  const replacement: unknown = Reflect.get(globalThis, Symbol.for("zerohop.ensureServer"));
  if (typeof replacement === "function") return replacement(options);
  return withRealTimers(ownFolderTools).ensureFolderServer(options);
}

export type {
  BitfieldStep,
  BitRange,
  BloomInsertOptions,
  BloomOptions,
  BufferFields,
  ClaimedEntries,
  CombineOptions,
  CompareOptions,
  ConsumerInfo,
  CopyOptions,
  CountOption,
  CuckooInsertOptions,
  CuckooOptions,
  Database,
  DeletePolicy,
  DuplicatePolicy,
  EvictionPolicy,
  ExpireCondition,
  ExpiryOptions,
  Field,
  FilterChunk,
  Flat,
  FolderCloseOptions,
  FolderServer,
  FolderServerOptions,
  Found,
  GeoaddOptions,
  GeosearchOptions,
  GetexOptions,
  GroupInfo,
  HsetexOptions,
  Incremented,
  IncrexOptions,
  IoredisOptions,
  JsonSetOptions,
  JsonValue,
  Keys,
  LengthUnit,
  ListEnd,
  ListenAddress,
  ListenOptions,
  LposOptions,
  Many,
  MsetexOptions,
  Multi,
  NackMode,
  OpenOptions,
  OptionValue,
  Pairs,
  PairsOf,
  PendingEntry,
  PendingSummary,
  Places,
  PoppedElements,
  Position,
  RangeBound,
  ReplicaOptions,
  ScanOptions,
  ScanPage,
  Scored,
  Scores,
  SeriesAggregator,
  SeriesOptions,
  SeriesRange,
  SeriesRangeOptions,
  SeriesSample,
  SetOptions,
  Store,
  StoreHandle,
  StoreOptions,
  StreamEntry,
  StreamIds,
  StreamInfo,
  TDigestMergeOptions,
  TDigestOptions,
  Text,
  TextFields,
  TrimOptions,
  Value,
  ValuePairs,
  WaitOptions,
  Watch,
  Word,
  XaddOptions,
  XcfgsetOptions,
  XclaimOptions,
  XgroupCreateOptions,
  XnackOptions,
  XpendingOptions,
  XreadgroupOptions,
  ZaddOptions,
  ZrangeOptions,
};
export { StoreBroken, StoreError };
