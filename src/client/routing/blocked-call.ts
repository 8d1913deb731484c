/** Commands that block. Each borrows a connection, so that it delays no other call. */

import { ElementReader, ERROR } from "../../base/element-reader.ts";
import { later, realTime } from "../../env/real-time.ts";
import { ConnectionError, closedError } from "../client-errors.ts";
import { type Connection, Farewell } from "../connection.ts";
import { exchangeAs, type Peers, type Request } from "../peers.ts";
import { treeOf } from "../reply-reader.ts";
import { type LatePops, pushOf } from "./late-pops.ts";
import { onAbort } from "./oversight.ts";

export type Blocking = {
  readonly isRead: boolean;
  /** The command's own timeout; Infinity if it has none. */
  readonly blockMs: number;
  readonly signal: AbortSignal | undefined;
};

/** The pauses after each CLIENT UNBLOCK, in case the command has yet to arrive. */
const UNBLOCK_PAUSES_MS = [10, 20, 40, 80, 160];

/** Like `exchangeAs`, but rejects with "UNREACHABLE" if the command at `at` has not run. */
function exchangeBlocking(
  connection: Connection,
  address: string,
  requests: readonly Request[],
  at: number,
  patienceMs: number,
): Promise<Buffer[]> {
  let answered = 0;
  const viewOf = (bytes: Buffer, start: number, end: number): Buffer => {
    answered++;
    return bytes.subarray(start, end);
  };
  return exchangeAs(viewOf, connection, address, requests, patienceMs).catch((error: Error) => {
    const hasNotRun = error.cause instanceof Farewell && answered <= at;
    throw hasNotRun ? new ConnectionError("UNREACHABLE", error.message) : error;
  });
}

export class BlockedCalls {
  readonly #timeoutMs: number;
  readonly #aborts = new Set<() => void>();
  readonly #latePops: LatePops;
  readonly #directory: Pick<Peers, "isAlive">;
  #isEnding = false;

  constructor(timeoutMs: number, latePops: LatePops, directory: Pick<Peers, "isAlive">) {
    this.#directory = directory;
    this.#latePops = latePops;
    this.#timeoutMs = timeoutMs;
  }

  /** Aborts every call, also later ones. */
  end(): void {
    this.#isEnding = true;
    for (const abort of this.#aborts) abort();
  }

  /** Rejects with the reason of an abort, unless the command has a result: no element is lost. */
  async send(
    peers: Peers,
    address: string,
    requests: readonly Request[],
    { isRead, blockMs, signal }: Blocking,
  ): Promise<Buffer[]> {
    const throwIfAborted = (): void => {
      signal?.throwIfAborted();
      if (this.#isEnding) throw closedError();
    };
    throwIfAborted();
    const connection = await peers.borrow(address, true);
    const witnesses = peers.witnessesAt(address);
    // ASKING may precede the command, and a request for a session's token may follow it.
    const at = requests[0]![0] === "ASKING" ? 1 : 0;
    let phase = "waiting" as "waiting" | "late" | "over";
    let unblocking: Promise<void> | null = null;
    const abort = (): void => {
      unblocking ??= this.#unblock(peers, address, connection, () => phase === "waiting");
    };
    let stopListening = (): void => {};
    const stopChecks = this.#extendWhileAlive(peers, address, connection, blockMs);
    try {
      throwIfAborted();
      if (signal !== undefined) stopListening = onAbort(signal, abort);
      this.#aborts.add(abort);
      const sentAt = witnesses.now;
      const answer = exchangeBlocking(connection, address, requests, at, blockMs + this.#timeoutMs);
      const replies = await new Promise<Buffer[]>((resolve, reject) => {
        answer.then(resolve, reject);
        if (pushOf(requests[at]!) === null) return;
        connection.onSilence = ({ message }) => {
          phase = "late";
          if (connection.isTrusted) peers.distrust(address);
          const late = answer.then((all) => treeOf(all[at]!));
          void this.#latePops.expect(connection, requests[at]!, late);
          reject(new ConnectionError("LOST", `${address}: ${message}`));
        };
      }).catch((error) => {
        throwIfAborted();
        throw error;
      });
      const result = new ElementReader().open(replies[at]!);
      result.read();
      if (result.isNil) throwIfAborted();
      else if (result.mark !== ERROR && !isRead) witnesses.popped(connection, sentAt);
      return replies;
    } finally {
      connection.onSilence = null;
      stopChecks();
      stopListening();
      this.#aborts.delete(abort);
      if (phase === "waiting") {
        phase = "over";
        // A late CLIENT UNBLOCK must not hit the connection's next caller.
        if (unblocking === null) peers.giveBack(connection);
        else void (unblocking as Promise<void>).then(() => peers.giveBack(connection));
      }
    }
  }

  /**
   * A live server may answer late, as during CLIENT PAUSE WRITE, and the call then waits on. Only
   * an older connection can tell, since a new one may reach another server. Returns the function
   * that ends the checks.
   */
  #extendWhileAlive(
    peers: Peers,
    address: string,
    connection: Connection,
    blockMs: number,
  ): () => void {
    const sentMs = realTime.nowMs();
    const gapMs = this.#timeoutMs / 4;
    const check = async (): Promise<void> => {
      const isAlive =
        (await peers.isAlive(address, sentMs)) || (await this.#directory.isAlive(address, sentMs));
      if (!isAlive || cancel === null) return;
      connection.silentMs = Math.min(connection.silentMs, blockMs);
      cancel = later(gapMs, () => void check());
    };
    let cancel: (() => void) | null = later(blockMs + gapMs, () => void check());
    return () => {
      cancel?.();
      cancel = null;
    };
  }

  /** Ends the wait like a timeout. Closing the connection could drop a reply that is on its way. */
  async #unblock(
    peers: Peers,
    address: string,
    connection: Connection,
    isWaiting: () => boolean,
  ): Promise<void> {
    for (const pauseMs of UNBLOCK_PAUSES_MS) {
      // At another server, the ID would be that of a stranger.
      if (!connection.isTrusted) break;
      const words = ["CLIENT", "UNBLOCK", connection.clientId];
      const reply = await peers.ask(address, ...words).catch(() => null);
      if (!isWaiting()) return;
      if (reply === null) {
        connection.end();
        return connection.limitPatience(0);
      }
      if (reply.mark === "-") break;
      await realTime.sleep(pauseMs);
      if (!isWaiting()) return;
    }
    connection.end();
    connection.limitPatience(this.#timeoutMs);
  }
}
