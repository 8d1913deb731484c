/** `--pipe`: sends standard input as it is, and counts the replies. */
import { errorOf } from "../../client/connection.ts";
import { stringOf } from "../../client/reply-values.ts";
import { randomHex } from "../../env/entropy.ts";
import type { Terminal } from "../../env/process/terminal.ts";
import { repeat } from "../../env/real-time.ts";
import type { Caller } from "./caller.ts";
import { textOf } from "./format.ts";

/** The server's own error is lost if a write meets the closed connection first. */
const CLOSED =
  "The server closed the connection before the last reply, as it does after a protocol error.";

/** Returns the exit code. `timeoutSeconds` bounds the wait for the last replies, unless 0. */
export async function pipe(
  caller: Caller,
  terminal: Terminal,
  timeoutSeconds: number,
): Promise<number> {
  const connection = await caller.open();
  // Its echo is the last reply.
  const mark = randomHex(10);
  let [replies, errors, silentSeconds] = [0, 0, 0];
  let failure: string | null = CLOSED;
  caller.onPush = (reply) => {
    silentSeconds = 0;
    if (reply.mark === "$" && stringOf(reply) === mark) {
      failure = null;
      connection.close();
      return;
    }
    replies++;
    if (errorOf(reply) === null) return;
    errors++;
    terminal.complain(`${textOf(reply)}\n`);
  };
  for await (const chunk of terminal.chunks()) {
    if (!connection.isOpen) break;
    await connection.sendBytes(chunk);
  }
  if (connection.isOpen) {
    // The input may end without a line break. A second write would fail if the server has closed.
    const echo = `*2\r\n$4\r\nECHO\r\n$${mark.length}\r\n${mark}\r\n`;
    await connection.sendBytes(Buffer.from(`\r\n${echo}`));
    terminal.print("All data transferred. Waiting for the last reply...\n");
  }
  const stopTicks = repeat(1000, () => {
    if (++silentSeconds <= timeoutSeconds || timeoutSeconds <= 0) return;
    failure = `No replies for ${timeoutSeconds} seconds: exiting.`;
    connection.close();
  });
  await connection.ended;
  stopTicks();
  if (failure === null) terminal.print("Last reply received from server.\n");
  else terminal.complain(`${failure}\n`);
  terminal.print(`errors: ${errors}, replies: ${replies}\n`);
  return failure === null && errors === 0 ? 0 : 1;
}
