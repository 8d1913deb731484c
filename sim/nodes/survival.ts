/**
 * The rule for elections: an acknowledged write may vanish only if faults destroyed every copy of
 * it, or kept every copy out of the election for a whole timeout: without a break, and counted from
 * its last heartbeat.
 *
 * It records which servers hold which writes by reading them as a client would, which servers the
 * faults keep apart, and what each new writer began with.
 */
import assert from "node:assert/strict";
import { writersOf } from "./checks.ts";
import type { Acknowledged, SimClient } from "./client.ts";
import type { SimServer } from "./server.ts";
import type { Stage } from "./stage.ts";

const POLL_MS = 25;
/** Timeouts count from the last heartbeat, which precedes the fault by up to this share of one. */
const HEARTBEAT_SHARE = 0.3;
/** A server that returns while the votes are cast, or its links are rebuilt, comes too late. */
const ELECTION_MS = 2500;
/** What a killed server has sent may still be under way for this long. */
const IN_FLIGHT_MS = 50;

export type SurvivalRules = {
  readonly timeoutMs: number;
  /** A cluster does not wait for a process that has provably ended. */
  readonly skipsDead: boolean;
  /** The faults are such that nothing excuses a loss. */
  readonly isLossless: boolean;
};

type Copy = {
  readonly atMs: number;
  readonly starts: number;
  readonly numbers: ReadonlySet<number>;
};

/** The faults in force at one moment. */
type Moment = {
  readonly atMs: number;
  readonly dead: readonly SimServer[];
  readonly starts: ReadonlyMap<SimServer, number>;
  /** Not running, or unable to write a vote. */
  readonly absent: readonly SimServer[];
  readonly cut: readonly (readonly [SimServer, SimServer])[];
  /** Those of `cut` in which nothing gets from the first to the second. */
  readonly blocked: readonly (readonly [SimServer, SimServer])[];
};

type Takeover = {
  readonly writer: SimServer;
  readonly previous: SimServer | null;
  readonly own: Copy;
  /** When the votes were counted; see `electionsOf`. */
  readonly elections: readonly number[];
  /** What each server held when it was last read before. */
  readonly copies: ReadonlyMap<SimServer, Copy>;
};

type Watched = {
  readonly client: SimClient;
  readonly copies: Map<SimServer, Copy>;
  readonly takeovers: Takeover[];
  /** The writer and the number of its start; empty while there is none. */
  term: string;
};

export class Survival {
  readonly stop: () => void;
  private readonly stage: Stage;
  private readonly servers: readonly SimServer[];
  private readonly rules: SurvivalRules;
  private readonly watched: readonly Watched[];
  private readonly moments: Moment[] = [];

  constructor(stage: Stage, clients: readonly SimClient[], rules: SurvivalRules) {
    this.stage = stage;
    this.servers = clients[0]!.plan.servers;
    this.rules = rules;
    this.watched = clients.map((client) => ({
      client,
      copies: new Map(),
      takeovers: [],
      term: "",
    }));
    this.stop = stage.time.timers.every(POLL_MS, () => this.poll());
  }

  /** Call before each fault: a server that it stops cannot be read afterwards. */
  readCopies(): void {
    for (const watched of this.watched) {
      this.pollWriter(watched);
      this.readAll(watched);
    }
  }

  /** Every write that the final writers lack must have had an excuse at the takeover that lost it. */
  check(): void {
    this.poll();
    for (const { client, takeovers } of this.watched) {
      const { writer } = takeovers.at(-1)!;
      const { numbers } = this.read(client, writer)!;
      for (const [number, write] of client.acknowledged) {
        this.stage.count("judged writes");
        if (numbers.has(number)) continue;
        const what = `write ${number} of ${client.plan.prefix} on ${write.server.name} is lost`;
        assert(!this.rules.isLossless, `${what}, though processes only ended, one at a time`);
        const takeover = takeovers.find((one) => loses(one, number, write));
        assert(takeover !== undefined, `${what} without a change of the writer`);
        const holder = this.servers.find((one) =>
          takeover.elections.every((atMs) =>
            this.isIgnored(one, { ...takeover, electedMs: atMs }, number, write),
          ),
        );
        const atMs = this.stage.elapsed(takeover.own.atMs);
        assert(!holder, `${what}: ${takeover.writer.name} won at ${atMs}, ${holder?.name} had it`);
        client.kept.delete(number);
        this.stage.count("excused losses");
      }
      client.check(writer);
    }
  }

