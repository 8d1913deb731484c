/**
 * The rule for elections: an acknowledged write may vanish only if faults destroyed every copy of
 * it (`mishaps.ts`), or kept every copy out of the election for a whole timeout: without a break,
 * and counted from its last heartbeat (`excuses.ts`). A load is no such fault, nor is a clean stop
 * by itself. A hand-over loses no write, and no election loses an old one.
 *
 * It records which servers hold which writes by reading them as a client would, which servers the
 * faults keep apart, and what each new writer began with.
 */

import assert from "node:assert/strict";
import { mark } from "../../src/base/mark.ts";
import { writersOf } from "./checks.ts";
import type { Acknowledged, SimClient } from "./client.ts";
import {
  EXCUSES,
  type Excuse,
  excusedBy,
  excuseOf,
  type HolderState,
  IN_FLIGHT_MS,
  mostDoubtful,
  POLL_MS,
  pollsHeldUp,
  RETURN_MS,
} from "./excuses.ts";
import { destroys, harmsFiles, mayCutLog } from "./mishaps.ts";
import type { SimServer } from "./server.ts";
import type { Election, Stage } from "./stage.ts";

export const JUDGED_WITH_AOF = "judged writes with an AOF";

export type SurvivalRules = {
  readonly timeoutMs: number;
  /** A cluster does not wait for a process that has provably ended. */
  readonly skipsDead: boolean;
  /** The longest that a lost write was on a primary which the others heard. */
  readonly lossMsMax: number;
  /** In a quorum of three, a write that WAIT has confirmed outlives any one member. */
  readonly keepsConfirmed: boolean;
  /** The faults are such that nothing excuses a loss. */
  readonly isLossless: boolean;
};

/** With `cluster-replica-validity-factor 10`, which adds a timeout and the period of pings. */
export function clusterRules(timeoutMs: number, isLossless = false): SurvivalRules {
  const lossMsMax = 12 * timeoutMs + 1000;
  return { timeoutMs, skipsDead: true, lossMsMax, keepsConfirmed: false, isLossless };
}

export function quorumRules(timeoutMs: number, members: number, isLossless = false): SurvivalRules {
  const keepsConfirmed = members === 3;
  return { timeoutMs, skipsDead: false, lossMsMax: 11 * timeoutMs, keepsConfirmed, isLossless };
}

type Reading = {
  readonly atMs: number;
  readonly starts: number;
  readonly numbers: ReadonlySet<number>;
  /** The host that the server redirected to, if its shard does not have the slot. */
  readonly movedTo?: string | undefined;
};

/** The last reading of a server. Its `numbers` include those that it has lost without a cause. */
type Copy = Reading & {
  /** For a number that has arrived between two reads: the time of the first of them. */
  readonly lackedMs: ReadonlyMap<number, number>;
  /** When each number was first read from this process. */
  readonly seenMs: ReadonlyMap<number, number>;
  /** Those of `numbers` that it has lost. */
  readonly owed: readonly number[];
  /** How many writes the client had had acknowledged, by any server. */
  readonly acknowledged: number;
};

/** The faults in force at one moment. */
type Moment = {
  readonly atMs: number;
  readonly dead: readonly SimServer[];
  /** Those of `dead` that have shut down cleanly, with persistence. */
  readonly stopped: readonly SimServer[];
  readonly starts: ReadonlyMap<SimServer, number>;
  /** The snapshot of each server that has no AOF. A save replaces the object. */
  readonly snapshots: ReadonlyMap<SimServer, object | undefined>;
  /** Dead or paused. */
  readonly away: readonly SimServer[];
  readonly loading: readonly SimServer[];
  /** The host that each server follows, by the prefix of the election's group. */
  readonly sources: ReadonlyMap<SimServer, ReadonlyMap<string, string | undefined>>;
  /** Those whose disk is anything but sound. */
  readonly unsound: readonly SimServer[];
  /** Unable to write a vote. */
  readonly broken: readonly SimServer[];
  readonly cut: readonly (readonly [SimServer, SimServer])[];
  /** Those of `cut` in which nothing gets from the first to the second. */
  readonly blocked: readonly (readonly [SimServer, SimServer])[];
};

