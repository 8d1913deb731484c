/**
 * One command or transaction on its way to the node that serves it. A call that succeeds is written
 * to a connection at once and decoded from its reply. Everything else is the continuation of a
 * failure. It returns to the backlog only if the command certainly did not run, or only reads: a
 * write whose connection is lost is never sent twice.
 */
import { AS_TEXT, type Reading } from "../../api/reply-decoder.ts";
import { BULK, BULK_ERROR, ElementReader, ERROR, NO_REPLY } from "../../base/element-reader.ts";
import { realTime } from "../../env/real-time.ts";
import {
  ConnectionError,
  closedError,
  isClientError,
  ReplyError,
  refusalIn,
  withCallers,
} from "../client-errors.ts";
import {
  type CommandInfo,
  commandName,
  lowerWord,
  provesWrite,
  type Timeout,
} from "../command-info.ts";
import { type Connection, Farewell, ownCopy, Waiting, type Word } from "../connection.ts";
import type { Peers, Request } from "../peers.ts";
import { valueOf } from "../reply-values.ts";
import type { Witnesses } from "../witnesses.ts";
import type { BlockedCalls } from "./blocked-call.ts";
import type { Backlog, Lane, Pause, Refusal, Waiter } from "./call-backlog.ts";
import type { Oversight, Part } from "./oversight.ts";
import { isServersText, mayFeign, OF_SLOT, refusesScript } from "./retry-rules.ts";
import { otherForm, type SentScripts } from "./sent-scripts.ts";
import type { WriteWaits } from "./write-waits.ts";

/** A session's last write to a slot. Without a token, only the primary is sure to have it. */
export type Written = { token: string | null };

/** Hears how a call goes, before its caller does. */
export type Follower = {
  /** An attempt is about to be sent: on this connection, or with null to another than a primary. */
  sending(connection: Connection | null): void;
  ended(): void;
};

export type Errand = {
  /** One command, or a transaction from MULTI to EXEC. */
  readonly requests: readonly Request[];
  /** Null if any node will do. */
  readonly slot: number | null;
  readonly key?: Word | undefined;
  readonly isRead: boolean;
  /** Finds the keys of the requests. Without it, they may touch any. */
  readonly commands?: CommandInfo;
  /** Whether WAIT must count it. A command such as PING is neither a read nor a write. */
  readonly mayWrite?: boolean;
  /** A script or function, outside a transaction. */
  readonly isScript?: boolean;
  /** For a call that runs apart: what it waits for. With "turn", only for earlier calls. */
  readonly awaits?: "data" | "writes" | "turn" | undefined;
  /** For a wait for data: where its timeout is. */
  readonly timeout?: Timeout | null | undefined;
  /** For an EVAL that may go as EVALSHA: the hash of its script. */
  readonly hash?: string | undefined;
  /** For how long it is retried, if less than the client's timeout. */
  readonly retryMs?: number | undefined;
  readonly oversight?: Oversight | undefined;
  /** Told which node has answered. */
  readonly answeredBy?: ((address: string) => void) | undefined;
  readonly follower?: Follower | undefined;
  readonly prefersReplica?: boolean;
  /** A write fills this in; a read must see it. */
  readonly written?: Written | undefined;
};

export type Target = {
  readonly address: string;
  readonly kind: "primary" | "replica" | "importer";
};

/** What a call needs of the `Router`, which describes the members. */
export type CallRouter = {
  readonly timeoutMs: number;
  readonly redirectsMax: number;
  readonly peers: Peers;
  readonly scripts: SentScripts;
  readonly blockedCalls: BlockedCalls;
  readonly writeWaits: WriteWaits;
  readonly backlog: Backlog;
  readonly directory: { readonly isCluster: boolean };
  readonly cache: {
    writeBegins(keys: readonly string[] | null): void;
    writeEnds(keys: readonly string[] | null): void;
  } | null;
  peersOf(target: Target): Peers;
  laneOf(errand: Errand): Lane;
  primaryFor(errand: Errand, hasFailed: boolean): Target;
  redirect(errand: Errand, error: Error, from: Target): Target | null;
  mayRetry(isRead: boolean, error: Error, target: Target): boolean;
  explained(error: Error, target: Target): Error;
  begun(): void;
  ended(): void;
};

