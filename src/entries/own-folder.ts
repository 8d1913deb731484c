/** In a bundle, `scripts/build.ts` replaces this by a `require` at the first call. */
import * as folder from "./folder.ts";

export function ownFolderTools(): typeof folder {
  return folder;
}
