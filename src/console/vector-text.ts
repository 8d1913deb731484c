/** Reads the bytes of a vector as numbers. The program and the page both use this. */

type Format = { readonly bytes: number; read(view: DataView, at: number): number };

function brainFloat(bits: number): number {
  return new Float32Array(Uint32Array.of(bits << 16).buffer)[0]!;
}

/** The shortest decimal number that is the same 32-bit float. */
function shortFloat(x: number): number {
  for (let digits = 1; digits < 9; digits++) {
    const short = Number(x.toPrecision(digits));
    if (Math.fround(short) === x) return short;
  }
  return Number(x.toPrecision(9));
}

/** Five digits tell all floats of 16 bits apart. */
const fiveDigits = (x: number): number => Number(x.toPrecision(5));

/** By the names that FT.CREATE has for them. */
const FORMATS: ReadonlyMap<string, Format> = new Map<string, Format>([
  ["FLOAT32", { bytes: 4, read: (view, at) => shortFloat(view.getFloat32(at, true)) }],
  ["FLOAT64", { bytes: 8, read: (view, at) => view.getFloat64(at, true) }],
  ["FLOAT16", { bytes: 2, read: (view, at) => fiveDigits(view.getFloat16(at, true)) }],
  ["BFLOAT16", { bytes: 2, read: (view, at) => fiveDigits(brainFloat(view.getUint16(at, true))) }],
  ["INT8", { bytes: 1, read: (view, at) => view.getInt8(at) }],
  ["UINT8", { bytes: 1, read: (view, at) => view.getUint8(at) }],
]);

/** The formats of which so many bytes are a whole number of elements. */
export function formatsFor(length: number): string[] {
  return [...FORMATS].filter(([, { bytes }]) => length % bytes === 0).map(([name]) => name);
}

/** `format` must be one of `formatsFor`. */
export function numbersOf(bytes: Uint8Array, format: string): number[] {
  const { bytes: width, read } = FORMATS.get(format)!;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return Array.from({ length: bytes.length / width }, (_, i) => read(view, i * width));
}

/** True if the bytes are 32-bit floats as in an embedding: of usual sizes, and mostly not zero. */
export function looksLikeFloats(bytes: Uint8Array): boolean {
  if (bytes.length < 32 || bytes.length % 4 !== 0) return false;
  const sizes = [...new Float32Array(Uint8Array.from(bytes).buffer)].map(Math.abs);
  const filled = sizes.filter((x) => x !== 0);
  return filled.length > sizes.length / 2 && filled.every((x) => x > 1e-12 && x < 1e4);
}
