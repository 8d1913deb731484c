/** The server's end of its control connections: counts the users, and decides when to end. */
import { CLOSED, type LineSocket } from "../env/files/line-socket.ts";
import { realTime } from "../env/real-time.ts";
import { ACCEPTED, CANNOT_SAVE, IN_USE, STOP, type Status, USE } from "./protocol.ts";

const POLL_MS = 50;
/** A connection that outlasts its user's lock by this much is not closing: the lock was removed. */
const CLOSING_MS = 2000;

export type ControlHost = {
  readonly identity: Omit<Status, "isReady">;
  /** Finds users without a connection too, such as those that were blocked during a restart. */
  hasUsers(): Promise<boolean>;
  /** Ends the process. Resolves only if the data cannot be saved. */
  shutDown(): Promise<void>;
};

export class ControlServer {
  private readonly host: ControlHost;
  private readonly peers: Set<LineSocket> = new Set();
  private readonly users: Set<LineSocket> = new Set();
  private isReady = false;
  /** The attempt to end that is under way. New users wait for its outcome. */
  private ending: Promise<string> | null = null;
  /** Calls of `tick` since the last user was here. */
  private idleTicks = 0;

  constructor(host: ControlHost) {
    this.host = host;
  }

  async serve(peer: LineSocket): Promise<void> {
    this.peers.add(peer);
    this.sendStatus(peer);
    for (let line = await peer.next(); line !== CLOSED; line = await peer.next()) {
      if (line === USE) await this.accept(peer);
      else if (line === STOP) peer.send(await this.end());
      else peer.close();
    }
    this.peers.delete(peer);
    this.users.delete(peer);
  }

  ready(): void {
    this.isReady = true;
    for (const peer of this.peers) this.sendStatus(peer);
  }

  /** Ends the server after `limit` calls in a row without a user. */
  tick(limit: number): void {
    this.idleTicks = this.users.size > 0 || !this.isReady ? 0 : this.idleTicks + 1;
    if (this.idleTicks <= limit) return;
    this.idleTicks = 0;
    void this.end();
  }

  /** Resolves when no user is left, or after `limitMs`. At once while the data loads. */
  async drain(limitMs: number): Promise<void> {
    const untilMs = realTime.nowMs() + limitMs;
    while (this.isReady && realTime.nowMs() < untilMs && (await this.isBusy()))
      await realTime.sleep(POLL_MS);
  }

  /** Connections count first, since each look at the locks connects to every user. */
  private async isBusy(): Promise<boolean> {
    return this.users.size > 0 || (await this.host.hasUsers());
  }

  private sendStatus(peer: LineSocket): void {
    const status: Status = { ...this.host.identity, isReady: this.isReady };
    peer.send(JSON.stringify(status));
  }

  private async accept(peer: LineSocket): Promise<void> {
    while (this.ending !== null) await this.ending;
    this.users.add(peer);
    this.idleTicks = 0;
    peer.send(ACCEPTED);
  }

  /** Resolves only if the server goes on, with the reason. */
  private end(): Promise<string> {
    this.ending ??= this.tryToEnd().finally(() => {
      this.ending = null;
    });
    return this.ending;
  }

  private async tryToEnd(): Promise<string> {
    if (await this.isStillUsed()) return IN_USE;
    await this.host.shutDown();
    return CANNOT_SAVE;
  }

  /** A user that has left has no lock, but a request can overtake the close of its connection. */
  private async isStillUsed(): Promise<boolean> {
    const untilMs = realTime.nowMs() + CLOSING_MS;
    while (!(await this.host.hasUsers())) {
      if (this.users.size === 0) return false;
      if (realTime.nowMs() >= untilMs) break;
      await realTime.sleep(POLL_MS);
    }
    return true;
  }
}
