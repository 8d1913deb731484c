/**
 * Sends a snapshot to replicas while it is taken, with no file in between. The slowest replica sets
 * the pace; the primary disconnects a replica that reads nothing for `repl-timeout`.
 */
import type { Done } from "../env/files/disk.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import { beginRdb, NO_MEMORY, newRdbWriter } from "../journal/snapshot/rdb-file.ts";
import { CANCELLED, SnapshotJob } from "../journal/snapshot/snapshot-job.ts";
import type { KeyChoice } from "../keyspace/key-choice.ts";
import { writeFileEnd } from "../rdb/file.ts";
import type { RdbWriter } from "../rdb/writer.ts";
import { UNSENT_MOST } from "./file-transfer.ts";
import type { Replica, Transfer } from "./replica.ts";
import { SendBuffers } from "./send-buffers.ts";

const PIECE_BYTES = 1 << 16;

export type LivePlan = {
  readonly choice: KeyChoice;
  /** See `SavePlan`. */
  begun(to: RdbWriter): void;
  isWanted(): boolean;
  readonly done: Done;
};

export class LiveTransfer implements Transfer {
  private readonly parts: JournalDeps;
  private readonly plan: LivePlan;
  private readonly writer: RdbWriter;
  private readonly buffers: SendBuffers = new SendBuffers();
  /** Empty until the snapshot has been announced to the replicas. */
  private replicas: readonly Replica[] = [];
  /** Resumes the snapshot once the writer's bytes are sent. */
  private flushed: Done | null = null;
  private sentBytes = 0;

  constructor(parts: JournalDeps, plan: LivePlan) {
    this.parts = parts;
    this.plan = plan;
    this.writer = newRdbWriter(parts.context.store);
  }

  begin(): void {
    const { parts, plan, writer } = this;
    new SnapshotJob(parts, {
      ...plan,
      writer,
      pieceBytes: PIECE_BYTES,
      hasFallback: true,
      begun() {
        beginRdb(parts.context, writer, false);
        plan.begun(writer);
      },
      flush: (done) => this.flush(done),
      done: (error) => (error === null ? this.finish() : plan.done(error)),
    }).begin();
  }

  sendTo(replicas: readonly Replica[]): void {
    this.replicas = replicas;
    for (const replica of replicas) replica.transfer = this;
    this.advance();
  }

  private finish(): void {
    writeFileEnd(this.writer);
    this.flush(this.plan.done);
  }

  private flush(done: Done): void {
    this.flushed = done;
    this.advance();
  }

  advance(): void {
    const { flushed, plan, writer } = this;
    if (flushed === null) return;
    const problem = writer.isFull ? NO_MEMORY : plan.isWanted() ? null : CANCELLED;
    if (problem === null && !this.sendAll()) return;
    this.flushed = null;
    this.sentBytes = 0;
    writer.drain();
    this.parts.soon(() => flushed(problem));
  }

  /** Sends the writer's unsent bytes. False if a replica has no room for them, or none is left. */
  private sendAll(): boolean {
    const { writer } = this;
    const clients = this.replicas.filter(({ isGone }) => !isGone).map(({ client }) => client);
    if (clients.length === 0) return false;
    while (this.sentBytes < writer.length) {
      if (clients.some(({ outputBytes }) => outputBytes >= UNSENT_MOST)) return false;
      const end = Math.min(writer.length, this.sentBytes + 2 * PIECE_BYTES);
      const piece = writer.bytes.subarray(this.sentBytes, end);
      this.sentBytes = end;
      this.buffers.send(clients, piece.length, (to) => to.set(piece));
    }
    return true;
  }

  /**
   * Called when a replica leaves. Resumes sending, since that replica may have held up the rest.
   */
  stop(): void {
    this.parts.soon(() => this.advance());
  }
}
