/** Knows where a call goes, and what a failure of it means. `call.ts` has the steps of a call. */

import { AS_TEXT, type Reading } from "../../api/reply-decoder.ts";
import { nowMs, repeat, within } from "../../env/client-time.ts";
import { normalAddress } from "../addresses.ts";
import { ConnectionError, closedError } from "../client-errors.ts";
import { lowerWord } from "../command-info.ts";
import { Peers } from "../peers.ts";
import { BlockedCalls } from "./blocked-call.ts";
import { Call, type Errand, type Target } from "./call.ts";
import type { ClientSettings } from "./client-settings.ts";
import { Directory, isDialable, slotOf } from "./directory.ts";
import { LatePops } from "./late-pops.ts";
import { PushLines } from "./push-lines.ts";
import { SentScripts } from "./sent-scripts.ts";
import { WriteWaits } from "./write-waits.ts";

/** Refusals that pass by themselves, and those that mean that the directory is out of date. */
const PASSING = /^(TRYAGAIN|QUIESCED) /;
const OUTDATED =
  /^(CLUSTERDOWN|LOADING|MASTERDOWN|STALE|READONLY|MOVED|ASK) |^NOREPLICAS .*fenced|^UNBLOCKED .*state changed/;
/** The address may lead to the new primary by now. */
const DEMOTED = /^READONLY |^UNBLOCKED .*state changed/;
const REDIRECT = /^(?:(MOVED|ASK) (\d+)|MISDIRECTED writer is) (\S*:\d+)$/;
/** An error from inside a script, which may have written before it. A replica has not. */
const MID_SCRIPT = /^(?!READONLY).* script: /;
const STALL_MS = 1000;
const SUSPECT_MS = 5000;
const REFRESH_PATIENCE_MS = 5000;
/** While a server keeps answering READONLY, its address is dialed at most this often. */
const REDIAL_MS = 200;
/** No node redirects PUBLISH, not even a removed one. So a publisher checks the map this often. */
const PUBLISH_CHECK_MS = 2000;

export class Router {
  readonly peers: Peers;
  readonly directory: Directory;
  readonly pushLines: PushLines;
  readonly timeoutMs: number;
  readonly scripts: SentScripts = new SentScripts();
  readonly blockedCalls: BlockedCalls;
  readonly writeWaits: WriteWaits;
  readonly redirectsMax: number;
  /** Connections that have said READONLY. On the others, a demoted primary redirects reads too. */
  readonly #readers: Peers;
  readonly #stopWatching: () => void;
  #turn = 0;
  #redialedMs = -Infinity;
  #checkedMs: number = nowMs();
  /** The application's calls that have yet to end. */
  #pending = 0;
  /** Set by `quit`. */
  #quitting: Promise<void> | null = null;
  #drained: () => void = () => {};

  constructor(options: ClientSettings) {
    this.timeoutMs = options.timeoutMs;
    this.redirectsMax = options.retries;
    this.peers = new Peers(options, this.timeoutMs, [["HELLO", 3]]);
    this.#readers = new Peers(options, this.timeoutMs, [["HELLO", 3], ["READONLY"]]);
    // The copy inherits the getter of `tls`.
    const access = Object.create(options, { db: { value: 0 } }) as ClientSettings;
    this.directory = new Directory(
      new Peers(access, Math.min(this.timeoutMs, REFRESH_PATIENCE_MS)),
      options.seeds,
    );
    this.pushLines = new PushLines(this.peers, this.timeoutMs);
    this.writeWaits = new WriteWaits(this.peers, this.directory, this.timeoutMs);
    const latePops = new LatePops((words, key) =>
      this.run(
        { requests: [words], slot: slotOf(key), key, isRead: false, mayWrite: true },
        AS_TEXT,
      ),
    );
    this.blockedCalls = new BlockedCalls(this.timeoutMs, latePops, this.directory);
    this.#stopWatching = repeat(STALL_MS / 2, () => void this.#dropReplaced());
  }

