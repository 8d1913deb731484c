/**
 * Keeps channels subscribed on whichever nodes serve them. Their names are binary strings. Each
 * node is repaired by itself, so that a dead or silent one leaves the others working.
 */
import { AS_TEXT } from "../../api/reply-decoder.ts";
import { fromBinary, latin1Bytes } from "../../base/bytes.ts";
import { realTime, repeat, unixMs, within } from "../../env/real-time.ts";
import { ConnectionError } from "../client-errors.ts";
import { BackOff, LOGIN_GAP_MS, pauseMsAfter } from "./back-off.ts";
import type { BufferListener, Gap, Subscriber } from "./client-types.ts";
import { slotOf } from "./directory.ts";
import { EventSources } from "./event-sources.ts";
import type { Oversight } from "./oversight.ts";
import type { PushLine, Tenant, Verb } from "./push-lines.ts";
import { REFUSED_LOGIN } from "./retry-rules.ts";
import type { Router } from "./router.ts";

/** "keyspace" is PSUBSCRIBE on every primary and writer, since each tells of its own keys. */
export type Kind = Verb | "keyspace";

const CHECK_MS = 2000;
/** How long a repair waits for the directory, which may be asking a silent node. */
const UPDATE_MS = 1000;
/** In `#broken`, stands for whichever node serves a channel. */
const ANY_NODE = "";

/** The channels that each node should carry. */
type Plan = Map<string, string[]>;

export class Subscription implements Subscriber {
  readonly #router: Router;
  readonly #kind: Kind;
  readonly #channels: readonly string[];
  readonly #verb: Verb;
  readonly #tenant: Tenant;
  readonly #gapListeners: ((gap: Gap) => void)[] = [];
  /** Each with the channels that it carries for this subscription. */
  readonly #lines = new Map<PushLine, Set<string>>();
  /** By node, the broken channels, each with the last time that it is known to have worked. */
  readonly #broken = new Map<string, Map<string, number>>();
  /** The nodes that are being checked or repaired, or that wait out a pause. */
  readonly #visiting = new Set<string>();
  /** By node, the failures in a row. */
  readonly #failures = new Map<string, number>();
  readonly #stopChecks = repeat(CHECK_MS, () => void this.#repair());
  #phase: "working" | "idle" | "closed" = "working";
  /** Something has failed since the directory was last refreshed. */
  #isInDoubt = false;
  #updating: Promise<void> | null = null;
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
        this.#noteBroken(line.address, channel, line.heardMs);
        this.#isInDoubt = true;
        void this.#repair();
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

