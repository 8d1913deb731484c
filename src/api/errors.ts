/**
 * The errors of the embedded store. A command's error has Redis's message, whose first word is the
 * code. The store's own errors have their own codes.
 */

import { brand } from "../base/error-brand.ts";

/** An error of a command or of the store; `code` is the first word of the message. */
export class StoreError extends Error {
  readonly code: string;

  /** `text` is the code, a space and the message. */
  constructor(text: string, options?: { cause?: unknown }) {
    super(text, options);
    const space = text.indexOf(" ");
    this.code = space < 0 ? text : text.slice(0, space);
    this.name = "StoreError";
  }
}

/**
 * The store is unusable: a thread was terminated while it changed data, or an internal error
 * occurred. Every later call on any handle throws this error. Its code is "BROKEN".
 */
export class StoreBroken extends StoreError {
  constructor(reason: string, options?: { cause?: unknown }) {
    super(`BROKEN ${reason}`, options);
    this.name = "StoreBroken";
  }
}

brand(StoreError, "StoreError");
brand(StoreBroken, "StoreBroken");

export const CLOSED = "CLOSED The store is closed";
