/**
 * Manages the data of a quorum's election groups, on the journal's thread. Carries out the orders
 * that result from elections, one at a time, and reports the position of each group's data.
 */

import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import type { GroupNote } from "../../journal/position-notes.ts";
import { hasKeys } from "../../journal/set-aside.ts";
import { LOADING } from "../../server/dispatch/gate.ts";
import type { RpcServer, Topic } from "../../server/threads/control/rpc.ts";
import type { Durability } from "../durability.ts";
import type { PrimaryEndpoint } from "../primary-endpoint.ts";
import type { Progress } from "../progress.ts";
import type { Position } from "../rank.ts";
import type { EarlierScopes, Fetch, Parts } from "./earlier-scopes.ts";

export type { Position };

/** Where an owner's history begins. A member whose data is at `base` follows it without a copy. */
export type Origin = {
  /** The ID of the owner's log; `start` is where the history begins in it. */
  readonly id: string;
  readonly start: Position;
  readonly base: Position;
  /** The previous owner resigned, so it wrote nothing after `base`. */
  readonly isFinal: boolean;
};

export type DataOrder =
  /** Makes this member the owner. `final` is the previous owner's last position, if it resigned. */
  | { readonly kind: "lead"; readonly epoch: number; readonly final: Position | null }
  | { readonly kind: "follow"; readonly endpoint: PrimaryEndpoint; readonly origin: Origin }
  /** This member has stopped being the owner. */
  | { readonly kind: "close" }
  /** Stops following and deletes the group's keys. */
  | { readonly kind: "drop" }
  /** Neither order changes anything. "settle" answers once every write in flight is in the log. */
  | { readonly kind: "look" | "settle" }
  /** Like "look", and the files record the position, which may have risen without a change. */
  | { readonly kind: "note" }
  /** Answers once the data is durable here. If that fails, the answer has `isUnsafe` set. */
  | { readonly kind: "secure" }
  /** Answers once another member follows this one, or after `limitMs`. */
  | { readonly kind: "link"; readonly limitMs: number }
  | Fetch;

export type Holding = Position & {
  /** Null unless this member leads the group. */
  readonly origin: Origin | null;
  /** A copy has replaced some of the keys and is not finished. */
  readonly isTorn: boolean;
  /** The append-only files still hold the data from before the last copy. */
  readonly hasOldFiles: boolean;
  /**
   * Loaded keys without a generation: "unnoted" if they come from an earlier release or a
   * standalone server, "foreign" if they are known to belong to no generation.
   */
  readonly unranked: "none" | "unnoted" | "foreign";
  /** Keys and bytes of the last copy received so far. */
  readonly keys: number;
  readonly bytes: number;
  /** For `min-sync-replicas`: the member has every write that it ever acknowledged. */
  readonly isIntact?: boolean;
  /** For `min-sync-replicas`, while a scope is served here: enough members have this offset. */
  readonly confirmed?: number | undefined;
  /** Only for "settle": the least rank that has the last write. */
  readonly lastWrite?: Position;
  /** Only for "secure": the data could not be made durable. */
  readonly isUnsafe?: boolean;
};

/** How many changes of keys this process has made, and how many of them its files have. */
export type Filing = { readonly changes: number; readonly filedChanges: number };

/** The answer to an order. The position is a valid rank only if `state` is "ready". */
export type Report = Holding & {
  readonly state: "loading" | "held up" | "ready";
  readonly filing: Filing;
  /** The member has keys, of any group. */
  readonly hasKeys: boolean;
  /** After a change of the prefixes, these parts determine the rank of the data. */
  readonly earlier: Parts | undefined;
  /** What the member announces of its shard owners, if it has any. */
  readonly owners?: string | undefined;
};

export const GROUP_DATA: Topic<{ readonly group: number; readonly order: DataOrder }, Report> = {
  name: "group-data",
};

/** The order "look" for several groups. */
export const GROUP_LOOKS: Topic<readonly number[], Report[]> = { name: "group-looks" };

/** The replicated history of one group's keys. */
export type GroupStream = {
  /** The key of the group's note in the files. */
  readonly key: string;
  /** Called once the files are loaded, with the notes that they held. */
  restore(notes: ReadonlyMap<string, GroupNote>): void;
  holding(): Holding;
  /** The least rank that is known to have the last write. */
  lastWrite(): Position;
  /** Missing if the files always have the position. */
  noteProgress?(): void;
  /** The stream has received more than `holding` reports, and cannot apply it yet. */
  readonly isHeldUp: boolean;
  /** The load under way can end only if the owner sends the rest of its snapshot. */
  readonly isLoadingFromSocket?: boolean;
  abandonLoad?(): void;
  /** This member leads, and its next write would go to another member immediately. */
  readonly isFollowed: boolean;
  /** Calls back once the socket from the owner has been read, so that `isHeldUp` is current. */
  whenRead(done: () => void): void;
  /** Calls back when every write that has begun is in the log. */
  settle(done: () => void): void;
  /** Runs after `settle`. */
  handleOrder(order: DataOrder, done: () => void): void;
};

