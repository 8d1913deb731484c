/**
 * Full syncs, with one snapshot shared by all waiting replicas. The snapshot begins with all shards
 * locked, so it splits the log at an exact offset: earlier writes are in the snapshot, and the log
 * keeps the later ones.
 *
 *   $EOF:<40 bytes>\r\n <snapshot> <40 bytes>   while it is taken, with `repl-diskless-sync`
 *   $<bytes>\r\n <snapshot>                     from a temporary file
 */

import type { InputFile } from "../env/files/disk.ts";
import type { Journal } from "../journal/log/journal.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import { saveSnapshot } from "../journal/snapshot/save-job.ts";
import { KEEPS_TOO_MUCH } from "../journal/snapshot/snapshot.ts";
import { ALL_KEYS, keysOfSlots } from "../keyspace/key-choice.ts";
import { writeAuxField } from "../rdb/file.ts";
import type { RdbWriter } from "../rdb/writer.ts";
import { FileTransfer } from "./file-transfer.ts";
import { newHistoryId } from "./history.ts";
import { type LivePlan, LiveTransfer } from "./live-transfer.ts";
import { keepsSyncFiles } from "./received-file.ts";
import type { Replica } from "./replica.ts";

const ALIVE_EVERY_MS = 1000;

export type FullSyncHost = {
  readonly journal: () => Journal;
  /** The selected database of our own primary's stream; -1 without a primary. */
  readonly streamDatabase: () => number;
  /** A replica's sync state has changed. */
  changed(): void;
  /** The whole snapshot has been sent to the replica. */
  synced(replica: Replica): void;
};

type SnapshotRequest = Pick<LivePlan, "choice" | "isWanted">;

export class FullSync {
  /** Set when a shutdown cancels all syncs, so that its final snapshot can start. */
  isGivenUp = false;
  private readonly parts: JournalDeps;
  private readonly host: FullSyncHost;
  private readonly waiting: Set<Replica> = new Set();
  private firstMs = 0;
  private aliveMs = 0;
  private files = 0;
  /** Replicas whose snapshot is being taken. */
  private saving: readonly Replica[] = [];
  /** The last snapshot ran out of memory for changed keys. Writing to a file may be faster. */
  private wasTooSlow = false;

