/**
 * Brings replicas to where the log can go on: one snapshot for all who wait, in a file that has no
 * name any more once it is sent. The snapshot begins with all shards locked, so that the log
 * splits exactly there: what is in front of that offset is in the file, what comes behind is kept.
 *
 *   $<bytes>\r\n <file>                  to a replica that wants a length
 *   $EOF:<40 bytes>\r\n <file> <40 bytes>  with `repl-diskless-sync`, to one that takes that
 */

import { latin1Bytes } from "../base/bytes.ts";
import type { InputFile } from "../env/disk.ts";
import type { FileParts } from "../journal/file-parts.ts";
import type { Journal } from "../journal/journal.ts";
import { saveSnapshot } from "../journal/save-job.ts";
import { ALL_KEYS, keysOfSlots } from "../keyspace/key-choice.ts";
import { writeFact } from "../rdb/file.ts";
import { FileTransfer } from "./file-transfer.ts";
import { newHistoryId } from "./history.ts";
import type { Replica } from "./replica.ts";

const NEWLINE: Uint8Array = latin1Bytes("\n");
const ALIVE_EVERY_MS = 1000;

export type FullSyncHost = {
  readonly journal: () => Journal;
  /** The database that the stream of our own primary is in; -1 without one. */
  readonly streamDatabase: () => number;
  /** How far a replica is has changed. */
  changed(): void;
  /** It has the whole snapshot. */
  synced(replica: Replica): void;
};

export class FullSync {
  private readonly parts: FileParts;
  private readonly host: FullSyncHost;
  private readonly waiting: Set<Replica> = new Set();
  private firstMs = 0;
  private aliveMs = 0;
  private files = 0;
  /** Replicas whose snapshot is being written. */
  private saving: readonly Replica[] = [];

  constructor(parts: FileParts, host: FullSyncHost) {
    this.parts = parts;
    this.host = host;
  }

  add(replica: Replica): void {
    if (this.waiting.size === 0) this.firstMs = this.nowMs;
    this.waiting.add(replica);
    this.parts.soon(() => this.tick());
  }

  remove(replica: Replica): void {
    this.waiting.delete(replica);
  }

  private get nowMs(): number {
    return this.parts.context.store.clock.monotonicMs();
  }

  /** Redis: only a snapshot that is not kept waits for others who may want it. */
  private get isDue(): boolean {
    const { config } = this.parts.context;
    if (this.waiting.size === 0 || this.saving.length > 0) return false;
    const wantsFile = [...this.waiting].some(({ options }) => !options.takesUnsized);
    if (wantsFile || !config.flag("repl-diskless-sync")) return true;
    const most = config.number("repl-diskless-sync-max-replicas");
    if (most > 0 && this.waiting.size >= most) return true;
    return this.nowMs - this.firstMs >= config.number("repl-diskless-sync-delay") * 1000;
  }

  tick(): void {
    if (this.isDue) {
      this.begin();
    } else if (this.nowMs - this.aliveMs >= ALIVE_EVERY_MS) {
      this.aliveMs = this.nowMs;
      for (const { client } of [...this.waiting, ...this.saving])
        client.stream(NEWLINE, 0, NEWLINE.length);
    }
  }

  private begin(): void {
    const { context, pathOf } = this.parts;
    const { wantsKeys } = [...this.waiting][0]!.options;
    const replicas = [...this.waiting].filter(({ options }) => options.wantsKeys === wantsKeys);
    for (const replica of replicas) this.waiting.delete(replica);
    this.saving = replicas;
    const journal = this.host.journal();
    const path = pathOf(`temp-${context.facts.processId}-${++this.files}.sync`);
    const keepChanges = (): void => {
      journal.merge.forgetDatabase();
      for (const replica of replicas.filter(({ isGone }) => !isGone)) {
        replica.offset = journal.log.end;
        journal.log.add(replica);
      }
    };
    context.log("notice", "Starting BGSAVE for SYNC with target: disk");
    saveSnapshot(this.parts, {
      path,
      isBase: false,
      choice: wantsKeys ? ALL_KEYS : keysOfSlots([]),
      begun: (writer) => {
        writeFact(writer, "repl-stream-db", String(Math.max(0, this.host.streamDatabase())));
        journal.mark(keepChanges);
      },
      done: (problem) => journal.mark(() => this.start(replicas, path, problem)),
    });
  }

  private start(replicas: readonly Replica[], path: string, problem: string | null): void {
    const { context, disk } = this.parts;
    this.saving = [];
    for (const replica of replicas) {
      if (replica.isGone) continue;
      const opened = disk.openInput(path);
      if (problem === null && opened.ok) {
        this.send(replica, opened.file);
        continue;
      }
      const reason = problem ?? (opened.ok ? "" : opened.error);
      context.log("warning", `No snapshot for replica ${replica.name}: ${reason}`);
      replica.client.destroy();
    }
    disk.remove(path);
    this.host.changed();
  }

  private send(replica: Replica, file: InputFile): void {
    const { context } = this.parts;
    const { client, options } = replica;
    const isUnsized = options.takesUnsized && context.config.flag("repl-diskless-sync");
    const mark = isUnsized ? newHistoryId(context.random) : "";
    const say = (text: string): void => client.stream(latin1Bytes(text), 0, text.length);
    replica.state = "send_bulk";
    if (!replica.isOld) say(`+FULLRESYNC ${context.replication.id} ${replica.offset}\r\n`);
    say(isUnsized ? `$EOF:${mark}\r\n` : `$${file.size}\r\n`);
    const transfer = new FileTransfer(client, file, (error) => {
      if (error !== null) {
        context.log("warning", `Cannot send the snapshot to replica ${replica.name}: ${error}`);
        client.destroy();
        return;
      }
      say(mark);
      // What came right behind the mark would be taken for a part of the file.
      replica.isStreaming = !isUnsized;
      this.host.synced(replica);
    });
    replica.transfer = transfer;
    transfer.advance();
  }
}