  get #isOver(): boolean {
    return this.#phase === "closed" || this.#router.peers.isClosed;
  }

  /** Resolves once all nodes work at the same time. */
  async #settle(backOff: BackOff, isPassing: (error: Error) => boolean): Promise<void> {
    for (let isDone = false; !isDone && this.#phase !== "closed";) {
      await this.#update();
      const plan = [...this.#plan()];
      const errors = await Promise.all(plan.map((each) => this.#subscribeAt(...each)));
      const failed = errors.filter((error) => error !== null);
      const error = failed.find((each) => !isPassing(each)) ?? failed[0];
      isDone = error === undefined && plan.every((each) => this.#lacking(...each).length === 0);
      if (error === undefined) continue;
      if (this.#isOver || !isPassing(error)) throw error;
      await backOff.pause(error);
      this.#isInDoubt = true;
    }
    if (this.#phase === "closed") return;
    this.#phase = "idle";
    this.#checkedMs = unixMs();
    this.#broken.clear();
  }

  async #repair(): Promise<void> {
    if (this.#isOver) this.close();
    if (this.#phase !== "idle") return;
    this.#phase = "working";
    const startMs = unixMs();
    const isCurrent = (await within(UPDATE_MS, this.#update())) !== null;
    if (this.#isOver) return this.close();
    this.#phase = "idle";
    for (const [address, channels] of this.#plan())
      if (!this.#visiting.has(address)) void this.#visit(address, channels);
    if (isCurrent) this.#checkedMs = startMs;
  }

  /** Brings the directory and the sources up to date. */
  #update(): Promise<void> {
    const update = async (): Promise<void> => {
      const { directory, peers } = this.#router;
      const wasInDoubt = this.#isInDoubt;
      this.#isInDoubt = false;
      if (wasInDoubt) await directory.refresh();
      else if (this.#kind === "keyspace") await directory.confirm(peers);
      if (this.#kind === "keyspace") this.#listenAt(await this.#sources.renewed(directory, peers));
    };
    return (this.#updating ??= update().finally(() => (this.#updating = null)));
  }

  /** The old and the new writer of a scope report a change at different times. */
  #listenAt(sources: EventSources): void {
    const sinceMs = this.#checkedMs;
    if (sinceMs !== null && !sources.hasScopesOf(this.#sources))
      for (const channel of this.#channels) this.#noteBroken(ANY_NODE, channel, sinceMs);
    this.#sources = sources;
  }

  async #visit(address: string, channels: readonly string[]): Promise<void> {
    this.#visiting.add(address);
    const error = await this.#subscribeAt(address, channels);
    if (error === null) this.#failures.delete(address);
    else await this.#pauseAfter(address, error);
    this.#visiting.delete(address);
    if (error === null && this.#lacking(address, channels).length === 0) return;
    this.#isInDoubt = true;
    await this.#repair();
  }

  /** It keeps the process alive, so a long pause is made of short ones, which `close` ends. */
  async #pauseAfter(address: string, { message }: Error): Promise<void> {
    const failures = (this.#failures.get(address) ?? 0) + 1;
    this.#failures.set(address, failures);
    const endMs = realTime.nowMs() + (REFUSED_LOGIN.test(message) ? LOGIN_GAP_MS : 0);
    do await realTime.sleep(pauseMsAfter(failures));
    while (realTime.nowMs() < endMs && !this.#isOver);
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

  /** Leaves the nodes that are not wanted, and notes the channels that others lack. */
  #plan(): Plan {
    const plan: Plan = new Map();
    for (const channel of this.#channels)
      for (const address of this.#homesOf(channel)) plan.getOrInsert(address, []).push(channel);
    for (const line of this.#lines.keys()) if (!plan.has(line.address)) this.#leave(line);
    for (const address of this.#failures.keys())
      if (!plan.has(address)) this.#failures.delete(address);
    if (this.#kind === "keyspace") this.#handOverGaps(plan);
    if (this.#checkedMs === null) return plan;
    for (const [address, channels] of plan)
      for (const channel of this.#lacking(address, channels))
        this.#noteBroken(address, channel, this.#checkedMs);
    return plan;
  }

  /** The gap of a former source ends when its successor works, which is any new source. */
  #handOverGaps(plan: Plan): void {
    const fresh = [...plan].filter((each) => this.#lacking(...each).length > 0);
    const heirs = fresh.length > 0 ? fresh : [...plan].slice(0, 1);
    for (const [node, channels] of this.#broken) {
      if (plan.has(node)) continue;
      this.#broken.delete(node);
      for (const [heir] of heirs)
        for (const [channel, sinceMs] of channels) this.#noteBroken(heir, channel, sinceMs);
    }
  }

  #lacking(address: string, channels: readonly string[]): string[] {
    const here = [...this.#lines].filter(([line]) => line.address === address);
    return channels.filter((channel) => !here.some(([, joined]) => joined.has(channel)));
  }

  /** Joins the channels that the node lacks, and reports their gaps. Returns the first failure. */
  async #subscribeAt(address: string, planned: readonly string[]): Promise<Error | null> {
    const { directory, peers, pushLines } = this.#router;
    try {
      const [line] = await Promise.all([pushLines.at(address), peers.answered(address)]);
      if (this.#phase === "closed") return null;
      // Another node may have taken some while this one was silent.
      const channels = planned.filter((channel) => this.#homesOf(channel).includes(address));
      const isPlain = this.#kind === "subscribe" || this.#kind === "psubscribe";
      const mayHaveLeft = isPlain && line.isEmpty && directory.isCluster;
      const joins = Promise.allSettled(channels.map((channel) => this.#join(line, channel)));
      await (mayHaveLeft ? this.#checkMember(line) : line.check());
      const failed = (await joins).find((each) => each.status === "rejected");
      this.#reportGaps(line);
      return failed?.reason ?? null;
    } catch (error) {
      return error as Error;
    }
  }

  #reportGaps(line: PushLine): void {
    const broken = this.#broken.get(this.#kind === "keyspace" ? line.address : ANY_NODE);
    const toMs = unixMs();
    for (const [name, fromMs] of broken ?? []) {
      if (!this.#lines.get(line)?.has(name)) continue;
      broken!.delete(name);
      const channel = fromBinary(name);
      for (const listener of this.#gapListeners) tell(() => listener({ channel, fromMs, toMs }));
    }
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
      this.#noteBroken(line.address, channel, line.heardMs);
    }
    this.#lines.delete(line);
  }

  #noteBroken(address: string, channel: string, sinceMs: number): void {
    const node = this.#kind === "keyspace" ? address : ANY_NODE;
    this.#broken.getOrInsert(node, new Map()).getOrInsert(channel, sinceMs);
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
