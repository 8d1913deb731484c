import { toHex } from "../base/bytes.ts";
import { sha1 } from "../env/sha1.ts";

/**
 * Redis's digest of a dataset, 20 bytes. `add` combines hashes by exclusive or, so the order of
 * keys does not matter. With `mix`, the order matters.
 */
export class Digest {
  bytes: Uint8Array = new Uint8Array(20);

  add(bytes: Uint8Array): void {
    const sum = sha1(bytes);
    for (let i = 0; i < sum.length; i++) this.bytes[i] = this.bytes[i]! ^ sum[i]!;
  }

  mix(bytes: Uint8Array): void {
    this.add(bytes);
    this.bytes = sha1(this.bytes);
  }

  get text(): string {
    return toHex(this.bytes, 0, this.bytes.length);
  }
}
