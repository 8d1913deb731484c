/**
 * The connections that carry all of a client's subscriptions, one for each node.
 * The names of channels are binary strings, with one character for each byte.
 */

import { AS_BUFFERS } from "../../api/reply-decoder.ts";
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { unixMs } from "../../env/real-time.ts";
import type { Connection, Word } from "../connection.ts";
import { exchange, type Peers } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { checked, valueOf } from "../reply-values.ts";

export type Verb = "subscribe" | "psubscribe" | "ssubscribe";

/** A subscription, as a line sees it. */
export type Tenant = {
  heard(message: Buffer, channel: Buffer, line: PushLine): void;
  /** The server has ended the subscription to this name, or the line has broken. */
  lost(line: PushLine, name: string): void;
};

type Topic = {
  readonly name: string;
  /** Each with whether the server has confirmed it. Until then, messages are older than it. */
  readonly tenants: Map<Tenant, boolean>;
};

/** A line that was heard this recently is not pinged. */
const QUIET_MS = 1000;

function binaryOf(item: unknown): string {
  return Buffer.isBuffer(item) ? latin1(item, 0, item.length) : "";
}

export class PushLine {
  readonly address: string;
  /** The last Unix time at which the line is known to have worked. */
  heardMs: number = unixMs();
  readonly #connection: Connection;
  readonly #patienceMs: number;
  /** By verb and name. */
  readonly #topics = new Map<string, Topic>();
  #pinging: Promise<void> | null = null;

  constructor(address: string, connection: Connection, patienceMs: number) {
    this.address = address;
    this.#connection = connection;
    this.#patienceMs = patienceMs;
    // One step late, like a confirmation in `join`, so that both keep the server's order.
    connection.onPush = (bytes, start) =>
      void Promise.resolve(valueOf(bytes, start, AS_BUFFERS)).then((push) => this.#heard(push));
    void connection.ended.then(() => {
      for (const key of this.#topics.keys()) this.#lose(key);
    });
  }

  /** Resolves when the server has confirmed the name. */
  async join(verb: Verb, name: string, tenant: Tenant): Promise<void> {
    const key = `${verb} ${name}`;
    const topic = this.#topics.getOrInsert(key, { name, tenants: new Map() });
    topic.tenants.set(tenant, false);
    const asked = this.#ask(verb, latin1Bytes(name));
    void this.#connection.answered().then(() => {
      if (topic.tenants.has(tenant)) topic.tenants.set(tenant, true);
    });
    await asked.catch((error: unknown) => {
      topic.tenants.delete(tenant);
      if (topic.tenants.size === 0 && this.#topics.get(key) === topic) this.#topics.delete(key);
      throw error;
    });
  }

  leave(verb: Verb, name: string, tenant: Tenant): void {
    const key = `${verb} ${name}`;
    const tenants = this.#topics.get(key)?.tenants;
    if (!tenants?.delete(tenant) || tenants.size > 0) return;
    this.#topics.delete(key);
    // If it is refused, the messages still come, and are dropped here.
    this.#ask(verb.replace("sub", "unsub"), latin1Bytes(name)).catch(() => {});
  }

  /** Rejects if the line is dead, or the node refuses. */
  async check(): Promise<void> {
    if (Math.abs(unixMs() - this.heardMs) < QUIET_MS) return;
    this.#pinging ??= this.#ask("PING").finally(() => (this.#pinging = null));
    await this.#pinging;
  }

  /** It carries no subscription. */
  get isEmpty(): boolean {
    return this.#topics.size === 0;
  }

  /** Every tenant loses its subscriptions. */
  async close(): Promise<void> {
    this.#connection.dismiss();
    await this.#connection.ended;
  }

  /** Returns an error reply like any other. */
  async request(...words: Word[]): Promise<ServerReply> {
    const [reply] = await exchange(this.#connection, this.address, [words], this.#patienceMs);
    this.heardMs = unixMs();
    return reply!;
  }

  async #ask(...words: Word[]): Promise<void> {
    checked(await this.request(...words));
  }

  #heard(push: unknown): void {
    if (!Array.isArray(push)) return;
    const [kind = "", name] = push.slice(0, 2).map(binaryOf);
    if (kind === "sunsubscribe") this.#lose(`ssubscribe ${name}`);
    if (!kind.endsWith("message")) return;
    const topic = this.#topics.get(`${kind.replace("message", "subscribe")} ${name}`);
    const [channel, message] = push.slice(-2) as [Buffer, Buffer];
    let isShared = false;
    for (const [tenant, isConfirmed] of topic?.tenants ?? []) {
      if (!isConfirmed) continue;
      // A listener may change the bytes that it gets.
      if (isShared) tenant.heard(Buffer.from(message), Buffer.from(channel), this);
      else tenant.heard(message, channel, this);
      isShared = true;
    }
  }

  #lose(key: string): void {
    const topic = this.#topics.get(key);
    this.#topics.delete(key);
    for (const tenant of topic?.tenants.keys() ?? []) tenant.lost(this, topic!.name);
  }
}

export class PushLines {
  readonly #peers: Peers;
  readonly #patienceMs: number;
  readonly #lines = new Map<string, Promise<PushLine>>();

  constructor(peers: Peers, patienceMs: number) {
    this.#peers = peers;
    this.#patienceMs = patienceMs;
  }

  /** The nodes that have a line. */
  addresses(): string[] {
    return [...this.#lines.keys()];
  }

  /** A line stays open for later subscriptions. */
  at(address: string): Promise<PushLine> {
    let line = this.#lines.get(address);
    if (line === undefined) {
      const forget = (): void => void this.#lines.delete(address);
      line = this.#peers.open(address).then((connection) => {
        void connection.ended.then(forget);
        connection.takesPushAsReply = true;
        return new PushLine(address, connection, this.#patienceMs);
      });
      line.catch(forget);
      this.#lines.set(address, line);
    }
    return line;
  }
}
