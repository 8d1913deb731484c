/** The floating-point formats in which Redis packs arrays of numbers. */

export type FloatFormat = {
  readonly name: string;
  readonly exponentBits: number;
  readonly fractionBits: number;
};

export const FP16: FloatFormat = { name: "F16", exponentBits: 5, fractionBits: 10 };
export const BF16: FloatFormat = { name: "BF16", exponentBits: 8, fractionBits: 7 };
export const FP32: FloatFormat = { name: "F32", exponentBits: 8, fractionBits: 23 };
export const FP64: FloatFormat = { name: "F64", exponentBits: 11, fractionBits: 52 };

/** The value of a bit pattern; NaN if it is not finite. */
export function floatOfBits(bits: number, { exponentBits, fractionBits }: FloatFormat): number {
  const most = (1 << exponentBits) - 1;
  const exponent = (bits >>> fractionBits) & most;
  if (exponent === most) return Number.NaN;
  const significand = (bits & ((1 << fractionBits) - 1)) + (exponent === 0 ? 0 : 1 << fractionBits);
  const size = significand * 2 ** (Math.max(exponent, 1) - (most >> 1) - fractionBits);
  return bits >>> (exponentBits + fractionBits) === 0 ? size : -size;
}

/** The nearest value of the format, with ties to even; infinite if it is out of range. */
export function roundTo(x: number, { exponentBits, fractionBits }: FloatFormat): number {
  if (fractionBits === FP32.fractionBits) return Math.fround(x);
  const bias = (1 << (exponentBits - 1)) - 1;
  const size = Math.abs(x);
  const unit = 2 ** (Math.max(Math.floor(Math.log2(size)), 1 - bias) - fractionBits);
  // Doubles from 2^52 on have no fraction, so the sum rounds.
  const rounded = (size / unit + 2 ** 52 - 2 ** 52) * unit;
  return Math.sign(x) * (rounded < 2 ** (bias + 1) ? rounded : Number.POSITIVE_INFINITY);
}

/** The number with the fewest digits that rounds to `x`, a value of the format. */
export function shortestIn(x: number, format: FloatFormat): number {
  // Redis shortens only the fraction of a 16-bit number.
  if (format !== FP32 && Number.isInteger(x)) return x;
  // Six digits survive a normal 32-bit float, so fewer of them show as trailing zeros.
  const fewest = format === FP32 && Math.abs(x) >= 2 ** -126 ? 6 : 1;
  for (let digits = fewest; digits <= 9 && x !== 0; digits++) {
    const short = Number(x.toPrecision(digits));
    if (roundTo(short, format) === x) return short;
  }
  return x;
}
