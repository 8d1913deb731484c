/**
 * A session's row in the client table, visible to all threads: its identity, last command and
 * memory use. The session calls these methods after a change.
 */

import { clientLine } from "../../commands/connection/client-line.ts";
import type { Session } from "../../commands/core/session.ts";
import type { Link } from "../../env/env.ts";
import {
  FLAG_BLOCKED,
  FLAG_BROADCAST,
  FLAG_CLOSING,
  FLAG_IN_MULTI,
  FLAG_MONITOR,
  FLAG_NO_EVICT,
  FLAG_NO_TOUCH,
  FLAG_READING_PAUSED,
  FLAG_READONLY,
  FLAG_REDIRECTS,
  FLAG_SECURE,
  FLAG_SUBSCRIBED,
  FLAG_TRACKING,
  FLAG_UNIX,
} from "../../observe/client-flags.ts";
import type { ClientCounts } from "../../observe/client-table.ts";
import { statIndex } from "../../observe/counters.ts";
import type { ThreadContext } from "../context.ts";
import type { ClientMemory, MemoryClient } from "./client-memory.ts";
import type { ConnectionState } from "./connection-state.ts";
import type { SessionInput } from "./input.ts";
import type { Phase, WaitsFor } from "./phase.ts";

const SUBSCRIBED = statIndex("pubsub_clients");
const WATCHING = statIndex("watching_clients");
const TRACKING = statIndex("tracking_clients");

/** A session, as its row shows it. */
export type ShownSession = Session &
  MemoryClient & {
    readonly kind: number;
    readonly input: SessionInput;
    readonly output: { readonly countedBytes: number };
    readonly phase: Phase;
    readonly waitsFor: WaitsFor;
    readonly isRunning: boolean;
    readonly server: ThreadContext;
    readonly host: { readonly dispatcher: { readonly lastCommand: number } };
    readonly state: ConnectionState;
  };

export class SessionRow {
  private readonly session: ShownSession;
  private readonly memory: ClientMemory;
  private readonly link: Link;
  /**
   * The input buffer's size when the session was last published as idle; -1 if it was not idle.
   * While that size is unchanged, `publishUse` skips most of its work.
   */
  private idleCapacity = -1;
  private readonly counts: ClientCounts;

  constructor(session: ShownSession, memory: ClientMemory, link: Link) {
    this.session = session;
    this.memory = memory;
    this.link = link;
    this.counts = session.server.clients.counts(session.row);
  }

  private get flags(): number {
    const { session } = this;
    return (
      (this.link.isSecure ? FLAG_SECURE : 0) |
      (session.isUnix ? FLAG_UNIX : 0) |
      (session.subscriptions.isEmpty ? 0 : FLAG_SUBSCRIBED) |
      (session.transaction.isOpen ? FLAG_IN_MULTI : 0) |
      (session.tracking === null ? 0 : FLAG_TRACKING) |
      (session.tracking?.mode === "broadcast" ? FLAG_BROADCAST : 0) |
      (session.takesRedirects ? FLAG_REDIRECTS : 0) |
      (session.noEvict ? FLAG_NO_EVICT : 0) |
      (session.noTouch ? FLAG_NO_TOUCH : 0) |
      (session.readonlyMode ? FLAG_READONLY : 0) |
      (session.phase === "closing" ? FLAG_CLOSING : 0) |
      (session.isMonitoring ? FLAG_MONITOR : 0) |
      (session.waitsFor === "pause" || session.waitsFor === "event" ? FLAG_BLOCKED : 0) |
      (session.input.isPaused ? FLAG_READING_PAUSED : 0)
    );
  }

  publish(): void {
    const { flags, session } = this;
    if (session.phase === "closed") return;
    const { server, row, db, kind, proto, name, libName, libVersion } = session;
    const user = session.user.name;
    server.clients.setState({ row, db, flags, kind, proto, name, libName, libVersion, user });
  }

  publishFlags(): void {
    const { session } = this;
    if (session.phase !== "closed") session.server.clients.setFlags(session.row, this.flags);
  }

