/** Drops each search index that has outlived its idle time, with an ordinary command. */
import type { Definition } from "../../../search/definitions/definition.ts";
import { PRIMARY_GROUP } from "../../../topology/group-map.ts";
import type { ThreadContext } from "../../context.ts";
import type { OwnCalls } from "../../session/own-calls.ts";

const CHECK_MS = 250;
/** After a drop that was refused or got no answer, as while writes are paused. */
const RETRY_MS = 10_000;

export class IdleIndexes {
  private readonly context: ThreadContext;
  private readonly calls: OwnCalls;
  private dueMs = 0;

  constructor(context: ThreadContext, calls: OwnCalls) {
    this.context = context;
    this.calls = calls;
  }

  /** For the housekeeping of one thread. */
  tick(): void {
    const { services, store } = this.context;
    const { catalog, temporary } = services.indexes;
    const nowMs = store.clock.monotonicMs();
    if (nowMs < this.dueMs) return;
    this.dueMs = nowMs + CHECK_MS;
    let idlest: Definition | undefined;
    for (const { definition, idleMs } of temporary.byIdleness(catalog.all)) {
      // Another node sees uses that this one does not, so the time begins when this one takes over.
      if (!this.decidesOn(definition)) temporary.use(definition);
      else if (idleMs > 1000 * definition.idleSeconds) idlest ??= definition;
    }
    if (idlest === undefined) return;
    this.dueMs = nowMs + RETRY_MS;
    this.calls.send({ database: 0, words: ["FT._DROPINDEXIFX", idlest.name] }, (error) => {
      if (error === null) this.dueMs = 0;
    });
  }

  /** Every query of an index that spans a cluster reaches the owner of slot 0. */
  private decidesOn({ slot }: Definition): boolean {
    const { cluster, groups, replication } = this.context;
    if (replication.primary !== null || groups?.mayWrite(PRIMARY_GROUP) === false) return false;
    return cluster === null || cluster.isOfShard(Math.max(slot, 0));
  }
}