  private poll(): void {
    const { servers, stage } = this;
    const cut = servers.flatMap((a) =>
      servers.filter((b) => stage.areApart(a, b)).map((b) => [a, b] as const),
    );
    this.moments.push({
      atMs: stage.time.nowMs,
      dead: servers.filter(({ phase }) => phase === "down"),
      starts: new Map(servers.map((one) => [one, one.starts])),
      absent: servers.filter(({ disk, phase }) => phase !== "running" || disk.state !== "sound"),
      cut,
      blocked: cut.filter(([from, to]) => stage.isCut(from, to)),
    });
    for (const watched of this.watched) this.pollWriter(watched);
  }

  private pollWriter(watched: Watched): void {
    const { client, copies, takeovers } = watched;
    const { prefix } = client.plan;
    const writers = writersOf(this.servers, prefix);
    assert(writers.length < 2, `two writers of ${prefix}: ${writers.map(({ name }) => name)}`);
    const [writer] = writers;
    if (writer === undefined) {
      watched.term = "";
      this.readAll(watched);
      return;
    }
    const term = `${writer.name} ${writer.starts}`;
    const own = term === watched.term ? null : this.read(client, writer);
    if (own === null) return;
    const previous = takeovers.at(-1)?.writer ?? null;
    watched.term = term;
    const elections = this.electionsOf(writer, takeovers.at(-1)?.own.atMs ?? 0);
    takeovers.push({ writer, previous, own, elections, copies: new Map(copies) });
    if (previous === writer) return;
    if (previous !== null) this.stage.count("new writers");
    this.stage.note(`--- ${writer.name} writes ${prefix}`);
  }

  /**
   * A crash, or in a quorum a slow read, can keep a winner from writing for seconds. A server that
   * returns meanwhile is too late for that election. Otherwise the first write, which is now, dates
   * the election well enough.
   */
  private electionsOf(writer: SimServer, sinceMs: number): number[] {
    const { moments, stage } = this;
    const { nowMs } = stage.time;
    const startMs = nowMs - Number(stage.elapsed(nowMs));
    const timesOf = (text: string): number[] =>
      stage.events
        .filter((one) => one.includes(` ${writer.name}: ${text}`))
        .map((one) => startMs + Number.parseFloat(one));
    const lastOf = (text: string, untilMs: number): number =>
      timesOf(text).findLast((atMs) => atMs <= untilMs) ?? 0;
    const quorumWins = timesOf("Quorum: elected");
    const wasHeldUp = (wonMs: number): boolean => {
      const stalledMs = quorumWins.includes(wonMs) ? lastOf("a read stalls", wonMs) : 0;
      return stalledMs > 0 && stalledMs >= lastOf("the read has ended", wonMs);
    };
    const hasCrashedSince = (wonMs: number): boolean =>
      moments.some(
        ({ atMs, starts }) => atMs > wonMs - POLL_MS && starts.get(writer)! < writer.starts,
      );
    const wins = [...quorumWins, ...timesOf("This node has taken over")].filter(
      (ms) => ms > sinceMs,
    );
    if (wins.length === 0) return [nowMs];
    return wins.map((wonMs) => (hasCrashedSince(wonMs) || wasHeldUp(wonMs) ? wonMs : nowMs));
  }

  private readAll({ client, copies }: Watched): void {
    for (const server of this.servers) {
      const { disk, phase, starts } = server;
      const hasFiles = [...disk.files.keys()].some((path) => /\.(rdb|aof)$/.test(path));
      if (phase === "down" && !hasFiles) {
        copies.set(server, { atMs: this.stage.time.nowMs, starts, numbers: new Set() });
        continue;
      }
      const before = copies.get(server);
      const copy = this.read(
        client,
        server,
        before !== undefined && before.starts <= server.logCutAfterStart,
      );
      if (copy === null) continue;
      // Only a fault destroys a copy. What a running server drops, it was told to drop.
      const dropped = before?.starts === copy.starts ? before.numbers : [];
      copies.set(server, { ...copy, numbers: new Set([...dropped, ...copy.numbers]) });
    }
  }

