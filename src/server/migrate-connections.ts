/**
 * Client connections to other servers, for MIGRATE and slot migration. Each is kept for a while,
 * and handles one request at a time.
 */
import { equalBytes, latin1, latin1Bytes } from "../base/bytes.ts";
import { BULK, ElementReader, ERROR } from "../base/element-reader.ts";
import { ReplySplitter } from "../base/reply-splitter.ts";
import type { PeerAnswer, PeerRequest, PeersHost } from "../commands/core/hosts/generic.ts";
import type { Link, LinkHandler } from "../env/env.ts";
import type { Network } from "../env/network.ts";
import { PEER_IDLE_MS } from "../limits.ts";
import { requestBytes } from "../protocol/request.ts";

type Time = {
  monotonicMs(): number;
  after(ms: number, run: () => void): () => void;
  readonly soon: PeersHost["soon"];
};
type Done = (answer: PeerAnswer) => void;

const OK = latin1Bytes("+OK\r\n");
const NO_DATABASE = -1;
const JOINED_BYTES_MAX = 1 << 16;

export class MigrateConnections implements PeersHost {
  readonly soon: PeersHost["soon"];
  readonly #network: Network;
  readonly #time: Time;
  /** Idle connections, by address. */
  readonly #idle = new Map<string, Connection[]>();

  constructor(network: Network, time: Time) {
    this.soon = time.soon;
    this.#network = network;
    this.#time = time;
  }

  get idleCount(): number {
    return [...this.#idle.values()].flat().length;
  }

  ask(request: PeerRequest, done: Done): void {
    const place = `${request.host} ${request.port}`;
    const known = this.#idle.get(place)?.pop();
    if (known === undefined) {
      this.#connect(request, place, done);
      return;
    }
    known.ask(request, (answer, hasEnded) => {
      // The other side may have closed the idle connection long ago.
      if (hasEnded && answer.lines.length === 0) this.#connect(request, place, done);
      else done(answer);
    });
  }

  #connect(request: PeerRequest, place: string, done: Done): void {
    const { host, port, timeoutMs } = request;
    const fail = (failed: PeerAnswer["failed"]): void => done({ lines: [], failed });
    const giveUp = this.#network.connect({ host, port }, (link, isRefused) => {
      stopWaiting();
      if (link === null) {
        fail(isRefused ? "writing" : "connecting");
        return null;
      }
      const connection: Connection = new Connection(link, this.#time, {
        isFree: () => this.#keep(place, connection),
        isGone: () => this.#forget(place, connection),
      });
      connection.ask(request, done);
      return connection;
    });
    const stopWaiting = this.#time.after(timeoutMs, () => {
      giveUp();
      fail("connecting");
    });
  }

  #keep(place: string, connection: Connection): void {
    const there = this.#idle.get(place);
    if (there === undefined) this.#idle.set(place, [connection]);
    else there.push(connection);
  }

  #forget(place: string, connection: Connection): void {
    const left = (this.#idle.get(place) ?? []).filter((other) => other !== connection);
    if (left.length > 0) this.#idle.set(place, left);
    else this.#idle.delete(place);
  }
}

/**
 * The only bulk strings here are XADD's IDs. The only arrays come from EXEC, and an error among
 * their elements stands for the whole reply.
 */
function lineOf(bytes: Buffer, start: number, end: number): string {
  if (equalBytes(bytes, start, end, OK, 0, OK.length)) return "+OK";
  const reply = bytes.subarray(start, end);
  const reader = new ElementReader().open(reply);
  reader.read();
  let line = latin1(reply, reader.mark === BULK && !reader.isNil ? reader.start : 0, reader.at - 2);
  while (reader.read())
    if (reader.mark === ERROR) line = latin1(reply, reader.start - 1, reader.end);
  return line;
}

type ConnectionOwner = { isFree(): void; isGone(): void };

