/**
 * Logged-in connections: one for each server that calls share, and others that a caller borrows.
 * After a loss, the address may lead to another server. So all of its connections are *distrusted*:
 * each serves those who use it already, and later callers get new ones.
 */
import { acceptingNames } from "../env/certificate-names.ts";
import { later, realTime } from "../env/real-time.ts";
import type { TlsOptions } from "../env/sockets/client-socket.ts";
import { parseAddress } from "./addresses.ts";
import { ConnectionError, closedError, ReplyError } from "./client-errors.ts";
import { type Build, Connection, errorOf, type Word } from "./connection.ts";
import { type ServerReply, treeOf } from "./reply-reader.ts";
import { checked, mapOf, stringOf } from "./reply-values.ts";
import { Witnesses } from "./witnesses.ts";

export type Access = {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly tls?: TlsOptions | undefined;
  /** Dials only IPv4 or IPv6 addresses. With 0, the default, it dials both. */
  readonly family?: 0 | 4 | 6 | undefined;
  /** The database; 0 by default. */
  readonly db?: number | undefined;
  /** Maps an address or host that a node announces to one that this client can reach. */
  readonly addressMap?:
    | Readonly<Record<string, string>>
    | ((address: string) => string)
    | undefined;
};

export type Credentials = Pick<Access, "username" | "password">;

/** Credentials that may change. */
export type LoginSource = {
  current(): Credentials;
  /** Others to try once these have been refused, or null. */
  after(refused: Credentials): Credentials | null;
  /** A server has taken those of `after`. */
  accept(fresh: Credentials): void;
};

/** The host names that servers have announced, by address. A certificate may list only those. */
const announcedNames = new WeakMap<TlsOptions, Map<string, readonly string[]>>();

export type Request = readonly Word[];

/** Wants the shared connection of a server. */
export type Sharer = {
  use(connection: Connection): void;
  /** There is none. */
  failed(error: Error): void;
};

/** Hears of the shared connections. */
export type SharedObserver = {
  dialing(address: string): void;
  connected(address: string): void;
  /** The connection has broken, or could not be opened. */
  lost(address: string, error: Error): void;
};

/** Rejects if the server behind a new connection must not be used. */
export type Verifier = (
  address: string,
  ask: (words: Request) => Promise<ServerReply>,
) => Promise<void>;

type Shared = {
  readonly opening: Promise<Connection>;
  /** What that promise has resolved with. */
  connection: Connection | null;
  /** The sharers that wait for the promise. Later ones must not pass them. */
  queued: number;
};

const CONNECT_MS_MAX = 5000;
/** Of witnesses and of other idle connections, any beyond this number close after `IDLE_MS`. */
const IDLE_KEPT = 8;
const IDLE_MS = 10_000;
/** The least idle time after which a server closes a connection. It then gets a PING before use. */
const QUIET_MS = 1000;
const REFUSED_LOGIN = /^(?:NOAUTH|WRONGPASS|NOPERM) /;
const FULL = /^ERR max number of clients/;

/** A server that does not know AUTH repeats its arguments, which are cut off here. */
function checkLogin(reply: ServerReply): void {
  if (reply.mark === "-") throw new ReplyError(stringOf(reply).replace(/,? with args .*/s, ""));
}

export class Peers {
  readonly access: Access;
  /** Sent on each new connection. Error replies are ignored, except that of HELLO. */
  readonly #greeting: readonly Request[];
  readonly #patienceMs: number;
  readonly #login: LoginSource | undefined;
  readonly #shared = new Map<string, Shared>();
  readonly #open = new Map<Connection, string>();
  /** After `takeShared`: resolves when the requests on the taken connection have been answered. */
  readonly #handovers = new Map<string, Promise<void>>();
  /** Connections that were given back, and when; the oldest first. */
  readonly #idle = new Map<Connection, number>();
  /** Borrowed for a command that blocks. */
  readonly #blocked = new Set<Connection>();
  /** How many waits have yet to ask each connection. It stays open, and no call blocks on it. */
  readonly #holds = new Map<Connection, number>();
  readonly #witnesses = new Map<string, Witnesses>();
  /** Whether witnesses stay free for WAIT, which costs each blocking worker a second connection. */
  sparesWitnesses = false;
  isClosed = false;
  observer: SharedObserver | null = null;
  verify: Verifier | null = null;

