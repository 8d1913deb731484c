/**
 * Which thread writes which row of the tables in shared memory that have a row for each writer:
 *
 *   0 .. workers - 1    a worker, or a handle of an embedded store
 *   workers             the journal thread, whether it runs or not; main counts its refusals here
 *   workers + 1 ..      a shard owner's port; owner n belongs to worker n % workers
 *
 * Tables of threads alone (bells, mailboxes, memory of clients) end before the owners.
 */

export function threadRows(workers: number): number {
  return workers + 1;
}

export function ownerRow(workers: number, owner: number): number {
  return workers + 1 + owner;
}

export function allRows(workers: number, owners: number): number {
  return workers + 1 + owners;
}

/** The statistics row for a client: its shard owner's, or its thread's if `ownerPort` is -1. */
export function portRow(workers: number, thread: number, ownerPort: number): number {
  return ownerPort < 0 ? thread : ownerRow(workers, ownerPort);
}

/** The thread that writes a row. */
export function threadOfRow(workers: number, row: number): number {
  return row <= workers ? row : (row - workers - 1) % workers;
}
