/** Buffers whose size a client chooses, so that the system may refuse them. */

/** Smaller buffers fit into the room that the check leaves. */
const CHECKED_BYTES_MIN = 16 * 1024 * 1024;

let isGranted = (_bytes: number): boolean => true;

/** `env` installs the check for runtimes on which a refused buffer ends the thread. */
export function checkAllocationsWith(check: (bytes: number) => boolean): void {
  isGranted = check;
}

/** Null if there is no memory for it. */
export function tryBuffer(bytes: number): ArrayBuffer | null {
  if (bytes >= CHECKED_BYTES_MIN && !isGranted(bytes)) return null;
  try {
    return new ArrayBuffer(bytes);
  } catch {
    // A RangeError.
    return null;
  }
}

/** Like `tryBuffer`, but with a view. */
export function tryBytes(length: number): Uint8Array | null {
  const buffer = tryBuffer(length);
  return buffer === null ? null : new Uint8Array(buffer);
}
