/**
 * Owns the order of calls. A call that cannot leave at once waits here: for a connection, for the
 * end of a pause after a refusal, or for the replies to earlier calls that went to another address
 * and may yet be refused. `call-holds.ts` says which later calls wait behind it.
 *
 * All waiting calls form one list, in the order in which they were made. A scan sends each call
 * that no earlier one holds up. After a pause or a move, one call goes first as a *trial*: of a
 * whole batch, the server could refuse the beginning and run the rest. A server that refuses one
 * call may serve others, so a call that cannot write waits out no pause until it has been refused.
 *
 * A *lane* holds the calls of one slot or scope, wherever that is served. A refusal that concerns
 * only a slot pauses only its lane, so that a stuck migration does not stall a node.
 */
import { realTime, waitFor } from "../../env/real-time.ts";
import { ConnectionError } from "../client-errors.ts";
import type { Connection } from "../connection.ts";
import { pauseMsAfter } from "./back-off.ts";
import { Holds, type Ordered } from "./call-holds.ts";

/** The most calls that wait. */
export const WAITING_MAX = 1_000_000;
/** Deadlines and new routes are noticed within this time. */
const SCAN_GAP_MS = 100;
/** After this long without a refusal, the pauses begin short again. */
const CALM_MS = 1000;

export function backlogFullError(): ConnectionError {
  return new ConnectionError("UNREACHABLE", "Too many calls are waiting for a server");
}

export class Pause {
  /** "due": the next call is the trial, from `dueMs` on. */
  state: "due" | "trying" | "over" = "over";
  dueMs: number = -Infinity;
  /** What the calls that wait reject with at their deadline. */
  reason: Error | null = null;
  #failures = 0;

  /** Without a reason, there is a trial but no delay. Refusals during one pause count once. */
  begin(reason: Error | null): void {
    const now = realTime.nowMs();
    if (this.state === "over") {
      this.state = "due";
      this.reason = null;
    }
    if (reason === null) return;
    this.reason = reason;
    if (this.state === "trying" || now < this.dueMs) return;
    this.#failures = now - this.dueMs > CALM_MS ? 1 : this.#failures + 1;
    this.dueMs = now + pauseMsAfter(this.#failures);
  }
}

/** Where a call waits. If `isWide`, it holds up its whole server, and not only its lane. */
type Place = { readonly address: string; readonly isWide: boolean };

export class Lane {
  /** The calls that have left and have yet to end or return. */
  inFlight = 0;
  /** Where they went. Null after a refusal, since the others may return too. */
  address: string | null = null;
  /** A call waits until those have. */
  awaitsLanding = false;
  /** The calls that hold up later ones, and where they wait. */
  holds: Holds | null = null;
  place: Place | null = null;
  /** The address whose pause has held up the lane. */
  heldAt: string | null = null;
  pause: Pause | null = null;
}

/** What the backlog needs of a call. */
export type Waiter = Ordered & {
  readonly lane: Lane;
  readonly mayWrite: boolean;
  /** It runs on a connection of its own, after earlier calls, and holds up no later one. */
  readonly isApart: boolean;
  /** It concerns every slot of its server, as FLUSHALL does. */
  readonly spansServer: boolean;
  readonly isOver: boolean;
  /** An attempt of its own has failed. */
  readonly hasFailed: boolean;
  /** Why it has last waited; null if nothing has failed. */
  reason: Error | null;
  /** The pause that it tests while it is in flight, or that it waits out if it is apart. */
  pause: Pause | null;
  /** Whether all earlier calls have ended. Only for a call that is apart. */
  readonly hadTurn: boolean;
  /** Returns its deadline. */
  beginWait(): number;
  /** Where it would go now. */
  aim(): string;
  use(connection: Connection): void;
  goApart(): void;
  refuse(error: Error): void;
};

/** Whom a refusal concerns: the server, the lane, or nobody, as with a redirect. */
export type Refusal =
  | { readonly of: "server"; readonly address: string; readonly reason: Error | null }
  | { readonly of: "lane"; readonly reason: Error }
  | { readonly of: "call" };

export type BacklogHost = {
  /** The shared connection, if it is open. */
  connectionTo(address: string): Connection | null;
  /** Opens it, and calls `done` with null, or with the failure and whether that may pass. */
  dial(address: string, done: (error: Error | null, mayPass: boolean) => void): void;
};

export class Backlog {
  readonly #host: BacklogHost;
  readonly #waitingMax: number;
  #calls: Waiter[] = [];
  /** Whether a refused call has been appended out of its order. */
  #isShuffled = false;
  /** By address. A call that is apart has its own connection, and so its own failures. */
  readonly #pauses = new Map<string, Pause>();
  readonly #apartPauses = new Map<string, Pause>();
  readonly #readPauses = new Map<string, Pause>();
  readonly #dialPauses = new Map<string, Pause>();
  /** For each refused call that cannot write: the address that has refused it, or its own pause. */
  readonly #refusedReads = new WeakMap<Waiter, string | Pause>();
  readonly #dialing = new Set<string>();
  /** The trials in flight, which still hold up later calls. */
  readonly #trials = new Map<Waiter, Place>();
  /** Since the last scan began, by address: the calls whose place is wide, and all calls. */
  readonly #stopped = new Map<string, Holds>();
  readonly #awaited = new Map<string, Holds>();
  readonly #lanes = new Set<Lane>();
  #isScanDue = false;
  /** When the last scan began. */
  #scanMs: number = -Infinity;
  #cancelTimer: (() => void) | null = null;
  #wakeMs: number = Infinity;

