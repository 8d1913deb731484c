/**
 * Makes a new server look old, in checked mode and in the simulator: its counters start shortly
 * before 2^31 or 2^32, so that ordinary tests cross the wrap. Every counter that traffic can drive
 * that far must be listed here.
 */
import {
  H_ATTENTION,
  H_BACKDATED,
  H_CONTROL_SERIAL,
  H_FLUSHES,
  H_INDEXED_WRITES,
  H_LIBRARIES,
  H_SCRIPTS,
  H_SHARDS,
  H_SLOT_ROWS,
  H_WANTED,
  S_INDEX_EPOCH,
  S_INDEX_STAMP,
  S_INDEXES_FREED,
  S_RECORDER_AT,
  shardRow,
} from "../../memory/layout.ts";
import { startMailboxesAt } from "../../memory/mailbox.ts";
import { ClientTable } from "../../observe/client-table.ts";
import { KEY_SAMPLE_RING, NoteRing } from "../../observe/note-ring.ts";
import { ReplicationStatus } from "../../observe/replication-status.ts";
import { threadRows } from "../../observe/rows.ts";

const HEADER_COUNTERS = [
  H_ATTENTION,
  H_BACKDATED,
  H_CONTROL_SERIAL,
  H_FLUSHES,
  H_INDEXED_WRITES,
  H_LIBRARIES,
  H_SCRIPTS,
  H_SLOT_ROWS,
  H_WANTED,
];
const SHARD_COUNTERS = [S_INDEX_EPOCH, S_INDEXES_FREED, S_RECORDER_AT];

type Buffers = Record<
  "clients" | "control" | "keySamples" | "mailboxes" | "replication",
  SharedArrayBuffer
>;

/**
 * A count that is 1 to 128 below 2^31 or 2^32. Short distances are likelier, since some counters
 * rarely change.
 */
export function oldCount(randomBits: number): number {
  const most = 1 << ((randomBits >>> 1) & 7);
  return 2 ** (31 + (randomBits & 1)) - 1 - ((randomBits >>> 4) % most);
}

export function ageCounters(shared: Buffers & { threads: number; firstCount: number }): void {
  const count = shared.firstCount;
  const control = new Int32Array(shared.control);
  for (const word of HEADER_COUNTERS) control[word] = count;
  for (let shard = 0; shard < control[H_SHARDS]!; shard++) {
    for (const word of SHARD_COUNTERS) control[shardRow(shard) + word] = count;
    control[shardRow(shard) + S_INDEX_STAMP] = count & ~1;
  }
  startMailboxesAt(shared.mailboxes, threadRows(shared.threads), count);
  new ClientTable(shared.clients).startIdsAfter(count);
  new NoteRing(shared.keySamples, KEY_SAMPLE_RING).startAt(count);
  new ReplicationStatus(shared.replication).waitRequests.startAt(count);
}
