/**
 * Syncs a large file while it is written. One sync at the end would keep the device busy for as
 * long as the whole file takes, and the append-only file's syncs would wait behind it as if the
 * disk hung.
 */
import type { OutputFile } from "./disk.ts";

/** As in Redis. */
const PIECE_BYTES = 4 << 20;

/** A failed sync fails the `append`, so the caller gives up the file as after any failed write. */
export function syncedIncrementally(file: OutputFile): OutputFile {
  let unsynced = 0;
  const append: OutputFile["append"] = (bytes, done) => {
    const piece = bytes.subarray(0, PIECE_BYTES - unsynced);
    file.append(piece, (error) => {
      unsynced = (unsynced + piece.length) % PIECE_BYTES;
      if (error !== null || unsynced > 0 || piece.length === 0) done(error);
      else
        file.sync((failure) => {
          if (failure !== null || piece.length === bytes.length) done(failure);
          else append(bytes.subarray(piece.length), done);
        });
    });
  };
  return { size: file.size, append, sync: (done) => file.sync(done), close: () => file.close() };
}