type Takeover = {
  readonly writer: SimServer;
  readonly previous: SimServer | null;
  readonly own: Reading;
  /** When the previous writer began. */
  readonly sinceMs: number;
  readonly elections: readonly Election[];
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
      const numbers = client.writesOn(writer);
      for (const [number, write] of client.acknowledged) {
        this.stage.count("judged writes");
        if (/always|everysec/.test(write.server.files)) this.stage.count(JUDGED_WITH_AOF);
        if (numbers.has(number)) continue;
        const what = `write ${number} of ${client.plan.prefix} on ${write.server.name} is lost`;
        assert(!this.rules.isLossless, `${what}, though processes only ended, one at a time`);
        const takeover = takeovers.find((one) => loses(one, number, write));
        assert(takeover !== undefined, `${what} without a change of the writer`);
        const wasPassedOn = isPassedOn(takeovers, number, write.server);
        this.stage.count(excusedBy(this.judge(takeover, client, number, write, wasPassedOn)));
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
      snapshots: new Map(servers.map((one) => [one, onlySnapshotOf(one)])),
      stopped: servers.filter(({ files, hasExited }) => hasExited && files !== "none"),
      away: servers.filter(({ phase }) => phase === "down" || phase === "paused"),
      sources: new Map(servers.map((one) => [one, one.sources()])),
      loading: servers.filter(({ phase }) => phase === "loading"),
      unsound: servers.filter(
        ({ disk, isBlocked }) =>
          isBlocked || disk.state !== "sound" || Number.isFinite(disk.capacityBytes),
      ),
      broken: servers.filter(({ disk, isBlocked }) => isBlocked || !/sound|slow/.test(disk.state)),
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
    this.readCopy(watched, writer);
    const sinceMs = takeovers.at(-1)?.own.atMs ?? 0;
    const elections = this.electionsOf(writer, prefix, sinceMs);
    takeovers.push({ writer, previous, own, sinceMs, elections, copies: new Map(copies) });
    if (previous === writer) return;
    if (previous !== null) this.stage.count("new writers");
    this.stage.note(`--- ${writer.name} writes ${prefix}`);
  }

  /** Those that may have made this server the writer. A quorum may first elect a stand-in. */
  private electionsOf(writer: SimServer, prefix: string, sinceMs: number): Election[] {
    const { elections, time } = this.stage;
    const isCluster = writer.directives["cluster-enabled"] === "yes";
    const group = elections.some((one) => one.group === prefix) ? prefix : "";
    const found = elections.filter(
      (one) => one.atMs > sinceMs && one.group === group && (!isCluster || one.server === writer),
    );
    // A primary that gets a slot, or its lease back, needs no election.
    const none = { group, cause: "restart", tookMs: 0, server: writer, atMs: time.nowMs } as const;
    return found.length > 0 ? found : [none];
  }

  private readAll(watched: Watched): void {
    for (const server of this.servers) this.readCopy(watched, server);
  }

  private readCopy(watched: Watched, server: SimServer): void {
    const { client, copies } = watched;
    const { disk, mishaps, phase, starts } = server;
    const before = copies.get(server);
    const wasLogCut = mishaps.some(
      (one) => mayCutLog(one) && one.atMs >= (before?.atMs ?? Infinity),
    );
    const now =
      phase === "down" && disk.dataPaths.length === 0
        ? { atMs: this.stage.time.nowMs, starts, numbers: new Set<number>() }
        : this.read(client, server, wasLogCut);
    if (now === null) return;
    const isSameProcess = before?.starts === starts;
    const lackedMs = new Map(before?.lackedMs);
    const seenMs = new Map(isSameProcess ? before.seenMs : []);
    for (const number of now.numbers) {
      if (isSameProcess && !before.numbers.has(number)) lackedMs.set(number, before.atMs);
      if (!seenMs.has(number)) seenMs.set(number, now.atMs);
    }
    const owed = this.stillOwed(watched, server, now);
    const numbers = new Set([...owed, ...now.numbers]);
    copies.set(server, {
      ...now,
      numbers,
      owed,
      lackedMs,
      seenMs,
      acknowledged: client.acknowledged.size,
    });
  }

  /**
   * The writes that a server lacks now, and for which it still counts as a holder. Only two things
   * release it: a fault that destroys the copy, and parting from the slot while the slot's writer
   * has the write. Either the slot has moved, or the server now follows another primary.
   */
  private stillOwed(watched: Watched, server: SimServer, now: Reading): number[] {
    const { client, copies, takeovers } = watched;
    const before = copies.get(server);
    const sinceMs = new Map<number, number>();
    for (const number of before?.numbers ?? [])
      if (!now.numbers.has(number)) sinceMs.set(number, before!.atMs);
    for (const [number, write] of [...client.acknowledged].slice(before?.acknowledged))
      if (write.server === server && !now.numbers.has(number)) sinceMs.set(number, write.sentMs);
    const last = takeovers.at(-1);
    const isElsewhere = last !== undefined && now.movedTo === last.writer.host && sinceMs.size > 0;
    const passedOn = isElsewhere ? [last.own, this.read(client, last.writer)] : [];
    return [...sinceMs.keys()].filter((number) => {
      const hasMoved = passedOn.some((reading) => reading?.numbers.has(number));
      if (hasMoved) mark("a copy has moved with its slot");
      return !hasMoved && !this.wasDestroyed(watched, server, number, sinceMs.get(number)!);
    });
  }

  private wasDestroyed(
    watched: Watched,
    server: SimServer,
    number: number,
    sinceMs: number,
  ): boolean {
    const mishaps = server.mishaps.filter(({ atMs }) => atMs >= sinceMs);
    if (mishaps.length === 0) return false;
    const before = watched.copies.get(server);
    // The reply may still be under way.
    const write = watched.client.acknowledged.get(number) ?? {
      server: null,
      atMs: sinceMs,
      sentMs: sinceMs,
    };
    const isOwn = write.server === server && !isPassedOn(watched.takeovers, number, server);
    const held = {
      isOwn,
      earliestMs: Math.max(write.atMs, before?.lackedMs.get(number) ?? 0),
      latestMs: isOwn ? write.atMs : (before?.seenMs.get(number) ?? write.atMs),
      hadDiskFault: this.momentsSince(write.sentMs).some(({ unsound }) => unsound.includes(server)),
    };
    return mishaps.some((mishap) => destroys(mishap, held));
  }

  private momentsSince(fromMs: number, toMs: number = Infinity): Moment[] {
    return this.moments.filter(({ atMs }) => atMs >= fromMs - POLL_MS && atMs <= toMs);
  }

  /** Null if the server cannot tell. A log that is cut within a copy of a scope has lost it. */
  private read({ plan }: SimClient, server: SimServer, wasLogCut = false): Reading | null {
    server.askWithin(0, ["READONLY"]);
    server.askWithin(0, ["SELECT", plan.db]);
    const reply = server.askWithin(0, ["LRANGE", `${plan.prefix}a`, 0, -1]);
    server.askWithin(0, ["READWRITE"]);
    const isTorn = wasLogCut && String(reply).startsWith("-LOADING This member is copying");
    if (isTorn) mark("a cut log has destroyed the copy of a scope");
    const movedTo = /^-MOVED \d+ (.*):/.exec(String(reply))?.[1];
    const list = isTorn || movedTo !== undefined ? [] : reply;
    if (!Array.isArray(list)) return null;
    const { starts } = server;
    return { atMs: this.stage.time.nowMs, starts, movedTo, numbers: new Set(list.map(Number)) };
  }

  /** Throws if nothing excuses the loss. A write `wasPassedOn` if another writer began with it. */
  private judge(
    takeover: Takeover,
    { plan, kept }: SimClient,
    number: number,
    write: Acknowledged,
    wasPassedOn: boolean,
  ): Excuse {
    const { copies, elections, own, previous, writer } = takeover;
    const { rules, servers, stage } = this;
    const what = `write ${number} of ${plan.prefix} on ${write.server.name} is lost: ${writer.name} won at ${stage.elapsed(own.atMs)}`;
    const holders = servers.filter((one) => {
      const copy = copies.get(one);
      const isRead = copy !== undefined && copy.atMs >= write.atMs;
      return copy?.numbers.has(number) || (!isRead && one === write.server);
    });
    const since = this.momentsSince(write.sentMs, own.atMs);
    const restarted = servers.filter((one) =>
      since.some((at) => at.dead.includes(one) || at.starts.get(one) !== since[0]!.starts.get(one)),
    );
    const isHandOver =
      elections.every(({ cause }) => cause === "hand-over") && previous === write.server;
    assert(!isHandOver || restarted.length > 0, `${what}, by a hand-over`);
    const witnesses = new Set([...holders, ...restarted]).size;
    const isConfirmed = rules.keepsConfirmed && kept.has(number);
    assert(!isConfirmed || witnesses > 1, `${what}, though WAIT has confirmed it`);
    const othersRan = restarted.every((one) => one === write.server);
    const isBounded = othersRan
      ? holders.includes(write.server)
      : outlastsRestarts(takeover, holders, since);
    if (isBounded) this.assertBounded(what, since);
    return mostDoubtful(
      holders.map((holder) => {
        const hasDropped = copies.get(holder)?.owed.includes(number) === true;
        const followed = [writer, ...(hasDropped ? [holder] : [])].flatMap((one) =>
          this.electionsFollowed(
            one,
            elections[0]!.group,
            this.momentsSince(takeover.sinceMs + POLL_MS, own.atMs),
            holders,
          ),
        );
        const missed = holder === writer ? followed : [...elections, ...followed];
        const lackedMs = copies.get(holder)?.lackedMs.get(number) ?? -Infinity;
        const excuses = missed.flatMap(
          (one) => this.excuse(holder, takeover, one, write, lackedMs >= one.atMs) ?? [],
        );
        if (excuses.length > 0 && excuses.length < missed.length)
          mark("a loss is judged by each election");
        if (
          excuses.length === 0 &&
          holder !== writer &&
          wasPassedOn &&
          diedUnsaved(holder, since)
        ) {
          mark("a holder has died with an older snapshot");
          return "no copy left";
        }
        return (
          EXCUSES.find((one) => excuses.includes(one)) ??
          assert.fail(
            holder === writer ? `${what}, and had it itself` : `${what}, ${holder.name} had it`,
          )
        );
      }),
    );
  }

  /**
   * The elections in this time whose winners lack the write, and were then followed by the server.
   * Such a winner replaces the server's data and raises its rank, even if it takes no write.
   */
  private electionsFollowed(
    server: SimServer,
    group: string,
    since: readonly Moment[],
    holders: readonly SimServer[],
  ): Election[] {
    const found = this.stage.elections.filter(
      (one) =>
        one.group === group &&
        one.atMs > (since[0]?.atMs ?? Infinity) &&
        !holders.includes(one.server as SimServer) &&
        since.some(
          ({ atMs, sources }) =>
            atMs >= one.atMs && sources.get(server)?.get(group) === one.server.host,
        ),
    );
    if (found.length > 0) mark("a server has copied a winner that took no write");
    return found;
  }

  /** The others must not give up a write that they have long known themselves to lack. */
  private assertBounded(what: string, since: readonly Moment[]): void {
    const end = since.findIndex(
      ({ away, cut, loading }) => away.length + cut.length + loading.length > 0,
    );
    const knownMs = POLL_MS * (end < 0 ? since.length : end);
    assert(knownMs <= this.rules.lossMsMax, `${what}, ${knownMs} ms behind its primary`);
  }

  /** A fault has struck in this time, other than the end of the holder's own process. */
  private isDisturbed(holder: SimServer, fromMs: number, toMs: number): boolean {
    const hasFailed = (one: SimServer): boolean =>
      one.mishaps.some(({ atMs, kind }) => kind !== "clean stop" && atMs >= fromMs && atMs <= toMs);
    const hasFault = ({ away, broken, cut, stopped }: Moment): boolean =>
      broken.length + cut.length > 0 ||
      away.some((one) => one !== holder && !stopped.includes(one));
    return (
      this.servers.some((one) => one !== holder && hasFailed(one)) ||
      this.momentsSince(fromMs, toMs).some(hasFault)
    );
  }

  private excuse(
    holder: SimServer,
    { own, previous }: Takeover,
    { atMs, server: winner, tookMs }: Election,
    write: Acknowledged,
    cameLate: boolean,
  ): Excuse | null {
    const { moments, rules } = this;
    const link = moments.map(({ atMs: polledMs, blocked }) => ({
      atMs: polledMs,
      isCut: blocked.some(([from, to]) => from === write.server && to === holder),
    }));
    const transit = { sentMs: write.sentMs, wasCutOff: write.cutOff.includes(holder), cameLate };
    const underWay = write.server === previous ? pollsHeldUp(link, transit) : [];
    // A process that lives through a single poll has had no time for a heartbeat.
    const isBetweenDeaths = (i: number): boolean =>
      [i - 1, i + 1].every((at) => moments[at]?.dead.includes(holder));
    // Planned stops lose nothing, on the condition that the other members are reachable.
    const isPlanned = !this.isDisturbed(holder, write.sentMs - rules.timeoutMs, own.atMs);
    const history = moments.map((moment, i): HolderState => {
      const { atMs: polledMs, away, broken, cut, dead, stopped } = moment;
      const isAwaited = isPlanned && stopped.includes(holder);
      const others = cut.filter(([one]) => one === holder).map(([, other]) => other);
      const isApart = others.some((one) => one === winner) || underWay.includes(polledMs);
      if (!away.includes(holder) && isBetweenDeaths(i))
        mark("a life between two polls is no return");
      return {
        atMs: polledMs,
        isDead: dead.includes(holder) && !isAwaited,
        isAway: !isAwaited && (away.includes(holder) || isBetweenDeaths(i) || isApart),
        isDiskBroken: broken.includes(holder),
        isCutFromOthers: others.some((one) => one !== previous && !dead.includes(one)),
      };
    });
    // A dead primary must have passed on all but its last moment.
    const hasJustDied = history.some(
      (one) =>
        one.isDead && one.atMs >= write.sentMs && one.atMs < write.atMs + IN_FLIGHT_MS + POLL_MS,
    );
    const skipsDead = rules.skipsDead && (holder !== write.server || hasJustDied);
    // A write that came after the votes was lost when the winner began to write.
    const [askedMs, wonMs] = write.atMs < atMs ? [atMs - tookMs, atMs] : [own.atMs, own.atMs];
    if (wonMs < own.atMs - RETURN_MS) mark("an election is dated by its votes");
    return excuseOf(history, { askedMs, wonMs, timeoutMs: rules.timeoutMs, skipsDead });
  }
}

