/**
 * How the processes of a folder find each other: by four locks (`env/files/folder-lock.ts`).
 *
 *   server   The server holds it. Its socket is the control connection, so a process that answers
 *            there is this folder's server, whoever else may listen on the port.
 *   start    The caller that starts the server holds it, and tells the others if that fails.
 *   user     Every caller shares it, also while no server runs. As long as one does, a new server
 *            takes the port and the options from the address file.
 *   options  A caller holds it while it changes options of the server and in that file.
 *
 * On a control connection the server sends a `Status`, and another once it is ready. The peer then
 * sends USE or STOP. No secret crosses it. All versions speak it, so any caller can join
 * any server. All else goes through the port (`server-commands.ts`).
 */

export const SERVER_LOCK = "server";
export const START_LOCK = "start";
export const USER_LOCK = "user";
export const OPTIONS_LOCK = "options";

export const HOST = "127.0.0.1";
export const LOG_FILE = "zerohop.log";
/** A log that has grown too long replaces this file. */
export const OLD_LOG_FILE: string = `${LOG_FILE}.old`;

export type Status = {
  readonly isReady: boolean;
  readonly version: string;
  readonly processId: number;
  /** See `networkId`. */
  readonly network: string;
};

/** Answered by ACCEPTED. The peer is a caller until the connection closes. */
export const USE = "use";
export const ACCEPTED = "accepted";
/** Answered by IN_USE or CANNOT_SAVE, or by the end of the process. */
export const STOP = "stop";
export const IN_USE = "in use";
export const CANNOT_SAVE = "cannot save";

/** The standard input of a new server, as JSON. */
export type StartRequest = {
  /** Null for those of the last start. */
  readonly directives: Readonly<Record<string, string>> | null;
  /** Ends the running server, and takes its address and its pending options. */
  readonly replaces?: true;
};

/** The one line that a new server prints, unless it fails. */
export const STARTED = "started";
export const NOT_NEEDED = "another server runs";
