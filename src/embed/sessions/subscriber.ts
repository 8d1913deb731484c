/** The subscriptions of one handle. They share a connection, so all listeners see one order. */

import { StoreError } from "../../api/errors.ts";
import { kindOf } from "../../api/options.ts";
import type { Text } from "../../api/words.ts";
import type { StoreThread } from "../store-thread.ts";
import { LocalConnection, later, requestOf } from "./local-connection.ts";

/** The prefix of "subscribe" and "message" for channels, patterns and shard channels. */
export type Prefix = "" | "p" | "s";

type Listener = (message: Buffer, channel: Buffer) => void;
type Subscription = { readonly request: Uint8Array; readonly listeners: Set<Listener> };

export class Subscriber {
  private readonly thread: StoreThread;
  /** Keyed by the first two words of their messages. */
  private readonly subscriptions: Map<string, Subscription> = new Map();
  private connection: LocalConnection | null = null;

  constructor(thread: StoreThread) {
    this.thread = thread;
  }

  /** Returns the function that ends the subscription. */
  add<T>(
    prefix: Prefix,
    name: Text,
    decode: (bytes: Buffer) => T,
    hear: (message: T, channel: T) => void,
  ): () => void {
    if (typeof hear !== "function")
      throw new TypeError(`the listener is ${kindOf(hear)}: a function`);
    const request = requestOf([`${prefix}subscribe`, name]);
    const leave = requestOf([`${prefix}unsubscribe`, name]);
    const key = keyOf(`${prefix}message`, Buffer.from(name));
    const subscription = this.subscriptions.get(key) ?? { request, listeners: new Set() };
    const { listeners } = subscription;
    const listener: Listener = (message, channel) => hear(decode(message), decode(channel));
    this.connect().send(request);
    this.subscriptions.set(key, subscription);
    listeners.add(listener);
    return () => {
      if (!listeners.delete(listener) || listeners.size > 0) return;
      this.subscriptions.delete(key);
      if (this.subscriptions.size === 0) this.disconnect();
      else this.connection?.send(leave);
    };
  }

  /** Ends all subscriptions. */
  close(): void {
    this.subscriptions.clear();
    this.disconnect();
  }

  private disconnect(): void {
    this.connection?.halt();
    this.connection = null;
  }

  private connect(): LocalConnection {
    if (this.connection !== null) return this.connection;
    const connection = new LocalConnection(this.thread, 0, {
      reply: (value) => this.received(value),
      closed: () => {
        if (this.connection !== connection) return;
        // It was killed, or fell too far behind. Like a client, it subscribes again.
        this.connection = null;
        if (this.thread.guarded(() => {})) this.connect();
      },
    });
    this.connection = connection;
    for (const { request } of this.subscriptions.values()) connection.send(request);
    return connection;
  }

  private received(value: unknown): void {
    if (value instanceof StoreError) throw value;
    const words = value as Buffer[];
    const listeners = this.subscriptions.get(keyOf(`${words[0]}`, words[1]!))?.listeners;
    for (const listener of listeners ?? []) {
      // Each listener gets its own task, so that one that throws does not affect the others.
      later(() => listeners!.has(listener) && listener(words.at(-1)!, words.at(-2)!));
    }
  }
}

function keyOf(kind: string, name: Buffer): string {
  return `${kind} ${name.toString("latin1")}`;
}