  constructor(host: BacklogHost, waitingMax: number = WAITING_MAX) {
    this.#host = host;
    this.#waitingMax = waitingMax;
  }

  get isEmpty(): boolean {
    return this.#calls.length === 0;
  }

  /** Sends a new call, whose present route leads to `address`, or lets it wait. */
  enter(call: Waiter, address: string): void {
    if (this.#pass(call, address) || call.isOver) return;
    if (this.#calls.length < this.#waitingMax) this.#keep(call);
    else call.refuse(backlogFullError());
    this.#wake(realTime.nowMs() + SCAN_GAP_MS);
  }

  /** Takes back a call that did not run, or only reads. It regains its place. */
  takeBack(call: Waiter, refusal: Refusal): void {
    const { lane } = call;
    if (call.isApart) {
      if (refusal.of !== "call" && refusal.reason !== null)
        (call.pause = pauseIn(this.#apartPauses, call.aim())).begin(refusal.reason);
    } else if (!call.mayWrite) this.#pauseRead(call, refusal);
    else if (refusal.of === "lane") (lane.pause ??= new Pause()).begin(refusal.reason);
    else if (refusal.of === "server") pauseIn(this.#pauses, refusal.address).begin(refusal.reason);
    if (!call.isApart && refusal.of === "server" && refusal.reason !== null)
      lane.heldAt = refusal.address;
    this.#claim(call, { address: call.aim(), isWide: refusal.of === "server" }, call.reason);
    this.#isShuffled ||= (this.#calls.at(-1)?.number ?? 0) > call.number;
    this.#keep(call);
    this.#scanSoon();
  }

  #pauseRead(call: Waiter, refusal: Refusal): void {
    if (refusal.of === "server") {
      this.#refusedReads.set(call, refusal.address);
      pauseIn(this.#readPauses, refusal.address).begin(refusal.reason);
      // The server may refuse writes too.
      pauseIn(this.#pauses, refusal.address).begin(null);
    } else if (refusal.of === "lane") {
      const last = this.#refusedReads.get(call);
      const own = last instanceof Pause ? last : new Pause();
      this.#refusedReads.set(call, own);
      own.begin(refusal.reason);
    }
  }

  /** Lets no further call of the lane leave until those in flight have ended or returned. */
  drain(lane: Lane): void {
    lane.address = null;
  }

  /** A call that got its connection here has got its reply, or has failed. */
  land(call: Waiter): void {
    const { lane, pause } = call;
    if (--lane.inFlight === 0 && lane.awaitsLanding) {
      lane.awaitsLanding = false;
      this.#scanSoon();
    }
    if (pause === null) return;
    call.pause = null;
    this.#trials.delete(call);
    pause.state = "over";
    this.#scanSoon();
  }

  /** Whether an earlier call has returned, or may, since this one was sent apart. */
  isOvertaking(call: Waiter): boolean {
    const { lane } = call;
    return lane.holds?.holdUp(call) || (lane.inFlight > 0 && lane.address === null);
  }

  /** Rejects the calls that wait for this address, or all. */
  fail(error: Error, address?: string): void {
    for (const call of this.#calls)
      if (!call.isOver && (address === undefined || call.aim() === address)) call.refuse(error);
    this.#scan();
  }

  #keep(call: Waiter): void {
    call.beginWait();
    this.#calls.push(call);
  }

  /** Returns false if the call must wait, or has expired. */
  #pass(call: Waiter, address: string): boolean {
    const { lane } = call;
    if (this.#lanes.size > 0) {
      const earlier = (call.spansServer ? this.#awaited : this.#stopped).get(address);
      if (earlier?.holdUp(call)) return this.#holdBehind(call, { address, isWide: true }, earlier);
      if (lane.holds?.holdUp(call)) return this.#holdInLane(call, address);
    }
    if (lane.heldAt !== null) this.#noteMove(lane, address);
    const pause = this.#pauseOf(call, address);
    if (pause !== null && this.#isPaused(call, address, pause)) return false;
    // The calls in flight may be refused, and a trial that writes must not pass them.
    if (pause !== null && call.mayWrite && !call.isApart) this.drain(lane);
    if (lane.inFlight > 0 && lane.address !== address && !call.hadTurn) {
      lane.awaitsLanding = true;
      return this.#hold(call, this.#placeOf(call, address, pause), null, true);
    }
    if (call.isApart) {
      call.goApart();
      return true;
    }
    const connection = this.#host.connectionTo(address);
    if (connection === null) return this.#awaitConnection(call, address, pause);
    if (pause !== null) {
      (call.pause = pause).state = "trying";
      this.#trials.set(call, this.#placeOf(call, address, pause));
      this.#claim(call, this.#trials.get(call)!, pause.reason);
    }
    lane.inFlight++;
    lane.address = address;
    call.use(connection);
    return true;
  }

  #placeOf(call: Waiter, address: string, pause: Pause | null): Place {
    const isOwn = pause === call.lane.pause || pause === this.#refusedReads.get(call);
    return { address, isWide: pause === null || !isOwn };
  }

  /** Holds the call, unless its pause is ready for a trial. */
  #isPaused(call: Waiter, address: string, pause: Pause): boolean {
    if (pause.state !== "trying" && realTime.nowMs() >= pause.dueMs) return false;
    const place = this.#placeOf(call, address, pause);
    if (pause.state === "due") this.#wake(pause.dueMs);
    if (place.isWide && pause.reason !== null && !call.isApart) call.lane.heldAt = address;
    this.#hold(call, place, pause.reason);
    return true;
  }

  #awaitConnection(call: Waiter, address: string, pause: Pause | null): false {
    const failed = this.#dialPauses.get(address);
    if (failed === undefined || realTime.nowMs() >= failed.dueMs) this.#dial(address);
    else this.#wake(failed.dueMs);
    const reason = failed?.reason ?? pause?.reason ?? null;
    if (reason !== null) call.lane.heldAt = address;
    return this.#hold(call, { address, isWide: true }, reason, true);
  }

  /** The successor of a server that has failed gets a trial too. */
  #noteMove(lane: Lane, address: string): void {
    if (lane.heldAt !== address) pauseIn(this.#pauses, address).begin(null);
    lane.heldAt = null;
  }

  #pauseOf(call: Waiter, address: string): Pause | null {
    const { lane, pause } = call;
    if (pause !== null) return pause;
    if (!call.mayWrite) return call.hasFailed ? this.#readPauseOf(call, address) : null;
    const own = lane.pause?.state === "over" ? null : lane.pause;
    const wide = this.#pauses.size === 0 ? undefined : this.#pauses.get(address);
    if (wide === undefined || wide.state === "over") return own;
    return own !== null && own.dueMs > realTime.nowMs() ? own : wide;
  }

  #readPauseOf(call: Waiter, address: string): Pause | null {
    const last = this.#refusedReads.get(call);
    const pause = last === address ? this.#readPauses.get(address) : last;
    return pause instanceof Pause && pause.state !== "over" ? pause : null;
  }

  /** The call waits as the earlier ones of its lane do. */
  #holdInLane(call: Waiter, address: string): false {
    const { holds, place } = call.lane;
    const own = address === place!.address ? place! : { address, isWide: false };
    return this.#holdBehind(call, own, holds!);
  }

  /** Earlier calls expire first, and a read may then succeed. So only a write shares their error. */
  #holdBehind(call: Waiter, place: Place, { reason }: Holds): false {
    if (call.mayWrite) return this.#hold(call, place, reason);
    call.reason = reason ?? call.reason;
    this.#claim(call, place, reason);
    return false;
  }

