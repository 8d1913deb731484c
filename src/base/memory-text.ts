/** Amounts of memory as text: what a configuration file says, and what INFO shows to people. */

const UNITS: ReadonlyMap<string, bigint> = new Map([
  ["", 1n],
  ["b", 1n],
  ["k", 1000n],
  ["kb", 1024n],
  ["m", 1000n ** 2n],
  ["mb", 1024n ** 2n],
  ["g", 1000n ** 3n],
  ["gb", 1024n ** 3n],
]);

/** No amount has more digits, leading zeros included. */
const DIGITS_MAX = 127;

const UINT64_MAX = 2n ** 64n - 1n;

/**
 * Bytes of "100", "64k" (thousands), "64kb" (1024s), "1gb" and so on, in either case; undefined for
 * anything else. As in Redis no digits count as 0, and an amount beyond 64 bits as 2^64 - 1.
 */
export function parseMemory(text: string): bigint | undefined {
  const [, digits = "", unit = ""] = /^([0-9]*)(.*)$/s.exec(text) ?? [];
  const factor = UNITS.get(unit.toLowerCase());
  if (factor === undefined || digits.length > DIGITS_MAX) return undefined;
  const bytes = BigInt(digits) * factor;
  return bytes > UINT64_MAX ? UINT64_MAX : bytes;
}

/** A whole number of bytes as "512B", "1.50K", "12.00M", "3.10G", "1.00T" or "1.00P". */
export function humanBytes(bytes: number): string {
  if (bytes < 1024) return `${bytes}B`;
  if (bytes >= 1024 ** 6) return `${BigInt(bytes)}B`;
  let exponent = 1;
  let amount = bytes / 1024;
  for (; amount >= 1024; amount /= 1024) exponent++;
  // Halves are exact only in odd eighths. printf rounds them to the even neighbour, `toFixed`
  // upwards.
  const roundsDown = (amount * 8) % 4 === 1;
  return `${(roundsDown ? amount - 0.001 : amount).toFixed(2)}${"KMGTP"[exponent - 1]}`;
}
