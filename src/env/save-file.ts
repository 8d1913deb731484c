import { latin1Bytes } from "../base/bytes.ts";
import type { Disk, Done } from "./disk.ts";

export type NewFile = {
  readonly path: string;
  readonly text: string;
  /** It must outlive the machine, not only this process. */
  readonly mustSync: boolean;
};

/**
 * Replaces a file: whatever happens, it is the old or the new one. Without `mustSync` this calls
 * back before it returns.
 */
export function saveFile(disk: Disk, { path, text, mustSync }: NewFile, done: Done): void {
  const fresh = `${path}.new`;
  const opened = disk.openOutput(fresh, 0);
  if (!opened.ok) {
    done(opened.error);
    return;
  }
  const { file } = opened;
  const bytes = latin1Bytes(text);
  if (!mustSync) {
    done(file.appendNow(bytes) ?? disk.move(fresh, path));
    // A file system may lose what is in a file and keep its name.
    file.sync(() => file.close());
    return;
  }
  const end: Done = (error) => {
    file.close();
    if (error === null) disk.rename(fresh, path, done);
    else done(error);
  };
  file.append(bytes, (error) => (error === null ? file.sync(end) : end(error)));
}
