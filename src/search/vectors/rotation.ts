/**
 * A fixed pseudo-random rotation: rounds of sign flips and Walsh-Hadamard transforms. It keeps
 * distances and spreads a vector evenly over the coordinates, so that each sign tells as much.
 */
const BITS_STEP = 128;
const ROUNDS = 4;

export function rotatedLength(dimensions: number): number {
  return Math.ceil(dimensions / BITS_STEP) * BITS_STEP;
}

export function rotated(vector: Float32Array): Float32Array {
  const x = new Float32Array(rotatedLength(vector.length));
  x.set(vector);
  const size = 1 << (31 - Math.clz32(x.length));
  const scale = 1 / Math.sqrt(size);
  let state = 0x2545f491;
  for (let round = 0; round < ROUNDS; round++) {
    // The transform needs a power of two, so it covers the front and the back by turns.
    const start = round % 2 === 0 ? 0 : x.length - size;
    const end = start + size;
    for (let i = start; i < end; i++) {
      state = (Math.imul(state, 1664525) + 1013904223) | 0;
      x[i]! *= ((state >> 31) | 1) * scale;
    }
    for (let half = 1; half < size; half *= 2)
      for (let at = start; at < end; at += 2 * half) mix(x, at, half, 1);
    if (size < x.length) mix(x, 0, x.length / 2, Math.SQRT1_2);
  }
  return x;
}

function mix(x: Float32Array, at: number, half: number, scale: number): void {
  for (let i = at; i < at + half; i++) {
    const a = x[i]!;
    const b = x[i + half]!;
    x[i] = (a + b) * scale;
    x[i + half] = (a - b) * scale;
  }
}
