/** `ensureServer`, from its options to the server. */
import { readOptions } from "./folder-options.ts";
import { useFolder } from "./folder-user.ts";
import type { FolderServer, FolderServerOptions } from "./types.ts";

export async function ensureFolderServer(options: FolderServerOptions): Promise<FolderServer> {
  const { dir, requested } = readOptions(options);
  return useFolder(dir, requested);
}
