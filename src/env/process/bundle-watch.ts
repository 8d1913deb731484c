/** Notices that the package was replaced under a running server, as an upgrade in place does. */
import { statSync } from "node:fs";

function identity(file: URL): string {
  try {
    const { ino, mtimeMs, size } = statSync(file);
    return `${ino} ${mtimeMs} ${size}`;
  } catch {
    return "gone";
  }
}

/** The returned function tells whether one of the files has changed since this call. */
export function watchBundles(files: readonly URL[]): () => boolean {
  const before = files.map(identity);
  return () => files.some((file, i) => identity(file) !== before[i]);
}