type Task = { readonly order: DataOrder; readonly done: (holding: Holding) => void };

const RETRY_MS = 5;

function filingOf({ context: { config, files, stats } }: JournalDeps): Filing {
  const changes = stats.sum("dirty");
  if (!config.appendOnly) return { changes, filedChanges: files.get("saved_changes") };
  return { changes, filedChanges: files.isLogWhole ? changes : -1 };
}

function work(
  parts: JournalDeps,
  earlier: EarlierScopes,
  stream: GroupStream,
  queue: Task[],
): void {
  const { controlLog, gate } = parts.context;
  const unlessLoading = (run: () => void): void => {
    // The source of the load has been replaced, and may never finish it.
    if (stream.isLoadingFromSocket) stream.abandonLoad!();
    if ((gate.reasons & LOADING) === 0 && !earlier.isRecovering) run();
    else parts.after(RETRY_MS, () => work(parts, earlier, stream, queue));
  };
  const { order, done } = queue[0]!;
  const end = (): void => {
    done({
      ...stream.holding(),
      ...(order.kind === "settle" && { lastWrite: stream.lastWrite() }),
    });
    queue.shift();
    if (queue.length > 0) work(parts, earlier, stream, queue);
  };
  const run = (): void => stream.settle(() => unlessLoading(() => stream.handleOrder(order, end)));
  const changesKeys = order.kind === "lead" || order.kind === "follow" || order.kind === "drop";
  controlLog.take();
  unlessLoading(() => (changesKeys ? earlier.retire(stream.key, run) : run()));
}

export function serveGroups(
  parts: JournalDeps,
  rpcServer: RpcServer,
  streams: readonly GroupStream[],
  progress: Progress,
  durability: Durability,
  earlier: EarlierScopes,
): void {
  const { context } = parts;
  const queues = streams.map((): Task[] => []);
  const ofMember = (): Pick<Report, "filing" | "hasKeys" | "owners"> => ({
    filing: filingOf(parts),
    hasKeys: hasKeys(parts),
    owners: context.topology?.announcement,
  });
  const reportOf = (stream: GroupStream, holding: Holding, member = ofMember()): Report => {
    // Report "loading" rather than a low rank only if the rest of the copy has arrived. Once
    // applied, this copy may be the best one.
    const isFinishing = earlier.isRecovering || (holding.isTorn && stream.isHeldUp);
    const isLoading = (context.gate.isLoading && !stream.isLoadingFromSocket) || isFinishing;
    const state = isLoading ? "loading" : stream.isHeldUp ? "held up" : "ready";
    const origin = holding.origin && { ...holding.origin, id: context.replication.id };
    return Object.assign(holding, member, {
      origin,
      state,
      earlier: earlier.partsFor(stream.key),
    } as const);
  };
  rpcServer.on(GROUP_LOOKS, (groups, answer) => {
    const chosen = groups.map((group) => streams[group]!);
    let unread = chosen.length;
    const read = (): void => {
      if (--unread > 0) return;
      const member = ofMember();
      answer(chosen.map((stream) => reportOf(stream, stream.holding(), member)));
    };
    for (const stream of chosen) stream.whenRead(read);
  });
  rpcServer.on(GROUP_DATA, ({ group, order }, answer) => {
    const stream = streams[group]!;
    const done = (holding: Holding): void => answer(reportOf(stream, holding));
    if (order.kind === "fetch") earlier.fetch(order);
    if (order.kind === "look" || order.kind === "fetch")
      stream.whenRead(() => done(stream.holding()));
    else if (order.kind === "note")
      stream.whenRead(() => {
        stream.noteProgress?.();
        done(stream.holding());
      });
    else if (order.kind === "secure")
      durability.secure((problem) => done({ ...stream.holding(), isUnsafe: problem !== null }));
    else if (order.kind === "link")
      progress.when(
        () => stream.isFollowed,
        order.limitMs,
        () => done(stream.holding()),
      );
    else if (queues[group]!.push({ order, done }) === 1)
      work(parts, earlier, stream, queues[group]!);
  });
}
