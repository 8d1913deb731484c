/** What `min-sync-replicas` in a cluster needs of the process. See `replication/sync/topics.ts`. */
import type {
  DataReport,
  SetQuestion,
  SyncSet,
  TermPromise,
} from "../../replication/sync/topics.ts";
import type { LeaseEnd } from "../../topology/lease.ts";

export type SyncHost = {
  /** The value of `min-sync-replicas`. */
  readonly needed: number;
  promise(promise: TermPromise, done: (report: DataReport | null) => void): void;
  begin(term: number, done: (hasBegun: boolean) => void): void;
  nextSet(question: SetQuestion, done: (set: SyncSet | null) => void): void;
  /** This primary may serve until then. */
  leaseUntil(end: LeaseEnd): void;
  /** Brings slots and keys in line with the record. False until the threads have applied that. */
  settleMoves(): boolean;
  /** At each tick. */
  tidyMoves(): void;
};
