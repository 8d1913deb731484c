/**
 * The last message to a connection of `zerohop/client` that the server closes on purpose. It says
 * that no request has run whose reply has not come before it, so the client may send those again.
 */
import { latin1Bytes } from "../base/bytes.ts";

/** What that client sets with CLIENT SETINFO. */
export const LIBRARY_NAME = "zerohop";
export const FAREWELL: Uint8Array = latin1Bytes(">1\r\n$7\r\nclosing\r\n");
