/** The cache keeps a reply's bytes and decodes them for each caller, so no two share a value. */
import { type Reading, stringOf } from "../../api/reply-decoder.ts";
import { latin1 } from "../../base/bytes.ts";
import { valueOf } from "../reply-values.ts";

/** A short reply is a binary string, which takes far less memory than a Buffer. */
export type KeptReply = string | Buffer;

const SHORT_BYTES = 4096;
const scratch: Buffer = Buffer.allocUnsafeSlow(SHORT_BYTES);

export const AS_KEPT: Reading = (decoder): KeptReply => {
  const { at, bytes } = decoder;
  decoder.skip(1);
  const end = decoder.at;
  return end - at > SHORT_BYTES ? stringOf(bytes, at, end, true) : latin1(bytes, at, end);
};

export function decode(reply: KeptReply, reading: Reading): unknown {
  if (typeof reply !== "string") return valueOf(reply, 0, reading, reply.length);
  return valueOf(scratch, 0, reading, scratch.write(reply, "latin1"));
}
