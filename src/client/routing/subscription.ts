/** Keeps channels subscribed on whichever nodes serve them, over connections of its own. */
import { repeat, unixMs } from "../../env/client-time.ts";
import { ConnectionError } from "../client-errors.ts";
import type { Connection } from "../connection.ts";
import { exchange } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { checked, itemsOf, stringOf } from "../reply-values.ts";
import { BackOff } from "./back-off.ts";
import type { Gap, Listener, Subscriber } from "./client-types.ts";
import { slotOf } from "./directory.ts";
import type { Router } from "./router.ts";

/** "keyspace" is PSUBSCRIBE on every primary, since each node tells only of its own keys. */
export type Kind = "subscribe" | "psubscribe" | "ssubscribe" | "keyspace";

type Line = { readonly connection: Connection; readonly channels: Set<string>; heardMs: number };

const CHECK_MS = 2000;

export class Subscription implements Subscriber {
  readonly #router: Router;
  readonly #kind: Kind;
  readonly #channels: readonly string[];
  readonly #listener: Listener;
  readonly #gapListeners: ((gap: Gap) => void)[] = [];
  readonly #lines = new Map<string, Line>();
  /** Broken channels, each with the last time that it is known to have worked. */
  readonly #broken = new Map<string, number>();
  readonly #stopChecks = repeat(CHECK_MS, () => this.#repair());
  #phase: "working" | "idle" | "closed" = "working";
  #checkedMs: number | null = null;

  constructor(router: Router, kind: Kind, channels: readonly string[], listener: Listener) {
    this.#router = router;
    this.#kind = kind;
    this.#channels = channels;
    this.#listener = listener;
  }

  /** Resolves when the servers have confirmed every channel. */
  async start(): Promise<this> {
    const isPassing = (error: Error): boolean =>
      error instanceof ConnectionError || /^(MOVED|CLUSTERDOWN|LOADING) /.test(error.message);
    await this.#settle(new BackOff(this.#router.timeoutMs), isPassing).catch((error) => {
      this.close();
      throw error;
    });
    return this;
  }

  #repair(): void {
    if (this.#phase !== "idle") return;
    this.#phase = "working";
    this.#settle(new BackOff(Infinity), () => true).catch(() => this.close());
  }

  async #settle(backOff: BackOff, isPassing: (error: Error) => boolean): Promise<void> {
    for (;;) {
      try {
        if (this.#kind === "keyspace" || this.#broken.size > 0)
          await this.#router.directory.refresh();
        if (await this.#subscribeAll()) break;
      } catch (error) {
        if (this.#phase === "closed" || this.#router.peers.isClosed || !isPassing(error as Error))
          throw error;
        await backOff.pause(error);
        await this.#router.directory.refresh();
      }
    }
    if (this.#phase === "closed") return;
    this.#phase = "idle";
    const toMs = (this.#checkedMs = unixMs());
    for (const [channel, fromMs] of this.#broken) {
      for (const listener of this.#gapListeners) tell(() => listener({ channel, fromMs, toMs }));
    }
    this.#broken.clear();
  }

  #homesOf(channel: string): string[] {
    const { directory } = this.#router;
    if (this.#kind === "keyspace") return [...directory.primaries().keys()];
    // A subscription stays where it is until its node ends it.
    for (const [address, { channels }] of this.#lines) if (channels.has(channel)) return [address];
    const isAnywhere = this.#kind !== "ssubscribe" && directory.isCluster;
    return [
      (isAnywhere ? undefined : directory.shards[slotOf(channel)]?.primary) ?? directory.informant,
    ];
  }

  /** Returns false if something broke meanwhile. */
  async #subscribeAll(): Promise<boolean> {
    const wanted = this.#channels.flatMap((channel) =>
      this.#homesOf(channel).map((address) => ({ address, channel })),
    );
    for (const [address, { connection }] of this.#lines) {
      if (!wanted.some((each) => each.address === address)) connection.close();
    }
    for (const address of new Set(wanted.map((each) => each.address))) {
      const line = this.#lines.get(address) ?? (await this.#open(address));
      if (this.#phase === "closed") line.connection.close();
      for (const { channel } of wanted.filter((each) => each.address === address)) {
        if (line.channels.has(channel)) continue;
        if (this.#checkedMs !== null) this.#noteBroken(channel, this.#checkedMs);
        line.connection.send([this.#kind === "keyspace" ? "psubscribe" : this.#kind, channel]);
      }
      // Confirmations are pushes. So the next reply is PONG, or the error of a subscription.
      const [reply] = await exchange(line.connection, address, [["PING"]], this.#router.timeoutMs);
      if (reply!.mark === "-") line.connection.close();
      checked(reply!);
      line.heardMs = unixMs();
    }
    return wanted.every(({ address, channel }) => this.#lines.get(address)?.channels.has(channel));
  }

  async #open(address: string): Promise<Line> {
    const connection = await this.#router.peers.open(address);
    const line = { connection, channels: new Set<string>(), heardMs: unixMs() };
    this.#lines.set(address, line);
    connection.onPush = (push) => this.#heard(line, push);
    void connection.ended.then(() => {
      this.#lines.delete(address);
      for (const channel of line.channels) this.#noteBroken(channel, line.heardMs);
      this.#repair();
    });
    return line;
  }

  #noteBroken(channel: string, sinceMs: number): void {
    if (!this.#broken.has(channel)) this.#broken.set(channel, sinceMs);
  }

  #heard(line: Line, push: ServerReply): void {
    const [kind = "", ...rest] = itemsOf(push).map(stringOf);
    if (kind.endsWith("message")) {
      tell(() => this.#listener(rest.at(-1)!, rest.at(-2)!));
    } else if (kind === "sunsubscribe") {
      line.channels.delete(rest[0]!);
      this.#noteBroken(rest[0]!, line.heardMs);
      this.#repair();
    } else if (kind.endsWith("subscribe")) {
      line.channels.add(rest[0]!);
    }
  }

  on(_event: "gap", listener: (gap: Gap) => void): this {
    this.#gapListeners.push(listener);
    return this;
  }

  close(): void {
    this.#phase = "closed";
    this.#stopChecks();
    for (const { connection } of this.#lines.values()) connection.close();
  }
}

/** Calls the application apart, so that its exception is reported and breaks no connection. */
function tell(listener: () => void): void {
  void Promise.resolve().then(listener);
}
