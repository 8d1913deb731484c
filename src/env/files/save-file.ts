import { latin1Bytes } from "../../base/bytes.ts";
import type { Disk, Done } from "./disk.ts";

/** Replaces a file: whatever happens to the machine, it is the old or the new one. */
export function saveFile(disk: Disk, path: string, text: string, done: Done): void {
  const fresh = `${path}.new`;
  writeFile(disk, fresh, text, (error) =>
    error === null ? disk.rename(fresh, path, done) : done(error),
  );
}

/** Writes and syncs a file in place. */
export function writeFile(disk: Disk, path: string, text: string, done: Done): void {
  const opened = disk.openOutput(path, 0);
  if (!opened.ok) {
    done(opened.error);
    return;
  }
  const { file } = opened;
  const end: Done = (error) => {
    file.close();
    done(error);
  };
  file.append(latin1Bytes(text), (error) => (error === null ? file.sync(end) : end(error)));
}
