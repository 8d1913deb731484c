/**
 * WAIT counts only the writes of its own connection. A *witness* is a borrowed connection that may
 * have carried the client's last write to a server, so every WAIT must ask it too.
 *
 * A server's log has one order. So a write that was sent after a witness had got its last reply
 * covers that witness: a worker's blocking calls alternate between two connections.
 * Other commands may or may not write, so after them only the answers to a wait tell which
 * witnesses are the furthest behind.
 */
import type { Connection } from "./connection.ts";

type Witness = { readonly address: string; readonly answeredAt: number };

/** Replicas that have confirmed a connection's writes; null if it has not answered. */
export type Confirmed = readonly [connection: Connection, count: number | null];

/** How many of the witnesses that a wait has asked are kept. */
const KEPT = 4;

export class Witnesses {
  readonly #all = new Map<Connection, Witness>();
  /** How many waits are asking each connection. */
  readonly #askers = new Map<Connection, number>();
  /** Counts the calls of `add`. */
  clock = 0;

  has(connection: Connection): boolean {
    return this.#all.has(connection);
  }

  mayBlock(connection: Connection): boolean {
    return !this.#all.has(connection) && !this.#askers.has(connection);
  }

  at(address: string): Connection[] {
    return [...this.#all].filter(([, each]) => each.address === address).map(([one]) => one);
  }

  /** The connection is about to send what may be a write. Nothing covers it until `add`. */
  expect(connection: Connection, address: string): void {
    if (connection.isOpen) this.#all.set(connection, { address, answeredAt: Infinity });
  }

  /** The connection may have written, and has got its replies. */
  add(connection: Connection, address: string): void {
    if (connection.isOpen) this.#all.set(connection, { address, answeredAt: ++this.clock });
  }

  /** Like `add`, for a request that has certainly written. `sentAt` is the clock when it left. */
  replace(connection: Connection, address: string, sentAt: number): void {
    if (!connection.isOpen) return;
    for (const [other, witness] of this.#all)
      if (witness.address === address && witness.answeredAt <= sentAt) this.#all.delete(other);
    this.add(connection, address);
  }

  /** After a wait that began at `askedAt`: keeps the least confirmed, and of those the newest. */
  thinOut(answers: readonly Confirmed[], askedAt: number): void {
    const known = answers.flatMap(([connection, count]) => {
      const at = this.#all.get(connection)?.answeredAt ?? Infinity;
      return count !== null && at <= askedAt ? [{ connection, count, at }] : [];
    });
    known.sort((a, b) => a.count - b.count || b.at - a.at);
    for (const { connection } of known.slice(KEPT)) this.forget(connection);
  }

  forget(connection: Connection): void {
    this.#all.delete(connection);
  }

  /** Keeps calls that block off the connection until `ask` has ended. */
  async asking<Result>(connection: Connection, ask: () => Promise<Result>): Promise<Result> {
    this.#askers.set(connection, (this.#askers.get(connection) ?? 0) + 1);
    try {
      return await ask();
    } finally {
      const left = this.#askers.get(connection)! - 1;
      if (left === 0) this.#askers.delete(connection);
      else this.#askers.set(connection, left);
    }
  }
}
