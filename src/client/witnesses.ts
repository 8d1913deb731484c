/**
 * Redis's WAIT counts only the writes of its own connection. A *witness* is a connection that may
 * have carried the client's last write to a server, so a wait must ask it.
 *
 * A server's log has one order. So a request that has certainly written *covers* every request that
 * was answered before it left: a replica that has the one has the others too.
 */
import { realTime } from "../env/real-time.ts";
import type { Connection } from "./connection.ts";

type Writes = { unanswered: number; answeredAt: number };

/** The witnesses of one server. Times that end in "At" are readings of `#clock`. */
export class Witnesses {
  readonly #writes = new Map<Connection, Writes>();
  #clock = 0;
  #coveredAt = 0;
  /** The last answer on a connection that is lost. */
  #lostAt = 0;
  #lostMs = 0;
  /** When the last write was sent or answered. */
  writtenMs: number = -Infinity;

  /** The connection is about to send what may be a write. Returns the `sentAt` for `end`. */
  begin(connection: Connection, sentMs: number = realTime.nowMs()): number {
    const writes = this.#writes.get(connection);
    if (writes !== undefined) writes.unanswered++;
    else if (connection.isTrusted) this.#writes.set(connection, { unanswered: 1, answeredAt: 0 });
    this.writtenMs = Math.max(this.writtenMs, sentMs);
    return ++this.#clock;
  }

  /** The request has got its reply, or has failed. */
  end(connection: Connection, sentAt: number, hasWritten: boolean): void {
    const writes = this.#writes.get(connection);
    this.writtenMs = connection.isOpen
      ? Math.max(this.writtenMs, connection.heardMs)
      : realTime.nowMs();
    if (hasWritten) this.#coveredAt = Math.max(this.#coveredAt, sentAt);
    if (writes === undefined) this.#noteLost(++this.#clock);
    else {
      writes.unanswered--;
      writes.answeredAt = ++this.#clock;
    }
  }

  /** For a blocking command, which is a write only once it has returned an element. */
  popped(connection: Connection, sentAt: number): void {
    this.begin(connection);
    this.end(connection, sentAt, true);
  }

  get now(): number {
    return this.#clock;
  }

  has(connection: Connection): boolean {
    const writes = this.#writes.get(connection);
    return writes !== undefined && (writes.unanswered > 0 || writes.answeredAt > this.#coveredAt);
  }

  all(): Connection[] {
    return [...this.#writes.keys()].filter((connection) => this.has(connection));
  }

  /** The connection has ended, or may lead to another server than new ones do. */
  lose(connection: Connection): void {
    const writes = this.#writes.get(connection);
    this.#writes.delete(connection);
    if (writes !== undefined)
      this.#noteLost(writes.unanswered > 0 ? ++this.#clock : writes.answeredAt);
  }

  #noteLost(at: number): void {
    if (at <= this.#lostAt) return;
    this.#lostAt = at;
    this.#lostMs = realTime.nowMs();
  }

  /** Whether a lost connection had a write that nothing covers. */
  get hasLost(): boolean {
    return this.#lostAt > this.#coveredAt;
  }

  /** When the connection of the very last write was lost; null if it was not. */
  get lastLostMs(): number | null {
    return this.hasLost && this.#lostAt === this.#clock ? this.#lostMs : null;
  }

  /** Every replica has all writes that were answered up to `at`. */
  confirm(at: number): void {
    if (this.#lostAt <= at) this.#lostAt = 0;
  }
}
