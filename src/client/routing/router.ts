/** Knows where a call goes, and what a failure of it means. `call.ts` has the steps of a call. */

import { AS_TEXT, type Reading } from "../../api/reply-decoder.ts";
import { later, realTime, repeat, within } from "../../env/real-time.ts";
import { SLOTS } from "../../limits.ts";
import { LIBRARY_NAME } from "../../protocol/farewell.ts";
import { VERSION } from "../../version.ts";
import { normalAddress } from "../addresses.ts";
import type { ReadCache } from "../cache/read-cache.ts";
import { ConnectionError, closedError, isClientError } from "../client-errors.ts";
import { commandName, lowerWord } from "../command-info.ts";
import type { Connection } from "../connection.ts";
import { Peers, type Request } from "../peers.ts";
import { BlockedCalls } from "./blocked-call.ts";
import { Call, type Errand, type Target } from "./call.ts";
import { Backlog, type BacklogHost, Lane } from "./call-backlog.ts";
import type { ClientSettings } from "./client-settings.ts";
import { ClientStatus } from "./client-status.ts";
import { Directory, isDialable, slotOf } from "./directory.ts";
import { LatePops } from "./late-pops.ts";
import { Liveness } from "./liveness.ts";
import { onAbort } from "./oversight.ts";
import { PushLines } from "./push-lines.ts";
import { DEMOTED, OUTDATED, PASSING, REDIRECT } from "./retry-rules.ts";
import { SentScripts } from "./sent-scripts.ts";
import { Startup } from "./startup.ts";
import { WriteWaits } from "./write-waits.ts";

const STALL_MS = 1000;
const SUSPECT_MS = 5000;
const REFRESH_PATIENCE_MS = 5000;
/** The longest that known nodes may take to restart before the client considers a doubtful one. */
const GRACE_MS_MAX = 5000;
/** While a server keeps answering READONLY, its address is dialed at most this often. */
const REDIAL_MS = 200;
/** No node redirects PUBLISH, not even a removed one. So a publisher checks the map this often. */
const PUBLISH_CHECK_MS = 2000;

/** What each connection says about itself. A server may refuse it. */
function introductionOf({ name }: ClientSettings): Request[] {
  const library = [
    ["CLIENT", "SETINFO", "LIB-NAME", LIBRARY_NAME],
    ["CLIENT", "SETINFO", "LIB-VER", VERSION],
  ];
  return name === undefined ? library : [["CLIENT", "SETNAME", name], ...library];
}

/** The longest that a primary pauses writes for a planned failover. */
const PAUSE_MS_MAX = 10_000;

export class Router implements BacklogHost {
  readonly backlog: Backlog = new Backlog(this);
  readonly status: ClientStatus = new ClientStatus();
  readonly peers: Peers;
  readonly directory: Directory;
  readonly pushLines: PushLines;
  readonly timeoutMs: number;
  readonly scripts: SentScripts = new SentScripts();
  readonly blockedCalls: BlockedCalls;
  readonly writeWaits: WriteWaits;
  readonly redirectsMax: number;
  readonly startup: Startup;
  readonly settings: ClientSettings;
  /** With `clientSideCache`, from the start on. */
  cache: ReadCache | null = null;
  /** Connections that have said READONLY. On the others, a demoted primary redirects reads too. */
  readonly #readers: Peers;
  readonly #liveness: Liveness;
  readonly #graceMs: number;
  readonly #stopWatching: () => void;
  /** By slot, with one more for a cluster's calls without keys; and by a scope's prefix. */
  readonly #lanes = new Map<number | string, Lane>();
  /** The lane of all keys outside a cluster. */
  readonly #onlyLane = new Lane();
  #turn = 0;
  #redialedMs = -Infinity;
  #checkedMs: number = realTime.nowMs();
  /** The application's calls that have yet to end. */
  #pending = 0;
  /** Set by `quit`. */
  #quitting: Promise<void> | null = null;
  #drained: () => void = () => {};

