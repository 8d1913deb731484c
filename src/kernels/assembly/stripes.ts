/** The loops of XXH3. */

const PRIME32_1: u64 = 0x9e3779b1;
const STRIPES_PER_BLOCK = 16;
const SCRAMBLE_KEY_AT: usize = 128;

/** A lane takes its own products and its neighbor's inputs. */
function addToLanes(lanes: usize, own: v128, inputs: v128): void {
  v128.store(
    lanes,
    i64x2.add(v128.load(lanes), i64x2.add(own, i64x2.shuffle(inputs, inputs, 1, 0))),
  );
}

/** Adds half of each stripe to four lanes. */
function accumulate(lanes: usize, key: usize, at: usize, stripes: i32): void {
  let productsA = i64x2.splat(0);
  let productsB = productsA;
  let inputsA = productsA;
  let inputsB = productsA;
  for (; stripes > 0; stripes--, key += 8, at += 64) {
    const a = v128.load(at);
    const b = v128.load(at, 16);
    const keyedA = v128.xor(a, v128.load(key));
    const keyedB = v128.xor(b, v128.load(key, 16));
    const lows = i32x4.shuffle(keyedA, keyedB, 0, 2, 4, 6);
    const highs = i32x4.shuffle(keyedA, keyedB, 1, 3, 5, 7);
    productsA = i64x2.add(productsA, i64x2.extmul_low_i32x4_u(lows, highs));
    productsB = i64x2.add(productsB, i64x2.extmul_high_i32x4_u(lows, highs));
    inputsA = i64x2.add(inputsA, a);
    inputsB = i64x2.add(inputsB, b);
  }
  inline.always(addToLanes(lanes, productsA, inputsA));
  inline.always(addToLanes(lanes + 16, productsB, inputsB));
}

function scramble(lanes: usize, key: usize): void {
  for (let i: usize = 0; i < 64; i += 8) {
    const lane = load<u64>(lanes + i);
    store<u64>(lanes + i, (lane ^ (lane >> 47) ^ load<u64>(key + i)) * PRIME32_1);
  }
}

export function hashStripes(lanes: usize, secret: usize, at: usize, stripes: i32): void {
  for (; stripes > 0; stripes -= STRIPES_PER_BLOCK) {
    const count = min(stripes, STRIPES_PER_BLOCK);
    inline.always(accumulate(lanes, secret, at, count));
    inline.always(accumulate(lanes + 32, secret + 32, at + 32, count));
    at += 64 * count;
    if (stripes >= STRIPES_PER_BLOCK) scramble(lanes, secret + SCRAMBLE_KEY_AT);
  }
}

function multiplyHigh(a: u64, b: u64): u64 {
  const aLow = u64(u32(a));
  const bLow = u64(u32(b));
  const middle = (a >> 32) * bLow + ((aLow * bLow) >> 32);
  const other = aLow * (b >> 32) + u64(u32(middle));
  return (a >> 32) * (b >> 32) + (middle >> 32) + (other >> 32);
}

export function mixPairs(sum: usize, key: usize, at: usize, pairs: i32): void {
  for (; pairs > 0; pairs--, key += 16, at += 16) {
    const a = load<u64>(at) ^ load<u64>(key);
    const b = load<u64>(at, 8) ^ load<u64>(key, 8);
    store<u64>(sum, load<u64>(sum) + ((a * b) ^ inline.always(multiplyHigh(a, b))));
  }
}
