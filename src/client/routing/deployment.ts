/**
 * Owns the rule that the client stays with the deployment that it was given. Addresses pass to
 * other servers, so a server at an address that the client has learned must show the deployment's
 * marks. An address that the program gave needs none, once no known node has answered for a while:
 * a server that restarts without its data looks like any other.
 *
 * In a cluster or quorum, any member tells who serves the keys. Otherwise the known primary is
 * asked first. The client leaves it if it is a replica now, or if it is unreachable and a replica
 * has been promoted. A replica that left while the primary ran is a copy, and never succeeds it.
 */
import { realTime } from "../../env/real-time.ts";
import { ConnectionError, ReplyError } from "../client-errors.ts";
import type { Request } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { stringOf } from "../reply-values.ts";
import {
  type DeploymentKind,
  MARK_QUESTIONS,
  marksIn,
  type Report,
  type Role,
} from "./node-report.ts";

/** One round of questions. */
export type Survey = {
  /** Null if the node gives no answer. */
  ask(address: string): Promise<Report | null>;
  /** Notes why an answer does not count. */
  reject(address: string, why: string): void;
  /** Takes an answer as the truth. Returns whether the survey may end. */
  adopt(report: Report): Promise<boolean>;
};

/**
 * "listed": the primary's last answer named it. "absent": an earlier one did. "orphaned": it was
 * still a replica when the primary had gone.
 */
type Standby = "listed" | "absent" | "orphaned";

const STRANGER =
  "a server of another deployment answers there. If it is yours and has restarted, name it in seeds";
const STANDBYS_MAX = 64;

export class Deployment {
  kind: DeploymentKind | null = null;
  /** Outside a cluster or quorum: the address at which the primary is asked. */
  primary: string | null = null;
  /** The primaries that were left because they were unreachable; the earliest first. */
  left: string[] = [];
  readonly #seeds: readonly string[];
  /** How long the known nodes may take to restart, before a doubtful one replaces them. */
  readonly #graceMs: number;
  #marks = new Set<string>();
  readonly #standbys = new Map<string, Standby>();
  /** One of `left` that answers again. */
  #returned: string | null = null;
  /** Since when the primary, or every member, has given no answer. */
  #lostMs: number | null = null;

  constructor(seeds: readonly string[], graceMs: number) {
    this.#seeds = seeds;
    this.#graceMs = graceMs;
  }

  /** Whether the client must keep looking, to tell a detached replica from a promoted one. */
  get hasStandbys(): boolean {
    return this.left.length > 0 || this.#standbys.size > 0;
  }

