import buffer from "node:buffer";

/** Node's check for bytes above 127, which reads many at a time. */
export const isAscii: (bytes: Uint8Array) => boolean = buffer.isAscii;
