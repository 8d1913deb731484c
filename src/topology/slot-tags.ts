/**
 * Hash tags that put a key into a given slot. A tag is six octal digits. The CRC is linear, so each
 * bit of that number flips fixed bits of the slot, and Gaussian elimination finds the number.
 */
import { latin1Bytes } from "../base/bytes.ts";
import { keySlot } from "../base/crc16.ts";

const DIGITS = 6;

/** Flipping `tagBits` in a tag flips `slotBits` in its slot. */
type Flip = { readonly tagBits: number; readonly slotBits: number };

/** No flip has the highest slot bit of an earlier one. */
const basis: Flip[] = [];

function textOf(tagBits: number): string {
  return tagBits.toString(8).padStart(DIGITS, "0");
}

function slotOf(tagBits: number): number {
  return keySlot(latin1Bytes(textOf(tagBits)), 0, DIGITS);
}

/** Clears as many slot bits as the basis can. */
function reduced({ tagBits, slotBits }: Flip): Flip {
  for (const flip of basis) {
    if ((slotBits ^ flip.slotBits) >= slotBits) continue;
    tagBits ^= flip.tagBits;
    slotBits ^= flip.slotBits;
  }
  return { tagBits, slotBits };
}

/** A short hash tag of a slot. */
export function tagOf(slot: number): string {
  const origin = slotOf(0);
  if (basis.length === 0) {
    for (let bit = 0; bit < 3 * DIGITS; bit++)
      basis.push(reduced({ tagBits: 1 << bit, slotBits: slotOf(1 << bit) ^ origin }));
  }
  return textOf(reduced({ tagBits: 0, slotBits: slot ^ origin }).tagBits);
}
