/** Keeps the losing copies of keys in RDB files, which any server can load. */

import type { Terminal } from "../../env/process/terminal.ts";
import { unixMs } from "../../env/real-time.ts";
import { writeFileEnd, writeFileHead, writeKey, writeSelect } from "../../rdb/file.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import type { KeyCopy } from "./job.ts";

const SUM_BYTES = 8;
/** A payload of DUMP ends with its version and a check sum. */
const FOOTER_BYTES = 2 + SUM_BYTES;
const VALKEY_VERSION = 80;

/** Returns a function that saves one key. The file is complete and on disk after each call. */
export function rescueFile(
  terminal: Terminal,
  opened: (path: string) => void,
): (copy: KeyCopy) => void {
  const saved = new Set<string>();
  let stamp = 0;
  let position = 0;
  return ({ key, dump, expiryMs }) => {
    const writer = new RdbWriter();
    const end = dump.length - FOOTER_BYTES;
    // A file may hold a key only once, so a third copy begins the next file.
    if (saved.size === 0 || saved.has(key.toString("latin1"))) {
      saved.clear();
      stamp = Math.max(stamp + 1, unixMs());
      position = 0;
      const version = dump.readUInt16LE(end);
      if (version < VALKEY_VERSION) writeFileHead(writer, version);
      else writer.raw(Buffer.from(`VALKEY${String(version).padStart(3, "0")}`), 0, 9);
      writeSelect(writer, 0);
      opened(`fix-${stamp}.rdb`);
    }
    saved.add(key.toString("latin1"));
    writeKey(writer, expiryMs, dump[0]!, key, 0, key.length);
    writer.raw(dump, 1, end);
    const length = writer.length;
    writeFileEnd(writer);
    if (writer.isFull) throw new Error(`the key ${key} is too big to be saved`);
    // A check sum of zeros means that the file has none.
    terminal.writeFile(
      `fix-${stamp}.rdb`,
      position,
      writer.bytes.subarray(0, writer.length).fill(0, -SUM_BYTES),
    );
    position += length;
  };
}