/** Other reads queue behind REPL WAIT, so the primary is asked instead of waiting for long. */
const CATCH_UP_MS = 100;

/** A redirect that has waited for longer yields to the directory. */
const REDIRECT_MS = 1000;

let callCount = 0;

const proofs = new ElementReader();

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

/** Whether the result that comes next proves that one of the commands has written. */
function hasWritten(requests: readonly Request[], reader: ElementReader): boolean {
  reader.readValue();
  if (requests.length === 1) return provesWrite(requests[0]!, reader);
  for (let i = 1, last = reader.children; i <= last; i++) {
    reader.readValue();
    if (provesWrite(requests[i]!, reader)) return true;
    reader.skip(reader.children);
  }
  return false;
}

/** What a call knows from its first wait or failure on. */
type Retries = {
  endMs: number;
  readonly blockEndMs: number;
  hasFailed: boolean;
  redirects: number;
  /** Until when `target` is a redirect's. */
  redirectEndMs: number;
  /** For a script: whether the server refused scripts just before this attempt. */
  wasRefusing: Promise<boolean> | null;
};

export class Call extends Waiting implements Waiter, Part {
  readonly number: number = ++callCount;
  readonly lane: Lane;
  reason: Error | null = null;
  pause: Pause | null = null;
  hadTurn = false;
  isOver = false;
  protected readonly router: CallRouter;
  protected errand: Errand;
  protected target: Target;
  protected connection: Connection | null = null;
  private readonly reading: Reading;
  private resolve!: (value: unknown) => void;
  private reject!: (error: unknown) => void;
  /** "queued": none of it has run. "flying": it counts in its lane. "sent": it has left otherwise. */
  private place: "queued" | "flying" | "sent" = "queued";
  private startMs = 0;
  private retries: Retries | null = null;
  /** Of this attempt: the replies that follow the result, and the first error among the others. */
  private trailing = 0;
  private error: string | null = null;
  private result: Buffer = NO_REPLY;
  private resultAt = 0;
  private resultBytes = 0;
  private witnesses: Witnesses | null = null;
  private sentAt = 0;
  private knownKeys: readonly string[] | null | undefined = undefined;

  constructor(router: CallRouter, errand: Errand, reading: Reading, target: Target) {
    super(router.timeoutMs);
    this.router = router;
    this.errand = errand;
    this.reading = reading;
    this.target = target;
    this.lane = router.laneOf(errand);
  }

  get isApart(): boolean {
    return this.errand.awaits !== undefined;
  }

  get mayWrite(): boolean {
    return this.errand.mayWrite === true;
  }

  get onlyReads(): boolean {
    const { commands, isRead, mayWrite, requests } = this.errand;
    return isRead || (!mayWrite && requests.length === 1 && !!commands?.of(requests[0]!).isInquiry);
  }

  get keys(): readonly string[] | null {
    const { commands, requests } = this.errand;
    if (this.knownKeys === undefined) this.knownKeys = commands?.touchedBy(requests) ?? null;
    return this.knownKeys;
  }

  get hasFailed(): boolean {
    return this.retries?.hasFailed === true;
  }

  get spansServer(): boolean {
    return this.errand.key === undefined && this.errand.slot !== null;
  }

