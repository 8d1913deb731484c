/**
 * Takes one command or transaction to the node that serves it. It tries again only if the command
 * certainly did not run, or only reads: a write whose connection is lost is never sent twice.
 */
import { nowMs, repeat, within } from "../../env/client-time.ts";
import { normalAddress } from "../addresses.ts";
import { ConnectionError, closedError, ReplyError, refusalIn } from "../client-errors.ts";
import { lowerWord, provesWrite, type Timeout } from "../command-info.ts";
import { type Connection, errorOf, type Word } from "../connection.ts";
import { exchange, Peers, type Request } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { checked, itemsOf, stringOf } from "../reply-values.ts";
import { BackOff } from "./back-off.ts";
import { BlockedCalls } from "./blocked-call.ts";
import type { ClientSettings } from "./client-settings.ts";
import { Directory, isDialable, slotOf } from "./directory.ts";
import { LatePops } from "./late-pops.ts";
import { PushLines } from "./push-lines.ts";
import { SentScripts } from "./sent-scripts.ts";
import { WriteWaits } from "./write-waits.ts";

/** A session's last write to a slot. Without a token, only the primary is sure to have it. */
export type Written = { token: string | null };

export type Errand = {
  /** One command, or a transaction from MULTI to EXEC. */
  readonly requests: readonly Request[];
  /** Null if any node will do. */
  readonly slot: number | null;
  readonly key?: Word | undefined;
  readonly isRead: boolean;
  /** Whether WAIT must count it. A command such as PING is neither a read nor a write. */
  readonly mayWrite?: boolean;
  /** For a command that blocks: what it waits for. */
  readonly awaits?: "data" | "writes" | undefined;
  /** For a wait for data: where its timeout is. */
  readonly timeout?: Timeout | null | undefined;
  /** For an EVAL that may go as EVALSHA: the hash of its script. */
  readonly hash?: string | undefined;
  /** For how long it is retried, if less than the client's timeout. */
  readonly retryMs?: number | undefined;
  /** Ends a wait for data. */
  readonly signal?: AbortSignal | undefined;
  /** Told which node has answered. */
  readonly answeredBy?: ((address: string) => void) | undefined;
  readonly prefersReplica?: boolean;
  /** A write fills this in; a read must see it. */
  readonly written?: Written | undefined;
};

type Target = { readonly address: string; readonly kind: "primary" | "replica" | "importer" };

/** A connection that belongs to one caller, because it holds that caller's state. */
export type Pinned = { readonly connection: Connection; readonly target: Target };

/** Refusals that pass by themselves, and those that mean that the directory is out of date. */
const PASSING = /^(TRYAGAIN|QUIESCED) /;
const OUTDATED =
  /^(CLUSTERDOWN|LOADING|MASTERDOWN|STALE|READONLY|MOVED|ASK) |^NOREPLICAS .*fenced|^UNBLOCKED .*state changed/;
/** The address may lead to the new primary by now. */
const DEMOTED = /^READONLY |^UNBLOCKED .*state changed/;
const REDIRECT = /^(?:(MOVED|ASK) (\d+)|MISDIRECTED writer is) (\S*:\d+)$/;
/** An error from inside a script, which may have written before it. A replica has not. */
const MID_SCRIPT = /^(?!READONLY).* script: /;
/** Other reads queue behind REPL WAIT, so the primary is asked instead of waiting for long. */
const CATCH_UP_MS = 100;
const STALL_MS = 1000;
const SUSPECT_MS = 5000;
const REFRESH_PATIENCE_MS = 5000;
/** While a server keeps answering READONLY, its address is dialed at most this often. */
const REDIAL_MS = 200;
/** No node redirects PUBLISH, not even a removed one. So a publisher checks the map this often. */
const PUBLISH_CHECK_MS = 2000;

/** Infinity for a timeout of 0. The server refuses a malformed one at once. */
function blockMsOf({ requests, timeout }: Errand): number {
  const ms = timeout ? Number(lowerWord(requests[0]![timeout.at])) * timeout.unitMs : 0;
  return ms > 0 ? ms : Infinity;
}

