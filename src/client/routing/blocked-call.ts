/** A command that blocks. It borrows a connection, so that it delays no other call. */
import { sleep } from "../../env/client-time.ts";
import type { Connection } from "../connection.ts";
import { exchange, type Peers, type Request } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";

const UNBLOCK_AGAIN_MS = 10;

/** Rejects with the reason of `signal`, unless the command has a result: no element is lost. */
export async function sendBlocking(
  peers: Peers,
  address: string,
  requests: readonly Request[],
  { isRead, signal }: { readonly isRead: boolean; readonly signal?: AbortSignal | undefined },
): Promise<ServerReply[]> {
  const connection = await peers.borrowInTurn(address, true);
  let isWaiting = true;
  let unblocking: Promise<void> | null = null;
  const abort = (): void => {
    unblocking = unblock(peers, address, connection, () => isWaiting);
  };
  try {
    signal?.throwIfAborted();
    signal?.addEventListener("abort", abort);
    const sentAt = peers.witnesses.clock;
    const replies = await exchange(connection, address, requests, Infinity).catch((error) => {
      signal?.throwIfAborted();
      throw error;
    });
    // ASKING may precede the command, and a request for a session's token may follow it.
    const { mark } = replies[requests[0]![0] === "ASKING" ? 1 : 0]!;
    if (mark === "nil") signal?.throwIfAborted();
    else if (mark !== "-" && !isRead) peers.witnesses.replace(connection, address, sentAt);
    return replies;
  } finally {
    isWaiting = false;
    signal?.removeEventListener("abort", abort);
    // A late CLIENT UNBLOCK must not hit the connection's next caller.
    if (unblocking === null) peers.giveBack(connection);
    else void (unblocking as Promise<void>).then(() => peers.giveBack(connection));
  }
}

/** Ends the wait like a timeout. Closing the connection could drop a reply that is on its way. */
async function unblock(
  peers: Peers,
  address: string,
  connection: Connection,
  isWaiting: () => boolean,
): Promise<void> {
  while (isWaiting()) {
    const words = ["CLIENT", "UNBLOCK", connection.clientId];
    const reply = await peers.ask(address, ...words).catch(() => null);
    if (reply === null) return connection.close();
    if (reply.mark === "-") return connection.end();
    // The command may have yet to arrive.
    if (isWaiting()) await sleep(UNBLOCK_AGAIN_MS);
  }
}
