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
  /** For an index that spans a cluster: the last local use that was passed on, and when. */
  private readonly told = new WeakMap<Definition, { use: number; atMs: number }>();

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
      if (this.decidesOn(definition)) {
        if (idleMs > 1000 * definition.idleSeconds) idlest ??= definition;
        continue;
      }
      // Another node sees uses that this one does not, so the time begins when this one takes over.
      temporary.use(definition);
      this.passOnUses(definition, nowMs);
    }
    if (idlest === undefined) return;
    this.dueMs = nowMs + RETRY_MS;
    const words = ["FT._DROPINDEXIFX", idlest.name];
    this.calls.send({ database: 0, words }, (error) => {
      if (error === null) this.dueMs = 0;
    });
  }

  /** The owner of slot 0 learns of another primary's uses by a query, thrice in an idle time. */
  private passOnUses(definition: Definition, nowMs: number): void {
    const { cluster, replication, services } = this.context;
    if (cluster === null || definition.slot >= 0 || replication.primary !== null) return;
    const { atMs, use: told } = this.told.get(definition) ?? { use: 0, atMs: -Infinity };
    const use = services.indexes.temporary.lastLocalUse(definition);
    if (use === told || nowMs - atMs < (1000 * definition.idleSeconds) / 3) return;
    this.told.set(definition, { use, atMs: nowMs });
    const words = ["FT.SEARCH", definition.name, "*", "LIMIT", "0", "0"];
    this.calls.send({ database: 0, words }, (error) => {
      if (error !== null) this.told.delete(definition);
    });
  }

  /** Every query of an index that spans a cluster reaches the owner of slot 0. */
  private decidesOn({ slot }: Definition): boolean {
    const { cluster, groups, replication } = this.context;
    if (replication.primary !== null || groups?.mayWrite(PRIMARY_GROUP) === false) return false;
    return cluster === null || cluster.isOfShard(Math.max(slot, 0));
  }
}
