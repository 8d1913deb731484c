/**
 * A new copy of a scope replaces the old one key by key, in memory and in the member's data files.
 * So the copy is first written to its own file, which stays until the data files contain all of it.
 * If startup finds a partial copy, it applies this file again. The file holds one annotation,
 * followed by the commands:
 *
 *   #ZH-COPY <generation> <offset> <bytes of the commands> [!]<prefixes>
 *
 * The prefixes, in hex and separated by commas, select the keys that the copy replaces, since
 * `scopes` may have changed by the next startup. With "!", the copy replaces the keys outside the
 * prefixes.
 */

import { latin1, latin1Bytes } from "../../base/bytes.ts";
import type { Done, InputFile, OutputFile } from "../../env/files/disk.ts";
import { syncedIncrementally } from "../../env/files/incremental-sync.ts";
import type { Journal } from "../../journal/log/journal.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { LogApplier } from "../../journal/replay/apply.ts";
import { ApplySession } from "../../journal/replay/apply-session.ts";
import type { PrefixFilter } from "../filtered/filter.ts";
import type { Position } from "../rank.ts";

const HEADER = /^#ZH-COPY (\d+) (\d+) (\d+)(?: (!?[0-9a-f,]*))?\r\n/;
const READ_BYTES: number = 1 << 16;
const LOCK_RETRY_MS = 1;
const REMOVE_RETRY_MS = 100;
const DAMAGED = "it is damaged";

export type CopyHeader = Position & { readonly filter: PrefixFilter };

function filterText({ isInverse, prefixes }: PrefixFilter): string {
  const hex = prefixes.map((prefix) => Buffer.from(prefix, "latin1").toString("hex"));
  return (isInverse ? "!" : "") + hex.join();
}

function parseFilter(text: string): PrefixFilter {
  const hex = text.match(/\w+/g) ?? [];
  const prefixes = hex.map((prefix) => Buffer.from(prefix, "hex").toString("latin1"));
  return { kind: "prefixes", prefixes, isInverse: text.startsWith("!") };
}

export class CopyFile {
  private readonly files: JournalDeps;
  private readonly journal: () => Journal;
  private readonly name: string;
  /** Counts new files and calls of `release`. A pending removal is cancelled if this changes. */
  private uses = 0;

  /** `key` names the group, as it does in the position notes of the data files. */
  constructor(files: JournalDeps, journal: () => Journal, key: string) {
    this.files = files;
    this.journal = journal;
    this.name = `scope-${key}.copy`;
  }

  private get path(): string {
    return this.files.pathOf(this.name);
  }

  private get temporary(): string {
    return this.files.pathOf(`temp-${this.name}`);
  }

  get exists(): boolean {
    return this.files.disk.sizeOf(this.path) !== 0;
  }

  removeUnfinished(): void {
    this.files.disk.remove(this.temporary);
  }

  /** Calls back once the copy is on disk, or with the error. */
  write(
    { filter, generation, offset }: CopyHeader,
    pieces: readonly Uint8Array[],
    done: Done,
  ): void {
    const { path, temporary } = this;
    const { context, disk } = this.files;
    if (!context.config.appendOnly && context.config.text("save") === "") {
      done(null);
      return;
    }
    const end: Done = (error) => {
      if (error !== null) {
        disk.remove(temporary);
        context.log("warning", `${path} cannot be written (${error}): the old copy stays`);
      }
      done(error);
    };
    const opened = disk.openOutput(temporary, 0);
    if (!opened.ok) {
      end(opened.error);
      return;
    }
    const bytes = pieces.reduce((sum, { length }) => sum + length, 0);
    const header = latin1Bytes(
      `#ZH-COPY ${generation} ${offset} ${bytes} ${filterText(filter)}\r\n`,
    );
    this.fill(
      syncedIncrementally(opened.file),
      [header, ...pieces.filter(({ length }) => length > 0)],
      (error) => {
        opened.file.close();
        if (error === null) {
          this.uses++;
          disk.rename(temporary, path, end);
        } else end(error);
      },
    );
  }

  private fill(file: OutputFile, pieces: readonly Uint8Array[], done: Done): void {
    let written = 0;
    const next: Done = (error) => {
      if (error !== null) done(error);
      else if (written === pieces.length) file.sync(done);
      else this.files.soon(() => file.append(pieces[written++]!, next));
    };
    next(null);
  }

  /**
   * Call when the scope is complete and its note says so. Removes the file once the scope is
   * durable: in the append-only file or, without one, when `isInSnapshot` returns true.
   */
  release(isInSnapshot: () => boolean): void {
    const { after, context, disk } = this.files;
    const use = ++this.uses;
    const found = (isDurable: boolean): void => {
      if (use !== this.uses) return;
      if (isDurable) disk.remove(this.path);
      else after(REMOVE_RETRY_MS, poll);
    };
    const poll = (): void => {
      if (context.isFrozen) found(false);
      else if (!context.config.appendOnly) found(isInSnapshot());
      else if (!context.files.isLogWhole) found(false);
      else this.journal().flush((error) => found(error === null && context.files.isLogWhole));
    };
    if (this.exists) after(REMOVE_RETRY_MS, poll);
  }

  /**
   * Runs the file's commands after `drop` has deleted the old keys. `done` gets null if the copy
   * could not be completed.
   */
  apply(
    drop: (dropped: Done, filter: PrefixFilter | null) => void,
    done: (position: Position | null) => void,
  ): void {
    const { context, disk } = this.files;
    const opened = disk.openInput(this.path);
    let position: Position | null = null;
    const end: Done = (error) => {
      if (opened.ok) opened.file.close();
      if (error === null) context.log("notice", `Finished the copy of a scope from ${this.path}`);
      else context.log("warning", `${this.path} cannot be applied: ${error}`);
      done(error === null ? position : null);
    };
    if (!opened.ok) {
      end(opened.error);
      return;
    }
    const { file } = opened;
    const head = new Uint8Array(READ_BYTES);
    file.read(head, (length, error) => {
      const [line = "", generation, offset, bytes, filter] =
        HEADER.exec(latin1(head, 0, length)) ?? [];
      position = { generation: Number(generation), offset: Number(offset) };
      const dropped: Done = (problem) =>
        problem === null ? this.run(file, head.slice(line.length, length), end) : end(problem);
      if (error !== null || line.length + Number(bytes) !== file.size) end(error ?? DAMAGED);
      else drop(dropped, filter === undefined ? null : parseFilter(filter));
    });
  }

  /** Runs `first` and the rest of the file, one piece a turn. */
  private run(file: InputFile, first: Uint8Array, done: Done): void {
    const { after, context, dispatcher, soon } = this.files;
    const session = new ApplySession(context, dispatcher);
    const applier = new LogApplier({ dispatcher, session, mayDiffer: () => false, failed() {} });
    const buffer = new Uint8Array(READ_BYTES);
    const end: Done = (error) => {
      applier.release();
      done(error);
    };
    const take = (piece: Uint8Array, start: number, length: number): void => {
      const at = applier.takeLive(piece, applier.viewOf(piece), start, length);
      if (applier.problem !== "") end(applier.problem);
      else if (at < length || applier.isStuck) after(LOCK_RETRY_MS, () => take(piece, at, length));
      else file.read(buffer, read);
    };
    const read = (length: number, error: string | null): void => {
      if (error === null && length > 0) soon(() => take(buffer, 0, length));
      else end(error ?? (applier.isWhole ? null : DAMAGED));
    };
    soon(() => take(first, 0, first.length));
  }
}
