/**
 * The control log, compacted: the main thread keeps the last entry about each subject, for threads
 * that start late. No running thread is asked, since all may be stuck in long commands.
 */
import type { Change } from "../../../config/config.ts";
import { Pause } from "../../session/pause.ts";
import type { ControlEntry } from "./control-entry.ts";

/**
 * A late thread gets these directives as control log entries rather than as initial configuration,
 * because the state derived from them is updated only on a change.
 */
const REPLAYED: readonly string[] = ["port", "requirepass"];

export class ControlHistory {
  /** By subject, oldest first. */
  private readonly latest: Map<string, ControlEntry> = new Map();
  private readonly changes: Map<string, Change> = new Map();
  private readonly pause: Pause = new Pause({
    nowMs: () => 0,
    after: () => () => {},
    ended: () => {},
  });

  /** The configuration changes that a late thread applies before it creates its `ServerThread`. */
  config(): Change[] {
    return [...this.changes.values()];
  }

  /** The entries that a late thread applies after it has created its `ServerThread`. */
  entries(): ControlEntry[] {
    return [...this.latest.values()];
  }

  note(entry: ControlEntry): void {
    switch (entry.kind) {
      case "config":
        for (const change of entry.changes) this.noteChange(change);
        return;
      case "user":
        this.keep(`user ${entry.name}`, entry);
        return;
      case "user-gone":
        this.latest.delete(`user ${entry.name}`);
        return;
      case "replication": {
        const before = this.latest.get(entry.kind) as typeof entry | undefined;
        this.keep(entry.kind, { ...entry, changes: { ...before?.changes, ...entry.changes } });
        return;
      }
      case "pause":
        this.pause.begin(entry.nowMs, entry.endMs, entry.isAll);
        this.keep("pause", { ...entry, ...this.pause.state });
        return;
      case "unpause":
        this.pause.end();
        this.latest.delete("pause");
        return;
      case "journal":
        // Keep the last ring even after logging stops: a replica logs its own clients' writes
        // there.
        this.latest.delete("no journal");
        this.keep(entry.ring === null ? "no journal" : "journal", entry);
        return;
      case "reason":
        this.keep(`reason ${entry.reason}`, entry);
        return;
      case "monitors":
        this.keep(`monitors ${entry.thread}`, entry);
        return;
      // Events, which leave no state. A load is announced again when threads have joined.
      case "close-clients":
      case "load":
      case "slots-left":
      case "stats-reset":
        return;
      default:
        this.keep(entry.kind, entry);
    }
  }

  private noteChange(change: Change): void {
    const { name } = change;
    if (REPLAYED.includes(name)) this.keep(`config ${name}`, { kind: "config", changes: [change] });
    else this.changes.set(name, change);
  }

  private keep(subject: string, entry: ControlEntry): void {
    this.latest.delete(subject);
    this.latest.set(subject, entry);
  }
}