  /** Publishes the counts of the subscriptions, the transaction and tracking. */
  publishCounts(): void {
    const { counts, session } = this;
    if (session.phase === "closed") return;
    const { subscriptions, tracking, transaction } = session;
    this.countAmongAll(-1);
    counts[0] = subscriptions.names[0].size;
    counts[1] = subscriptions.names[1].size;
    counts[2] = subscriptions.names[2].size;
    counts[3] = transaction.isOpen ? transaction.count + 1 : 0;
    counts[4] = transaction.watches.length;
    counts[5] = transaction.queueSize;
    counts[6] = tracking === null ? 0 : 1;
    counts[7] = subscriptions.bytes + transaction.size - transaction.queueSize;
    this.countAmongAll(1);
    this.publishFlags();
  }

  /**
   * Adds (1) or removes (-1) the session in INFO's counts of Pub/Sub, watching and tracking
   * clients, based on its last published `counts`.
   */
  countAmongAll(sign: 1 | -1): void {
    const { counts } = this;
    const { stats } = this.session.server;
    if (counts[0] + counts[1] + counts[2] > 0) stats.add(SUBSCRIBED, sign);
    if (counts[4] > 0) stats.add(WATCHING, sign);
    if (counts[6] !== 0) stats.add(TRACKING, sign);
  }

  /** Publishes all fields of a new session. */
  publishAll(): void {
    const { flags, session } = this;
    const { server, row, id, createdMs, db, kind, proto, name, libName, libVersion } = session;
    server.clients.fill({
      row,
      kind,
      descriptor: this.link.descriptor,
      thread: server.thread,
      id,
      createdMs,
      lastMs: createdMs,
      db,
      flags,
      proto,
      command: -1,
      queryBytes: 0,
      queryFreeBytes: 0,
      outputBytes: 0,
      argumentBytes: 0,
      owner: session.ownerPort,
      remote: session.remote,
      local: session.local,
      name,
      libName,
      libVersion,
      user: session.user.name,
    });
  }

  /** Publishes the fields that change on every turn. */
  publishUse(): void {
    const { session, link } = this;
    if (session.phase === "closed") return;
    const { input } = session;
    const { parser } = input;
    const { server, row } = session;
    const { lastUseMs, lastCommand } = session.state;
    const outputBytes = session.output.countedBytes;
    const held = session.transaction.size + session.subscriptions.bytes;
    const { capacity } = input;
    const isIdle = outputBytes === 0 && held === 0 && (capacity === 0 || input.isUnused);
    if (isIdle && capacity === this.idleCapacity) {
      server.clients.setLast(row, lastUseMs, lastCommand);
      return;
    }
    const argumentBytes = parser.argumentBytes;
    const queryBytes = input.unparsed + (link.keptInput?.() ?? 0);
    this.idleCapacity = isIdle && queryBytes === 0 ? capacity : -1;
    const rest = capacity - input.unparsed - argumentBytes;
    const free = Math.max(0, rest);
    server.clients.setUse(
      row,
      lastUseMs,
      lastCommand,
      queryBytes,
      free,
      outputBytes,
      argumentBytes,
    );
    const bytes = queryBytes + free + argumentBytes + outputBytes + held;
    // Watches do not count toward `maxmemory`, or they would evict the keys that they watch.
    const requests = parser.buffered + session.transaction.queueSize + session.subscriptions.bytes;
    this.memory.update(session, bytes, requests);
  }

  /** The CLIENT LIST line, for the log. `unwritten` adds reply bytes not yet given to the link. */
  describe(unwritten = 0): string {
    const { host, id, input, isRunning, row, server, state } = this.session;
    const own = server.clients.read(row);
    if (own === null) return `id=${id}`;
    // The row does not reflect the current turn yet.
    own.command = isRunning ? host.dispatcher.lastCommand : state.lastCommand;
    own.outputBytes = this.link.pending() + unwritten;
    own.queryBytes = input.unparsed;
    return clientLine(server, own);
  }

  /** Logs an event about this client, if the log level is verbose enough. */
  logVerbose(line: (client: string) => string): void {
    const { server } = this.session;
    if (server.isTalkative) server.log("verbose", line(this.describe()));
  }
}
