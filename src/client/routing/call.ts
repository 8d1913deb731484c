/**
 * One command or transaction on its way to the node that serves it. A call that succeeds is written
 * to a connection at once and decoded from its reply. Everything else is the continuation of a
 * failure. It tries again only if the command certainly did not run, or only reads: a write whose
 * connection is lost is never sent twice.
 */
import { AS_TEXT, type Reading } from "../../api/reply-decoder.ts";
import { BULK, BULK_ERROR, ElementReader, ERROR, NO_REPLY } from "../../base/element-reader.ts";
import { nowMs } from "../../env/client-time.ts";
import { ConnectionError, closedError, ReplyError, refusalIn } from "../client-errors.ts";
import { lowerWord, provesWrite, type Timeout } from "../command-info.ts";
import { type Connection, ownCopy, Waiting, type Word } from "../connection.ts";
import type { Peers, Request } from "../peers.ts";
import { valueOf } from "../reply-values.ts";
import type { Witnesses } from "../witnesses.ts";
import { BackOff } from "./back-off.ts";
import type { BlockedCalls } from "./blocked-call.ts";
import { otherForm, type SentScripts } from "./sent-scripts.ts";
import type { WriteWaits } from "./write-waits.ts";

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
  peersOf(target: Target): Peers;
  choose(errand: Errand, isFirst: boolean): Target;
  redirect(errand: Errand, error: Error, from: Target): Target | null;
  mayRetry(errand: Errand, error: Error, target: Target): boolean;
  explained(error: Error, target: Target): Error;
  begun(): void;
  ended(): void;
};

/** Other reads queue behind REPL WAIT, so the primary is asked instead of waiting for long. */
const CATCH_UP_MS = 100;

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

/**
 * Rejects with a copy of the error whose stack names the functions that await the call. The engine
 * adds those only to an error that is made after an `await`, in a promise that the call's follows.
 */
async function withCallers(error: ReplyError | ConnectionError): Promise<never> {
  // The call's promise begins to follow this one a step later.
  await null;
  await null;
  throw error instanceof ReplyError
    ? new ReplyError(error.message)
    : new ConnectionError(error.code, error.message);
}

export class Call extends Waiting {
  protected readonly router: CallRouter;
  protected errand: Errand;
  protected target: Target;
  protected connection: Connection | null = null;
  private readonly reading: Reading;
  private resolve!: (value: unknown) => void;
  private reject!: (error: unknown) => void;
  private startMs = 0;
  /** Made at the first failure. */
  private retries: { backOff: BackOff; redirects: number; readonly blockEndMs: number } | null =
    null;
  /** Of this attempt: the replies that follow the result, and the first error among the others. */
  private trailing = 0;
  private error: string | null = null;
  private result: Buffer = NO_REPLY;
  private resultAt = 0;
  private resultBytes = 0;
  private witnesses: Witnesses | null = null;
  private sentAt = 0;

  constructor(router: CallRouter, errand: Errand, reading: Reading, target: Target) {
    super(router.timeoutMs);
    this.router = router;
    this.errand = errand;
    this.reading = reading;
    this.target = target;
  }

  /** Resolves with the last reply. Rejects with the first error, which causes a later EXECABORT. */
  start(): Promise<unknown> {
    const promise = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    this.router.begun();
    this.attempt();
    this.startMs ||= nowMs();
    return promise;
  }

  protected attempt(): void {
    const { errand, router, target } = this;
    const { awaits, isRead, requests, signal } = errand;
    const peers = router.peersOf(target);
    if (signal?.aborted) this.refuse(signal.reason);
    else if (awaits === undefined) peers.share(target.address, this);
    else {
      const how = { isRead, signal, blockMs: blockMsOf(errand) };
      const answered =
        awaits === "writes"
          ? router.writeWaits.send(target.address, requests[0]!).then((n) => this.succeed(n))
          : router.blockedCalls.send(peers, target.address, this.begin(), how).then((replies) => {
              replies.forEach((each, i) => this.take(each, 0, each.length, replies.length - 1 - i));
            });
      answered.catch((error: Error) => this.failed(error));
    }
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
    const { hash, mayWrite } = this.errand;
    const { peers, scripts, timeoutMs } = this.router;
    const requests = this.begin();
    this.connection = connection;
    this.patienceMs = timeoutMs;
    this.startMs ||= connection.turnMs;
    if (mayWrite) {
      this.witnesses = peers.witnessesAt(this.target.address);
      this.sentAt = this.witnesses.begin(connection, connection.turnMs);
    }
    const isScript = mayWrite && hash !== undefined;
    connection.submit(isScript ? scripts.shorten(connection, hash, requests) : requests, this);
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
      this.failed(new ReplyError(refusalIn(error)));
      return;
    }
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

  lose({ message }: Error, isSent: boolean): void {
    this.endWrite(false);
    if (!isSent && this.router.peers.isClosed) this.failed(closedError());
    else this.failed(new ConnectionError("LOST", `${this.target.address}: ${message}`));
  }

  protected succeed(value: unknown): void {
    this.resolve(value);
    this.router.ended();
  }

  protected refuse(error: unknown): void {
    const isOurs = error instanceof ReplyError || error instanceof ConnectionError;
    if (isOurs && error !== this.errand.signal?.reason) this.resolve(withCallers(error));
    else this.reject(error);
    this.router.ended();
  }

  /** An attempt has failed. */
  failed(error: Error): void {
    this.prepareRetry(error).then(
      () => this.attempt(),
      (reason: unknown) => this.refuse(reason),
    );
  }

  /** Resolves when the next attempt is due, and rejects if there is none. */
  private async prepareRetry(error: Error): Promise<void> {
    const { errand, router, startMs, target } = this;
    if (errand.signal?.aborted && error === errand.signal.reason) throw error;
    if (this.retries === null) {
      const blockEndMs = startMs + blockMsOf(errand);
      // A blocking command may wait for any time before its first refusal.
      const latestMs = Math.min(
        (errand.awaits ? blockEndMs : startMs) + router.timeoutMs,
        startMs + (errand.retryMs ?? Infinity),
      );
      this.retries = { backOff: new BackOff(router.timeoutMs, latestMs), redirects: 0, blockEndMs };
    }
    const { retries } = this;
    const script = errand.hash && otherForm(errand.requests[0]!, errand.hash, error.message);
    if (script) {
      this.errand = { ...errand, requests: [script], hash: undefined };
      return;
    }
    const next = router.redirect(errand, error, target);
    const isOver =
      next === null
        ? !router.mayRetry(errand, error, target)
        : ++retries.redirects > router.redirectsMax;
    if (isOver) throw error;
    // Nodes that point at each other need a moment to agree.
    if (next === null ? target.kind !== "replica" : retries.redirects > 2)
      await retries.backOff.pause(router.explained(error, target));
    if (next === null) retries.redirects = 0;
    this.target = next ?? router.choose(errand, false);
    // A retry waits only for the rest of the timeout.
    if (retries.blockEndMs !== Infinity)
      this.errand = blockingFor(errand, Math.max(1, retries.blockEndMs - nowMs()));
  }
}
