/** Keeps channels subscribed on whichever nodes serve them. Their names are binary strings. */
import { AS_TEXT } from "../../api/reply-decoder.ts";
import { fromBinary, latin1Bytes } from "../../base/bytes.ts";
import { repeat, unixMs } from "../../env/real-time.ts";
import { ConnectionError } from "../client-errors.ts";
import { BackOff } from "./back-off.ts";
import type { BufferListener, Gap, Subscriber } from "./client-types.ts";
import { slotOf } from "./directory.ts";
import { EventSources } from "./event-sources.ts";
import type { Oversight } from "./oversight.ts";
import type { PushLine, Tenant, Verb } from "./push-lines.ts";
import type { Router } from "./router.ts";

/** "keyspace" is PSUBSCRIBE on every primary and writer, since each tells of its own keys. */
export type Kind = Verb | "keyspace";

const CHECK_MS = 2000;

export class Subscription implements Subscriber {
  readonly #router: Router;
  readonly #kind: Kind;
  readonly #channels: readonly string[];
  readonly #verb: Verb;
  readonly #tenant: Tenant;
  readonly #gapListeners: ((gap: Gap) => void)[] = [];
  /** Each with the channels that it carries for this subscription. */
  readonly #lines = new Map<PushLine, Set<string>>();
  /** Broken channels, each with the last time that it is known to have worked. */
  readonly #broken = new Map<string, number>();
  readonly #stopChecks = repeat(CHECK_MS, () => this.#repair());
  #phase: "working" | "idle" | "closed" = "working";
  #checkedMs: number | null = null;
  /** Empty unless the kind is "keyspace". */
  #sources = new EventSources();

  constructor(router: Router, kind: Kind, channels: readonly string[], listener: BufferListener) {
    this.#router = router;
    this.#kind = kind;
    this.#channels = channels;
    this.#verb = kind === "keyspace" ? "psubscribe" : kind;
    this.#tenant = {
      heard: (message, channel, { address }) => {
        if (this.#sources.admits(address, channel, message)) tell(() => listener(message, channel));
      },
      lost: (line, channel) => {
        this.#forget(line, channel);
        this.#noteBroken(channel, line.heardMs);
        this.#repair();
      },
    };
  }