  constructor(options: ClientSettings) {
    this.timeoutMs = options.timeoutMs;
    this.#graceMs = Math.min(this.timeoutMs / 4, GRACE_MS_MAX);
    this.redirectsMax = options.retries;
    this.settings = options;
    this.startup = new Startup(this.timeoutMs);
    const introduction = introductionOf(options);
    const greeting = [["HELLO", 3], ...introduction];
    this.peers = new Peers(options, this.timeoutMs, greeting);
    this.#readers = new Peers(options, this.timeoutMs, [...greeting, ["READONLY"]]);
    // The copy inherits the getter of `tls`.
    const access = Object.create(options, { db: { value: 0 } }) as ClientSettings;
    const directory = (this.directory = new Directory(
      new Peers(access, Math.min(this.timeoutMs, REFRESH_PATIENCE_MS), introduction),
      options.seeds,
      this.#graceMs,
    ));
    this.#liveness = new Liveness(new Peers(access, STALL_MS, introduction));
    directory.onChange = () => this.status.noteTopology(directory.topology());
    directory.onReplaced = (address) => this.peers.drop(address);
    // The sooner the replicas are asked, the likelier they are seen before a promotion.
    this.status.onDisconnect = () => {
      if (directory.deployment.succession?.hasStandbys) void directory.refresh();
    };
    this.peers.observer = this.status;
    for (const peers of [this.peers, this.#readers])
      peers.verify = (address, ask) => directory.deployment.verify(address, ask);
    this.pushLines = new PushLines(this.peers, this.timeoutMs);
    this.writeWaits = new WriteWaits(this.peers, this.directory, this.timeoutMs);
    const latePops = new LatePops((words, key) =>
      this.run(
        { requests: [words], slot: slotOf(key), key, isRead: false, mayWrite: true },
        AS_TEXT,
      ),
    );
    this.blockedCalls = new BlockedCalls(this.timeoutMs, latePops, this.directory);
    this.#stopWatching = repeat(STALL_MS / 2, () => this.#watch());
  }

  #watch(): void {
    const { directory } = this;
    this.startup.retryLogin();
    if (this.startup.phase !== "done") return;
    this.#noteSilence();
    for (const address of this.status.lostPrimaries()) this.dial(address, () => {});
    const { succession } = directory.deployment;
    if (succession?.hasStandbys || succession?.isLost) void directory.lookForReplicas();
    void this.#dropReplaced();
    // Calls are waiting for a failover, so look for it twice as often.
    if (!directory.isLone && this.peers.stalled(STALL_MS).length > 0)
      later(STALL_MS / 4, () => void this.#dropReplaced());
  }

  /** A program that asks `isReady` may make no call that would find a primary silent. */
  #noteSilence(): void {
    const { peers, status } = this;
    for (const address of status.primaries) {
      const connection = peers.sharedIfOpen(address);
      if (connection === null) {
        if (status.isAsked && status.isUntried(address)) this.dial(address, () => {});
      } else if (connection.silentMs >= this.#graceMs)
        status.noteSilence(address, connection.heardMs);
      else {
        status.noteHeard(address, connection.heardMs);
        if (status.isAsked && connection.isIdleFor(STALL_MS))
          connection.request(["PING"], this.timeoutMs, true).catch(() => {});
      }
    }
  }

  connectionTo(address: string): Connection | null {
    return this.peers.sharedIfOpen(address);
  }

  dial(address: string, done: (error: Error | null, mayPass: boolean) => void): void {
    const target: Target = { address, kind: "primary" };
    this.peers.share(address, {
      use: () => done(null, true),
      failed: (error) => {
        const mayPass = this.mayRetry(true, error, target);
        // A server that refuses the login may be another one, at an address that was reused.
        if (!mayPass && !this.directory.isLone && !this.peers.isClosed)
          void this.directory.refresh();
        done(this.explained(error, target), mayPass);
      },
    });
  }

  laneOf({ key, slot }: Errand): Lane {
    const { directory } = this;
    const prefix = key === undefined ? undefined : directory.prefixOf(key);
    if (prefix === undefined && !directory.isCluster) return this.#onlyLane;
    const id = prefix ?? slot ?? SLOTS;
    return this.#lanes.get(id) ?? this.#lanes.set(id, new Lane()).get(id)!;
  }

  /** A machine that lost power closes nothing. Its calls end once another node has its place. */
  async #dropReplaced(): Promise<void> {
    const all = [this.peers, this.#readers];
    this.#liveness.watch(this.directory.isLone ? [] : all.flatMap((one) => one.stalled(STALL_MS)));
    for (const peers of all) {
      peers.closeSurplus();
      const stalled = peers.stalled(STALL_MS);
      if (stalled.length === 0) continue;
      if (this.directory.isLone) {
        await this.directory.lookForReplicas();
        continue;
      }
      for (const address of stalled) this.directory.suspects.set(address, realTime.nowMs());
      await this.directory.refresh(true);
      const listed = this.directory.nodes();
      for (const address of peers.stalled(STALL_MS).filter((one) => !listed.includes(one))) {
        // Another server may have taken the address, and would answer the probe.
        const isOverdue = peers.stalled(PAUSE_MS_MAX).includes(address);
        const isGone = isOverdue || (await this.#liveness.isGone(address));
        if (isGone && peers.stalled(STALL_MS).includes(address)) peers.drop(address);
      }
    }
  }

  /** After a failure, a cluster's call without keys goes to a node that has answered lately. */
  primaryFor({ slot, key }: Pick<Errand, "key" | "slot">, hasFailed: boolean): Target {
    const { directory } = this;
    const scope = key === undefined ? undefined : directory.scopeOf(key);
    const shard =
      slot === null && hasFailed && directory.isCluster ? undefined : directory.shards[slot ?? 0];
    return { address: scope?.address ?? shard?.primary ?? directory.informant, kind: "primary" };
  }

  #replicaFor({ slot, key, written }: Errand): Target | null {
    const { shards, suspects } = this.directory;
    if (written?.token === null || this.directory.scopeOf(key!) !== undefined) return null;
    const sound = shards[slot ?? 0]?.replicas.filter(
      (each) => realTime.nowMs() - (suspects.get(each) ?? -Infinity) > SUSPECT_MS,
    );
    return sound?.length ? { address: sound[this.#turn++ % sound.length]!, kind: "replica" } : null;
  }

  peersOf({ kind }: Target): Peers {
    return kind === "replica" ? this.#readers : this.peers;
  }

  /** Notes what a redirect teaches, and returns where it leads. */
  redirect(errand: Errand, { message }: Error, from: Target): Target | null {
    const [, kind, slot, place] = REDIRECT.exec(message) ?? [];
    if (place === undefined || !isDialable(place)) return null;
    const address = normalAddress(place, from.address);
    if (kind === "ASK") return { address, kind: "importer" };
    if (kind === "MOVED") {
      this.directory.shards[Number(slot)] = { primary: address, replicas: [] };
    } else {
      if (from.kind === "replica") return null;
      const scope = errand.key === undefined ? undefined : this.directory.scopeOf(errand.key);
      if (scope !== undefined) scope.address = address;
    }
    void this.directory.refresh();
    return { address, kind: "primary" };
  }

  /** Whether a call may be sent again. Starts a refresh if the directory may be to blame. */
  mayRetry(isRead: boolean, error: Error, { address, kind }: Target): boolean {
    if (error instanceof ConnectionError) {
      if (this.peers.isClosed || error.code === "CLOSED") return false;
      this.directory.suspects.set(address, realTime.nowMs());
      void this.directory.refresh();
      return isRead || error.code === "UNREACHABLE";
    }
    if (kind === "replica") return true;
    if (!OUTDATED.test(error.message)) return PASSING.test(error.message);
    if (DEMOTED.test(error.message) && realTime.nowMs() - this.#redialedMs > REDIAL_MS) {
      this.#redialedMs = realTime.nowMs();
      this.peers.distrust(address);
    }
    void this.directory.refresh();
    return true;
  }

  explained(error: Error, { address }: Target): Error {
    if (!(error instanceof ConnectionError) || error.code !== "UNREACHABLE") return error;
    const { informant, refusals } = this.directory;
    const hint = `${informant} announces this address. If the node has another one from here, set addressMap.`;
    const parts = [error.message, ...refusals, ...(informant === address ? [] : [hint])];
    return new ConnectionError(error.code, [...new Set(parts)].join(". "));
  }

  #checkMapFor({ requests, slot }: Errand): void {
    if (slot !== null || !(this.directory.isCluster || this.directory.isQuorum)) return;
    if (realTime.nowMs() - this.#checkedMs < PUBLISH_CHECK_MS) return;
    if (lowerWord(requests[0]![0]) !== "publish") return;
    this.#checkedMs = realTime.nowMs();
    void this.directory.confirm(this.peers);
  }

  run(errand: Errand, reading: Reading): Promise<unknown> {
    this.#checkMapFor(errand);
    if (errand.awaits === "writes") this.peers.sparesWitnesses = true;
    const replica = errand.prefersReplica ? this.#replicaFor(errand) : null;
    return new Call(this, errand, reading, replica ?? this.primaryFor(errand, false)).start();
  }

  /** It has found its servers, and takes further calls. */
  get isRunning(): boolean {
    return this.startup.phase === "done" && this.#quitting === null;
  }

  /** Throws once `quit` or `close` was called. Calls of the application ask first. */
  assertOpen(): void {
    if (this.#quitting !== null || this.peers.isClosed) throw closedError();
  }

  /** `quit` waits for all that has begun and not ended. */
  begun(): void {
    this.#pending++;
  }

  ended(): void {
    if (--this.#pending === 0) this.#drained();
  }

  /** Runs a call of the application that has several steps. */
  async admit<Result>(words: Request, call: () => Promise<Result>): Promise<Result> {
    this.begun();
    try {
      return await call();
    } catch (error) {
      if (isClientError(error)) error.command ??= commandName(words);
      throw error;
    } finally {
      this.ended();
    }
  }

  /** Closes once the admitted calls have ended, or after `timeoutMs`. Aborts blocking commands. */
  quit(signal?: AbortSignal): Promise<void> {
    const quitting = (this.#quitting ??= this.#drain());
    if (signal === undefined) return quitting;
    const stop = onAbort(signal, this.#drained);
    if (signal.aborted) this.#drained();
    return quitting.finally(stop).then(() => signal.throwIfAborted());
  }

  async #drain(): Promise<void> {
    const drained = new Promise<void>((resolve) => (this.#drained = resolve));
    if (this.#pending === 0) this.#drained();
    this.blockedCalls.end();
    await within(this.timeoutMs, drained);
    this.close();
  }

  close(): void {
    this.#stopWatching();
    this.cache?.close();
    this.status.close();
    this.startup.close();
    this.peers.close();
    this.#readers.close();
    this.#liveness.close();
    this.directory.close();
    this.backlog.fail(closedError());
  }
}
