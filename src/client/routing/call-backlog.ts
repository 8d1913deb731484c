/**
 * Owns the order of calls. A call that cannot leave at once waits here, and later ones wait behind
 * it: for a connection, for the end of a pause after a refusal, or for the replies to earlier calls
 * that went to another address and may yet be refused.
 *
 * All waiting calls form one list, in the order in which they were made. A scan sends each call
 * that no earlier one holds up. After a pause or a move, one call goes first as a *trial*: of a
 * whole batch, the server could refuse the beginning and run the rest.
 *
 * A *lane* holds the calls of one slot or scope, wherever that is served. A refusal that concerns
 * only a slot pauses only its lane, so that a stuck migration does not stall a node.
 */
import { realTime, waitFor } from "../../env/real-time.ts";
import { ConnectionError } from "../client-errors.ts";
import type { Connection } from "../connection.ts";
import { pauseMsAfter } from "./back-off.ts";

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

export class Lane {
  /** The calls that have left and have yet to end or return. */
  inFlight = 0;
  /** Where they went. Null after a refusal, since the others may return too. */
  address: string | null = null;
  /** The number of the first call that holds up later ones, and why it waits. */
  first: number = Infinity;
  reason: Error | null = null;
  hasWaiters = false;
  /** The address whose pause has held up the lane. */
  heldAt: string | null = null;
  pause: Pause | null = null;
}

/** What the backlog needs of a call. */
export type Waiter = {
  /** Rises with each call. */
  readonly number: number;
  readonly lane: Lane;
  /** It runs on a connection of its own, after earlier calls, and holds up no later one. */
  readonly isApart: boolean;
  /** It concerns every slot of its server, as FLUSHALL does. */
  readonly spansServer: boolean;
  readonly isOver: boolean;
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
  /** Its deadline has passed, and so have those of the calls before it. */
  expire(reason: Error): void;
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
  readonly #dialing = new Set<string>();
  /** Since the last scan began: addresses that take no call, and those that any call waits for. */
  readonly #stopped = new Map<string, Error | null>();
  readonly #awaited = new Map<string, Error | null>();
  readonly #lanes: Lane[] = [];
  #isScanDue = false;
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
    if (this.#pass(call, address)) return;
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
    } else if (refusal.of === "lane") (lane.pause ??= new Pause()).begin(refusal.reason);
    else if (refusal.of === "server") {
      pauseIn(this.#pauses, refusal.address).begin(refusal.reason);
      if (refusal.reason !== null) lane.heldAt = refusal.address;
    }
    this.#hold(call, call.aim(), call.reason, refusal.of === "server");
    this.#isShuffled ||= (this.#calls.at(-1)?.number ?? 0) > call.number;
    this.#keep(call);
    this.#scanSoon();
  }

  /** Lets no further call of the lane leave until those in flight have ended or returned. */
  drain(lane: Lane): void {
    lane.address = null;
  }

  /** A call that got its connection here has got its reply, or has failed. */
  land(call: Waiter): void {
    const { lane, pause } = call;
    if (--lane.inFlight === 0 && lane.hasWaiters) this.#scanSoon();
    if (pause === null) return;
    call.pause = null;
    pause.state = "over";
    this.#scanSoon();
  }

  /** Whether an earlier call has returned, or may, since this one was sent apart. */
  isOvertaking({ lane, number }: Waiter): boolean {
    return lane.first < number || (lane.inFlight > 0 && lane.address === null);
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

  /** Returns false if the call must wait. */
  #pass(call: Waiter, address: string): boolean {
    const { lane } = call;
    if (lane.first < call.number) return this.#hold(call, address, lane.reason, false);
    if (this.#awaited.size > 0) {
      const earlier = (call.spansServer ? this.#awaited : this.#stopped).get(address);
      if (earlier !== undefined) return this.#hold(call, address, earlier, true);
    }
    if (lane.heldAt !== null) this.#noteMove(lane, address);
    const pause = this.#pauseOf(call, address);
    const isWide = pause === null || pause !== lane.pause;
    if (pause !== null && (pause.state === "trying" || realTime.nowMs() < pause.dueMs)) {
      if (pause.state === "due") this.#wake(pause.dueMs);
      if (isWide && pause.reason !== null && !call.isApart) lane.heldAt = address;
      return this.#hold(call, address, pause.reason, isWide);
    }
    if (lane.inFlight > 0 && lane.address !== address && !call.hadTurn)
      return this.#hold(call, address, null, isWide);
    if (call.isApart) {
      call.goApart();
      return true;
    }
    const connection = this.#host.connectionTo(address);
    if (connection === null) {
      this.#dial(address);
      return this.#hold(call, address, pause?.reason ?? null, true);
    }
    if (pause !== null) (call.pause = pause).state = "trying";
    lane.inFlight++;
    lane.address = address;
    call.use(connection);
    return true;
  }

  /** The successor of a server that has failed gets a trial too. */
  #noteMove(lane: Lane, address: string): void {
    if (lane.heldAt !== address) pauseIn(this.#pauses, address).begin(null);
    lane.heldAt = null;
  }

  #pauseOf({ lane, pause }: Waiter, address: string): Pause | null {
    if (pause !== null) return pause;
    const own = lane.pause?.state === "over" ? null : lane.pause;
    const wide = this.#pauses.size === 0 ? undefined : this.#pauses.get(address);
    if (wide === undefined || wide.state === "over") return own;
    return own !== null && own.dueMs > realTime.nowMs() ? own : wide;
  }

  /** Makes later calls wait behind this one: those of its lane, or if `isWide`, of its server. */
  #hold(call: Waiter, address: string, reason: Error | null, isWide: boolean): false {
    const { lane } = call;
    if (reason !== null) call.reason = reason;
    if (!lane.hasWaiters) this.#lanes.push(lane);
    lane.hasWaiters = true;
    if (call.isApart) return false;
    if (call.number < lane.first) [lane.first, lane.reason] = [call.number, reason];
    this.#awaited.set(address, reason);
    if (isWide || call.spansServer) this.#stopped.set(address, reason);
    return false;
  }

  #dial(address: string): void {
    if (this.#dialing.has(address)) return;
    this.#dialing.add(address);
    this.#host.dial(address, (error, mayPass) => {
      this.#dialing.delete(address);
      if (error !== null && !mayPass) this.fail(error, address);
      else {
        if (error !== null) pauseIn(this.#pauses, address).begin(error);
        this.#scan();
      }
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
    const now = realTime.nowMs();
    for (const call of calls) {
      if (call.isOver) continue;
      const { lane } = call;
      // Most calls of an outage wait behind one of their lane, and need no route.
      if (lane.first < call.number && !call.spansServer) call.reason = lane.reason ?? call.reason;
      else if (this.#pass(call, call.aim())) continue;
      if (call.reason !== null && call.beginWait() <= now) call.expire(call.reason);
      else this.#calls.push(call);
    }
    if (this.#lanes.length > 0) this.#wake(now + SCAN_GAP_MS);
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
    for (const lane of this.#lanes.splice(0)) {
      lane.first = Infinity;
      lane.hasWaiters = false;
    }
  }

  #forgetPauses(now: number): void {
    for (const pauses of [this.#pauses, this.#apartPauses])
      for (const [address, { dueMs, state }] of pauses)
        if (state !== "trying" && now - dueMs > CALM_MS) pauses.delete(address);
  }
}

function pauseIn(pauses: Map<string, Pause>, address: string): Pause {
  return pauses.get(address) ?? pauses.set(address, new Pause()).get(address)!;
}