  /** Resolves with the last reply. Rejects with the first error, which causes a later EXECABORT. */
  start(): Promise<unknown> {
    const promise = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    const { errand, router, target } = this;
    const { awaits, oversight } = errand;
    router.begun();
    if (errand.mayWrite) router.cache?.writeBegins(this.keys);
    if (oversight !== undefined) {
      oversight.add(this);
      oversight.isBlocking ||= awaits === "data";
    }
    if (oversight?.signal?.aborted) this.refuse(oversight.signal.reason);
    // A replica may lag, so its reads have no order to keep.
    else if (target.kind === "replica" && awaits === undefined)
      router.peersOf(target).share(target.address, this);
    else router.backlog.enter(this, target.address);
    this.startMs ||= realTime.nowMs();
    return promise;
  }

  private get retrying(): Retries {
    if (this.retries !== null) return this.retries;
    const { errand, router } = this;
    const startMs = (this.startMs ||= realTime.nowMs());
    return (this.retries = {
      endMs: startMs + Math.min(router.timeoutMs, errand.retryMs ?? Infinity),
      blockEndMs: startMs + blockMsOf(errand),
      hasFailed: false,
      redirects: 0,
      redirectEndMs: 0,
      wasRefusing: null,
    });
  }

  beginWait(): number {
    return this.retrying.endMs;
  }

  aim(): string {
    const { redirectEndMs } = this.retrying;
    if (redirectEndMs === 0 || redirectEndMs < realTime.nowMs())
      this.target = this.router.primaryFor(this.errand, this.reason !== null);
    return this.target.address;
  }

  /** Goes on once the calls before it have been answered, unless one of them was refused. */
  goApart(): void {
    const { backlog } = this.router;
    const peers = this.router.peersOf(this.target);
    this.pause = null;
    if (this.hadTurn) {
      this.leaveApart();
      return;
    }
    void peers.answered(this.target.address).then(() => {
      if (this.isOver) return;
      if (backlog.isOvertaking(this)) backlog.takeBack(this, { of: "call" });
      else this.leaveApart();
    });
  }

  private leaveApart(): void {
    this.hadTurn = true;
    this.errand.oversight?.noteServer(this.target.address);
    this.sendApart();
  }

  protected sendApart(): void {
    const { retries, router, target } = this;
    // After a wait, it blocks only for the rest of its timeout.
    if (retries !== null && retries.blockEndMs !== Infinity)
      this.errand = blockingFor(this.errand, Math.max(1, retries.blockEndMs - realTime.nowMs()));
    const { awaits, isRead, oversight, requests } = this.errand;
    if (awaits === "turn") {
      this.succeed(undefined);
      return;
    }
    this.place = "sent";
    const how = { isRead, signal: oversight?.signal, blockMs: blockMsOf(this.errand) };
    const peers = router.peersOf(target);
    const answered =
      awaits === "writes"
        ? router.writeWaits
            .send(target.address, requests[0]!, how.signal)
            .then((n) => this.succeed(n))
        : router.blockedCalls.send(peers, target.address, this.begin(), how).then((replies) => {
            replies.forEach((each, i) => this.take(each, 0, each.length, replies.length - 1 - i));
          });
    answered.catch((error: Error) => this.failed(error));
  }

  abort(reason: unknown): boolean {
    const { awaits, hash, mayWrite = false } = this.errand;
    if (awaits === "data" && this.place === "sent") return mayWrite;
    if (this.place === "flying" && !this.isOver && this.connection!.withdraw(this)) {
      if (hash !== undefined) this.router.scripts.forget(this.connection!, hash);
      this.endWrite(false);
      this.land("queued");
    }
    this.finish();
    this.reject(reason);
    return mayWrite && this.place !== "queued";
  }

  /** Begins an attempt, and returns all that it sends. */
  private begin(): readonly Request[] {
    const { isRead, requests, written } = this.errand;
    const { kind } = this.target;
    this.error = null;
    this.result = NO_REPLY;
    this.trailing = written !== undefined && !isRead ? 1 : 0;
    if (kind === "primary" && this.trailing === 0) return requests;
    const all = [...requests];
    if (kind === "importer") all.unshift(["ASKING"]);
    if (kind === "replica" && written?.token)
      all.unshift(["REPL", "WAIT", written.token, "TIMEOUT", CATCH_UP_MS]);
    if (this.trailing > 0) all.push(["REPL", "TOKEN"]);
    return all;
  }

