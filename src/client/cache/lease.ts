/**
 * What one connection vouches for. It tracks the keys that it reads, and a *renewal* shows that its
 * node still serves them: a read that succeeds, and the unchanged answers of `node-checks.ts`. The
 * invalidations of all earlier changes arrive before those replies.
 */
import { AS_BUFFERS } from "../../api/reply-decoder.ts";
import { latin1 } from "../../base/bytes.ts";
import { warnOnce } from "../../env/warn-once.ts";
import { type Connection, errorOf, type Word } from "../connection.ts";
import type { Request } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { itemsOf, numberOf, valueOf } from "../reply-values.ts";
import { Moment } from "./moment.ts";
import type { NodeCheck } from "./node-checks.ts";

/** A result expires no sooner than `ms` after `since`. */
export type Expiry = { readonly since: Moment; readonly ms: number };

export type LeaseHost = {
  readonly patienceMs: number;
  /** The least time between two renewals. */
  readonly renewalMs: number;
  /** Whether only the reads that `track` announces are tracked. */
  readonly optsIn: boolean;
  checks(user: string): NodeCheck[];
  /** Takes binary strings. Null stands for all that the lease has read. */
  invalidate(keys: readonly string[] | null, lease: Lease): void;
};

const NO_EXPIRY = -1;
/** Unlike LOADING or BUSY, these will not pass. */
const DENIED = /^(?:NOPERM|ERR) /;

export class Lease {
  readonly connection: Connection;
  /** When the last renewal that has succeeded was sent. */
  renewed: Moment | null = null;
  /** "tracking": the user or the server allows no renewal. "useless": it allows no tracking. */
  state: "renewable" | "tracking" | "useless" = "renewable";
  readonly #host: LeaseHost;
  #asked: Moment | "in flight" = "in flight";
  /** The digests of the last renewal. Null if a check has failed. */
  #digests: string | null = null;
  /** Tracking has been asked for since the last refusal. */
  #isOn = false;

  constructor(connection: Connection, host: LeaseHost, key: Word) {
    this.connection = connection;
    this.#host = host;
    connection.onPush = (bytes, start) => this.hear(valueOf(bytes, start, AS_BUFFERS));
    void connection.ended.then(() => host.invalidate(null, this));
    // Later renewals compare with the answers from before the first read.
    this.renew(key, new Moment(), true);
  }

  /** Called just before a read is sent. */
  track(): void {
    if (this.state === "useless") return;
    const { optsIn } = this.#host;
    if (!this.#isOn) this.#require(["CLIENT", "TRACKING", "ON", ...(optsIn ? ["OPTIN"] : [])]);
    this.#isOn = true;
    if (optsIn) this.#require(["CLIENT", "CACHING", "YES"]);
  }

  hear(push: unknown): void {
    if (!Array.isArray(push) || String(push[0]) !== "invalidate") return;
    const keys = (push[1] as Buffer[] | null)?.map((key) => latin1(key, 0, key.length));
    this.#host.invalidate(keys ?? null, this);
  }

  /** Null if the connection is lost. */
  #ask(requests: readonly Request[]): Promise<ServerReply[] | null> {
    const asked = requests.map((words) =>
      this.connection.request(words, this.#host.patienceMs, true),
    );
    return Promise.all(asked).catch(() => null);
  }

  #require(words: Request): void {
    const judge = (reply: ServerReply): void => {
      const error = errorOf(reply);
      if (error === null || !this.#isOn) return;
      this.#isOn = false;
      this.#host.invalidate(null, this);
      if (!DENIED.test(error)) return;
      this.state = "useless";
      warnOnce(`zerohop/client caches no reads of a server that refuses CLIENT ${words[1]}`);
    };
    this.connection.request(words, this.#host.patienceMs).then(judge, () => {});
  }

  isDue(now: Moment): boolean {
    return this.#asked !== "in flight" && now.msSince(this.#asked) >= this.#host.renewalMs;
  }

  /** `key` is one that the node should serve. */
  renew(key: Word, now: Moment, isFirst = false): void {
    this.#asked = "in flight";
    const checks = this.#host.checks(this.connection.user);
    void this.#ask([["EXISTS", key], ...checks.map(({ question }) => question)]).then((replies) => {
      if (replies === null) return;
      const [read, ...answers] = replies;
      if (this.compare(checks, answers, isFirst) && this.isServing(read!)) this.renewed = now;
      this.#asked = now;
    });
  }

  isServing(read: ServerReply): boolean {
    return errorOf(read) === null;
  }

  /** Ends the entries unless the answers are as before. False if a check has failed. */
  compare(checks: readonly NodeCheck[], answers: ServerReply[], isFirst: boolean): boolean {
    const errors = answers.map(errorOf).filter((error) => error !== null);
    const all = errors.length > 0 ? null : checks.map((check, i) => check.digest(answers[i]!));
    const isDenied = all?.includes(null) ?? errors.some((error) => DENIED.test(error));
    if (isDenied && this.state === "renewable") this.state = "tracking";
    const digests = all === null || isDenied ? null : all.join("\n");
    if (!isFirst && digests !== this.#digests) this.#host.invalidate(null, this);
    this.#digests = digests;
    return digests !== null;
  }

  /** Takes requests such as PTTL. Null if a key or field is missing, or the server does not tell. */
  async expiryOf(questions: readonly Request[]): Promise<Expiry | null> {
    const since = new Moment();
    const answers = await this.#ask(questions);
    if (answers === null) return null;
    let ms = Infinity;
    for (const each of answers.flatMap((one) => (one.mark === "*" ? itemsOf(one) : [one]))) {
      const left = numberOf(each);
      if (each.mark !== ":" || left < NO_EXPIRY) return null;
      if (left !== NO_EXPIRY) ms = Math.min(ms, left);
    }
    return { since, ms };
  }
}
