/** Hash tags that put a key into a given slot. */
import { latin1Bytes } from "../base/bytes.ts";
import { keySlot } from "../base/crc16.ts";
import { SLOTS } from "../limits.ts";

const tags: string[] = [];

/** A short hash tag of a slot. */
export function tagOf(slot: number): string {
  if (tags.length === 0) {
    tags.length = SLOTS;
    for (let n = 0, left = SLOTS; left > 0; n++) {
      const bytes = latin1Bytes(n.toString(36));
      const found = keySlot(bytes, 0, bytes.length);
      if (tags[found] === undefined) left--;
      tags[found] ??= n.toString(36);
    }
  }
  return tags[slot]!;
}
