/** SHA-1, for identifiers that other programs compute the same way. It need not be strong. */

export function sha1(bytes: Uint8Array): Uint8Array {
  return process.getBuiltinModule("node:crypto").hash("sha1", bytes, "buffer");
}

export function sha1Hex(bytes: Uint8Array): string {
  return process.getBuiltinModule("node:crypto").hash("sha1", bytes);
}
