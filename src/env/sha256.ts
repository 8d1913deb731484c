/** SHA-256 in lower-case hexadecimal. `node:crypto` is loaded on first use. */

export function sha256Hex(bytes: Uint8Array): string {
  return process.getBuiltinModule("node:crypto").createHash("sha256").update(bytes).digest("hex");
}

export function hmacSha256Hex(key: Uint8Array, message: Uint8Array): string {
  const { createHmac } = process.getBuiltinModule("node:crypto");
  return createHmac("sha256", key).update(message).digest("hex");
}
