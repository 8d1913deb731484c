/** Puts back elements that another thread popped for a blocked client that had already left. */
import { latin1 } from "../../base/bytes.ts";
import type { Popped } from "../../commands/core/hosts/connection.ts";
import { quote } from "../../config/quoting.ts";
import type { ThreadContext } from "../context.ts";
import type { OwnCall, OwnCalls } from "./own-calls.ts";

const RETRY_MS = 1000;
/** Errors that are worth a retry: nothing was written, and the cause may go away. */
const TEMPORARY = /^(OOM|NOREPLICAS|MISCONF|BUSY|TRYAGAIN|CLUSTERDOWN|ERR max number of clients)\b/;

export type UnclaimedHost = {
  after(ms: number, run: () => void): void;
  soon(run: () => void): void;
  readonly calls: OwnCalls;
};

export class Unclaimed {
  private readonly context: ThreadContext;
  private readonly host: UnclaimedHost;
  private readonly waiting: OwnCall[] = [];

  constructor(context: ThreadContext, host: UnclaimedHost) {
    this.context = context;
    this.host = host;
  }

  add({ database, putBack }: Popped, reply: Uint8Array): void {
    const [key, ...popped] = stringsOf(latin1(reply, 0, reply.length));
    // The reply is an error.
    if (key === undefined) return;
    // Reversing restores the order of elements, and puts scores before members. NX keeps a newer
    // score.
    const words = [putBack, key, ...(putBack === "ZADD" ? ["NX"] : []), ...popped.reverse()];
    if (this.waiting.push({ database, words }) === 1) this.host.soon(() => this.writeAll());
  }

  private writeAll(): void {
    for (const each of this.waiting.splice(0).reverse())
      this.host.calls.send(each, (error) => error !== null && this.refused(each, error));
  }

  private refused(each: OwnCall, error: string): void {
    if (!TEMPORARY.test(error)) {
      const what = `what was popped from ${quote(each.words[1]!)} for a closed connection`;
      this.context.log("warning", `Failed to put back ${what}: ${error}`);
    } else if (this.waiting.unshift(each) === 1) {
      this.host.after(RETRY_MS, () => this.writeAll());
    }
  }
}

/** The bulk strings and doubles in a reply, flattened. */
function stringsOf(reply: string): string[] {
  const strings: string[] = [];
  for (let at = 0; at < reply.length;) {
    const type = reply[at];
    const line = reply.slice(at + 1, reply.indexOf("\r", at));
    at += line.length + 3;
    if (type === ",") strings.push(line);
    if (type !== "$") continue;
    strings.push(reply.slice(at, at + Number(line)));
    at += Number(line) + 2;
  }
  return strings;
}