  /** Lets a call wait, or rejects it at its deadline. */
  #hold(call: Waiter, place: Place, reason: Error | null, barsAll = false): false {
    call.reason = reason ?? call.reason;
    const error = call.mayWrite ? call.reason : reason;
    if (error !== null && call.beginWait() <= this.#scanMs) call.refuse(error);
    else this.#claim(call, place, reason, barsAll);
    return false;
  }

  /** Makes the calls that depend on this one wait behind it. */
  #claim(call: Waiter, place: Place, reason: Error | null, barsAll = false): void {
    const { lane } = call;
    const { address, isWide } = place;
    this.#lanes.add(lane);
    if (call.isApart) return;
    (lane.holds ??= new Holds()).add(call, reason, barsAll);
    if (lane.place === null || isWide) lane.place = place;
    holdsIn(this.#awaited, address).add(call, reason, barsAll);
    if (isWide || call.spansServer) holdsIn(this.#stopped, address).add(call, reason, barsAll);
  }

  #dial(address: string): void {
    if (this.#dialing.has(address)) return;
    this.#dialing.add(address);
    this.#host.dial(address, (error, mayPass) => {
      this.#dialing.delete(address);
      if (error === null) this.#dialPauses.delete(address);
      else if (mayPass) {
        pauseIn(this.#dialPauses, address).begin(error);
        pauseIn(this.#pauses, address).begin(null);
      }
      if (error !== null && !mayPass) this.fail(error, address);
      else this.#scan();
    });
  }

  #scanSoon(): void {
    if (this.#isScanDue) return;
    this.#isScanDue = true;
    void Promise.resolve().then(() => this.#isScanDue && this.#scan());
  }

  #wake(atMs: number): void {
    if (atMs >= this.#wakeMs) return;
    this.#cancelTimer?.();
    this.#wakeMs = atMs;
    this.#cancelTimer = waitFor(atMs - realTime.nowMs(), () => this.#scan());
  }

  #scan(): void {
    const calls = this.#calls;
    if (this.#isShuffled) calls.sort((a, b) => a.number - b.number);
    this.#reset();
    const now = (this.#scanMs = realTime.nowMs());
    for (const [trial, place] of this.#trials) this.#claim(trial, place, trial.pause!.reason);
    for (const call of calls) {
      if (call.isOver) continue;
      const { holds, place } = call.lane;
      // Most calls of an outage wait behind one of their lane, and need no route.
      if (place?.isWide && !call.spansServer && holds!.holdUp(call))
        this.#holdInLane(call, place.address);
      else if (this.#pass(call, call.aim())) continue;
      if (!call.isOver) this.#calls.push(call);
    }
    if (this.#calls.length > 0) this.#wake(now + SCAN_GAP_MS);
    else this.#forgetPauses(now);
  }

  #reset(): void {
    this.#calls = [];
    this.#isShuffled = false;
    this.#isScanDue = false;
    this.#cancelTimer?.();
    this.#wakeMs = Infinity;
    this.#stopped.clear();
    this.#awaited.clear();
    for (const lane of this.#lanes) {
      lane.holds = null;
      lane.place = null;
    }
    this.#lanes.clear();
  }

  #forgetPauses(now: number): void {
    for (const pauses of [this.#pauses, this.#apartPauses, this.#readPauses, this.#dialPauses])
      for (const [address, { dueMs, state }] of pauses)
        if (state !== "trying" && now - dueMs > CALM_MS) pauses.delete(address);
  }
}

function holdsIn(all: Map<string, Holds>, address: string): Holds {
  return all.get(address) ?? all.set(address, new Holds()).get(address)!;
}

function pauseIn(pauses: Map<string, Pause>, address: string): Pause {
  return pauses.get(address) ?? pauses.set(address, new Pause()).get(address)!;
}
