/**
 * Sees each request that a client sends to one running server, records it, and applies the faults.
 *
 * A request that a rule may select is parked first. The test's function then runs outside the
 * server's turn, and the earlier replies leave before the fault takes hold of the output.
 *
 * During a trial, it also follows batches: the requests of a connection that arrive together. Their
 * replies are held until the last has run, so that the client's next request cannot join them.
 */

import type { Args } from "../../base/args.ts";
import { fromBinary } from "../../base/bytes.ts";
import type { Command } from "../../commands/core/command.ts";
import { FLAG_WRITE } from "../../commands/core/flags.ts";
import { KeyList } from "../../commands/core/key-specs.ts";
import type { Session } from "../../commands/core/session.ts";
import { realTime } from "../../env/real-time.ts";
import { RestSession } from "../../http/session.ts";
import { REDACTED } from "../../observe/slow-log.ts";
import { DONE, type Outcome, PARKED } from "../../server/dispatch/outcome.ts";
import type { RequestTap } from "../../server/dispatch/slow-path.ts";
import type { ClientSession } from "../../server/session/client-session.ts";
import type { ServerThread } from "../../server/threads/server-thread.ts";
import type { SentCommand } from "../types.ts";
import { isFromNode } from "./node-links.ts";
import { OutputGate, type ServerTime } from "./output-gate.ts";
import { headOf, queuedRequests } from "./queued-requests.ts";
import type { Effect } from "./rule.ts";
import { scriptName } from "./script-name.ts";
import { details } from "./selector.ts";

/** With "hold", a batch runs only once it is released. "hold all" holds each write too. */
export type Batching = "off" | "follow" | "hold" | "hold all";

/** What the test has ordered for a server. */
export type Orders = {
  readonly isCutOff: boolean;
  readonly batching: Batching;
  /** Whether there is a rule, a recording or a trial. */
  readonly isWatched: boolean;
  /** Whether a rule has this command among its names. */
  isNamed(command: string): boolean;
  mayFail(sent: SentCommand): boolean;
  effectFor(sent: SentCommand): Effect | null;
  record(sent: SentCommand): void;
};

type Request = {
  readonly sent: SentCommand;
  effect: Effect | null;
  phase: "choosing" | "chosen" | "running";
};

type Batch = {
  /** Only the first is known while the batch is held. */
  readonly commands: SentCommand[];
  phase: "held" | "running" | "losing";
  /** The most commands that it takes. The next one waits, and begins another batch. */
  limit: number;
  isCut: boolean;
};

/** Both fill as the batch runs. `output` has its replies, and whatever the connection gets next. */
export type RanBatch = {
  readonly commands: readonly SentCommand[];
  readonly output: readonly Uint8Array[];
};

/** The requests that wait on a connection. */
export type Queue = {
  readonly client: number;
  /** The first two words of each. A blocked command is not among them. */
  readonly requests: readonly string[];
  /** The timeout of a blocked command, which may be Infinity; 0 if there is none. */
  readonly blockedMs: number;
  /** Null while a command is blocked. `release` runs at most `count` requests. */
  readonly held: { readonly first: SentCommand; release(count: number): RanBatch } | null;
};

/** The writes that wait to leave on a connection. `release` sends the first `count` as one. */
export type HeldOutput = {
  readonly client: number;
  readonly chunks: readonly Uint8Array[];
  release(count: number): void;
};

/** A connection that a fault has closed, and that no new one has replaced. In real time. */
export type Absence = { readonly openedMs: number; readonly closedMs: number };

type Line = {
  /** A lost connection runs no more requests. */
  phase: "new" | "handshake" | "open" | "lost" | "closed";
  readonly openedMs: number;
  request: Request | null;
  batch: Batch | null;
  gate: OutputGate | null;
};

/** Clients send these as they connect. They are exempt until a connection has sent another. */
const HANDSHAKE =
  /^(?:auth|client|cluster|command|hello|info|quorum|readonly|role|scope|select|sentinel)\b/;
