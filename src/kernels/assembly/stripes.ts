/** The loop of XXH3 over long inputs. */

const PRIME32_1: u64 = 0x9e3779b1;
const STRIPES_PER_BLOCK = 16;
const SCRAMBLE_KEY_AT: usize = 128;

/** For each of two lanes, the product of the halves of its keyed input. */
function products(input: v128, key: v128): v128 {
  const keyed = v128.xor(input, key);
  const lows = i32x4.shuffle(keyed, keyed, 0, 2, 0, 2);
  return i64x2.extmul_low_i32x4_u(lows, i32x4.shuffle(keyed, keyed, 1, 3, 1, 3));
}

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
    productsA = i64x2.add(productsA, inline.always(products(a, v128.load(key))));
    productsB = i64x2.add(productsB, inline.always(products(b, v128.load(key, 16))));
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
