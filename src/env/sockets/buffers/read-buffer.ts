/**
 * The buffer that all libuv handles of a thread read into. Sharing it is safe, since a chunk is
 * valid only during `onData`.
 */

export const READ_BYTES = 65536;
/** See `Link.limitReads`. */
export const SHORT_READ_BYTES = 16384;

/** `readBuffer`, followed by room for the input of a batch. */
export const readMemory: Uint8Array = new Uint8Array(new ArrayBuffer(4 * READ_BYTES));

export const readBuffer: Uint8Array = readMemory.subarray(0, READ_BYTES);
