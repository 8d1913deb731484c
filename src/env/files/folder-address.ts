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
import { unlinkFile } from "./blocked-files.ts";
import { replaceFile } from "./replace-file.ts";

export const ADDRESS_FILE = "zerohop.address";

export type FolderAddress = {
  readonly port: number;
  readonly password: string;
  /** Those that differ from the defaults of a folder's server, as CONFIG GET shows them. */
  readonly directives: Readonly<Record<string, string>>;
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

function parse(text: string): FolderAddress | null {
  try {
    const { directives, log, password, port } = JSON.parse(text) as FolderAddress;
    const texts = [log, password, ...Object.values(directives)];
    const isWhole = texts.every((each) => typeof each === "string") && password !== "";
    return isWhole && Number.isInteger(port) && port > 0
      ? { port, password, directives, log }
      : null;
  } catch {
    return null;
  }
}

/** Writes nothing if the file is up to date, so that a restart needs no room on the disk. */
export async function writeAddress(folder: string, address: FolderAddress): Promise<void> {
  const text = ({ port, password, directives, log }: FolderAddress): string =>
    `${JSON.stringify({ port, password, directives, log })}\n`;
  const old = readAddress(folder);
  if (old !== null && text(old) === text(address)) return;
  // A killed server may have left half a file, and in a container its process id comes again.
  for (const name of readdirSync(folder))
    if (name.startsWith(`${ADDRESS_FILE}.`) && name.endsWith(".part"))
      unlinkFile(join(folder, name));
  await replaceFile(join(folder, ADDRESS_FILE), async (write) => write(Buffer.from(text(address))));
}
