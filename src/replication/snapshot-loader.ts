/** Puts the snapshot of a primary in the place of all the data that there is. */
import type { Done, InputFile } from "../env/disk.ts";
import { FileFeed } from "../journal/file-feed.ts";
import type { FileParts } from "../journal/file-parts.ts";
import { emptyStore, loadLibrary, RdbTaker } from "../journal/rdb-file.ts";
import { RdbLoader } from "../journal/rdb-loader.ts";
import { LOADING } from "../server/dispatch/gate.ts";

/** Calls back with the database that the stream behind the snapshot begins in. */
export function loadSnapshot(
  parts: FileParts,
  file: InputFile,
  done: (error: string | null, database: number) => void,
): void {
  const { context, locked, settings, unixSeconds } = parts;
  const { files, log, store } = context;
  let database = 0;
  const loader = new RdbLoader(store, {
    fact(name, value) {
      if (name === "repl-stream-db") database = Math.max(0, Number(value));
    },
    library: (code) => loadLibrary(context, code),
    wants: () => true,
  });
  const taker = new RdbTaker(loader, locked, (bytes) => files.set("loaded_bytes", bytes));
  const end: Done = (error) => {
    store.setApplying(false);
    files.set("loading_since", 0);
    settings.setReason(LOADING, false);
    if (error === null) log("notice", `Done loading RDB, keys loaded: ${loader.keys}`);
    done(error, database);
  };
  files.set("loading_since", unixSeconds());
  files.set("loading_bytes", file.size);
  settings.setReason(LOADING, true);
  // The primary says when a key goes.
  store.setApplying(true);
  locked(
    () => emptyStore(context),
    () => void new FileFeed(file, taker, end),
  );
}
