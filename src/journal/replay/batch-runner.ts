/** Runs groups of a batch on one thread, under the leader's locks: see parallel-replay.ts. */
import { Args } from "../../base/args.ts";
import { assert } from "../../base/assert.ts";
import { copyBytes } from "../../base/bytes.ts";
import { DIRTY } from "../../keyspace/changes.ts";
import { statIndex } from "../../observe/counters.ts";
import { ODD, SCANNED_ARGS_MAX, scan } from "../../protocol/scan.ts";
import { RequestBatch } from "../../server/dispatch/request-batch.ts";
import type { PersistenceParts } from "../../server/persistence.ts";
import { ApplySession } from "./apply-session.ts";
import { NONE, REQUEST_BYTES_MAX, ReplayBatch } from "./replay-batch.ts";
import { stopsReplay } from "./replay-errors.ts";

const REPLAYED = statIndex("replay_commands");
const HELPED = statIndex("replay_helped_commands");

export type RunnerParts = Pick<PersistenceParts, "context" | "dispatcher">;

export class BatchRunner {
  readonly batch: ReplayBatch;
  private readonly parts: RunnerParts;
  private readonly session: ApplySession;
  private readonly rows: RequestBatch;
  /** A contiguous copy of one group's requests, for `rows` to parse. */
  private readonly bytes: Uint8Array = new Uint8Array(REQUEST_BYTES_MAX);
  /** For requests with too many arguments for `rows`. */
  private readonly args: Args = new Args();
  private readonly errors: string[] = [];

  constructor(parts: RunnerParts, buffer: SharedArrayBuffer) {
    this.parts = parts;
    this.batch = new ReplayBatch(buffer);
    this.session = new ApplySession(parts.context, parts.dispatcher);
    this.rows = new RequestBatch(parts.context);
    this.args.buffer = this.bytes;
    this.args.view = this.rows.viewOf(this.bytes);
  }

  /** Runs all unclaimed groups on the leader, within its current turn. */
  lead(): void {
    const first = this.batch.claim(null);
    if (first !== NONE) this.batch.finish(this.runGroups(first), 0);
  }

  /** Runs unclaimed groups on a helper thread, in a separate turn. */
  help(): void {
    const { context, dispatcher } = this.parts;
    const first = this.batch.claim(context.controlLog);
    if (first === NONE) return;
    context.countFor(-1);
    const { stats } = context;
    const dirty = stats.own(DIRTY);
    dispatcher.readClock();
    const groups = this.runGroups(first);
    const commands = dispatcher.count();
    stats.add(REPLAYED, commands);
    stats.add(HELPED, commands);
    this.batch.finish(groups, stats.own(DIRTY) - dirty);
  }

  /**
   * Runs a group, then every further group that this thread can claim. Returns the number of
   * groups. They log nothing and send no key events, because both were off when the leader began
   * the batch.
   */
  private runGroups(first: number): number {
    const { reply, store } = this.parts.context;
    const { changes, effects, isApplying, isHiding, listener } = store;
    this.session.db = this.batch.database;
    store.effects = null;
    store.listener = null;
    store.isHiding = false;
    store.blockCopy.isOff = true;
    store.setApplying(true);
    reply.errorLog = this.errors;
    let groups = 0;
    for (let next = first; next !== NONE; next = this.batch.claim(null)) {
      this.runGroup(next);
      groups++;
    }
    assert(store.ready.length === 0, "a batch has woken a blocked client");
    reply.errorLog = null;
    store.setApplying(isApplying);
    store.blockCopy.isOff = false;
    store.isHiding = isHiding;
    store.listener = listener;
    store.effects = effects;
    store.changes = changes;
    return groups;
  }

  private runGroup(first: number): void {
    const { rows, args, bytes } = this;
    const end = this.gather(first);
    let at = 0;
    for (let request = first; request !== NONE;) {
      const count = rows.read(bytes, at, end, this.session);
      for (let n = 0; n < count && request !== NONE; n++) {
        at = rows.take(n);
        request = this.run(request, rows.args);
      }
      if (count > 0) continue;
      at = scan(bytes, at, end, args, SCANNED_ARGS_MAX);
      assert(at !== ODD, "a batch has a request that is not whole");
      request = this.run(request, args);
    }
  }

  /** Copies a group into `bytes`, and returns its length. */
  private gather(first: number): number {
    const { batch, bytes } = this;
    const { view } = this.args;
    let end = 0;
    for (let request = first; request !== NONE; request = batch.nextOf(request)) {
      const start = batch.offsetOf(request);
      const length = batch.offsetOf(request + 1) - start;
      copyBytes(bytes, view, end, batch.bytes, batch.view, start, length);
      end += length;
    }
    return end;
  }

  /** Returns the group's next request; NONE also after an error that stops the replay. */
  private run(request: number, args: Args): number {
    const { context, dispatcher } = this.parts;
    const { commands, reply } = context;
    const command = commands.logged(args)!;
    dispatcher.runInBatch(this.session, command, args, reply);
    reply.discard();
    reply.errors = 0;
    if (this.errors.length > 0) {
      const error = this.errors.splice(0)[0]!;
      this.batch.fail(request, error);
      if (stopsReplay(command.name, error, this.batch.mayDiffer)) return NONE;
    }
    return this.batch.nextOf(request);
  }
}
