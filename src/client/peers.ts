/** One logged-in connection for each server, opened on first use and again after it is lost. */
import { acceptingNames } from "../env/certificate-names.ts";
import { nowMs } from "../env/client-time.ts";
import type { TlsOptions } from "../env/sockets/client-socket.ts";
import { parseAddress } from "./addresses.ts";
import { ConnectionError, ReplyError } from "./client-errors.ts";
import { Connection, type Word } from "./connection.ts";
import type { ServerReply } from "./reply-reader.ts";
import { checked, mapOf, stringOf } from "./reply-values.ts";
import { Witnesses } from "./witnesses.ts";

export type Access = {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly tls?: TlsOptions | undefined;
  /** The database; 0 by default. */
  readonly db?: number | undefined;
  /** Maps an address or host that a node announces to one that this client can reach. */
  readonly addressMap?:
    | Readonly<Record<string, string>>
    | ((address: string) => string)
    | undefined;
};

/** The host names that servers have announced, by address. A certificate may list only those. */
const announcedNames = new WeakMap<TlsOptions, Map<string, readonly string[]>>();

export type Request = readonly Word[];

const CONNECT_MS_MAX = 5000;
/** Of witnesses and of other idle connections, any beyond this number close after `IDLE_MS`. */
const IDLE_KEPT = 8;
const IDLE_MS = 10_000;

/** A server that does not know AUTH repeats its arguments, which are cut off here. */
function checkLogin(reply: ServerReply): void {
  if (reply.mark === "-") throw new ReplyError(stringOf(reply).replace(/,? with args .*/s, ""));
}

export class Peers {
  readonly access: Access;
  /** Sent on each new connection; error replies are ignored. */
  readonly #greeting: readonly Request[];
  readonly #patienceMs: number;
  readonly #shared = new Map<string, Promise<Connection>>();
  /** What those promises have resolved with. */
  readonly #opened = new WeakMap<Promise<Connection>, Connection>();
  readonly #open = new Map<Connection, string>();
  /** After `takeShared`: resolves when the requests on the taken connection have been answered. */
  readonly #handovers = new Map<string, Promise<void>>();
  /** Connections that were given back, and when; the oldest first. */
  readonly #idle = new Map<Connection, number>();
  /** Borrowed connections whose writes a WAIT must count. */
  readonly witnesses: Witnesses = new Witnesses();
  isClosed = false;

  constructor(access: Access, patienceMs: number, greeting: readonly Request[] = []) {
    this.access = access;
    this.#patienceMs = patienceMs;
    this.#greeting = greeting;
  }

  mapped(address: string): string {
    const map = this.access.addressMap ?? {};
    if (typeof map === "function") return map(address);
    const { host, port } = parseAddress(address);
    return map[address] ?? (Object.hasOwn(map, host) ? `${map[host]}:${port}` : address);
  }

  /** Takes names from a verified server. Instances with the same TLS options share them. */
  noteNames(address: string, names: readonly string[]): void {
    const { tls } = this.access;
    if (tls !== undefined)
      announcedNames.set(tls, (announcedNames.get(tls) ?? new Map()).set(address, names));
  }

