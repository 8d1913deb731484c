import { toHex } from "../base/bytes.ts";
import { sha1 } from "../env/sha1.ts";

/** What counts as data when a snapshot is compared with a log. */
export type DataTerms = {
  /** One file may lack what has expired by this time, and the other still have it. */
  readonly nowMs: number;
  /** Redis or Valkey has written the snapshot, so the log may lack what they do not log. */
  readonly isFromRedis: boolean;
};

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