  constructor(
    access: Access & { readonly login?: LoginSource },
    patienceMs: number,
    greeting: readonly Request[] = [],
  ) {
    this.access = access;
    this.#login = access.login;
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

  witnessesAt(address: string): Witnesses {
    const witnesses = this.#witnesses;
    return witnesses.get(address) ?? witnesses.set(address, new Witnesses()).get(address)!;
  }

  /** The servers whose last write has lost its connection after `sinceMs`. */
  lostWriters(sinceMs: number): string[] {
    return [...this.#witnesses]
      .filter(([, { lastLostMs }]) => lastLostMs !== null && lastLostMs >= sinceMs)
      .map(([address]) => address);
  }

  /** Opens a connection for the caller alone. A refused login rejects with a ReplyError. */
  async open(address: string): Promise<Connection> {
    const credentials = this.#login?.current() ?? this.access;
    try {
      return await this.#openAs(address, credentials);
    } catch (error) {
      const fresh = error instanceof ReplyError ? this.#login?.after(credentials) : null;
      if (!fresh) throw error;
      const connection = await this.#openAs(address, fresh);
      this.#login!.accept(fresh);
      return connection;
    }
  }

  async #openAs(address: string, { username, password }: Credentials): Promise<Connection> {
    const { db, family } = this.access;
    const unreachable = (error: Error): never => {
      const { message } = (error.cause ?? error) as Error;
      throw new ConnectionError("UNREACHABLE", `${address}: ${message}`);
    };
    this.#assertOpen();
    const limitMs = Math.min(this.#patienceMs, CONNECT_MS_MAX);
    const place = { ...parseAddress(this.mapped(address)), family };
    const connection = await Connection.open(place, this.#tlsFor(address), limitMs).catch(
      unreachable,
    );
    this.#open.set(connection, address);
    void connection.ended.then(() => this.#forget(connection, address));
    const ask = async (words: Request): Promise<ServerReply> => {
      const reply = await connection.request(words, limitMs).catch(unreachable);
      const error = errorOf(reply);
      if (error === null || (words[0] !== "HELLO" && !FULL.test(error))) return reply;
      return REFUSED_LOGIN.test(error) ? checked(reply) : unreachable(new Error(error));
    };
    try {
      this.#assertOpen();
      const login = username ? [username, password ?? ""] : password ? [password] : null;
      if (login !== null) checkLogin(await ask(["AUTH", ...login]));
      if (username) connection.user = username;
      if (db) checked(await ask(["SELECT", db]));
      const greeted = Promise.all(this.#greeting.map(ask));
      const [[hello]] = await Promise.all([greeted, this.verify?.(address, ask)]);
      connection.clientId = stringOf(mapOf(hello).get("id"));
    } catch (error) {
      connection.close();
      throw error;
    }
    connection.onLoss = (hadRequests, { message }) => {
      if (this.isShared(connection))
        this.observer?.lost(address, new ConnectionError("LOST", `${address}: ${message}`));
      this.#witnesses.get(address)?.lose(connection);
      const wasInUse = hadRequests || this.isShared(connection);
      if (wasInUse && connection.isTrusted) this.distrust(address);
    };
    return connection;
  }

  #forget(connection: Connection, address: string): void {
    this.#open.delete(connection);
    this.#idle.delete(connection);
    this.#blocked.delete(connection);
    this.#witnesses.get(address)?.lose(connection);
  }

  /** Later callers get new connections. Calls in flight, watches and subscriptions keep theirs. */
  distrust(address: string): void {
    for (const [connection, to] of this.#open) {
      if (to !== address || !connection.isTrusted) continue;
      connection.isTrusted = false;
      this.#witnesses.get(address)?.lose(connection);
      if (this.takeIdle(connection)) this.giveBack(connection);
      else if (connection.isOpen && this.isShared(connection)) {
        const { release } = this.takeShared(address);
        void this.answered(address).then(release);
      }
    }
  }

  /**
   * Like `open`, but reuses a connection that was given back. A call that blocks avoids witnesses,
   * which a WAIT must be able to ask. Other calls prefer them, which bounds their number.
   */
  async borrow(address: string, willBlock = false): Promise<Connection> {
    const witnesses = this.witnessesAt(address);
    const idle = [...this.#idle.keys()].filter(
      (each) =>
        each.isTrusted && this.#open.get(each) === address && !(willBlock && this.#holds.has(each)),
    );
    const fitting = idle.findLast((each) => witnesses.has(each) !== willBlock);
    const reused = fitting ?? (willBlock && this.sparesWitnesses ? undefined : idle.at(-1));
    if (reused !== undefined) this.takeIdle(reused);
    const connection = reused ?? (await this.open(address));
    if (willBlock) this.#blocked.add(connection);
    if (reused === undefined || realTime.nowMs() - reused.heardMs < QUIET_MS) return connection;
    // No caller's request has left yet, so a dead connection costs nobody an error.
    return (await this.#answers(reused, address)) ? reused : this.borrow(address, willBlock);
  }

  /** A slow server is no loss. So a silent connection is closed early only if a new one answers. */
  async #answers(connection: Connection, address: string): Promise<boolean> {
    let isSilent = true;
    const compare = async (): Promise<void> => {
      (await this.open(address)).dismiss();
      // A server that resumes may serve the two in either order.
      if (isSilent) connection.limitPatience(QUIET_MS / 2);
    };
    const cancel = later(QUIET_MS, () => void compare().catch(() => {}));
    const pong = await connection.request(["PING"], this.#patienceMs).catch(() => null);
    isSilent = false;
    cancel();
    return pong !== null;
  }

  /** Resolves when the requests that `send` has got so far have been answered, or have failed. */
  answered(address: string): Promise<void> {
    const shared = this.#shared.get(address);
    if (shared === undefined) return this.#handovers.get(address) ?? Promise.resolve();
    if (shared.connection !== null && shared.queued === 0) return shared.connection.answered();
    return shared.opening.then(
      (connection) => connection.answered(),
      () => {},
    );
  }

  isIdle(connection: Connection): boolean {
    return this.#idle.has(connection);
  }

  isBlocked(connection: Connection): boolean {
    return this.#blocked.has(connection);
  }

  /** The shared connection, if it is open. */
  sharedIfOpen(address: string): Connection | null {
    const connection = this.#shared.get(address)?.connection;
    return connection?.isOpen ? connection : null;
  }

  isShared(connection: Connection): boolean {
    return this.#shared.get(this.#open.get(connection) ?? "")?.connection === connection;
  }

  /** Borrows this very connection. False if it is in use. */
  takeIdle(connection: Connection): boolean {
    return this.#idle.delete(connection);
  }

  /** Takes back a borrowed connection, which must be in the state of a new one. */
  giveBack(connection: Connection): void {
    this.#blocked.delete(connection);
    if (connection.isOpen && (connection.isTrusted || this.#holds.has(connection)))
      this.#idle.set(connection, realTime.nowMs());
    else connection.dismiss();
  }

  /** Keeps the connection available to a wait, until `unhold`. */
  hold(connection: Connection): void {
    this.#holds.set(connection, (this.#holds.get(connection) ?? 0) + 1);
  }

  unhold(connection: Connection): void {
    const left = this.#holds.get(connection)! - 1;
    if (left > 0) return void this.#holds.set(connection, left);
    this.#holds.delete(connection);
    if (!connection.isTrusted && this.takeIdle(connection)) this.giveBack(connection);
  }

  closeSurplus(): void {
    const isWitness = (each: Connection): boolean =>
      this.sparesWitnesses && this.witnessesAt(this.#open.get(each)!).has(each);
    for (const kind of [true, false]) {
      const idle = [...this.#idle].filter(([each]) => isWitness(each) === kind);
      for (const [connection, sinceMs] of idle.slice(0, -IDLE_KEPT)) {
        if (realTime.nowMs() - sinceMs <= IDLE_MS || this.#holds.has(connection)) continue;
        this.#forget(connection, this.#open.get(connection)!);
        connection.dismiss();
      }
    }
  }

  /** Whether a connection that was open at `beforeMs` answers, and so the server of that time. */
  async isAlive(address: string, beforeMs: number): Promise<boolean> {
    const older = [...this.#open.keys()].filter(
      (each) =>
        this.#open.get(each) === address && each.openedMs <= beforeMs && !this.isBlocked(each),
    );
    const asked = older.find((each) => this.isShared(each)) ?? older.at(-1);
    const pong = await asked?.request(["PING"], this.#patienceMs, true).catch(() => undefined);
    return pong !== undefined;
  }

  /**
   * Borrows the shared connection. Later requests get another, once the earlier ones have been
   * answered. If there are none until `release`, the connection is shared again.
   */
  takeShared(address: string): { connection: Promise<Connection>; release(): void } {
    const shared = this.#sharedAt(address);
    const connection = shared.opening;
    const handover = this.answered(address);
    this.#shared.delete(address);
    this.#handovers.set(address, handover);
    const release = (): void => {
      const isAwaited = this.#handovers.get(address) === handover;
      if (isAwaited && shared.connection?.isTrusted) this.#setShared(address, shared);
      else connection.then((each) => this.giveBack(each)).catch(() => {});
    };
    return { connection, release };
  }

  #assertOpen(): void {
    if (this.isClosed) throw closedError();
  }

  #sharedAt(address: string): Shared {
    const known = this.#shared.get(address);
    if (known !== undefined && known.connection?.isOpen !== false) return known;
    const next = this.#handovers.get(address)?.then(() => this.borrow(address));
    const shared: Shared = { opening: next ?? this.open(address), connection: null, queued: 0 };
    this.observer?.dialing(address);
    shared.opening.then(
      (connection) => {
        shared.connection = connection;
        this.observer?.connected(address);
      },
      (error: Error) => {
        if (this.#shared.get(address) === shared) this.#shared.delete(address);
        this.observer?.lost(address, error);
      },
    );
    this.#setShared(address, shared);
    return shared;
  }

  #setShared(address: string, shared: Shared): void {
    this.#handovers.delete(address);
    this.#shared.set(address, shared);
  }

  /** Hands out the shared connection in the order of the calls: at once, if it is open. */
  share(address: string, sharer: Sharer): void {
    const shared = this.#sharedAt(address);
    if (shared.connection !== null && shared.queued === 0) {
      sharer.use(shared.connection);
      return;
    }
    shared.queued++;
    const opened = (connection: Connection): void => {
      shared.queued--;
      if (connection.isOpen) sharer.use(connection);
      else this.share(address, sharer);
    };
    shared.opening.then(opened, (error: Error) => sharer.failed(error));
  }

  /** Like `share`, with a promise. */
  withShared<Result>(
    address: string,
    use: (connection: Connection) => Promise<Result>,
  ): Promise<Result> {
    return new Promise((resolve, failed) =>
      this.share(address, { use: (connection) => resolve(use(connection)), failed }),
    );
  }

  /** Sends requests with nothing between them. Error replies are returned like any other. */
  send(
    address: string,
    requests: readonly Request[],
    patienceMs: number = this.#patienceMs,
  ): Promise<ServerReply[]> {
    return this.withShared(address, (shared) => exchange(shared, address, requests, patienceMs));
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
    if (this.sharedIfOpen(address) !== null)
      this.observer?.lost(address, new ConnectionError("LOST", `${address}: it has been replaced`));
    for (const [connection, to] of this.#open) if (to === address) connection.dismiss();
  }

  close(): void {
    this.isClosed = true;
    for (const connection of this.#open.keys())
      connection.dismiss(new Error("The client is closed"));
  }
}

export function exchange(
  connection: Connection,
  address: string,
  requests: readonly Request[],
  patienceMs: number,
): Promise<ServerReply[]> {
  return exchangeAs(treeOf, connection, address, requests, patienceMs);
}

export async function exchangeAs<Result>(
  build: Build<Result>,
  connection: Connection,
  address: string,
  requests: readonly Request[],
  patienceMs: number,
): Promise<Result[]> {
  try {
    return await Promise.all(
      requests.map((words) => connection.requestAs(build, words, patienceMs)),
    );
  } catch (error) {
    throw new ConnectionError("LOST", `${address}: ${(error as Error).message}`, { cause: error });
  }
}
