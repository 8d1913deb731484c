/**
 * Leads an embedded replica through the failovers of a quorum, as Sentinel would lead a server.
 * Each link tells the members and their lineage. While the link is down or silent, the finder asks
 * the source how it is, and if that does not serve, the other members and the configured address.
 *
 * Invariant: a server at an address that the finder has learned is followed only within the
 * lineage, and only if it is not known to lack a scope that the replica has. The configured address
 * may start another lineage, but only if neither a primary nor a majority of this one answers.
 */
import { latin1Bytes } from "../base/bytes.ts";
import type { Endpoint } from "../env/network.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import { requestBytes } from "../protocol/request.ts";
import { MigrateConnections } from "../server/migrate-connections.ts";
import { type MemberReport, parseReport, REPORT_REQUEST } from "../topology/member-report.ts";
import { loginWords } from "./handshake.ts";

const ANSWER_MS = 2000;
const RETRY_MS = 500;
const OTHER_LINEAGE = "The server does not have the data of the quorum that this replica follows";

type Answer = { readonly endpoint: Endpoint; readonly report: MemberReport | null };

function isSame(one: Endpoint, other: Endpoint): boolean {
  return one.host === other.host && one.port === other.port;
}

export class PrimaryFinder {
  private readonly parts: JournalDeps;
  private readonly configured: Endpoint;
  private readonly moveTo: (source: Endpoint) => void;
  private readonly peers: MigrateConnections;
  /** From the last source that was followed; null if that was no member. */
  private quorum: MemberReport | null = null;
  /** From the handshake under way. */
  private offered: MemberReport | null = null;
  /** The last search has found no primary, and too few members to elect one. */
  private isQuorumGone = false;
  /** When the last search ended; Infinity during one. */
  private searchedMs = Number.NEGATIVE_INFINITY;
  /** Why the log last said that the replica does not move; null since a link was made. */
  private explained: string | null = null;

  constructor(parts: JournalDeps, configured: Endpoint, moveTo: (source: Endpoint) => void) {
    this.parts = parts;
    this.configured = configured;
    this.moveTo = moveTo;
    const after = (ms: number, run: () => void): (() => void) => {
      let isCancelled = false;
      parts.after(ms, () => isCancelled || run());
      return () => (isCancelled = true);
    };
    this.peers = new MigrateConnections(parts.network, {
      monotonicMs: () => this.nowMs,
      after,
      soon: parts.soon,
    });
  }

  private get nowMs(): number {
    return this.parts.context.store.clock.monotonicMs();
  }

  /** Takes a source's report during the handshake. Returns why it must not be followed, or null. */
  check(source: Endpoint, line: string): string | null {
    this.offered = parseReport(line);
    const isFree = this.quorum === null || (this.isQuorumGone && isSame(source, this.configured));
    if (!isFree && !this.isOfLineage(this.offered)) return OTHER_LINEAGE;
    return this.lackOf({ endpoint: source, report: this.offered });
  }

  /** Names the scopes that a copy of this member would take from the replica; null for none. */
  private lackOf({ endpoint, report }: Answer): string | null {
    const lost = report?.unfollowed.filter((one) => !this.quorum?.unfollowed.includes(one)) ?? [];
    if (lost.length === 0 || isSame(endpoint, this.configured)) return null;
    const { host, port } = endpoint;
    return `The member ${host}:${port} lacks a scope that this replica has: ${lost.join(", ")}`;
  }

  /** Tells the application why a server is not followed, once. */
  explain(lack: string): void {
    const { host, port } = this.configured;
    const { context, hosting } = this.parts;
    if (lack !== this.explained)
      hosting.alert(context, `${lack}. The replica keeps trying ${host}:${port}`);
    this.explained = lack;
  }

  /** The source that was checked last has agreed to send its data. */
  linked(): void {
    this.quorum = this.offered?.lineage ? this.offered : null;
    this.isQuorumGone = false;
    this.explained = null;
  }

  private isOfLineage(report: MemberReport | null): boolean {
    return report !== null && report.lineage === this.quorum?.lineage;
  }

  /** `heardMs` is when the source last sent anything, or null without a link. */
  tick(source: Endpoint, heardMs: number | null): void {
    const { nowMs, quorum, searchedMs } = this;
    if (quorum === null) return;
    const dueMs =
      heardMs === null ? searchedMs + RETRY_MS : Math.max(heardMs, searchedMs) + quorum.downAfterMs;
    if (nowMs < dueMs) return;
    this.searchedMs = Number.POSITIVE_INFINITY;
    this.search(source, quorum, (leader) => {
      this.searchedMs = this.nowMs;
      // A silent link is worth more than an address that may be dead.
      const found = leader ?? (heardMs === null ? this.configured : source);
      if (this.quorum === quorum && !isSame(found, source)) this.moveTo(found);
    });
  }

  /** Finds the source if it still serves, else the primary if it has the scopes, else nothing. */
  private search(source: Endpoint, quorum: MemberReport, done: (found?: Endpoint) => void): void {
    const { configured } = this;
    const isPrimary = ({ report }: Answer): boolean =>
      this.isOfLineage(report) && report!.role === "primary";
    const isMember = ({ report }: Answer): boolean => this.isOfLineage(report);
    this.ask([source], isPrimary, ([own]) => {
      if (isMember(own!) && own!.report!.role !== "none" && this.lackOf(own!) === null) {
        done(source);
        return;
      }
      const others = [configured, ...quorum.members.filter((one) => !isSame(one, configured))];
      this.ask(others, isPrimary, (answers) => {
        const primary = answers.find(isPrimary);
        const mayElect = 2 * answers.filter(isMember).length > quorum.members.length;
        if (this.quorum === quorum) this.isQuorumGone = primary === undefined && !mayElect;
        const lack = primary === undefined ? null : this.lackOf(primary);
        if (lack !== null) this.explain(lack);
        done(lack === null ? primary?.endpoint : undefined);
      });
    });
  }

  /** Calls back once all have answered or failed to, or an answer is enough. */
  private ask(
    endpoints: readonly Endpoint[],
    isEnough: (answer: Answer) => boolean,
    done: (answers: readonly Answer[]) => void,
  ): void {
    const auth = loginWords(this.parts.context.config).map((word) => latin1Bytes(word));
    const request = { auth, timeoutMs: ANSWER_MS, commands: [requestBytes(REPORT_REQUEST)] };
    const answers: Answer[] = [];
    let isOver = false;
    for (const endpoint of endpoints) {
      this.peers.ask({ ...endpoint, ...request }, ({ lines }) => {
        if (isOver) return;
        const answer = { endpoint, report: parseReport(lines[0] ?? "") };
        isOver = answers.push(answer) === endpoints.length || isEnough(answer);
        if (isOver) done(answers);
      });
    }
  }
}