/** The errand of a blocking command, with another timeout. */
function blockingFor(errand: Errand, ms: number): Errand {
  const { at, unitMs } = errand.timeout!;
  return { ...errand, requests: [errand.requests[0]!.with(at, Math.ceil(ms) / unitMs)] };
}

function hasWritten(requests: readonly Request[], replies: readonly ServerReply[]): boolean {
  const first = requests.findIndex(([name]) => name === "MULTI") + 1;
  if (first === 0) return requests.some((words, i) => provesWrite(words, replies[i]));
  const results = itemsOf(replies[requests.findIndex(([name]) => name === "EXEC")]);
  return results.some((reply, i) => provesWrite(requests[first + i]!, reply));
}

export class Router {
  readonly peers: Peers;
  readonly directory: Directory;
  readonly pushLines: PushLines;
  readonly timeoutMs: number;
  readonly scripts: SentScripts = new SentScripts();
  readonly #blockedCalls: BlockedCalls;
  readonly #writeWaits: WriteWaits;
  /** Connections that have said READONLY. On the others, a demoted primary redirects reads too. */
  readonly #readers: Peers;
  readonly #redirectsMax: number;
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
    this.#redirectsMax = options.retries;
    this.peers = new Peers(options, this.timeoutMs, [["HELLO", 3]]);
    this.#readers = new Peers(options, this.timeoutMs, [["HELLO", 3], ["READONLY"]]);
    // The copy inherits the getter of `tls`.
    const access = Object.create(options, { db: { value: 0 } }) as ClientSettings;
    this.directory = new Directory(
      new Peers(access, Math.min(this.timeoutMs, REFRESH_PATIENCE_MS)),
      options.seeds,
    );
    this.pushLines = new PushLines(this.peers, this.timeoutMs);
    this.#writeWaits = new WriteWaits(this.peers, this.directory, this.timeoutMs);
    const latePops = new LatePops((words, key) =>
      this.run({ requests: [words], slot: slotOf(key), key, isRead: false, mayWrite: true }),
    );
    this.#blockedCalls = new BlockedCalls(this.timeoutMs, latePops, this.directory);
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

  #choose({ slot, key, prefersReplica, written }: Errand, isFirst: boolean): Target {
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