  use(connection: Connection): void {
    const { errand, target } = this;
    const { hash, mayWrite } = errand;
    const { peers, scripts, timeoutMs } = this.router;
    const requests = this.begin();
    const isInLane = this.place === "queued" && !this.isApart && target.kind !== "replica";
    this.place = isInLane ? "flying" : "sent";
    this.connection = connection;
    this.patienceMs = timeoutMs;
    this.startMs ||= connection.turnMs;
    errand.oversight?.noteServer(target.address);
    if (mayWrite) {
      this.witnesses = peers.witnessesAt(target.address);
      this.sentAt = this.witnesses.begin(connection, connection.turnMs);
    }
    // The outage may end between this attempt's refusal and the question that follows it.
    if (this.reason !== null && errand.isScript && mayFeign(errand.requests[0]!))
      this.retrying.wasRefusing = this.isRefusing();
    errand.follower?.sending(target.kind === "primary" ? connection : null);
    const isShort = mayWrite && hash !== undefined;
    connection.submit(isShort ? scripts.shorten(connection, hash, requests) : requests, this);
  }

  private isRefusing(): Promise<boolean> {
    const { connection, errand, router, target } = this;
    const isImporter = target.kind === "importer";
    return refusesScript(connection!, errand.requests[0]!, isImporter, router.timeoutMs);
  }

  take(bytes: Buffer, start: number, end: number, left: number): void {
    const mark = bytes[start];
    if (left < this.trailing) {
      if (mark === BULK && this.error === null)
        this.errand.written!.token = valueOf(bytes, start, AS_TEXT) as string;
    } else if (mark === ERROR || mark === BULK_ERROR) {
      this.error ??= (valueOf(bytes, start, AS_TEXT) as Error).message;
    } else if (left === this.trailing) {
      this.result = left === 0 ? bytes : ownCopy(bytes, start, end);
      this.resultAt = left === 0 ? start : 0;
      this.resultBytes = end - start;
    }
    if (left === 0) this.answered();
  }

  private answered(): void {
    const { connection, errand, error, result, resultAt } = this;
    if (this.witnesses !== null) {
      this.endWrite(
        result !== NO_REPLY && hasWritten(errand.requests, proofs.open(result, resultAt)),
      );
      proofs.open(NO_REPLY);
      if (error !== null && errand.hash !== undefined)
        this.router.scripts.refused(connection!, errand.hash, error);
    }
    if (error !== null) {
      if (errand.isScript && this.target.kind !== "replica")
        this.scriptFailed(new ReplyError(error));
      else this.failed(new ReplyError(refusalIn(error)));
      return;
    }
    this.land("sent");
    errand.answeredBy?.(this.target.address);
    try {
      this.succeed(valueOf(result, resultAt, this.reading, resultAt + this.resultBytes));
    } catch (thrown) {
      this.refuse(thrown);
    }
  }

  private endWrite(hasWritten: boolean): void {
    this.witnesses?.end(this.connection!, this.sentAt, hasWritten);
    this.witnesses = null;
  }

  private land(place: "queued" | "sent"): void {
    if (this.place === "flying") this.router.backlog.land(this);
    this.place = place;
  }

  lose(reason: Error, isSent: boolean): void {
    const isFarewell = reason instanceof Farewell;
    // Only the request for a session's token has not run.
    if (isFarewell && this.left <= this.trailing) {
      this.answered();
      return;
    }
    this.endWrite(false);
    const text = `${this.target.address}: ${reason.message}`;
    if (isSent && !isFarewell) this.failed(new ConnectionError("LOST", text));
    else if (this.router.peers.isClosed) this.failed(closedError());
    else this.failed(new ConnectionError("UNREACHABLE", text));
  }

