/**
 * Reads a replica's acknowledgements on behalf of a busy owner. If the process dies with unread
 * input on a socket, the kernel resets the connection and drops the output that it has not sent
 * yet. That output holds writes that were acknowledged.
 */
import type { Descriptors } from "../../env/files/descriptors.ts";
import { ACK_APPLIED, ACK_SYNCED, DESCRIPTOR } from "./shared-log.ts";

/**
 * Values of ACK_APPLIED. After `UNREADABLE` the link must be closed, since the owner would start
 * parsing in the middle of a request.
 */
export const NO_ACK = -1;
export const UNREADABLE = -2;

const WORD = String.raw`\$\d+\r\n`;
/** An acknowledgement, or the empty line of a replica that is loading. */
const REQUEST = new RegExp(
  String.raw`\r?\n|\*[357]\r\n${WORD}REPLCONF\r\n${WORD}ACK\r\n${WORD}(\d+)\r\n` +
    String.raw`(?:${WORD}FACK\r\n${WORD}(-?\d+)\r\n)?` +
    String.raw`(?:${WORD}ZEROHOP-HEARTBEAT\r\n${WORD}\w+\r\n)?`,
  "iy",
);

const input = Buffer.alloc(4096);

/** Empties the input of the socket in this row of `fields`. True if it had any. */
export function readAcks(descriptors: Descriptors, fields: Float64Array, row: number): boolean {
  let text = "";
  for (let length = input.length; length === input.length;) {
    length = descriptors.receive(fields[row + DESCRIPTOR]!, input);
    text += input.toString("latin1", 0, length);
  }
  REQUEST.lastIndex = 0;
  while (REQUEST.lastIndex < text.length && fields[row + ACK_APPLIED] !== UNREADABLE) {
    const found = REQUEST.exec(text);
    if (found === null) fields[row + ACK_APPLIED] = UNREADABLE;
    else if (found[1] !== undefined) {
      fields[row + ACK_APPLIED] = Number(found[1]);
      fields[row + ACK_SYNCED] = Number(found[2] ?? -1);
    }
  }
  return text !== "";
}
