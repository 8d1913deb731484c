/**
 * The reply to a blocked command, as it travels to its clients' thread:
 *
 *   i32 clients | i32 database | i32 place in `PUT_BACK`, or -1 | f64 id of each client | the reply
 */
import { Slab } from "../../base/slab.ts";
import { type Popped, PUT_BACK } from "../../commands/core/hosts/connection.ts";

const IDS_AT = 12;
const ID_BYTES = 8;
const slab = new Slab(16384);

export function packServed(ids: readonly number[], reply: Uint8Array, popped?: Popped): Uint8Array {
  const replyAt = IDS_AT + ids.length * ID_BYTES;
  const bytes = slab.take(replyAt + reply.length);
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  view.setInt32(0, ids.length, true);
  view.setInt32(4, popped?.database ?? 0, true);
  view.setInt32(8, popped ? PUT_BACK.indexOf(popped.putBack) : -1, true);
  for (let n = 0; n < ids.length; n++) view.setFloat64(IDS_AT + n * ID_BYTES, ids[n]!, true);
  bytes.set(reply, replyAt);
  return bytes;
}

export function unpackServed(bytes: Uint8Array): {
  ids: number[];
  popped: Popped | undefined;
  reply: Uint8Array;
} {
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const replyAt = IDS_AT + view.getInt32(0, true) * ID_BYTES;
  const ids: number[] = [];
  for (let at = IDS_AT; at < replyAt; at += ID_BYTES) ids.push(view.getFloat64(at, true));
  const putBack = PUT_BACK[view.getInt32(8, true)];
  const popped = putBack && { database: view.getInt32(4, true), putBack };
  return { ids, popped, reply: bytes.subarray(replyAt) };
}
