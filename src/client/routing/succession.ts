/**
 * Keeps what the client has seen of one primary and its replicas, and asks them when the primary
 * does not answer. `primary-table.ts` decides on their answers.
 */
import { realTime } from "../../env/real-time.ts";
import type { Identity, Report, Role } from "./node-report.ts";
import { type Candidate, choose, type Outage, type Standing } from "./primary-table.ts";
import { ANSWER_MS, OpenQuestions, type Survey } from "./survey.ts";

export const STRANGER =
  "a server of another deployment answers there. If it is yours, name it in seeds";
const REFUSALS: Partial<Record<Standing, string>> = {
  detached: "it was detached from the primary. If it is the successor, name it in seeds",
  replaced: "it has been replaced, and has not been a replica since",
};
const MINUTE_MS = 60_000;
const NODES_MAX = 64;

export class Succession {
  /** The address in use. */
  primary: string;
  readonly #seeds: readonly string[];
  readonly #graceMs: number;
  readonly #questions = new OpenQuestions();
  /** The primary's run ID. Null while only a replica has spoken of it, and "" if it does not tell. */
  #run: string | null = null;
  /** Those of the primary's last answer, and of the replicas that have answered since. */
  #marks: readonly string[] = [];
  readonly #replicaMarks = new Set<string>();
  readonly #nodes = new Map<string, Standing>();
  /** The marks that each replaced primary had. */
  readonly #formerMarks = new Map<string, readonly string[]>();
  /** The primaries of replicas at given addresses. */
  readonly #named = new Set<string>();
  /** When a survey last took the primary's answer. */
  #heardMs = 0;
  /** Since when the primary has given no answer. */
  #lostMs: number | null = null;

  constructor(address: string, seeds: readonly string[], graceMs: number) {
    this.primary = address;
    this.#seeds = seeds;
    this.#graceMs = graceMs;
  }

  /** Whether the client must keep looking, to tell a detached replica from a promoted one. */
  get hasStandbys(): boolean {
    return this.#nodes.size > 0;
  }

  get isLost(): boolean {
    return this.#lostMs !== null;
  }

  /** False if the servers deny INFO, or have not been asked. */
  get hasMarks(): boolean {
    return this.#marks.length > 0;
  }

  /** A question of that time has no answer yet. */
  noteSilence(sinceMs: number): void {
    this.#lostMs ??= Math.max(sinceMs, this.#heardMs);
  }