class Connection implements LinkHandler {
  readonly #link: Link;
  readonly #time: Time;
  readonly #owner: ConnectionOwner;
  #database = NO_DATABASE;
  readonly #replies = new ReplySplitter();
  #lines: string[] = [];
  /** The number of replies to AUTH and SELECT that precede the requested ones. */
  #before = 0;
  #wanted = 0;
  #done: ((answer: PeerAnswer, hasEnded: boolean) => void) | null = null;
  #timeoutMs = 0;
  /** When the silence will have lasted too long. */
  #deadlineMs = 0;
  /** The one timer, which is due at the deadline or before it. */
  #timer: { readonly dueMs: number; stop(): void } | null = null;

  constructor(link: Link, time: Time, owner: ConnectionOwner) {
    this.#link = link;
    this.#time = time;
    this.#owner = owner;
  }

  ask(request: PeerRequest, done: (answer: PeerAnswer, hasEnded: boolean) => void): void {
    const { auth, commands, database = this.#database, timeoutMs } = request;
    const first: Uint8Array[] = [];
    if (auth.length > 0) first.push(requestBytes(["AUTH", ...auth]));
    if (database !== this.#database) first.push(requestBytes(["SELECT", String(database)]));
    this.#database = database;
    this.#before = first.length;
    this.#wanted = first.length + (request.replies ?? commands.length);
    this.#lines = [];
    this.#done = done;
    this.#timeoutMs = timeoutMs;
    this.#wait();
    const parts = [...first, ...commands];
    // Send many small keys in one write, so that the other side reads and answers them at once.
    const isShort = parts.reduce((sum, { length }) => sum + length, 0) <= JOINED_BYTES_MAX;
    for (const bytes of isShort && parts.length > 1 ? [Buffer.concat(parts)] : parts)
      this.#link.write(bytes, 0, bytes.length);
  }

  #wait(): void {
    const ms = this.#done === null ? PEER_IDLE_MS : this.#timeoutMs;
    this.#deadlineMs = this.#time.monotonicMs() + ms;
    if (this.#timer === null || this.#deadlineMs < this.#timer.dueMs) this.#setTimer(ms);
  }

  #setTimer(ms: number): void {
    const dueMs = this.#deadlineMs;
    this.#timer?.stop();
    const stop = this.#time.after(ms, () => {
      if (this.#deadlineMs > dueMs) {
        this.#setTimer(Math.max(Math.ceil(this.#deadlineMs - this.#time.monotonicMs()), 0));
        return;
      }
      this.#end(false);
      this.#link.destroy();
    });
    this.#timer = { dueMs, stop };
  }

  onData(chunk: Uint8Array, length: number): void {
    const lines = this.#replies.readAll(chunk, length, lineOf);
    if (lines === null) this.#end(false);
    else for (const line of lines) this.#lines.push(line);
    if (this.#done === null) {
      this.#link.destroy();
      return;
    }
    if (this.#lines.length >= this.#wanted) {
      const isRefused = this.#lines.some((line) => line.startsWith("-"));
      // A refused EXEC may have left the transaction open.
      if (isRefused && this.#lines.includes("+QUEUED")) {
        this.#answer(null, false);
        this.#link.destroy();
        return;
      }
      if (isRefused) this.#database = NO_DATABASE;
      this.#answer(null, false);
      this.#owner.isFree();
    }
    this.#wait();
  }

  /** If AUTH or SELECT was refused, every command reports that error. */
  #answer(failed: PeerAnswer["failed"], hasEnded: boolean): void {
    const done = this.#done;
    this.#done = null;
    const refusal = this.#lines.slice(0, this.#before).find((line) => line.startsWith("-"));
    const lines = this.#lines.slice(this.#before);
    done?.({ lines: refusal === undefined ? lines : lines.map(() => refusal), failed }, hasEnded);
  }

  #end(hasEnded: boolean): void {
    this.#timer?.stop();
    this.#owner.isGone();
    if (this.#done !== null) this.#answer("reading", hasEnded);
  }

  onDrain(): void {}

  onEnd(): void {
    this.#link.destroy();
  }

  onClose(): void {
    this.#end(true);
  }
}

/** For hosts whose calls cannot wait. */
export const NO_PEERS: PeersHost = {
  soon: (run) => run(),
  ask: (_request, done) => done({ lines: [], failed: "connecting" }),
};
