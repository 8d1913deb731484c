/**
 * The one group of a quorum without scopes: the whole dataset, replicated by PSYNC. The data
 * belongs to a primary's generation once it is in that primary's history and includes everything
 * that the primary had when elected. The ID alone is not enough: a partial resync renames the
 * history before it brings the missing bytes, and a member in that state must not outrank a member
 * that has the bytes.
 */

import { assert, verify } from "../../base/assert.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import type { GroupNote } from "../../journal/position-notes.ts";
import { keyOf } from "../../journal/position-notes.ts";
import { hasKeys } from "../../journal/set-aside.ts";
import type { LastWrite } from "../last-write.ts";
import type { PrimaryEndpoint } from "../primary-endpoint.ts";
import { RankWatch } from "../rank.ts";
import type { DataOrder, GroupStream, Holding, Origin, Position } from "./group-data.ts";

export type WholeHost = {
  readonly terms: {
    readonly isIntact: boolean;
    elected(term: number, start: number, isSelf: boolean): void;
  };
  readonly primary: { readonly isFollowed: boolean };
  readonly isHeldUp: boolean;
  readonly isLoadingFromSocket: boolean;
  abandonLoad(): void;
  readonly lastWrite: LastWrite;
  logEnd(): number;
  rankedOffset(): number;
  findOffset(found: () => void): void;
  whenRead(done: () => void): void;
  /** Calls back once everything received from the primary is applied. */
  whenApplied(done: () => void): void;
  follow(endpoint: PrimaryEndpoint): void;
  /** Stops following the primary, and starts a new history with a new replication ID. */
  beginHistory(): void;
  /** The history with this ID contains all local data. */
  containedIn(id: string): void;
  noteGroup(key: string, note: GroupNote): void;
};

export class WholeStream implements GroupStream {
  readonly key: string = keyOf("");
  private readonly parts: JournalDeps;
  private readonly host: WholeHost;
  /** The origin of the last primary, which may be this member. */
  private origin: Origin | null = null;
  private note: GroupNote = { generation: 0, extent: "log" };
  private unranked: Holding["unranked"] = "none";
  private readonly rankWatch: RankWatch = new RankWatch();

  constructor(parts: JournalDeps, host: WholeHost) {
    this.parts = parts;
    this.host = host;
  }

  restore(notes: ReadonlyMap<string, GroupNote>): void {
    const note = notes.get(this.key);
    this.note = note ?? this.note;
    this.rankWatch.allowFall("files loaded");
    if (hasKeys(this.parts)) this.unranked = note === undefined ? "unnoted" : "foreign";
  }

  get isHeldUp(): boolean {
    return this.host.isHeldUp;
  }

  get isLoadingFromSocket(): boolean {
    return this.host.isLoadingFromSocket;
  }

  abandonLoad(): void {
    this.host.abandonLoad();
  }

  get isFollowed(): boolean {
    return this.host.primary.isFollowed;
  }

  whenRead(done: () => void): void {
    this.host.whenRead(done);
  }

  holding(): Holding {
    const { config, files, replication } = this.parts.context;
    const hasOldFiles = config.appendOnly && !files.isLogWhole;
    const origin = replication.primary === null ? this.origin : null;
    const { unranked } = this;
    const rest = { isIntact: this.host.terms.isIntact, isTorn: false, keys: 0, bytes: 0 };
    const position = this.position();
    this.rankWatch.check(position);
    return { ...position, origin, hasOldFiles, unranked, ...rest };
  }

  lastWrite(): Position {
    const own = this.position();
    const { generation, offset } = this.host.lastWrite.find([own.generation]);
    return { generation: generation[0]!, offset: Math.min(offset, own.offset) };
  }

  settle(done: () => void): void {
    const { afterInFlightWrites, soon } = this.parts;
    afterInFlightWrites(() => this.host.findOffset(() => soon(done)));
  }

  handleOrder(order: DataOrder, done: () => void): void {
    if (order.kind === "lead") this.host.whenApplied(() => this.carryOut(order, done));
    else this.carryOut(order, done);
  }

  private carryOut(order: DataOrder, done: () => void): void {
    const own = this.position();
    this.rankWatch.check(own);
    if (order.kind === "follow") {
      const { base, id, start } = order.origin;
      verify(() => base.generation <= start.generation, "a history begins before its base");
      this.origin = order.origin;
      if (own.generation > 0 && own.generation === base.generation && own.offset <= base.offset)
        this.host.containedIn(id);
      this.host.terms.elected(start.generation, start.offset, false);
      this.host.follow(order.endpoint);
    } else if (order.kind === "lead") {
      const { context } = this.parts;
      const lastId = context.replication.id;
      verify(() => order.epoch >= own.generation, "a member leads in an epoch before its data's");
      this.host.beginHistory();
      verify(() => context.replication.primary === null, "an elected member stays a replica");
      verify(() => context.replication.id !== lastId, "a new epoch continues under the old ID");
      const start = { generation: order.epoch, offset: this.host.logEnd() };
      this.origin = { id: this.parts.context.replication.id, start, base: own, isFinal: false };
      // Other threads may log messages meanwhile, so the end of the log is read only once.
      const ranked = context.replicationStatus.rankedOffset(start.offset);
      assert(ranked === start.offset, "a member leads with a frozen rank");
      this.host.terms.elected(start.generation, start.offset, true);
    }
    this.linked();
    done();
  }

  /**
   * Notes the primary's generation once this member shares its replication ID. Call whenever that
   * ID or `origin` may have changed.
   */
  linked(): void {
    this.rankWatch.allowFall("history changed");
    const { origin } = this;
    if (origin?.id !== this.parts.context.replication.id) return;
    if (this.note.next?.generation === origin.start.generation) return;
    const { generation } = this.position();
    this.host.lastWrite.begin(generation > 0 ? [generation] : null, origin.start.offset);
    this.keep({ generation, extent: "log", next: origin.start });
  }

  /** A full sync has removed the data. */
  emptied(): void {
    this.rankWatch.allowFall("data dropped");
    this.unranked = "none";
    this.keep({ generation: 0, extent: "log" });
  }

  private keep(note: GroupNote): void {
    this.note = note;
    this.host.noteGroup(this.key, note);
  }

  private position(): Position {
    const { generation, next } = this.note;
    const offset = this.host.rankedOffset();
    const hasNext = next !== undefined && offset >= next.offset;
    // The next generation comes from the primary, so it may be lower than ours.
    if (hasNext && next.generation < generation) this.rankWatch.allowFall("position received");
    return { generation: hasNext ? next.generation : generation, offset };
  }
}
