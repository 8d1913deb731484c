/**
 * Applies a source's frames in order, in short turns. It runs their commands as a client would, so
 * this server's own file and replicas get them too.
 */

import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { LogApplier } from "../../journal/replay/apply.ts";
import { ApplySession } from "../../journal/replay/apply-session.ts";
import type { KeyChoice } from "../../keyspace/key-choice.ts";
import type { SourceConnection } from "./source-connection.ts";
import type { Frame } from "./source-link.ts";

const TURN_MS = 1;
const RETRY_MS = 1;
/** Reading from the source pauses while more than this many bytes of frames are queued. */
const WAITING_BYTES_MAX: number = 4 << 20;

export type FrameHost = {
  /** The keys that a command on whole databases applies to. */
  readonly followed: { readonly choice: KeyChoice };
  /** Makes room for the copy that begins with this frame. Later frames wait for `done`. */
  beginCopy?(frame: Frame, done: () => void): void;
  /** The part of a frame that must run, or why it cannot. All of it by default. */
  commandsOf?(frame: Frame): Uint8Array | string;
  applied(frame: Frame): void;
  /** Only some commands of the frame have run. The queue has dropped all frames. */
  failed(frame: Frame, problem: string): void;
  /** Follows the frames of one turn. */
  turned(): void;
};

export class FrameQueue {
  private readonly parts: JournalDeps;
  private readonly connection: SourceConnection;
  private readonly host: FrameHost;
  private applier: LogApplier;
  private readonly frames: Frame[] = [];
  private waitingBytes = 0;
  /** The commands of the first frame once it has begun, and how many of their bytes have run. */
  private running: Uint8Array | null = null;
  private ranBytes = 0;
  /** Unless it is "idle", a turn is running or due. "stuck": the last one stopped for a lock. */
  private state: "idle" | "busy" | "stuck" = "idle";
  /** The total number of frames queued so far. */
  private queued = 0;
  /** Pending `whenRun` callbacks, each with the value of `queued` at the time of the call. */
  private readonly runWaits: { readonly queued: number; readonly done: () => void }[] = [];

  constructor(parts: JournalDeps, connection: SourceConnection, host: FrameHost) {
    this.parts = parts;
    this.connection = connection;
    this.host = host;
    this.applier = this.newApplier();
  }

  get isEmpty(): boolean {
    return this.frames.length === 0;
  }

  /** Frames are waiting for a lock, or are left over from a closed link. */
  get isHeldUp(): boolean {
    return !this.isEmpty && (this.state === "stuck" || this.connection.link === null);
  }

  private newApplier(): LogApplier {
    const { context, dispatcher } = this.parts;
    const session = new ApplySession(context, dispatcher);
    session.followed = this.host.followed;
    // Errors are not logged here: a failed command ends the link, which logs the reason.
    return new LogApplier({ dispatcher, session, mayDiffer: () => false, failed: () => {} });
  }

  /** The frame waits until `run` is called. */
  push(frame: Frame): void {
    this.waitingBytes += frame.commands.length;
    this.queued++;
    this.frames.push(frame);
  }

  run(): void {
    if (this.state === "idle" && !this.isEmpty) this.turn();
    else this.pace();
  }

  /** Drops all frames. Only for `beginCopy`, since no frame may be half applied. */
  clear(): void {
    this.frames.length = 0;
    this.waitingBytes = 0;
  }

  /** Calls back between two frames, once those so far have run or are dropped. */
  whenRun(done: () => void): void {
    if (this.isEmpty) done();
    else this.runWaits.push({ queued: this.queued, done });
  }

  /** Calls back once all data that has reached this machine is applied. */
  whenApplied(done: () => void): void {
    // Empty the queue first, since a long queue pauses the link.
    this.whenRun(() => this.connection.whenRead(() => this.whenRun(done)));
  }

  private get isWaitOver(): boolean {
    const { frames, runWaits } = this;
    return runWaits.length > 0 && runWaits[0]!.queued <= this.queued - frames.length;
  }

  private pace(): void {
    this.connection.pace(this.waitingBytes > WAITING_BYTES_MAX);
  }

  private readonly turn = (): void => {
    const { frames, host } = this;
    this.state = "busy";
    if (frames[0]!.kind !== "copy" || host.beginCopy === undefined) {
      this.endTurn(!this.runFrames());
      return;
    }
    this.pace();
    host.beginCopy(frames[0]!, () => {
      frames.shift();
      this.endTurn(false);
    });
  };

  /** Applies frames for one turn. Returns false if a command must wait for a lock. */
  private runFrames(): boolean {
    const { applier, frames, host } = this;
    const { clock } = this.parts.context.store;
    const endMs = clock.monotonicMs() + TURN_MS;
    do {
      const frame = frames[0]!;
      const commands = this.running ?? host.commandsOf?.(frame) ?? frame.commands;
      if (typeof commands === "string") return this.fail(frame, commands);
      this.running = commands;
      const { length } = commands;
      if (length > 0)
        this.ranBytes = applier.takeLive(commands, applier.viewOf(commands), this.ranBytes, length);
      if (applier.problem !== "") return this.fail(frame, applier.problem);
      if (this.ranBytes < length || applier.isStuck) return false;
      frames.shift();
      this.running = null;
      this.ranBytes = 0;
      this.waitingBytes -= frame.commands.length;
      host.applied(frame);
      this.connection.link?.recycle(frame);
    } while (
      !this.isEmpty &&
      frames[0]!.kind !== "copy" &&
      !this.isWaitOver &&
      clock.monotonicMs() < endMs
    );
    return true;
  }

  private fail(frame: Frame, problem: string): true {
    this.applier.release();
    this.applier = this.newApplier();
    this.running = null;
    this.ranBytes = 0;
    this.clear();
    this.host.failed(frame, problem);
    return true;
  }

  private endTurn(isStuck: boolean): void {
    const { after, soon } = this.parts;
    this.state = this.isEmpty ? "idle" : isStuck ? "stuck" : "busy";
    if (this.state === "stuck") after(RETRY_MS, this.turn);
    else if (this.state === "busy") soon(this.turn);
    this.pace();
    this.host.turned();
    while (this.isWaitOver) this.runWaits.shift()!.done();
  }
}
