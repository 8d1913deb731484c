/**
 * Sees each request that a client sends to one running server, records it, and applies the faults.
 *
 * A request that a rule may select is parked first. The test's function then runs outside the
 * server's turn, and the earlier replies leave before the fault takes hold of the output.
 */

import type { Args } from "../../base/args.ts";
import { fromBinary } from "../../base/bytes.ts";
import type { Command } from "../../commands/core/command.ts";
import { KeyList } from "../../commands/core/key-specs.ts";
import type { Session } from "../../commands/core/session.ts";
import { realTime } from "../../env/real-time.ts";
import { REDACTED } from "../../observe/slow-log.ts";
import { DONE, type Outcome, PARKED } from "../../server/dispatch/outcome.ts";
import type { RequestTap } from "../../server/dispatch/slow-path.ts";
import type { ClientSession } from "../../server/session/client-session.ts";
import type { ServerThread } from "../../server/threads/server-thread.ts";
import type { SentCommand } from "../types.ts";
import { isFromNode } from "./node-links.ts";
import { OutputGate, type ServerTime } from "./output-gate.ts";
import type { Effect } from "./rule.ts";

/** What the test has ordered for a server. */
export type Orders = {
  readonly isCutOff: boolean;
  /** Whether there is a rule or a recording. */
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

type Line = {
  /** A lost connection runs no more requests. */
  phase: "new" | "handshake" | "open" | "lost";
  request: Request | null;
  gate: OutputGate | null;
};

/** Clients send these as they connect. They are exempt until a connection has sent another. */
const HANDSHAKE =
  /^(?:auth|client|cluster|command|hello|info|quorum|readonly|role|scope|select|sentinel)\b/;
const ALWAYS_EXEMPT = /^(?:quit|p?sync|replconf|restore-asking)$/;

function endsHandshake({ name }: Command): boolean {
  return name !== "ping" && !HANDSHAKE.test(name);
}

/** False for the kit's own sessions, and for those of other nodes. */
function isClient(session: ClientSession): boolean {
  return session.isConnection === true && !session.isStream && !isFromNode(session.link);
}

export class ClientTap implements RequestTap {
  readonly #server: ServerThread;
  readonly #orders: Orders;
  readonly #time: ServerTime;
  readonly #port: number;
  readonly #lines = new WeakMap<Session, Line>();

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
      line = { phase, request: null, gate: null };
      this.#lines.set(session, line);
    }
    return line;
  }

  #gateOf(client: ClientSession, line: Line): OutputGate {
    // The connection may yet turn out to be a replica's.
    const isHeld = (): boolean => this.#orders.isCutOff && isClient(client);
    line.gate ??= new OutputGate(client.link, this.#time, isHeld);
    return line.gate;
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
    if (line.phase === "lost") return DONE;
    if (this.#orders.isCutOff) {
      this.#gateOf(client, line);
      return PARKED;
    }
    if (line.request === null) {
      if (this.#isExempt(line, command) || !this.#orders.isWatched) return null;
      line.request = this.#begin(client, this.#describe(session, command, args));
    }
    const { request } = line;
    if (request.phase === "choosing") return PARKED;
    if (request.phase === "running" || request.effect === null) return null;
    if (client.output.isHolding) {
      realTime.hold(1, () => this.#time.soon(() => client.resume()));
      return PARKED;
    }
    request.phase = "running";
    return this.#apply(client, line, request.effect);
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
    line.phase = "lost";
    // A command that waits has run only when it has its reply, and the gate then closes by itself.
    if (effect.kind === "close" && (session as ClientSession).waitsFor === "nothing")
      line.gate!.close();
  }

  #describe(session: Session, command: Command, args: Args): SentCommand {
    const hidden = command.spec.hidden?.(args) ?? [];
    const text = (i: number): string => (hidden.includes(i) ? REDACTED : fromBinary(args.text(i)));
    const keys = new KeyList();
    command.keyPositions(args, keys);
    const names = command.name.toUpperCase().split("|");
    return {
      command: names.join(" "),
      args: Array.from({ length: args.count - names.length }, (_, i) => text(names.length + i)),
      keys: Array.from({ length: keys.count }, (_, k) => text(keys.at[k]!)),
      db: session.db,
      client: session.id,
      port: this.#port,
    };
  }

  *#clients(): Iterable<[ClientSession, Line]> {
    for (const session of [...this.#server.registry.sessions.values()]) {
      const line = this.#lineOf(session);
      if (line !== null) yield [session, line];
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
