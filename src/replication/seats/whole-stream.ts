/**
 * The one seat of a quorum without scopes: the whole dataset, replicated by PSYNC. The data is of a
 * primary's generation once it is in that primary's history and has all that the primary began
 * with. The id alone is not enough: a partial resync renames the history before it brings the
 * missing bytes, and such a member must not outvote one that has them.
 */
import type { Place } from "../../env/network.ts";
import type { FileParts } from "../../journal/file-parts.ts";
import type { DataOrder, Holding, Origin, Position, SeatStream } from "./seat-data.ts";

export type WholeHost = {
  logEnd(): number;
  findOffset(found: () => void): void;
  follow(place: Place): void;
  /** Follows nobody, under a new id. */
  beginHistory(): void;
};

export class WholeStream implements SeatStream {
  private readonly parts: FileParts;
  private readonly host: WholeHost;
  /** Of the last primary, which may be this member. */
  private origin: Origin | null = null;
  private generation = 0;
  /** The history that `generation` was found in. */
  private id = "";

  constructor(parts: FileParts, host: WholeHost) {
    this.parts = parts;
    this.host = host;
  }

  holding(): Holding {
    const { config, files, replication } = this.parts.context;
    const hasOldFiles = config.flag("appendonly") && files.get("log_whole") === 0;
    const origin = replication.primary === null ? this.origin : null;
    return { ...this.position(), origin, hasOldFiles, isTorn: false, keys: 0, bytes: 0 };
  }

  settle(done: () => void): void {
    const { afterInFlightWrites, soon } = this.parts;
    afterInFlightWrites(() => this.host.findOffset(() => soon(done)));
  }

  obey(order: DataOrder, done: () => void): void {
    const base = this.position();
    if (order.kind === "follow") {
      this.origin = order.origin;
      this.host.follow(order.place);
    } else if (order.kind === "lead") {
      this.host.beginHistory();
      const start = { generation: order.epoch, offset: this.host.logEnd() };
      this.origin = { id: this.parts.context.replication.id, start, base, isFinal: false };
    }
    done();
  }

  private position(): Position {
    const { id, previousId } = this.parts.context.replication;
    const { origin } = this;
    const offset = this.host.logEnd();
    if (id === origin?.id && offset >= origin.start.offset)
      this.generation = origin.start.generation;
    else if (id !== this.id && previousId !== this.id) this.generation = 0;
    this.id = id;
    return { generation: this.generation, offset };
  }
}
