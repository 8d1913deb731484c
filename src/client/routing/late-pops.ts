/**
 * Blocking pops whose callers have been told that the server is silent. Their connections stay
 * open, since a reply may yet arrive with the only copy of an element. That element goes back to
 * its key.
 */
import { warnOnce } from "../../env/warn-once.ts";
import { lowerWord } from "../command-info.ts";
import type { Connection } from "../connection.ts";
import type { Request } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { bytesOf, itemsOf } from "../reply-values.ts";

/** Beyond this number, the oldest connection closes. */
const CONNECTIONS_MAX = 128;

/** The start of the command that undoes a pop, given its key. Null for any other request. */
export function pushOf(words: Request): ((key: Buffer) => Request) | null {
  const name = lowerWord(words[0]);
  // NX keeps a score that was set meanwhile.
  if (/^bz(?:mpop|popmin|popmax)$/.test(name)) return (key) => ["ZADD", key, "NX"];
  if (!/^b(?:lm|l|r)pop$/.test(name)) return null;
  const side = name === "blmpop" ? words[3 + Number(lowerWord(words[2]))] : name.slice(1);
  return (key) => [lowerWord(side).startsWith("l") ? "LPUSH" : "RPUSH", key];
}

function leavesOf(reply: ServerReply): Buffer[] {
  return "items" in reply ? reply.items.flatMap(leavesOf) : [bytesOf(reply)];
}

export class LatePops {
  readonly #connections = new Set<Connection>();
  readonly #write: (words: Request, key: Buffer) => Promise<unknown>;

  /** `write` takes a command to the node that serves the key. */
  constructor(write: (words: Request, key: Buffer) => Promise<unknown>) {
    this.#write = write;
  }

  async expect(connection: Connection, pop: Request, late: Promise<ServerReply>): Promise<void> {
    const connections = this.#connections.add(connection);
    if (connections.size > CONNECTIONS_MAX) {
      const [oldest] = connections;
      connections.delete(oldest!);
      oldest!.dismiss();
    }
    const reply = await late.catch(() => undefined);
    connections.delete(connection);
    connection.dismiss();
    const [key, ...popped] = itemsOf(reply).flatMap(leavesOf);
    if (key === undefined) return;
    // Reversing restores the order of a list, and puts each score before its member.
    await this.#write([...pushOf(pop)!(key), ...popped.reverse()], key).catch((error: Error) => {
      warnOnce(
        `zerohop/client could not put back an element that it popped too late: ${error.message}`,
      );
    });
  }
}
