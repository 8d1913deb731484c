/**
 * The file in which the server of a folder keeps its address from one start to the next. It also
 * marks the folder for other servers and stores, which must not ignore the log.
 */

import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
} from "node:fs";
import { join } from "node:path";
import { fromBinary, toBinary } from "../../base/bytes.ts";
import { unlinkFile } from "./blocked-files.ts";
import { ADDRESS_FILE } from "./folder-names.ts";
import { otherOwner } from "./folder-owner.ts";
import { replaceFile } from "./replace-file.ts";

/** Values by directive, as CONFIG GET shows them. */
export type Directives = Readonly<Record<string, string>>;

export type FolderAddress = {
  readonly port: number;
  readonly password: string;
  /** Those that differ from the defaults of a folder's server. */
  readonly directives: Directives;
  /** Those that callers have asked for, and that wait for a restart. */
  readonly pending: Directives;
  /** The path of the log's manifest within the folder, whether or not there is a log. */
  readonly log: string;
};

export function hasAddress(folder: string): boolean {
  return existsSync(join(folder, ADDRESS_FILE));
}

/** Null if the file is missing or damaged. Throws if it is unreadable, or a stranger's. */
export function readAddress(folder: string): FolderAddress | null {
  if (!hasAddress(folder)) return null;
  const file = openSync(join(folder, ADDRESS_FILE), "r");
  try {
    const { uid } = fstatSync(file);
    // In a folder that others may write to, one of them could choose the password.
    if (![0, process.geteuid?.(), statSync(folder).uid].includes(uid))
      throw new Error(`${ADDRESS_FILE} belongs to another user`);
    return parse(readFileSync(file, "utf8"));
  } finally {
    closeSync(file);
  }
}

/** `log` in the contents of an address file, or "". Both are binary strings. */
export function logOfAddress(text: string): string {
  return toBinary(parse(fromBinary(text))?.log ?? "");
}

function parse(text: string): FolderAddress | null {
  try {
    const { directives, log, password, pending = {}, port } = JSON.parse(text) as FolderAddress;
    const texts = [log, password, ...Object.values(directives), ...Object.values(pending)];
    const isWhole = texts.every((each) => typeof each === "string") && password !== "";
    return isWhole && Number.isInteger(port) && port > 0
      ? { port, password, directives, pending, log }
      : null;
  } catch {
    return null;
  }
}

/** Writes nothing if the file is up to date, so that a restart needs no room on the disk. */
export async function writeAddress(folder: string, address: FolderAddress): Promise<void> {
  const text = ({ port, password, directives, pending, log }: FolderAddress): string =>
    `${JSON.stringify({ port, password, directives, pending, log })}\n`;
  const old = readAddress(folder);
  if (old !== null && text(old) === text(address)) return;
  const bytes = Buffer.from(text(address));
  await replaceFile(join(folder, ADDRESS_FILE), async (write) => write(bytes), otherOwner(folder));
}

/** A killed process may have left half a file, and in a container its process id comes again. */
export function removePartialAddresses(folder: string): void {
  for (const name of readdirSync(folder))
    if (name.startsWith(`${ADDRESS_FILE}.`) && name.endsWith(".part"))
      unlinkFile(join(folder, name));
}