  /** Whether the primary's answer to ROLE differs from the last one. */
  isNews({ follows, replicas }: Role): boolean {
    const present = [...this.#standbys].filter(([, state]) => state !== "absent");
    return (
      follows !== null ||
      this.#lostMs !== null ||
      present.length !== new Set(replicas).size ||
      present.some(([address, state]) => state !== "listed" || !replicas.includes(address))
    );
  }

  noteReturn(address: string): void {
    this.#returned = address;
  }

  /** Throws unless the server behind a new connection belongs to the deployment. */
  async verify(address: string, ask: (words: Request) => Promise<ServerReply>): Promise<void> {
    const { kind } = this;
    if (kind === null || this.#marks.size === 0) return;
    if (address === this.primary && this.#seeds.includes(address)) return;
    const replies = await Promise.all(MARK_QUESTIONS[kind].map(ask));
    if (this.#belongs({ kind, marks: marksIn(kind, replies) })) {
      if (kind !== "single") this.#lostMs = null;
      return;
    }
    const error = replies[0]!.mark === "-" ? stringOf(replies[0]) : "";
    if (error.startsWith("LOADING ")) throw new ReplyError(error);
    const why = error.startsWith("BUSY ") ? error : STRANGER;
    throw new ConnectionError("UNREACHABLE", `${address}: ${why}`);
  }

  #shared({ kind, marks }: Pick<Report, "kind" | "marks">): number {
    return kind === this.kind ? marks.filter((mark) => this.#marks.has(mark)).length : 0;
  }

  /** A removed node may keep its ID in another cluster, so one common member proves nothing. */
  #belongs(report: Pick<Report, "kind" | "marks">): boolean {
    const [shared, known] = [this.#shared(report), this.#marks.size];
    if (known === 0) return report.kind === this.kind;
    if (report.kind === "single") return shared > 0;
    return 2 * shared > known || (2 * shared === known && shared === report.marks.length);
  }

  /** Asks the nodes, and lets the survey adopt what is credible. `ranked` includes the seeds. */
  async find(survey: Survey, ranked: readonly string[]): Promise<void> {
    if (this.kind === "single") return this.#findPrimary(survey);
    const startMs = realTime.nowMs();
    const doubtful: Report[] = [];
    let hasAnswer = false;
    for (const address of ranked) {
      const report = await survey.ask(address);
      if (report === null) continue;
      if (this.kind !== null && !this.#belongs(report)) {
        survey.reject(address, STRANGER);
        doubtful.push(report);
        continue;
      }
      hasAnswer = true;
      if (await this.#adopt(survey, report)) return;
      if (report.kind === "single") return;
    }
    if (hasAnswer) return;
    this.#lostMs ??= startMs;
    // Most members may have been replaced while the client was idle.
    const [closest] = doubtful.sort((a, b) => this.#shared(b) - this.#shared(a));
    const seed = doubtful.find(({ address }) => this.#seeds.includes(address));
    if (closest !== undefined && this.#shared(closest) > 0) await this.#adopt(survey, closest);
    else if (seed !== undefined && this.#isGraceOver()) await this.#adopt(survey, seed);
  }

  #isGraceOver(): boolean {
    return realTime.nowMs() - this.#lostMs! >= this.#graceMs;
  }

  async #findPrimary(survey: Survey): Promise<void> {
    const startMs = realTime.nowMs();
    const primary = this.primary!;
    const returned = this.#returned;
    this.#returned = null;
    let doubted: Report | null = null;
    for (const address of returned === null ? [primary] : [returned, primary]) {
      const report = await survey.ask(address);
      if (report === null) continue;
      // While a successor serves, a given address counts only if it fits the deployment.
      const fits = report.kind === "single" && (report.follows ?? primary) === primary;
      const isGiven = this.#seeds.includes(address) && (address === primary || fits);
      if (isGiven || this.#belongs(report)) {
        await this.#adopt(survey, report);
        return;
      }
      survey.reject(address, STRANGER);
      if (address === primary) doubted = report;
    }
    this.#lostMs ??= startMs;
    await this.#findSuccessor(survey, primary, doubted);
  }

  /** `doubted` is the answer at the primary's address, if it lacks the marks. */
  async #findSuccessor(survey: Survey, primary: string, doubted: Report | null): Promise<void> {
    const addresses = new Set([...this.#standbys.keys(), ...this.#seeds]);
    addresses.delete(primary);
    // The loop also visits the addresses that it adds.
    for (const address of addresses) {
      const report = await survey.ask(address);
      if (report === null) continue;
      const { follows } = report;
      const hasCopy =
        report.isSyncing || report.marks.some((mark) => doubted?.marks.includes(mark));
      if (follows === primary && doubted !== null && hasCopy) {
        // The primary has restarted with a new history, which its replica takes over.
        await this.#adopt(survey, doubted);
        return;
      }
      const isSeed = this.#seeds.includes(address);
      if (!isSeed && !this.#belongs(report)) survey.reject(address, STRANGER);
      else if (follows !== null) {
        this.#standbys.set(address, "orphaned");
        if (follows === primary || follows === "") continue;
        if (isSeed && !this.#belongs(report) && this.#isGraceOver()) {
          await this.#adopt(survey, report);
          return;
        }
        if (!addresses.has(follows)) {
          this.#standbys.set(follows, "orphaned");
          addresses.add(follows);
        }
      } else if (this.#succeeds(report)) {
        if (doubted === null) this.left.push(primary);
        await this.#adopt(survey, report);
        return;
      } else survey.reject(address, "it was detached from the primary");
    }
  }

  /** Whether a server that calls itself a primary replaces the unreachable one. */
  #succeeds(report: Report): boolean {
    const { address } = report;
    const state = this.#standbys.get(address);
    const belongs = this.#belongs(report);
    if (belongs && (state === "orphaned" || (state === "listed" && report.wasOrphaned)))
      return true;
    // It may have been detached just before the primary began to restart.
    if (!this.#isGraceOver()) return false;
    return state === undefined || address === this.#seeds[0] || (state === "listed" && belongs);
  }

  async #adopt(survey: Survey, report: Report): Promise<boolean> {
    const { address, follows, kind, marks } = report;
    // An answer without marks, as during a restart, must not open the door to any server.
    if (marks.length > 0 || kind !== this.kind) this.#marks = new Set(marks);
    this.kind = kind;
    this.#lostMs = null;
    if (kind !== "single") {
      [this.primary, this.left] = [null, []];
      this.#standbys.clear();
      return survey.adopt(report);
    }
    this.#notePrimary(follows || address, follows === null ? report.replicas : [address]);
    const isComplete = await survey.adopt(report);
    const own = follows ? await survey.ask(follows) : null;
    if (own?.kind !== "single") return isComplete;
    // A replica that has yet to sync has other marks than its primary, which may also deny INFO.
    this.#marks = new Set(own.marks.length === 0 ? [] : [...marks, ...own.marks]);
    if (own.follows !== null) return isComplete;
    this.#notePrimary(own.address, own.replicas);
    return survey.adopt(own);
  }

  #notePrimary(primary: string, replicas: readonly string[]): void {
    const standbys = this.#standbys;
    this.primary = primary;
    const back = this.left.findIndex((each) => each === primary || replicas.includes(each));
    if (back >= 0) this.left.length = back;
    for (const address of standbys.keys()) standbys.set(address, "absent");
    for (const address of replicas) standbys.set(address, "listed");
    standbys.delete(primary);
    for (const [address, state] of standbys)
      if (standbys.size > STANDBYS_MAX && state === "absent") standbys.delete(address);
  }
}
