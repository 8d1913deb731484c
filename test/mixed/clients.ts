/** The connections of a run: they take the steps, and keep what they are sent. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { parseCall } from "../../src/journal/replay/test-write-calls.ts";
import { slowness } from "../support/environment.ts";
import { type Address, encodeCommand, RespClient } from "../support/resp.ts";
import { type Reply, show, textOf, textsOf } from "../support/resp-parser.ts";
import type { Step } from "./steps.ts";

/** A reply with its call, or a push with none. */
export type Heard = { readonly call: readonly string[]; readonly reply: Reply };

const HANG_MS: number = 30_000 * slowness;
/** Answered by pushes. */
const SUBSCRIBES = /^[PS]?(?:UN)?SUBSCRIBE$/;

/** Asks without a pause, since most waits are over within a round trip. */
export async function soon(what: string, isSo: () => Promise<boolean>): Promise<void> {
  const end = Date.now() + HANG_MS;
  while (!(await isSo())) if (Date.now() > end) throw new Error(`not in ${HANG_MS} ms: ${what}`);
}

class Connection {
  readonly client: RespClient;
  readonly id: string;
  readonly heard: Heard[] = [];
  readonly unanswered: (readonly string[])[] = [];

  constructor(client: RespClient, id: string) {
    this.client = client;
    this.id = id;
    client.takesPushes = true;
    client.timeoutMs = 2 ** 30;
    // `settle` reports a connection that the server has closed.
    this.#read().catch(() => {});
  }

  async #read(): Promise<void> {
    for (;;) {
      const { reply } = await this.client.next();
      this.heard.push({ call: reply.mark === ">" ? [] : (this.unanswered.shift() ?? []), reply });
    }
  }
}

export class Clients {
  readonly #addresses: readonly Address[];
  /** For each server, a connection that only looks. */
  readonly #observers: Map<Address, RespClient>;
  readonly #connections: Connection[] = [];

  private constructor(addresses: readonly Address[], observers: Map<Address, RespClient>) {
    this.#addresses = addresses;
    this.#observers = observers;
  }

  /** Client n uses address n. It connects with its first step. */
  static async at(addresses: readonly Address[]): Promise<Clients> {
    const observers = new Map<Address, RespClient>();
    for (const address of new Set(addresses))
      observers.set(address, await RespClient.connect(address));
    return new Clients(addresses, observers);
  }

  isWaiting(client: number): boolean {
    return this.#connections[client]!.unanswered.length > 0;
  }

  /** What the client has been sent and nobody has taken from this list. */
  heard(client: number): Heard[] {
    return this.#connections[client]?.heard ?? [];
  }

  /** Sends a step's calls. With `isOrdered`, a client that leaves is gone before that. */
  async send({ calls, client, leaves }: Step, isOrdered: boolean): Promise<void> {
    if (leaves) {
      this.#connections[client]?.client.close();
      if (isOrdered) await this.#untilGone(client);
      const fresh = await RespClient.connect(this.#addresses[client]!);
      const id = textOf((await fresh.call("CLIENT", "ID")).reply);
      this.#connections[client] = new Connection(fresh, id);
    }
    const connection = this.#connections[client]!;
    const resolve = (word: string): string =>
      word.replace(/^<id:(\d)>$/, (_, n: string) => this.#connections[Number(n)]!.id);
    connection.unanswered.push(...calls.filter(([name]) => !SUBSCRIBES.test(name!)));
    connection.client.sendRaw(Buffer.concat(calls.map((call) => encodeCommand(call.map(resolve)))));
  }

  /** Waits until each call is answered, or its server says that its client is blocked. */
  async settle(): Promise<void> {
    for (const [n, connection] of this.#connections.entries()) {
      await soon(`client ${n} is answered or blocked`, async () => {
        const { client, unanswered } = connection;
        if (client.isClosed) throw new Error(`the server has closed client ${n}`);
        if (unanswered.length === 0) return true;
        const [call] = unanswered;
        // Redis also shows a client as blocked while it flushes.
        const isBlocked = / flags=\w*b.* cmd=(?!flush)/.test(await this.#line(n));
        return isBlocked && unanswered[0] === call;
      });
    }
  }

  /** Whether a client is blocked in a pop, although one of its keys has an element for it. */
  async sleepsBesideData(): Promise<boolean> {
    for (const [n, { unanswered }] of this.#connections.entries()) {
      const [call] = unanswered;
      const { command, keys = [] } = parseCall(call ?? ["PING"]) ?? {};
      const type = { list: "+list", "sorted-set": "+zset" }[command?.spec.group as string];
      if (type === undefined) continue;
      const sources = /move|push/.test(command!.name) ? keys.slice(0, 1) : keys;
      const replies = await this.#observers
        .get(this.#addresses[n]!)!
        .pipeline([
          ["SELECT", / db=(\d+)/.exec(await this.#line(n))![1]!],
          ...sources.map((at) => ["TYPE", call![at]!]),
        ]);
      if (replies.some(({ reply }) => show(reply) === type)) return true;
    }
    return false;
  }

  /** After this, the clients have read all that a server with one thread has for them. */
  async drain(): Promise<void> {
    for (const observer of this.#observers.values()) await observer.call("PING");
    await nextTurn();
  }

  /** Waits until the servers' clocks have advanced by more than a millisecond. */
  async letExpire(): Promise<void> {
    for (const observer of this.#observers.values()) {
      const nowMs = async (): Promise<number> => {
        const [seconds, micros] = textsOf((await observer.call("TIME")).reply);
        return Number(seconds) * 1000 + Number(micros) / 1000;
      };
      const dueMs = (await nowMs()) + 3;
      await soon("the clock advances", async () => (await nowMs()) > dueMs);
    }
  }

  /** Returns when the servers have dropped all connections. */
  async leave(): Promise<void> {
    for (const connection of this.#connections) connection?.client.close();
    for (const n of this.#connections.keys()) await this.#untilGone(n);
    this.close();
  }

  close(): void {
    for (const connection of this.#connections) connection?.client.close();
    for (const observer of this.#observers.values()) observer.close();
  }

  async #untilGone(n: number): Promise<void> {
    if (this.#connections[n] === undefined) return;
    await soon(`client ${n} is gone`, async () => (await this.#line(n)) === "");
  }

  async #line(n: number): Promise<string> {
    const observer = this.#observers.get(this.#addresses[n]!)!;
    return textOf((await observer.call("CLIENT", "LIST", "ID", this.#connections[n]!.id)).reply);
  }
}

const SHOWN_STEPS = 120;

/** The last steps, as the corpora write them. */
export function showSteps(steps: readonly Step[]): string {
  const word = (text: string): string =>
    /^[!-~]{1,30}$/.test(text) ? text : JSON.stringify(text.slice(0, 12));
  return steps
    .slice(-SHOWN_STEPS)
    .flatMap(({ calls, client, leaves }) => [
      ...(leaves ? [`${client} leaves`] : []),
      ...calls.map((call) => `${client}> ${call.map(word).join(" ")}`),
    ])
    .join("\n");
}
