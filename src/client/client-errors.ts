/** The errors that the client throws. */

import { brand } from "../base/error-brand.ts";

/** A server's error reply. `code` is its first word, as in the embedded store's `StoreError`. */
export class ReplyError extends Error {
  readonly code: string;

  constructor(text: string) {
    super(text);
    this.name = "ReplyError";
    this.code = text.split(" ", 1)[0]!;
  }
}

/**
 * No reply arrived. If `code` is "UNREACHABLE" or "CLOSED", the command did not run. If it is
 * "LOST", the command may have run.
 */
export class ConnectionError extends Error {
  readonly code: "UNREACHABLE" | "LOST" | "CLOSED";

  constructor(code: ConnectionError["code"], text: string) {
    super(text);
    this.name = "ConnectionError";
    this.code = code;
  }
}

brand(ReplyError, "ReplyError");
brand(ConnectionError, "ConnectionError");

/** @internal */
export function closedError(): ConnectionError {
  return new ConnectionError("CLOSED", "The client is closed");
}

/** EXEC wraps a refusal that came only after the commands were queued. Returns that refusal. */
export function refusalIn(message: string): string {
  return message.replace(/^EXECABORT Transaction discarded because of: (?=[A-Z]+ )/, "");
}