  #tlsFor(address: string): TlsOptions | undefined {
    const { tls } = this.access;
    const names = tls && announcedNames.get(tls)?.get(address);
    return names === undefined ? tls : acceptingNames(tls!, names);
  }

  /** Opens a connection for the caller alone. A refused login rejects with a ReplyError. */
  async open(address: string): Promise<Connection> {
    const { db, username, password } = this.access;
    const unreachable = (error: Error): never => {
      const { message } = (error.cause ?? error) as Error;
      throw new ConnectionError("UNREACHABLE", `${address}: ${message}`);
    };
    this.#assertOpen();
    const limitMs = Math.min(this.#patienceMs, CONNECT_MS_MAX);
    const place = parseAddress(this.mapped(address));
    const connection = await Connection.open(place, this.#tlsFor(address), limitMs).catch(
      unreachable,
    );
    this.#open.set(connection, address);
    void connection.ended.then(() => {
      this.#open.delete(connection);
      this.#idle.delete(connection);
      this.witnesses.forget(connection);
    });
    const ask = (words: Request) => connection.request(words, limitMs).catch(unreachable);
    try {
      this.#assertOpen();
      const login = username ? [username, password ?? ""] : password ? [password] : null;
      if (login !== null) checkLogin(await ask(["AUTH", ...login]));
      if (db) checked(await ask(["SELECT", db]));
      const [hello] = await Promise.all(this.#greeting.map(ask));
      connection.clientId = stringOf(mapOf(hello).get("id"));
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /**
   * Like `open`, but reuses a connection that was given back. A witness must stay able to answer
   * WAIT, so a call that blocks never gets one. Other calls prefer them, which bounds their number.
   */
  async borrow(address: string, willBlock = false): Promise<Connection> {
    const { witnesses } = this;
    const idle = [...this.#idle.keys()].filter(
      (each) => each.isOpen && this.#open.get(each) === address,
    );
    const connection = willBlock
      ? idle.findLast((each) => witnesses.mayBlock(each))
      : (idle.findLast((each) => witnesses.has(each)) ?? idle.at(-1));
    return connection !== undefined && this.takeIdle(connection) ? connection : this.open(address);
  }

  /** Like `borrow`, but also waits for the calls that were made before. Later calls do not wait. */
  async borrowInTurn(address: string, willBlock = false): Promise<Connection> {
    await this.answered(address);
    return this.borrow(address, willBlock);
  }

  /** Resolves when the requests that `send` has got so far have been answered, or have failed. */
  answered(address: string): Promise<void> {
    const shared = this.#shared.get(address);
    if (shared === undefined) return this.#handovers.get(address) ?? Promise.resolve();
    return shared.then(
      (connection) => connection.answered(),
      () => {},
    );
  }

  isIdle(connection: Connection): boolean {
    return this.#idle.has(connection);
  }

  /** Borrows this very connection. False if it is in use. */
  takeIdle(connection: Connection): boolean {
    return this.#idle.delete(connection);
  }

  /** Takes back a borrowed connection, which must be in the state of a new one. */
  giveBack(connection: Connection): void {
    if (connection.isOpen) this.#idle.set(connection, nowMs());
    else connection.close();
  }

  closeSurplus(): void {
    for (const isWitness of [true, false]) {
      const idle = [...this.#idle].filter(([each]) => this.witnesses.has(each) === isWitness);
      for (const [connection, sinceMs] of idle.slice(0, -IDLE_KEPT))
        if (nowMs() - sinceMs > IDLE_MS) connection.close();
    }
  }

  /**
   * Borrows the shared connection. Later requests get another, once the earlier ones have been
   * answered. If there are none until `release`, the connection is shared again.
   */
  takeShared(address: string): { connection: Promise<Connection>; release(): void } {
    const connection = this.#connection(address);
    const handover = this.answered(address);
    this.#shared.delete(address);
    this.#handovers.set(address, handover);
    const retire = (each: Connection): void => {
      this.witnesses.add(each, address);
      this.giveBack(each);
    };
    const release = (): void => {
      if (this.#handovers.get(address) === handover) void this.#share(address, connection);
      else connection.then(retire).catch(() => {});
    };
    return { connection, release };
  }

  #assertOpen(): void {
    if (this.isClosed) throw new ConnectionError("CLOSED", "The client is closed");
  }

  #connection(address: string): Promise<Connection> {
    const shared = this.#shared.get(address);
    if (shared !== undefined && this.#opened.get(shared)?.isOpen !== false) return shared;
    const next = this.#handovers.get(address)?.then(() => this.borrow(address));
    return this.#share(address, next ?? this.open(address));
  }

  #share(address: string, opening: Promise<Connection>): Promise<Connection> {
    this.#handovers.delete(address);
    this.#shared.set(address, opening);
    opening.then(
      (connection) => {
        this.#opened.set(opening, connection);
        this.witnesses.forget(connection);
      },
      () => this.#unshare(address, opening),
    );
    return opening;
  }

  #unshare(address: string, opening: Promise<Connection>): void {
    if (this.#shared.get(address) === opening) this.#shared.delete(address);
  }

  /** Sends requests with nothing between them. Error replies are returned like any other. */
  async send(
    address: string,
    requests: readonly Request[],
    patienceMs: number = this.#patienceMs,
  ): Promise<ServerReply[]> {
    const opening = this.#connection(address);
    const connection = await opening;
    if (connection.isOpen) return exchange(connection, address, requests, patienceMs);
    this.#unshare(address, opening);
    return this.send(address, requests, patienceMs);
  }

  /** Returns an error reply like any other. */
  async ask(address: string, ...words: Word[]): Promise<ServerReply> {
    return (await this.send(address, [words]))[0]!;
  }

  /** Throws an error reply. */
  async call(address: string, ...words: Word[]): Promise<ServerReply> {
    return checked(await this.ask(address, ...words));
  }

  /** The servers that have owed a reply for this long. */
  stalled(ms: number): string[] {
    return [...this.#open].filter(([{ silentMs }]) => silentMs >= ms).map(([, address]) => address);
  }

  /** Closes every connection to one server. */
  drop(address: string): void {
    for (const [connection, to] of this.#open) if (to === address) connection.close();
  }

  close(): void {
    this.isClosed = true;
    for (const connection of this.#open.keys()) connection.close(new Error("The client is closed"));
  }
}

export async function exchange(
  connection: Connection,
  address: string,
  requests: readonly Request[],
  patienceMs: number,
): Promise<ServerReply[]> {
  try {
    return await Promise.all(requests.map((words) => connection.request(words, patienceMs)));
  } catch (error) {
    throw new ConnectionError("LOST", `${address}: ${(error as Error).message}`);
  }
}