const ALWAYS_EXEMPT = /^(?:quit|p?sync|replconf|restore-\w+)$/;
const WRITING_SCRIPT = /^(?:eval|evalsha|fcall)$/;
const ABSENCES_MAX = 1000;
/** A batch that takes more turns than this waits for the test, so it is polled less often. */
const BATCH_TURNS = 100;
/** How much of its output a released batch keeps. */
const OUTPUT_BYTES_MAX = 2 ** 20;

function endsHandshake({ name }: Command): boolean {
  return name !== "ping" && !HANDSHAKE.test(name);
}

/** False for the kit's own sessions, and for those of other nodes. */
function isClient(session: ClientSession): boolean {
  return session.isConnection === true && !session.isStream && !isFromNode(session.link);
}

/** The server can go on with a request of this client, without another client or a timeout. */
function isWorking(client: ClientSession): boolean {
  return !client.isClosing && (client.output.isHolding || (client.hasWork && !client.isHeldUp));
}

export class ClientTap implements RequestTap {
  readonly absences: Absence[] = [];
  readonly #server: ServerThread;
  readonly #orders: Orders;
  readonly #time: ServerTime;
  readonly #port: number;
  readonly #lines = new WeakMap<Session, Line>();
  /** Counts new connections and requests. */
  #events = 0;

  constructor(server: ServerThread, port: number, orders: Orders, time: ServerTime) {
    this.#server = server;
    this.#port = port;
    this.#orders = orders;
    this.#time = time;
    server.dispatcher.setTap(this);
  }

