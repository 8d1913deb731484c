/**
 * The console's connections. Each learns how its server sees it, and counts as the console's for
 * exactly as long as it is open: meanwhile no other client can have its address.
 */
import type { Member } from "../client/cluster-view.ts";
import type { Connection } from "../client/connection.ts";
import { type Access, exchange, Peers, type Request } from "../client/peers.ts";
import type { ServerReply } from "../client/reply-reader.ts";
import { type Fields, infoOf, pairsOf, stringOf } from "../client/reply-values.ts";
import { later, realTime } from "../env/real-time.ts";

/** The name keeps the console's own calls out of the slow calls that it shows. */
export const CLIENT_NAME = "zerohop-console";
/** Far longer than MONITOR takes to report a command. */
const LINGER_MS = 3000;
/** HOTKEYS samples the last minute, and leaves out these commands. */
const SAMPLED_MS = 60_000;
const UNSAMPLED = /^(type|pttl)$/;
const KEY_CALLS_MAX = 1000;

/** `owner` is the number of a shard owner, and undefined on any other port. */
type Port = { readonly runId: string | undefined; readonly owner: string | undefined };
type Held = Port & { readonly client: string | undefined };

/** Whether a command is one that nodes send each other to answer the console's FT.INFO. */
export function isPartOfInfo(line: string): boolean {
  return /^ft\._(definitions|part \S+ ft\.info)\b/i.test(line);
}

function portOf(info: Fields): Port {
  return { runId: info["run_id"], owner: info["owner"] };
}

/** A shard owner's port, or its whole process. */
export type Extent = "port" | "process";

function isWithin(port: Port, { info }: Member, extent: Extent): boolean {
  return port.runId === info["run_id"] && (extent === "process" || port.owner === info["owner"]);
}

export class OwnClients {
  readonly held: Map<Connection, Held> = new Map();
  /** Connections that may have sent commands, but do not know their address yet. */
  readonly opening: Set<Promise<unknown>> = new Set();
  /** The number of live views. */
  monitors = 0;
  readonly #sent = new Map<string, Port & { readonly calls: Map<string, number> }>();
  /** The latest calls on keys, the oldest first. */
  readonly #keyCalls: { readonly key: Buffer; readonly ms: number }[] = [];

  has(node: Member, client: string): boolean {
    return this.held
      .values()
      .some((one) => one.client === client && isWithin(one, node, "process"));
  }

  count(node: Member, extent: Extent): number {
    return [...this.held.values()].filter((one) => isWithin(one, node, extent)).length;
  }

  /** How often the console has sent this command, which is named in lower case. */
  calls(node: Member, extent: Extent, command: string): number {
    return this.#sent
      .values()
      .filter((port) => isWithin(port, node, extent))
      .reduce((total, { calls }) => total + (calls.get(command) ?? 0), 0);
  }

  /** How many of a key's samples in HOTKEYS may be the console's. */
  samplesOf(key: Buffer): number {
    return this.#keyCalls.filter(
      (call) => realTime.nowMs() - call.ms < SAMPLED_MS && call.key.equals(key),
    ).length;
  }

  noteSent(connection: Connection, requests: readonly Request[]): void {
    const port = this.held.get(connection);
    if (port === undefined) return;
    const key = `${port.runId} ${port.owner}`;
    const calls = this.#sent.get(key)?.calls ?? new Map<string, number>();
    this.#sent.set(key, { ...port, calls });
    for (const [word, key] of requests) {
      const command = String(word).toLowerCase();
      calls.set(command, (calls.get(command) ?? 0) + 1);
      if (Buffer.isBuffer(key) && !UNSAMPLED.test(command))
        this.#keyCalls.push({ key: Buffer.from(key), ms: realTime.nowMs() });
    }
    this.#keyCalls.splice(0, this.#keyCalls.length - KEY_CALLS_MAX);
  }
}

/** The only way in which the console connects. */
export class OwnPeers extends Peers {
  /** Returns the error for a server that is known to be silent, so that nobody waits for it. */
  failureOf: (address: string) => Error | null = () => null;
  readonly #own: OwnClients;
  readonly #patienceMs: number;
  readonly #greeting: readonly Request[];
  readonly #connections = new Set<Connection>();

  constructor(own: OwnClients, access: Access, patienceMs: number, greeting: Request[] = []) {
    super(access, patienceMs, [["CLIENT", "SETNAME", CLIENT_NAME], ...greeting]);
    this.#own = own;
    this.#patienceMs = patienceMs;
    this.#greeting = greeting;
  }

  override open(address: string): Promise<Connection> {
    const opening = this.#identify(address);
    this.#own.opening.add(opening);
    return opening.finally(() => this.#own.opening.delete(opening));
  }

  async #identify(address: string): Promise<Connection> {
    const connection = await super.open(address);
    const questions = [
      ["CLIENT", "INFO"],
      ["INFO", "server"],
    ];
    const [client, server] = await exchange(connection, address, questions, this.#patienceMs);
    const { held } = this.#own;
    held.set(connection, { ...portOf(infoOf(server)), client: pairsOf(stringOf(client))["addr"] });
    this.#own.noteSent(connection, this.#greeting);
    this.#connections.add(connection);
    void connection.ended.then(() => {
      held.delete(connection);
      this.#connections.delete(connection);
    });
    return connection;
  }

  override send(
    address: string,
    requests: readonly Request[],
    patienceMs: number = this.#patienceMs,
  ): Promise<ServerReply[]> {
    const failure = this.failureOf(address);
    if (failure !== null) return Promise.reject(failure);
    return this.withShared(address, (connection) => {
      this.#own.noteSent(connection, requests);
      return exchange(connection, address, requests, patienceMs);
    });
  }

  /** Soon closes the connections, if `isIdle` holds by then. Later requests open new ones. */
  rest(isIdle: () => boolean): void {
    later(LINGER_MS, () => {
      if (isIdle()) for (const connection of this.#connections) connection.dismiss();
    });
  }

  /** Closes the connections once every monitor has seen their last command. */
  release(): void {
    if (this.#own.monitors === 0) this.close();
    else later(LINGER_MS, () => this.close());
  }
}
