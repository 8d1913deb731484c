/**
 * Imports the keys of a slot migration, on the thread that keeps the journal. The main thread
 * directs the migration.
 */

import type { SlotRange } from "../../base/slot-ranges.ts";
import type { Endpoint } from "../../env/network.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { H_FLUSHES } from "../../memory/layout.ts";
import type { RpcServer, Topic } from "../../server/threads/control/rpc.ts";
import type { Durability } from "../durability.ts";
import type { Copies } from "./copies.ts";
import type { Position } from "./filter.ts";
import type { FilteredReplica } from "./filtered-replica.ts";

export type ImportOrder =
  /** Answered when the copy is whole. */
  | {
      readonly kind: "copy";
      readonly endpoint: Endpoint;
      readonly ranges: readonly SlotRange[];
      readonly name: string;
    }
  /**
   * Answered when this server, its file and its replicas have reached `offset` of the source's log.
   */
  | {
      readonly kind: "reach";
      readonly id: string;
      readonly offset: number;
      readonly isLast: boolean;
    }
  | { readonly kind: "stop" };

/** "OOM": the keys do not fit into this node. "ERR": another attempt may succeed. */
export type ImportError = { readonly code: "OOM" | "ERR"; readonly text: string };

/**
 * Only one order may be pending, except for "stop". An order fails unless the nodes in `replicas`
 * are online. The answer is the error, or null.
 */
export const IMPORT: Topic<
  ImportOrder & { readonly replicas?: readonly string[] },
  ImportError | null
> = {
  name: "import",
};
/** Asks the source for its log position after every write that has begun: see `Copies.here`. */
export const HERE: Topic<null, Position> = { name: "here" };

export const NO_ROOM: ImportError = {
  code: "OOM",
  text: "OOM the keys do not fit into this node's memory",
};

export class SlotImport {
  private readonly parts: JournalDeps;
  private readonly copies: Copies;
  private readonly durability: Durability;
  private replica: FilteredReplica | null = null;
  private answer: ((error: ImportError | null) => void) | null = null;
  /** The error that ended the attempt, if it occurred between two orders. */
  private error: ImportError | null = null;
  private flushes = 0;
  /** The replicas that the current order needs online. */
  private neededReplicas: readonly string[] = [];

  constructor(parts: JournalDeps, copies: Copies, durability: Durability) {
    this.parts = parts;
    this.copies = copies;
    this.durability = durability;
  }

  serve(rpcServer: RpcServer): void {
    rpcServer.on(HERE, (_, answer) => this.copies.here(answer));
    rpcServer.on(IMPORT, (order, answer) => {
      this.parts.context.controlLog.take();
      this.end({ code: "ERR", text: "the import was stopped" });
      if (order.kind === "stop") {
        if (this.replica === null) answer(null);
        else this.replica.stop(() => answer(null));
        return;
      }
      this.answer = answer;
      this.neededReplicas = order.replicas ?? [];
      if (order.kind === "copy") this.copy(order);
      else if (this.error !== null) this.end(this.error);
      else this.reach(this.replica!, order);
    });
  }

  private end(error: ImportError | null): void {
    const { answer } = this;
    this.answer = null;
    answer?.(error);
  }

  private copy({ name, endpoint, ranges }: ImportOrder & { kind: "copy" }): void {
    const { context, dispatcher } = this.parts;
    const obstacle = this.durability.obstacle() ?? this.missingReplica();
    this.error = null;
    if (obstacle !== null) {
      this.end({ code: "ERR", text: obstacle });
      return;
    }
    this.flushes = Atomics.load(context.store.control, H_FLUSHES);
    const { importsRefused } = dispatcher.memory;
    // A lost link fails the import only during the copy. Afterwards the replica resumes by itself.
    const changed = (): void => {
      if (replica.position !== null || replica.problem === "") return;
      const isFull = dispatcher.memory.importsRefused !== importsRefused;
      this.error ??= isFull ? NO_ROOM : { code: "ERR", text: replica.problem };
      this.end(this.error);
    };
    const filter = { kind: "slots", ranges } as const;
    const replica = this.copies.follow({ endpoint, filter, name, from: null, changed });
    this.replica = replica;
    replica.whenAt(0, () => this.end(null));
  }

  private reach(replica: FilteredReplica, order: ImportOrder & { kind: "reach" }): void {
    const { durability, answer } = this;
    const check = (problem: string | null): void => {
      if (this.answer !== answer) return;
      const text = problem ?? this.problemOfCopy(replica, order.id);
      this.end(text === null ? null : { code: "ERR", text });
    };
    // Check only after the barrier, so that a FLUSHALL from before the hand-over has finished.
    const checkLast = (problem: string | null): void =>
      this.parts.afterInFlightWrites(() => check(problem));
    const secure = (done: (problem: string | null) => void): void => {
      const missing = this.missingReplica();
      if (missing === null) durability.secure(done);
      else done(missing);
    };
    replica.whenAt(order.offset, () => {
      if (order.isLast) replica.stop(() => secure(checkLast));
      else secure(check);
    });
  }

  private missingReplica(): string | null {
    const online = this.parts.context.replication.replicas.filter(
      ({ state }) => state === "online",
    );
    const missing = this.neededReplicas.find((id) => !online.some(({ nodeId }) => nodeId === id));
    if (missing === undefined) return null;
    return `a replica that could replace this node is not online: start or remove ${missing}`;
  }

  private problemOfCopy(replica: FilteredReplica, id: string): string | null {
    const { isFrozen, store } = this.parts.context;
    if (Atomics.load(store.control, H_FLUSHES) !== this.flushes) return "this node was flushed";
    // The shutdown's final snapshot has begun without the imported keys.
    if (isFrozen) return "this node is shutting down";
    return replica.position?.id === id ? null : "the source's data was replaced";
  }
}