/** A writer other than this server has begun with the write. */
function isPassedOn(takeovers: readonly Takeover[], number: number, server: SimServer): boolean {
  return takeovers.some(({ own, writer }) => writer !== server && own.numbers.has(number));
}

/**
 * Whether the bound on the age of a lost write holds although other servers have restarted. It
 * does if the last writer may come back with the write, and the winners' disks were left in peace.
 */
function outlastsRestarts(
  { elections, previous }: Takeover,
  holders: readonly SimServer[],
  since: readonly Moment[],
): boolean {
  if (previous === null || previous.files === "none" || !holders.includes(previous)) return false;
  const [fromMs, toMs] = [since[0]!.atMs, since.at(-1)!.atMs];
  const isHarmed = (server: SimServer): boolean =>
    server.mishaps.some((one) => harmsFiles(one) && one.atMs >= fromMs && one.atMs <= toMs) ||
    since.some(({ unsound }) => unsound.includes(server));
  return !elections.some(({ server }) => isHarmed(server as SimServer));
}

function onlySnapshotOf({ disk: { dataPaths: paths, files } }: SimServer): object | undefined {
  return paths.length === 1 && paths[0]!.endsWith(".rdb") ? files.get(paths[0]!) : undefined;
}

/** The server is dead at the last of these moments, and has saved nothing since the first. */
function diedUnsaved(server: SimServer, moments: readonly Moment[]): boolean {
  const [first, last] = [moments[0]!, moments.at(-1)!];
  const snapshot = last.snapshots.get(server);
  if (snapshot === undefined || !last.dead.includes(server)) return false;
  return snapshot === first.snapshots.get(server);
}

function loses({ own, writer }: Takeover, number: number, write: Acknowledged): boolean {
  const sinceMs = writer === write.server ? write.atMs : write.sentMs;
  return own.atMs > sinceMs && !own.numbers.has(number);
}
