import { fdatasyncSync } from "node:fs";

/** No file has this descriptor, so a call that is allowed fails with another error. */
const NO_FILE = 2 ** 31 - 1;

/** Current versions of Node deny every sync under --permission, whatever files they allow. */
export function isSyncDenied(): boolean {
  if (!("permission" in process)) return false;
  try {
    fdatasyncSync(NO_FILE);
  } catch (error) {
    return (error as { code?: string }).code === "ERR_ACCESS_DENIED";
  }
  return false;
}