  #lineOf(session: Session): Line | null {
    const client = session as ClientSession;
    if (!isClient(client)) return null;
    let line = this.#lines.get(session);
    if (line === undefined) {
      const last = this.#server.context.commands.list[client.state.lastCommand];
      const phase = last === undefined ? "new" : endsHandshake(last) ? "open" : "handshake";
      line = { phase, openedMs: realTime.nowMs(), request: null, batch: null, gate: null };
      this.#events++;
      this.absences.pop();
      this.#lines.set(session, line);
    }
    return line;
  }

  #gateOf(client: ClientSession, line: Line): OutputGate {
    // The connection may yet turn out to be a replica's.
    const isHeld = (): boolean =>
      (this.#orders.isCutOff && isClient(client)) ||
      (line.batch !== null && line.batch.phase !== "held");
    const isStepped = (): boolean =>
      this.#orders.batching === "hold all" && line.phase !== "new" && line.phase !== "handshake";
    const closing = (): void => this.#closing(client, line);
    line.gate ??= new OutputGate(client.link, this.#time, { isHeld, isStepped, closing });
    return line.gate;
  }

  #closing({ link }: ClientSession, line: Line): void {
    if (line.phase === "closed") return;
    line.phase = "closed";
    // The end of the session alone would be answered with a 503. An HTTP client need not return.
    if (link instanceof RestSession) {
      link.wire.destroy();
      return;
    }
    // The connections that are open now replace none.
    this.#clients();
    this.absences.push({ openedMs: line.openedMs, closedMs: realTime.nowMs() });
    if (this.absences.length > ABSENCES_MAX) this.absences.shift();
  }

  /** Follows the handshake, and tells whether rules and recordings skip this request. */
  #isExempt(line: Line, command: Command): boolean {
    const { name } = command;
    const isFirst = line.phase === "new";
    line.phase = line.phase === "open" || endsHandshake(command) ? "open" : "handshake";
    // A replica in another process begins with PING, and so may a health check.
    if (name === "ping") return isFirst && !this.#orders.isNamed("PING");
    return line.phase === "handshake" || ALWAYS_EXEMPT.test(name);
  }

  before(session: Session, command: Command, args: Args): Outcome | string | null {
    const [client, line] = [session as ClientSession, this.#lineOf(session)];
    if (line === null) return null;
    if (line.phase === "lost" || line.phase === "closed") return DONE;
    if (this.#orders.isCutOff) {
      this.#gateOf(client, line);
      return PARKED;
    }
    if (line.request === null) {
      if (line.batch !== null && line.batch.commands.length >= line.batch.limit) {
        line.batch.isCut = true;
        return PARKED;
      }
      this.#events++;
      if (this.#isExempt(line, command) || !this.#orders.isWatched) return null;
      const batch = this.#batchOf(client, line);
      line.request = this.#begin(client, this.#describe(client, command, args, batch));
    }
    const { request } = line;
    if (request.phase === "choosing" || line.batch?.phase === "held") return PARKED;
    if (request.phase === "running" || request.effect === null) return null;
    if (client.output.isHolding) {
      realTime.hold(1, () => this.#time.soon(() => client.resume()));
      return PARKED;
    }
    request.phase = "running";
    return this.#apply(client, line, request.effect);
  }

  /** The commands of the batch that the connection's next request joins. */
  #batchOf(client: ClientSession, line: Line): SentCommand[] {
    const { batching } = this.#orders;
    if (batching === "off") return [];
    if (line.batch === null) {
      this.#gateOf(client, line);
      const phase = batching === "follow" ? "running" : "held";
      line.batch = { commands: [], phase, limit: Infinity, isCut: false };
      if (batching === "follow") this.#awaitBatchEnd(client, line, 0);
    }
    return line.batch.commands;
  }

  #awaitBatchEnd(client: ClientSession, line: Line, turns: number): void {
    realTime.wake(turns < BATCH_TURNS ? 0 : 1, () => {
      const { isCut } = line.batch!;
      const goesOn = isCut ? client.output.isHolding : isWorking(client);
      if (goesOn && this.#orders.batching !== "off") {
        this.#awaitBatchEnd(client, line, turns + 1);
        return;
      }
      if (line.batch!.phase === "losing") {
        line.phase = "lost";
        line.gate!.loseOutput();
      }
      this.#events++;
      line.batch = null;
      line.gate!.release();
      if (isCut) this.#time.soon(() => client.resume());
    });
  }

  #begin(client: ClientSession, sent: SentCommand): Request {
    if (!this.#orders.mayFail(sent)) return { sent, effect: null, phase: "running" };
    const request: Request = { sent, effect: null, phase: "choosing" };
    this.#time.soon(() => {
      request.effect = this.#orders.effectFor(sent);
      request.phase = "chosen";
      client.resume();
    });
    return request;
  }

  #apply(client: ClientSession, line: Line, effect: Effect): Outcome | string | null {
    if (effect.kind === "error") return effect.text;
    if (effect.kind === "drop subscribers") return null;
    if (effect.kind === "lose replies") {
      if (line.batch !== null) line.batch.phase = "losing";
      return null;
    }
    const gate = this.#gateOf(client, line);
    if (effect.kind === "delay") gate.next = effect.ms;
    else gate.next = effect.kind === "close" ? "close" : "drop";
    return effect.kind === "delay" || effect.runs ? null : DONE;
  }

  after(session: Session): void {
    const line = this.#lines.get(session);
    if (line === undefined || line.request === null) return;
    const { effect, sent } = line.request;
    line.request = null;
    this.#orders.record(sent);
    if (effect?.kind !== "close" && effect?.kind !== "silence") return;
    if (line.phase !== "closed") line.phase = "lost";
    // A command that waits has run only when it has its reply, and the gate then closes by itself.
    if (effect.kind === "close" && (session as ClientSession).waitsFor === "nothing")
      line.gate!.close();
  }

  /** Describes a request, and adds it to `batch`. */
  #describe(
    session: ClientSession,
    command: Command,
    args: Args,
    batch: SentCommand[],
  ): SentCommand {
    const hidden = command.spec.hidden?.(args) ?? [];
    const text = (i: number): string => (hidden.includes(i) ? REDACTED : fromBinary(args.text(i)));
    const keys = new KeyList();
    command.keyPositions(args, keys);
    const names = command.name.toUpperCase().split("|");
    const sent = {
      command: names.join(" "),
      args: Array.from({ length: args.count - names.length }, (_, i) => text(names.length + i)),
      keys: Array.from({ length: keys.count }, (_, k) => text(keys.at[k]!)),
      db: session.db,
      client: session.id,
      port: this.#port,
    };
    batch.push(sent);
    details.set(sent, {
      batch,
      connectionName: fromBinary(session.name),
      isHttp: session.isHttp,
      isWrite: (command.flagBits & FLAG_WRITE) !== 0 || WRITING_SCRIPT.test(command.name),
      script: this.#scriptOf(command, args),
    });
    return sent;
  }

  #scriptOf({ name }: Command, args: Args): (() => string) | null {
    if (!name.startsWith("eval")) return null;
    const { scripts } = this.#server.context.services;
    const text = name.startsWith("evalsha") ? scripts.textOf(args.lower(1)) : args.text(1);
    return text === null ? null : () => scriptName(fromBinary(text));
  }

  #clients(): [ClientSession, Line][] {
    return [...this.#server.registry.sessions.values()].flatMap((session) => {
      const line = this.#lineOf(session);
      return line === null ? [] : [[session, line] as [ClientSession, Line]];
    });
  }

  /** A number that changes whenever clients do something; NaN while a request is under way. */
  activity(): number {
    const clients = this.#clients();
    const isBusy = ([client, { batch }]: [ClientSession, Line]): boolean =>
      batch === null ? isWorking(client) : batch.phase !== "held";
    if (!this.#orders.isCutOff && clients.some(isBusy)) return Number.NaN;
    // A blocked command that gets its reply adds to the client's commands.
    return clients.reduce((sum, [{ totals }]) => sum + totals[0] + totals[2], this.#events);
  }

  /** The connections with a held or blocked request, the oldest first. */
  queues(): Queue[] {
    return this.#clients().flatMap(([client, line]) => {
      const first = line.batch?.phase === "held" ? line.batch.commands[0]! : null;
      if (first === null && !client.isBlocked) return [];
      const release = (count: number): RanBatch => this.#release(client, line, count);
      // A parked request is either with the parser, or still in the backlog.
      const { backlog, hasRequest } = client.input;
      const rest = queuedRequests(backlog).slice(first === null || hasRequest ? 0 : 1);
      return {
        client: client.id,
        requests: first === null ? rest : [headOf(first), ...rest],
        blockedMs: client.isBlocked ? client.waits.entry!.block.forMs || Infinity : 0,
        held: first && { first, release },
      };
    });
  }

  #release(client: ClientSession, line: Line, count: number): RanBatch {
    const batch = line.batch!;
    const output: Uint8Array[] = [];
    let bytes = 0;
    line.gate!.onWrite = (chunk) => {
      if (bytes < OUTPUT_BYTES_MAX) output.push(chunk);
      bytes += chunk.length;
    };
    batch.phase = "running";
    batch.limit = count;
    this.#time.soon(() => client.resume());
    this.#awaitBatchEnd(client, line, 0);
    return { commands: batch.commands, output };
  }

  /** The connections with output that "hold all" keeps back. Others are watched from now on. */
  outputs(): HeldOutput[] {
    return this.#clients().flatMap(([client, line]) => {
      const gate = this.#gateOf(client, line);
      const chunks = gate.waiting;
      const release = (count: number): void => gate.step(count);
      return chunks.length === 0 ? [] : { client: client.id, chunks, release };
    });
  }

  /** Call when a trial has stopped holding. */
  releaseAll(): void {
    for (const [, { gate }] of this.#clients()) gate?.release();
    for (const { held } of this.queues()) held?.release(Infinity);
  }

  /** Whether a fault keeps some client from its replies. */
  get holdsOutput(): boolean {
    return this.#orders.isCutOff || this.#clients().some(([, { gate }]) => gate?.isHolding);
  }

  /** Rises with each change of the data. */
  get changes(): number {
    return this.#server.context.stats.sum("dirty");
  }

  dropSubscribers(): void {
    for (const [client, line] of this.#clients()) {
      if (client.subscriptions.isEmpty) continue;
      this.#closing(client, line);
      client.destroy();
    }
  }

  /** Call when `isCutOff` has changed. */
  followCutOff(): void {
    for (const [client, line] of this.#clients()) this.#gateOf(client, line).release();
    this.#time.soon(() => this.#server.registry.resumeParked());
  }

  /** Sends delayed replies, and closes silent connections, so that their clients connect again. */
  endFaults(): void {
    for (const [, line] of this.#clients()) {
      line.gate?.endDelays();
      if (line.phase === "lost") line.gate!.close();
    }
  }
}
