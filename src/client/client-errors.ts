/** The errors that the client throws. */

import { brand } from "../base/error-brand.ts";

type Details = { readonly command?: string | undefined; readonly cause?: unknown };

/** A server's error reply. `code` is its first word, as in the embedded store's `StoreError`. */
export class ReplyError extends Error {
  readonly code: string;
  /** The command that has failed, in upper case. */
  command?: string | undefined;
  /** Of an `exec()` that has run: each command's result or error. */
  declare replies?: unknown[];
  /** The places of the errors in `replies`. */
  declare errorIndexes?: number[];

  constructor(text: string, { command }: Details = {}) {
    super(text);
    this.name = "ReplyError";
    this.code = text.split(" ", 1)[0]!;
    this.command = command;
  }
}

/**
 * No reply arrived. If `code` is "UNREACHABLE" or "CLOSED", the command did not run. If it is
 * "LOST", the command may have run.
 */
export class ConnectionError extends Error {
  readonly code: "UNREACHABLE" | "LOST" | "CLOSED";
  /** The command that has failed, in upper case. */
  command?: string | undefined;

  constructor(code: ConnectionError["code"], text: string, details: Details = {}) {
    super(text, details);
    this.name = "ConnectionError";
    this.code = code;
    this.command = details.command;
  }
}

brand(ReplyError, "ReplyError");
brand(ConnectionError, "ConnectionError");

/** @internal */
export function closedError(): ConnectionError {
  return new ConnectionError("CLOSED", "The client is closed");
}

/** @internal */
export function isClientError(error: unknown): error is ReplyError | ConnectionError {
  return error instanceof ReplyError || error instanceof ConnectionError;
}

/**
 * @internal Rejects with a copy of the error whose stack names the functions that await the call.
 * The engine adds those only to an error that is made after an `await`, in a promise that the call's
 * follows.
 */
export async function withCallers(error: Error, command: string): Promise<never> {
  // The call's promise begins to follow this one a step later.
  await null;
  await null;
  if (error instanceof ReplyError) throw new ReplyError(error.message, { command });
  if (error instanceof ConnectionError)
    throw new ConnectionError(error.code, error.message, { command });
  throw error;
}

/** EXEC wraps a refusal that came only after the commands were queued. Returns that refusal. */
export function refusalIn(message: string): string {
  return message.replace(/^EXECABORT Transaction discarded because of: (?=[A-Z]+ )/, "");
}
