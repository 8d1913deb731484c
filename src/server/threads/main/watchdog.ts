/**
 * Reports long-held locks with their shards, thread and duration, one line per thread. It only
 * reads: a lock counts as held throughout if two consecutive polls see the same owner and the shard
 * recorded no command in between.
 */
import { COMMAND_NAMES } from "../../../commands/names.ts";
import { H_SHARDS, LOCK_OWNER, S_RECORDER_AT, shardRow } from "../../../memory/layout.ts";
import { recordedCommand } from "../flight-recorder.ts";

export const WATCH_MS = 100;
/** Consecutive polls before a report, so that slow but legitimate commands do not flood the log. */
const POLLS = 10;

export class Watchdog {
  private readonly control: Int32Array;
  private readonly report: (text: string) => void;
  private readonly owners: Int32Array;
  private readonly places: Int32Array;
  private readonly polls: Int32Array;

  constructor(control: Int32Array, report: (text: string) => void) {
    const shards = control[H_SHARDS]!;
    this.control = control;
    this.report = report;
    this.owners = new Int32Array(shards);
    this.places = new Int32Array(shards);
    this.polls = new Int32Array(shards);
  }

  /** Called every `WATCH_MS`. */
  poll(): void {
    const late = new Map<number, number[]>();
    for (let shard = 0; shard < this.owners.length; shard++) {
      const row = shardRow(shard);
      const owner = this.control[row + LOCK_OWNER]!;
      const place = this.control[row + S_RECORDER_AT]!;
      const same = owner !== 0 && owner === this.owners[shard] && place === this.places[shard];
      this.polls[shard] = same ? this.polls[shard]! + 1 : 0;
      this.owners[shard] = owner;
      this.places[shard] = place;
      if (this.polls[shard] === POLLS) late.set(owner, [...(late.get(owner) ?? []), shard]);
    }
    for (const [owner, shards] of late) {
      const command = COMMAND_NAMES[recordedCommand(this.control, shards[0]!, owner - 1)];
      const last = command === undefined ? "" : `; its last command there: ${command}`;
      this.report(lineOf(owner - 1, shards) + last);
    }
  }
}

function lineOf(thread: number, shards: readonly number[]): string {
  const first = shards[0]!;
  const which =
    shards.length === 1 ? `lock of shard ${first} has` : `locks of ${rangeOf(shards)} have`;
  return `The ${which} been held by thread ${thread} for ${POLLS * WATCH_MS} ms`;
}

function rangeOf(shards: readonly number[]): string {
  return `${shards.length} shards (${shards[0]} to ${shards[shards.length - 1]})`;
}