  constructor(parts: JournalDeps, host: FullSyncHost) {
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

  private isDiskless(replicas: readonly Replica[]): boolean {
    const isTaken = replicas.every(({ options }) => options.takesUnsized);
    return isTaken && !this.wasTooSlow && this.parts.context.config.flag("repl-diskless-sync");
  }

  /** Whether to start a snapshot now. As in Redis, only a diskless sync waits for more replicas. */
  private get isDue(): boolean {
    const { config, isFrozen, groups } = this.parts.context;
    if (this.waiting.size === 0 || this.saving.length > 0 || this.isGivenUp) return false;
    // Skip the delay in a quorum: until the members have synced, the primary has the only copy.
    if (groups !== null || isFrozen || !this.isDiskless([...this.waiting])) return true;
    const most = config.number("repl-diskless-sync-max-replicas");
    if (most > 0 && this.waiting.size >= most) return true;
    return this.nowMs - this.firstMs >= config.number("repl-diskless-sync-delay") * 1000;
  }

  tick(): void {
    // A transfer that waits for a replica must notice a shutdown.
    this.saving[0]?.transfer?.advance();
    if (this.isDue) {
      this.begin();
    } else if (this.nowMs - this.aliveMs >= ALIVE_EVERY_MS) {
      this.aliveMs = this.nowMs;
      for (const replica of [...this.waiting, ...this.saving]) {
        if (replica.transfer === null) replica.say("\n");
      }
    }
  }

  private begin(): void {
    const { context } = this.parts;
    const { wantsKeys } = [...this.waiting][0]!.options;
    const replicas = [...this.waiting].filter(({ options }) => options.wantsKeys === wantsKeys);
    for (const replica of replicas) this.waiting.delete(replica);
    this.saving = replicas;
    context.files.set("syncing", 1);
    const request: SnapshotRequest = {
      choice: wantsKeys ? ALL_KEYS : keysOfSlots([]),
      isWanted: () => !this.isGivenUp && replicas.some(({ isGone }) => !isGone),
    };
    if (this.isDiskless(replicas)) this.sendLive(replicas, request);
    else this.saveFirst(request);
  }

  /**
   * Finds the snapshot's log offset, sends it to the replicas in +FULLRESYNC, then calls `told`.
   * Call with all shards locked.
   */
  private split(to: RdbWriter, told: () => void): void {
    const { context, soon } = this.parts;
    const { saving } = this;
    const journal = this.host.journal();
    writeAuxField(to, "repl-stream-db", String(Math.max(0, this.host.streamDatabase())));
    const tell = (): void => {
      for (const replica of saving.filter(({ isOld }) => !isOld)) {
        replica.say(`+FULLRESYNC ${context.replication.id} ${replica.offset}\r\n`);
      }
      told();
    };
    journal.mark(() => {
      journal.merge.forgetDatabase();
      for (const replica of saving.filter(({ isGone }) => !isGone)) {
        replica.offset = journal.log.end;
        journal.log.add(replica);
      }
      soon(tell);
    });
  }

  /** Ends the snapshot. Returns the replicas that can continue their sync. */
  private end(problem: string | null): readonly Replica[] {
    const replicas = this.saving.filter(({ isGone }) => !isGone);
    this.saving = [];
    this.parts.context.files.set("syncing", 0);
    this.wasTooSlow = problem === KEEPS_TOO_MUCH;
    if (problem === null) return replicas;
    for (const replica of replicas) this.fail(replica, problem);
    return [];
  }

  private fail({ client, name }: Replica, problem: string): void {
    this.parts.context.log("warning", `No snapshot for replica ${name}: ${problem}`);
    client.destroy();
  }

  private sendLive(replicas: readonly Replica[], request: SnapshotRequest): void {
    const { log, random } = this.parts.context;
    log("notice", "Starting BGSAVE for SYNC with target: replicas sockets");
    const mark = newHistoryId(random);
    const told = (): void => {
      for (const replica of replicas) replica.say(`$EOF:${mark}\r\n`);
      transfer.sendTo(replicas);
    };
    const done = (problem: string | null): void => {
      // The stream starts only after an acknowledgement: bytes sent right after the end mark would
      // hide the mark from the replica.
      for (const replica of this.end(problem)) {
        replica.say(mark);
        this.host.synced(replica);
      }
    };
    const transfer = new LiveTransfer(this.parts, {
      ...request,
      begun: (to) => this.split(to, told),
      done,
    });
    transfer.begin();
  }

  private saveFirst(request: SnapshotRequest): void {
    const { context, disk, pathOf, soon } = this.parts;
    context.log("notice", "Starting BGSAVE for SYNC with target: disk");
    const journal = this.host.journal();
    const path = pathOf(`temp-${context.status.processId}-${++this.files}.sync`);
    const saved = (problem: string | null): void => {
      for (const replica of this.end(problem)) {
        const opened = disk.openInput(path);
        if (opened.ok) this.send(replica, opened.file);
        else this.fail(replica, opened.error);
      }
      disk.remove(path);
      if (problem === null && request.choice === ALL_KEYS) this.saveOwn();
      this.host.changed();
    };
    saveSnapshot(this.parts, {
      ...request,
      path,
      isBase: false,
      begun: (to) => this.split(to, () => {}),
      // Deferred as in `split`, so that the file is sent after the offset.
      done: (problem) => journal.mark(() => soon(() => saved(problem))),
    });
  }

  /**
   * Takes a separate snapshot for this server. Redis keeps the file that it sends, but our sync
   * file lacks the position that a restart needs.
   */
  private saveOwn(): void {
    const { config, files, isFrozen, groups, services } = this.parts.context;
    if (config.flag("repl-diskless-sync") || config.appendOnly || groups !== null) return;
    if (isFrozen || files.get("saving_since") !== 0 || files.get("emptied") !== 0) return;
    if (keepsSyncFiles(this.parts)) services.persistence.save(() => {});
  }

  private send(replica: Replica, file: InputFile): void {
    replica.state = "send_bulk";
    replica.say(`$${file.size}\r\n`);
    replica.transfer = new FileTransfer(replica.client, file, (error) => {
      replica.isStreaming = error === null;
      if (error === null) this.host.synced(replica);
      else this.fail(replica, error);
    });
    replica.transfer.advance();
  }
}
