/**
 * The per-thread interface to replication. The journal's thread does the work; the other threads
 * forward connections and requests to it.
 */

import type {
  FailoverOrder,
  Position,
  ReplicaOptions,
  ReplicaWait,
  WantedPart,
} from "../commands/core/hosts/replication.ts";
import { type AcceptedHandle, SocketLink } from "../env/sockets/libuv/socket-link.ts";
import { RelayedLink } from "../env/sockets/relay/relay.ts";
import { FilePersistence } from "../journal/persistence.ts";
import type { Replication, ReplicationParts } from "../server/replication.ts";
import type { Topic } from "../server/threads/control/rpc.ts";
import {
  FOLLOW,
  RELOAD_LOG,
  REPLICA_OF,
  ReplicationManager,
  SAVE,
  SETTLE,
  START_SAVE,
  TOKEN,
} from "./replication-manager.ts";
import { type NewReplica, SocketSender } from "./socket-passing.ts";
import { FAIL_OVER } from "./switchover.ts";
import { countFiles, countReplicas, Waits } from "./waits.ts";

/** The thread that keeps the journal of a server. */
const MANAGER_THREAD = 0;

/** A replica whose link stays with the thread that accepted it. */
const RELAYED: Topic<NewReplica & { name: string; remote: string; local: string }, null> = {
  name: "relayed-replica",
};
const WATCH_MS = 1;

class ThreadReplication implements Replication {
  private readonly parts: ReplicationParts;
  private readonly waits: Waits;
  private readonly socketSender: SocketSender;
  /** Null except on the journal's thread. */
  private readonly manager: ReplicationManager | null;

  constructor(parts: ReplicationParts) {
    const { context, journal } = parts;
    this.parts = parts;
    this.socketSender = new SocketSender(journal);
    this.manager = context.thread === MANAGER_THREAD ? makeManager(parts) : null;
    const wakeJournal = (): void => parts.wake(MANAGER_THREAD);
    this.waits = new Waits(context, wakeJournal, this.manager?.waiters ?? null);
  }

  attach(id: number, wanted: WantedPart | null, options: ReplicaOptions): string | null {
    const client = this.parts.clients.sessions.get(id)!;
    if (this.manager !== null) return this.manager.attach(client, wanted, options);
    const handle = client.giveAway();
    if (typeof handle === "string") {
      const { local, remote } = client;
      const replica = { wanted, options, path: "", name: handle, remote, local };
      this.parts.journal.ask(RELAYED, replica, () => client.destroy());
      return null;
    }
    if (handle === null) return "ERR this connection cannot be one to a replica";
    const path = client.isUnix ? client.local.replace(/:0$/, "") : "";
    this.socketSender.send(handle, { wanted, options, path }, () => client.destroy());
    return null;
  }

  acknowledged(client: number, offset: number, synced: number): void {
    this.manager?.primary.acknowledged(client, offset, synced);
    this.manager?.copies.acknowledged(client);
  }

  requestScopes(client: number, text: string): void {
    this.manager?.copies.request(client, text);
  }

  acknowledge(): void {
    this.manager?.follower.answerGetAck();
  }

  follow(host: string, port: number, done: (isNew: boolean) => void): void {
    this.parts.journal.ask(REPLICA_OF, { host, port }, done);
  }

  stopFollowing(done: () => void): void {
    this.parts.journal.ask(FOLLOW, null, done);
  }

  failOver(order: FailoverOrder | null, done: (error: string | null) => void): void {
    this.parts.journal.ask(FAIL_OVER, order, done);
  }

  token(done: (token: string) => void): void {
    this.parts.journal.ask(TOKEN, null, done);
  }

  watch(isReached: () => boolean, reached: () => void): () => void {
    let isOver = false;
    const poll = (): void => {
      if (isOver) return;
      if (isReached()) reached();
      else this.parts.after(WATCH_MS, poll);
    };
    this.parts.after(WATCH_MS, poll);
    return () => (isOver = true);
  }

  settle(waitMs: number, done: (position: Position | null) => void): void {
    this.parts.journal.ask(SETTLE, waitMs, done);
  }

  unsettle(): void {
    this.parts.settings.freeze(false);
    this.parts.context.services.process.stay();
    this.parts.journal.ask(SETTLE, null, () => {});
  }

  save(done: (error: string | null) => void): void {
    this.parts.journal.ask(SAVE, null, done);
  }

  startSave(started: () => void): void {
    this.parts.journal.ask(START_SAVE, null, started);
  }

  reloadLog(done: (error: string | null) => void): void {
    this.parts.journal.ask(RELOAD_LOG, null, done);
  }

  wantHeartbeats(): void {
    this.manager?.primary.wantHeartbeats();
  }

  levelNow(ofFiles: boolean): { files: number; replicas: number } {
    const { context } = this.parts;
    const { commitPoint } = context;
    // An uncommitted write may not be in the log yet, and no replica has confirmed it.
    if (commitPoint !== null && !commitPoint.isCommitted(commitPoint.tail))
      return { files: 0, replicas: 0 };
    const end = context.replicationStatus.get("log_changed");
    const files = countFiles(context, end);
    return { files, replicas: countReplicas(context, end, ofFiles) };
  }

  wait(replicas: number, files: number, ofFiles: boolean, reached: () => void): ReplicaWait {
    return this.waits.begin({ replicas, files, ofFiles }, reached);
  }

  woken(): void {
    this.waits.woken();
  }

  tick(): void {
    this.manager?.tick();
  }

  begin(): void {
    this.manager?.resume();
    const [host = "", port = ""] = this.parts.context.config.text("replicaof").split(" ");
    if (host !== "") this.manager?.follow({ host, port: Number(port) });
  }

  end(): void {}
}

function makeManager(parts: ReplicationParts): ReplicationManager {
  const { clients, context, persistence } = parts;
  if (!(persistence instanceof FilePersistence)) throw new Error("replication needs a journal");
  const connect = (handle: AcceptedHandle, replica: NewReplica): void => {
    const path = replica.path === "" ? null : replica.path;
    serve(new SocketLink(handle, path, context.config.tcpKeepalive), replica);
  };
  parts.rpcServer.on(RELAYED, (replica, answer) => {
    serve(new RelayedLink(replica.name, replica.remote, replica.local), replica);
    answer(null);
  });
  const serve = (link: SocketLink | RelayedLink, replica: NewReplica): void => {
    const session = clients.connect(link, -1, replica.path !== "");
    link.handler = session;
    if (session === null) return;
    link.start();
    const refusal = manager.attach(session, replica.wanted, replica.options);
    if (refusal !== null) session.refuse(refusal);
  };
  const manager = new ReplicationManager(parts, persistence.parts, persistence, connect);
  return manager;
}

export function journalReplication(parts: ReplicationParts): Replication {
  return new ThreadReplication(parts);
}