  /** Whether the primary's answer differs from its last one. */
  isNews({ follows, replicas }: Role, marks: readonly string[]): boolean {
    const listed = [...this.#nodes].filter(([, standing]) => standing === "listed");
    return (
      follows !== null ||
      this.isLost ||
      marks.some((mark) => !this.#marks.includes(mark)) ||
      listed.length !== new Set(replicas).size ||
      listed.some(([address]) => !replicas.includes(address))
    );
  }

  /** Whether any server at this address may get calls, since the table would take it too. */
  admitsAny(address: string): boolean {
    if (!this.hasMarks) return true;
    if (address !== this.primary) return false;
    return this.#run === null || (!this.hasStandbys && this.#isGiven(address));
  }

  /** Why the server behind a new connection must get no call before a survey; null if it may. */
  doubtOf(address: string, { isReplica, marks, run }: Identity): string | null {
    if (isReplica && this.#isGiven(address) && this.#hasLasted(this.#graceMs)) return null;
    if (!this.#belongs(marks)) return address === this.primary ? "it has restarted" : STRANGER;
    return isReplica || run === (this.#run ?? run) ? null : "it is not the primary in use";
  }

  #isGiven(address: string): boolean {
    return this.#seeds.includes(address) || this.#named.has(address);
  }

  #belongs(marks: readonly string[]): boolean {
    const isKnown = (mark: string): boolean =>
      this.#marks.includes(mark) || this.#replicaMarks.has(mark);
    return !this.hasMarks || marks.some(isKnown);
  }

  #hasLasted(ms: number): boolean {
    return this.#lostMs !== null && realTime.nowMs() - this.#lostMs >= ms;
  }

  #outage(): Outage {
    if (this.#hasLasted(MINUTE_MS)) return "minute";
    if (this.#hasLasted(this.#graceMs)) return "grace";
    return this.#questions.mayYetAnswer(this.primary, this.#lostMs!) ? "none" : "begun";
  }

  #standingOf({ address, marks, wasOrphaned }: Report): Standing {
    if (address === this.primary) return "in use";
    let standing = this.#nodes.get(address) ?? "unknown";
    // The successor's own history shows its replica, or an address that now leads to the successor.
    const former = this.#formerMarks.get(address);
    if (former && marks.some((mark) => this.#marks.includes(mark) && !former.includes(mark)))
      standing = "listed";
    return standing === "listed" && wasOrphaned ? "outlived" : standing;
  }

  #candidateOf(report: Report): Candidate & { readonly report: Report } {
    const { address, follows, kind, marks, run } = report;
    const isSingle = kind === "single";
    const hasMarks = isSingle && this.#belongs(marks);
    // Without a run ID, only an outage hints at a restart.
    const seemsSame = !this.isLost && (hasMarks || (isSingle && this.#run === null));
    return {
      report,
      standing: this.#standingOf(report),
      isSameProcess: this.#run ? run === this.#run : seemsSame,
      isGiven: this.#isGiven(address),
      hasMarks,
      role: !isSingle ? "member" : follows === null ? "primary" : "replica",
    };
  }

  /** Asks the primary, and if need be all known nodes. Returns the answer that the table takes. */
  async find(survey: Survey): Promise<Report | null> {
    const { primary } = this;
    const questions = this.#questions;
    const startMs = realTime.nowMs();
    const all = [...new Set([primary, ...this.#nodes.keys(), ...this.#named, ...this.#seeds])];
    await questions.ask(
      survey,
      this.isLost ? all : [primary],
      all.length > 1 ? ANSWER_MS : Infinity,
    );
    const own = questions.answerOf(primary);
    if (own !== null && this.#candidateOf(own).isSameProcess) return own;
    if (!this.isLost) {
      this.noteSilence(startMs);
      await questions.ask(survey, all.slice(1), ANSWER_MS);
    }
    const outage = this.#outage();
    const reports = questions.take();
    for (const report of reports) if (report.address !== primary) this.#hearReplica(report);
    const candidates = reports.map((report) => this.#candidateOf(report));
    const chosen = choose(candidates, outage);
    if (chosen !== undefined) return chosen.report;
    for (const { hasMarks, report, role, standing } of candidates) {
      const why = REFUSALS[standing] ?? (hasMarks || role === "replica" ? null : STRANGER);
      if (why !== null) survey.reject(report.address, why);
    }
    return null;
  }

  /** Notes what a replica says while the primary gives no answer. */
  #hearReplica(report: Report): void {
    const { address, follows, kind, marks } = report;
    if (follows === null || kind !== "single") return;
    const standing = this.#standingOf(report);
    const wasOurs = standing === "listed" || standing === "outlived";
    const isOurs = follows === this.primary || (wasOurs && this.#belongs(marks));
    if (isOurs) {
      this.#note(address, "outlived");
      for (const mark of marks) this.#replicaMarks.add(mark);
    }
    if (follows === "" || follows === this.primary || this.#nodes.has(follows)) return;
    if (isOurs) this.#note(follows, "listed");
    else if (this.#seeds.includes(address)) this.#named.add(follows);
  }

  /** Makes a server the primary, or if it is a replica, the one that it follows. */
  async adopt(survey: Survey, report: Report, patienceMs: number = ANSWER_MS): Promise<void> {
    const { address, follows } = report;
    const isSuccessor = address !== this.primary;
    if (isSuccessor) {
      this.#note(this.primary, "replaced");
      this.#formerMarks.set(this.primary, this.#marks);
    }
    this.#take(report);
    await (isSuccessor ? survey.replace(report) : survey.adopt(report));
    if (!follows) return;
    await this.#questions.ask(survey, [follows], patienceMs);
    const [own] = this.#questions.take();
    if (own?.kind !== "single" || own.follows !== null) return;
    this.#take(own);
    // A replica that has yet to sync has other marks than its primary.
    for (const mark of report.marks) this.#replicaMarks.add(mark);
    await survey.adopt(own);
  }

  #take({ address, follows, marks, replicas, run }: Report): void {
    const nodes = this.#nodes;
    this.primary = follows || address;
    this.#run = follows ? null : run;
    this.#marks = marks;
    this.#heardMs = realTime.nowMs();
    this.#lostMs = null;
    this.#replicaMarks.clear();
    this.#named.clear();
    this.#questions.restart(this.primary);
    for (const [each, standing] of nodes) if (standing !== "replaced") nodes.set(each, "detached");
    for (const each of follows ? [address] : replicas) this.#note(each, "listed");
    this.#forget(this.primary);
    for (const [each, standing] of nodes)
      if (nodes.size > NODES_MAX && standing !== "listed" && !this.#isGiven(each))
        this.#forget(each);
  }

  #note(address: string, standing: Standing): void {
    this.#nodes.set(address, standing);
    this.#formerMarks.delete(address);
  }

  #forget(address: string): void {
    this.#nodes.delete(address);
    this.#formerMarks.delete(address);
  }
}