  /** Null if the server cannot tell. A log that is cut within a copy of a scope has lost it. */
  private read({ plan }: SimClient, server: SimServer, wasLogCut = false): Copy | null {
    server.askWithin(0, ["READONLY"]);
    server.askWithin(0, ["SELECT", plan.db]);
    const reply = server.askWithin(0, ["LRANGE", `${plan.prefix}a`, 0, -1]);
    server.askWithin(0, ["READWRITE"]);
    const isTorn = wasLogCut && String(reply).startsWith("-LOADING This member is copying");
    const list = isTorn || String(reply).startsWith("-MOVED") ? [] : reply;
    if (!Array.isArray(list)) return null;
    const { starts } = server;
    return { atMs: this.stage.time.nowMs, starts, numbers: new Set(list.map(Number)) };
  }

  /** True if this server had the write and the election could have known. */
  private isIgnored(
    holder: SimServer,
    { copies, electedMs, own, previous, writer }: Takeover & { electedMs: number },
    number: number,
    write: Acknowledged,
  ): boolean {
    const copy = copies.get(holder);
    const isRead = copy !== undefined && copy.atMs >= write.atMs;
    const hasIt = copy?.numbers.has(number) || (!isRead && holder === write.server);
    if (holder === writer || !hasIt) return false;
    const { skipsDead, timeoutMs } = this.rules;
    const endMs = write.atMs < electedMs ? electedMs : own.atMs;
    const moments = this.moments.filter(
      ({ atMs }) => atMs <= endMs && atMs > endMs - timeoutMs - ELECTION_MS,
    );
    const underWay = write.server === previous ? this.whileUnderWay(write, holder) : [];
    // A process that lives through a single poll has had no time for a heartbeat.
    const isBetweenDeaths = (i: number): boolean =>
      [i - 1, i + 1].every((at) => moments[at]?.dead.includes(holder));
    const isKeptOut = ({ absent, atMs, cut, dead }: Moment, i: number): boolean =>
      absent.includes(holder) ||
      isBetweenDeaths(i) ||
      underWay.includes(atMs) ||
      cut.some(([a, b]) => a === holder && (b === writer || (b !== previous && !dead.includes(b))));
    if (longestRun(moments.map(isKeptOut)) * POLL_MS >= timeoutMs * (1 - HEARTBEAT_SHARE))
      return false;
    if (!skipsDead || !moments.some(({ dead }) => dead.includes(holder))) return true;
    // A dead primary must have passed on all but its last moment.
    const hasDied = ({ atMs, dead }: Moment): boolean =>
      dead.includes(holder) && atMs >= write.sentMs && atMs < write.atMs + IN_FLIGHT_MS + POLL_MS;
    return holder === write.server && !moments.some(hasDied);
  }

  /** The moments of the cut behind which a write was made, and waited on its way to `holder`. */
  private whileUnderWay({ cutOff, server, sentMs }: Acknowledged, holder: SimServer): number[] {
    const { moments } = this;
    const isOpen = ({ blocked }: Moment): boolean =>
      !blocked.some(([from, to]) => from === server && to === holder);
    const sent = moments.findLastIndex(({ atMs }) => atMs < sentMs);
    const first = moments.findLastIndex((moment, i) => i <= sent && isOpen(moment)) + 1;
    const end = moments.findIndex((moment, i) => i > sent && isOpen(moment));
    // The cut may have begun between the last look and the write.
    if (first > sent && !cutOff.includes(holder)) return [];
    return moments.slice(first, end < 0 ? undefined : end).map(({ atMs }) => atMs);
  }
}

function loses({ own, writer }: Takeover, number: number, write: Acknowledged): boolean {
  const sinceMs = writer === write.server ? write.atMs : write.sentMs;
  return own.atMs > sinceMs && !own.numbers.has(number);
}

/** The most polls in a row that were true. */
function longestRun(polls: readonly boolean[]): number {
  let [longest, run] = [0, 0];
  for (const isTrue of polls) {
    run = isTrue ? run + 1 : 0;
    longest = Math.max(longest, run);
  }
  return longest;
}