  /** Returns the last reply. Throws the first error, which is the cause of a later EXECABORT. */
  async #attempt(
    errand: Errand,
    { address, kind }: Target,
    pinned: Connection | null = null,
  ): Promise<ServerReply> {
    const { requests, isRead, awaits, signal, written } = errand;
    if (awaits === "writes") return checked(await this.#writeWaits.send(address, requests[0]!));
    const all = [...requests];
    if (kind === "importer") all.unshift(["ASKING"]);
    if (kind === "replica" && written?.token)
      all.unshift(["REPL", "WAIT", written.token, "TIMEOUT", CATCH_UP_MS]);
    const wantsToken = written !== undefined && !isRead;
    if (wantsToken) all.push(["REPL", "TOKEN"]);
    const peers = kind === "replica" ? this.#readers : this.peers;
    const send = (connection: Connection) => this.#exchange(connection, address, all, errand);
    const replies = await (awaits === "data"
      ? this.#blockedCalls.send(peers, address, all, { isRead, signal, blockMs: blockMsOf(errand) })
      : pinned
        ? send(pinned)
        : peers.withShared(address, send));
    const token = wantsToken ? replies.pop() : undefined;
    const error = replies.find(({ mark }) => mark === "-");
    if (error !== undefined) throw new ReplyError(refusalIn(stringOf(error)));
    if (token?.mark === "$") written!.token = stringOf(token);
    errand.answeredBy?.(address);
    return replies.at(-1)!;
  }

  async #exchange(
    connection: Connection,
    address: string,
    requests: readonly Request[],
    { hash, mayWrite }: Errand,
  ): Promise<ServerReply[]> {
    if (!mayWrite) return exchange(connection, address, requests, this.timeoutMs);
    const witnesses = this.peers.witnessesAt(address);
    const sentAt = witnesses.begin(connection);
    const sent = hash === undefined ? requests : this.scripts.shorten(connection, hash, requests);
    let replies: ServerReply[] = [];
    try {
      replies = await exchange(connection, address, sent, this.timeoutMs);
      const error = hash === undefined ? null : replies.map(errorOf).find(Boolean);
      if (error) this.scripts.refused(connection, hash!, error);
      return replies;
    } finally {
      witnesses.end(connection, sentAt, hasWritten(sent, replies));
    }
  }

  /** Notes what a redirect teaches, and returns where it leads. */
  #redirect(errand: Errand, { message }: Error, from: Target): Target | null {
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
  #mayRetry(errand: Errand, error: Error, { address, kind }: Target): boolean {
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

  #explained(error: Error, { address }: Target): Error {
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

  run(errand: Errand): Promise<ServerReply> {
    this.#checkMapFor(errand);
    const blockMs = blockMsOf(errand);
    if (blockMs === Infinity) {
      const latestMs = errand.retryMs === undefined ? Infinity : nowMs() + errand.retryMs;
      return this.#retry(errand, (target) => this.#attempt(errand, target), latestMs);
    }
    // A retry waits only for the rest of the timeout.
    const endMs = nowMs() + blockMs;
    let rest: Errand | null = null;
    const attempt = (target: Target): Promise<ServerReply> => {
      rest = rest === null ? errand : blockingFor(errand, Math.max(1, endMs - nowMs()));
      return this.#attempt(rest, target);
    };
    return this.#retry(errand, attempt, endMs + this.timeoutMs);
  }

  /** Like `run`, on a connection that the caller keeps: to be closed, or given back to `peers`. */
  pin(errand: Errand): Promise<Pinned> {
    return this.#retry(errand, async (target) => {
      const connection = await this.peers.borrowInTurn(target.address);
      try {
        await this.#attempt(errand, target, connection);
      } catch (error) {
        connection.close();
        throw error;
      }
      return { connection, target };
    });
  }

  /** Makes one attempt. A refusal after which `run` would try again is returned, not thrown. */
  async runPinned(
    errand: Errand,
    { connection, target }: Pinned,
  ): Promise<ServerReply | ReplyError> {
    try {
      return await this.#attempt(errand, target, connection);
    } catch (thrown) {
      const error = thrown as Error;
      const mayRetry =
        this.#redirect(errand, error, target) !== null || this.#mayRetry(errand, error, target);
      if (mayRetry && error instanceof ReplyError) return error;
      throw error;
    }
  }

  async #retry<Result>(
    errand: Errand,
    attempt: (target: Target) => Promise<Result>,
    latestMs = Infinity,
  ): Promise<Result> {
    // A blocking command may wait for any time before its first refusal.
    let backOff = errand.awaits ? null : new BackOff(this.timeoutMs, latestMs);
    let target = this.#choose(errand, true);
    for (let redirects = 0; ; ) {
      errand.signal?.throwIfAborted();
      try {
        return await attempt(target);
      } catch (thrown) {
        if (errand.signal?.aborted && thrown === errand.signal.reason) throw thrown;
        const error = thrown as Error;
        backOff ??= new BackOff(this.timeoutMs, latestMs);
        const next = this.#redirect(errand, error, target);
        if (
          next === null ? !this.#mayRetry(errand, error, target) : ++redirects > this.#redirectsMax
        )
          throw error;
        // Nodes that point at each other need a moment to agree.
        if (next === null ? target.kind !== "replica" : redirects > 2)
          await backOff.pause(this.#explained(error, target));
        if (next === null) redirects = 0;
        target = next ?? this.#choose(errand, false);
      }
    }
  }

  /** Runs a call of the application, which `quit` waits for. */
  async admit<Result>(call: () => Promise<Result>): Promise<Result> {
    if (this.#quitting !== null) throw closedError();
    this.#pending++;
    try {
      return await call();
    } finally {
      if (--this.#pending === 0) this.#drained();
    }
  }

  /** Closes once the admitted calls have ended, or after `timeoutMs`. Aborts blocking commands. */
  quit(): Promise<void> {
    if (this.#quitting !== null) return this.#quitting;
    const drained = new Promise<void>((resolve) => (this.#drained = resolve));
    if (this.#pending === 0) this.#drained();
    this.#blockedCalls.end();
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
