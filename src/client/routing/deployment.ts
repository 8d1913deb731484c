/**
 * Owns the rule that the client stays with the deployment that it was given. Addresses pass to
 * other servers, so a server at an address that the client has learned must show the deployment's
 * marks. An address that the program gave needs none, once no known node has answered for a while:
 * a server that restarts without its data looks like any other.
 *
 * In a cluster or quorum, any member tells who serves the keys. Otherwise `succession.ts` does.
 */
import { realTime } from "../../env/real-time.ts";
import { ConnectionError, ReplyError } from "../client-errors.ts";
import type { Request } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { stringOf } from "../reply-values.ts";
import {
  type DeploymentKind,
  identityIn,
  MARK_QUESTIONS,
  marksIn,
  type Report,
} from "./node-report.ts";
import { STRANGER, Succession } from "./succession.ts";
import type { Survey } from "./survey.ts";

export class Deployment {
  kind: DeploymentKind | null = null;
  /** Set if the kind is "single". */
  succession: Succession | null = null;
  readonly #seeds: readonly string[];
  /** How long the known nodes may take to restart, before a doubtful one replaces them. */
  readonly #graceMs: number;
  /** Those of a cluster or quorum. */
  #marks = new Set<string>();
  /** Since when no member has given an answer. */
  #lostMs: number | null = null;

  constructor(seeds: readonly string[], graceMs: number) {
    this.#seeds = seeds;
    this.#graceMs = graceMs;
  }

  /** Throws unless the server behind a new connection belongs to the deployment. */
  async verify(address: string, ask: (words: Request) => Promise<ServerReply>): Promise<void> {
    const { kind, succession } = this;
    if (kind === null || (succession?.admitsAny(address) ?? this.#marks.size === 0)) return;
    const replies = await Promise.all(MARK_QUESTIONS[kind].map(ask));
    let doubt: string | null = STRANGER;
    if (succession !== null) doubt = succession.doubtOf(address, identityIn(replies));
    else if (this.#belongs({ kind, marks: marksIn(kind, replies) })) doubt = this.#lostMs = null;
    if (doubt === null) return;
    const error = replies[0]!.mark === "-" ? stringOf(replies[0]) : "";
    if (error.startsWith("LOADING ")) throw new ReplyError(error);
    const why = error.startsWith("BUSY ") ? error : doubt;
    throw new ConnectionError("UNREACHABLE", `${address}: ${why}`);
  }

  #shared({ kind, marks }: Pick<Report, "kind" | "marks">): number {
    return kind === this.kind ? marks.filter((mark) => this.#marks.has(mark)).length : 0;
  }

  /** A removed node may keep its ID in another cluster, so one common member proves nothing. */
  #belongs(report: Pick<Report, "kind" | "marks">): boolean {
    const [shared, known] = [this.#shared(report), this.#marks.size];
    if (known === 0) return report.kind === this.kind;
    return 2 * shared > known || (2 * shared === known && shared === report.marks.length);
  }

  /** Asks the nodes, and lets the survey adopt what is credible. `ranked` includes the seeds. */
  async find(survey: Survey, ranked: readonly string[]): Promise<void> {
    if (this.succession === null) return this.#findMember(survey, ranked);
    const report = await this.succession.find(survey);
    if (report !== null) await this.#adopt(survey, report);
  }

  async #findMember(survey: Survey, ranked: readonly string[]): Promise<void> {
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
    }
    if (hasAnswer) return;
    this.#lostMs ??= startMs;
    // Most members may have been replaced while the client was idle.
    const [closest] = doubtful.sort((a, b) => this.#shared(b) - this.#shared(a));
    const seed = doubtful.find(({ address }) => this.#seeds.includes(address));
    const isGraceOver = realTime.nowMs() - this.#lostMs >= this.#graceMs;
    if (closest !== undefined && this.#shared(closest) > 0) await this.#adopt(survey, closest);
    else if (seed !== undefined && isGraceOver) await this.#adopt(survey, seed);
  }

  /** Returns whether the survey may end. */
  async #adopt(survey: Survey, report: Report): Promise<boolean> {
    const { address, kind, marks } = report;
    // An answer without marks, as during a restart, must not open the door to any server.
    if (marks.length > 0 || kind !== this.kind) this.#marks = new Set(marks);
    this.kind = kind;
    this.#lostMs = null;
    if (kind !== "single") {
      this.succession = null;
      return survey.adopt(report);
    }
    if (this.succession !== null) await this.succession.adopt(survey, report);
    else {
      this.succession = new Succession(address, this.#seeds, this.#graceMs);
      await this.succession.adopt(survey, report, Infinity);
    }
    return true;
  }
}