  /** A machine that lost power closes nothing. Its calls end once another node has its place. */
  async #dropReplaced(): Promise<void> {
    for (const peers of [this.peers, this.#readers]) {
      peers.closeSurplus();
      const stalled = peers.stalled(STALL_MS);
      if (stalled.length === 0) continue;
      if (this.directory.isLone) {
        await this.directory.lookForReplicas();
        continue;
      }
      for (const address of stalled) this.directory.suspects.set(address, nowMs());
      await this.directory.refresh(true);
      const listed = this.directory.nodes();
      for (const address of peers.stalled(STALL_MS))
        if (!listed.includes(address)) peers.drop(address);
    }
  }

  choose({ slot, key, prefersReplica, written }: Errand, isFirst: boolean): Target {
    const { shards, suspects, informant } = this.directory;
    const scope = key === undefined ? undefined : this.directory.scopeOf(key);
    const shard =
      slot === null && !isFirst && this.directory.isCluster ? undefined : shards[slot ?? 0];
    if (prefersReplica && isFirst && scope === undefined && written?.token !== null) {
      const sound = shard?.replicas.filter(
        (each) => nowMs() - (suspects.get(each) ?? -Infinity) > SUSPECT_MS,
      );
      if (sound?.length) return { address: sound[this.#turn++ % sound.length]!, kind: "replica" };
    }
    return { address: scope?.address ?? shard?.primary ?? informant, kind: "primary" };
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

  /** Whether the errand may be sent again. Starts a refresh if the directory may be to blame. */
  mayRetry(errand: Errand, error: Error, { address, kind }: Target): boolean {
    if (error instanceof ConnectionError) {
      if (this.peers.isClosed || error.code === "CLOSED") return false;
      this.directory.suspects.set(address, nowMs());
      void this.directory.refresh();
      return errand.isRead || error.code === "UNREACHABLE";
    }
    if (kind === "replica") return true;
    if (MID_SCRIPT.test(error.message)) return false;
    if (!OUTDATED.test(error.message)) return PASSING.test(error.message);
    if (DEMOTED.test(error.message) && nowMs() - this.#redialedMs > REDIAL_MS) {
      this.#redialedMs = nowMs();
      this.peers.distrust(address);
    }
    void this.directory.refresh();
    return true;
  }

  explained(error: Error, { address }: Target): Error {
    const { informant } = this.directory;
    if (
      !(error instanceof ConnectionError) ||
      error.code !== "UNREACHABLE" ||
      informant === address
    )
      return error;
    const hint = `${informant} announces this address. If the node has another one from here, set addressMap.`;
    return new ConnectionError(error.code, `${error.message}. ${hint}`);
  }

  #checkMapFor({ requests, slot }: Errand): void {
    if (slot !== null || !(this.directory.isCluster || this.directory.isQuorum)) return;
    if (nowMs() - this.#checkedMs < PUBLISH_CHECK_MS) return;
    if (lowerWord(requests[0]![0]) !== "publish") return;
    this.#checkedMs = nowMs();
    void this.directory.confirm(this.peers);
  }

  run(errand: Errand, reading: Reading): Promise<unknown> {
    this.#checkMapFor(errand);
    return new Call(this, errand, reading, this.choose(errand, true)).start();
  }

  /** Throws once `quit` was called. Calls of the application ask first. */
  assertOpen(): void {
    if (this.#quitting !== null) throw closedError();
  }

  /** `quit` waits for all that has begun and not ended. */
  begun(): void {
    this.#pending++;
  }

  ended(): void {
    if (--this.#pending === 0) this.#drained();
  }

  /** Runs a call of the application that has several steps. */
  async admit<Result>(call: () => Promise<Result>): Promise<Result> {
    this.assertOpen();
    this.begun();
    try {
      return await call();
    } finally {
      this.ended();
    }
  }

  /** Closes once the admitted calls have ended, or after `timeoutMs`. Aborts blocking commands. */
  quit(): Promise<void> {
    if (this.#quitting !== null) return this.#quitting;
    const drained = new Promise<void>((resolve) => (this.#drained = resolve));
    if (this.#pending === 0) this.#drained();
    this.blockedCalls.end();
    this.#quitting = within(this.timeoutMs, drained).then(() => this.close());
    return this.#quitting;
  }

  close(): void {
    this.#stopWatching();
    this.peers.close();
    this.#readers.close();
    this.directory.close();
  }
}