  private finish(): void {
    if (this.isOver) return;
    if (this.errand.mayWrite) this.router.cache?.writeEnds(this.keys);
    this.errand.follower?.ended();
    this.router.ended();
    this.isOver = true;
  }

  protected succeed(value: unknown): void {
    this.resolve(value);
    this.finish();
  }

  refuse(error: unknown): void {
    if (this.isOver) return;
    const { oversight, requests } = this.errand;
    if (isClientError(error) && error !== oversight?.signal?.reason)
      this.resolve(withCallers(error, commandName(requests.at(-1)!)));
    else this.reject(error);
    this.finish();
  }

  /** Tells a script's own error from a refusal, as `retry-rules.ts` describes. */
  private scriptFailed(error: ReplyError): void {
    const { errand, router } = this;
    const script = errand.requests[0]!;
    const other = errand.hash && otherForm(script, errand.hash, error.message);
    const settle = (isRefusal: boolean): void => {
      if (isRefusal) this.failed(error);
      else {
        this.land("sent");
        this.refuse(error);
      }
    };
    if (other) {
      this.errand = { ...errand, requests: [other], hash: undefined };
      this.retry({ of: "call" });
    } else if (!isServersText(error.message, router.directory.isCluster)) settle(false);
    else if (!mayFeign(script) && !error.message.includes(" script: ")) settle(true);
    else {
      router.backlog.drain(this.lane);
      const answers = [this.retries?.wasRefusing, this.isRefusing()];
      void Promise.all(answers).then((all) => settle(all.includes(true)));
    }
  }

  /** An attempt has failed. */
  failed(error: Error): void {
    const refusal = this.isOver ? null : this.judge(error);
    if (refusal !== null) this.retry(refusal);
    else {
      this.land("sent");
      this.refuse(this.router.explained(error, this.target));
    }
  }

  private retry(refusal: Refusal): void {
    const { backlog } = this.router;
    if (this.place === "flying") backlog.drain(this.lane);
    this.land("queued");
    const signal = this.errand.oversight?.signal;
    if (signal?.aborted) this.refuse(signal.reason);
    else if (this.router.peers.isClosed) this.refuse(closedError());
    else backlog.takeBack(this, refusal);
  }

  /** Null if the call must not be sent again. Otherwise notes where it goes next. */
  private judge(error: Error): Refusal | null {
    const { errand, retrying, router, target } = this;
    const signal = errand.oversight?.signal;
    if (signal?.aborted && error === signal.reason) return null;
    const now = realTime.nowMs();
    // A blocking command may wait for any time before its first refusal.
    if (!retrying.hasFailed && this.isApart)
      retrying.endMs = Math.min(now, retrying.blockEndMs) + router.timeoutMs;
    retrying.hasFailed = true;
    const next = router.redirect(errand, error, target);
    if (next !== null) {
      if (++retrying.redirects > router.redirectsMax) return null;
      this.target = next;
      retrying.redirectEndMs = now + REDIRECT_MS;
      // Nodes that point at each other need a moment to agree.
      if (retrying.redirects > 2)
        return now < retrying.endMs ? { of: "lane", reason: error } : null;
      if (next.kind === "importer") return { of: "call" };
      return { of: "server", address: next.address, reason: null };
    }
    if (!router.mayRetry(errand.isRead, error, target)) return null;
    retrying.redirects = 0;
    retrying.redirectEndMs = 0;
    if (target.kind === "replica") return { of: "call" };
    if (now >= retrying.endMs) return null;
    // The calls behind a lost read get this reason too, and have not been sent.
    const unsent =
      error instanceof ConnectionError ? new ConnectionError("UNREACHABLE", error.message) : error;
    const reason = (this.reason = router.explained(unsent, target));
    if (OF_SLOT.test(error.message)) return { of: "lane", reason };
    return { of: "server", address: target.address, reason };
  }
}