  /** Resolves when the servers have confirmed every channel. */
  async start(oversight: Oversight | undefined): Promise<this> {
    const router = this.#router;
    const isPassing = (error: Error): boolean =>
      error instanceof ConnectionError || /^(MOVED|CLUSTERDOWN|LOADING) /.test(error.message);
    const backOff = new BackOff(router.timeoutMs);
    const abort = (): boolean => {
      this.close();
      return false;
    };
    oversight?.add({ abort });
    try {
      // It must not hear the messages that earlier calls have yet to publish.
      if (!router.backlog.isEmpty) {
        const turn = {
          requests: [[this.#verb]],
          slot: null,
          isRead: true,
          awaits: "turn" as const,
        };
        await router.run({ ...turn, oversight }, AS_TEXT);
      }
      await this.#settle(backOff, isPassing);
    } catch (error) {
      this.close();
      throw error;
    }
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
        const { directory, peers } = this.#router;
        if (this.#broken.size > 0) await directory.refresh();
        else if (this.#kind === "keyspace") await directory.confirm(peers);
        if (this.#kind === "keyspace")
          this.#listenAt(await this.#sources.renewed(directory, peers));
        if ((await this.#subscribeAll()) || this.#phase === "closed") break;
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
    for (const [name, fromMs] of this.#broken) {
      const channel = fromBinary(name);
      for (const listener of this.#gapListeners) tell(() => listener({ channel, fromMs, toMs }));
    }
    this.#broken.clear();
  }

  /** The old and the new writer of a scope report a change at different times. */
  #listenAt(sources: EventSources): void {
    const sinceMs = this.#checkedMs;
    if (sinceMs !== null && !sources.hasScopesOf(this.#sources))
      for (const channel of this.#channels) this.#noteBroken(channel, sinceMs);
    this.#sources = sources;
  }

  #homesOf(channel: string): string[] {
    const { directory, pushLines } = this.#router;
    if (this.#kind === "keyspace") return this.#sources.addresses;
    // A subscription stays where it is until its node ends it, or the client leaves the node.
    for (const [{ address }, channels] of this.#lines)
      if (channels.has(channel) && !directory.hasAbandoned(address)) return [address];
    if (this.#kind === "ssubscribe" || !directory.isCluster || directory.scopes.length > 0)
      return [directory.shards[slotOf(latin1Bytes(channel))]?.primary ?? directory.informant];
    const sound = pushLines
      .addresses()
      .find((address) => !directory.suspects.has(address) && !directory.hasAbandoned(address));
    return [sound ?? directory.informant];
  }

  /** Returns false if something broke meanwhile. */
  async #subscribeAll(): Promise<boolean> {
    const wanted = new Map<string, string[]>();
    for (const channel of this.#channels)
      for (const address of this.#homesOf(channel))
        wanted.get(address)?.push(channel) ?? wanted.set(address, [channel]);
    for (const line of this.#lines.keys()) if (!wanted.has(line.address)) this.#leave(line);
    const joined = new Map<PushLine, string[]>();
    for (const [address, channels] of wanted) {
      const { peers, pushLines } = this.#router;
      const [line] = await Promise.all([pushLines.at(address), peers.answered(address)]);
      if (this.#phase === "closed") return true;
      joined.set(line, channels);
      const isPlain = this.#kind === "subscribe" || this.#kind === "psubscribe";
      const mayHaveLeft = isPlain && line.isEmpty && this.#router.directory.isCluster;
      const joins = channels.map((channel) => this.#join(line, channel));
      await Promise.all([...joins, mayHaveLeft ? this.#checkMember(line) : line.check()]);
    }
    return [...joined].every(([line, channels]) =>
      channels.every((channel) => this.#lines.get(line)?.has(channel)),
    );
  }

  /** A node's removal closes only the lines that carry a subscription at that moment. */
  async #checkMember(line: PushLine): Promise<void> {
    const { address } = line;
    if (!(await this.#router.directory.hasLeft(address, (...words) => line.request(...words))))
      return;
    await line.close();
    throw new ConnectionError("UNREACHABLE", `${address}: it has left the cluster`);
  }

  async #join(line: PushLine, channel: string): Promise<void> {
    const channels = this.#lines.get(line) ?? new Set();
    if (channels.has(channel)) return;
    if (this.#checkedMs !== null) this.#noteBroken(channel, this.#checkedMs);
    this.#lines.set(line, channels.add(channel));
    await line.join(this.#verb, channel, this.#tenant).catch((error: unknown) => {
      this.#forget(line, channel);
      throw error;
    });
  }

  #forget(line: PushLine, channel: string): void {
    const channels = this.#lines.get(line);
    channels?.delete(channel);
    if (channels?.size === 0) this.#lines.delete(line);
  }

  #leave(line: PushLine): void {
    for (const channel of this.#lines.get(line)!) {
      line.leave(this.#verb, channel, this.#tenant);
      this.#noteBroken(channel, line.heardMs);
    }
    this.#lines.delete(line);
  }

  #noteBroken(channel: string, sinceMs: number): void {
    if (!this.#broken.has(channel)) this.#broken.set(channel, sinceMs);
  }

  on(_event: "gap", listener: (gap: Gap) => void): this {
    this.#gapListeners.push(listener);
    return this;
  }

  close(): void {
    this.#phase = "closed";
    this.#stopChecks();
    for (const line of this.#lines.keys()) this.#leave(line);
  }
}

/** Calls the application apart, so that its exception is reported and breaks no connection. */
function tell(listener: () => void): void {
  void Promise.resolve().then(listener);
}
