/**
 * A store's persistence, replication links and quorum membership. The handle that created the store
 * runs them, acting as both the first thread and the main thread of a server. Every other handle
 * only appends to the journal and commits.
 */

import { StoreError } from "../../api/errors.ts";
import { fromBinary } from "../../base/bytes.ts";
import { isPersistent } from "../../commands/server/shutdown.ts";
import { busPortOf } from "../../config/bus-port.ts";
import { savesSnapshots } from "../../config/keeping.ts";
import { errorText } from "../../env/config-host.ts";
import { type Done, deferredDisk, waitingDisk } from "../../env/files/disk.ts";
import { hasAddress } from "../../env/files/folder-address.ts";
import { MemoryDisk } from "../../env/files/memory-disk.ts";
import { warnApplication } from "../../env/log.ts";
import { atExit, block, holdProcess, systemWaiting } from "../../env/system.ts";
import { systemWorld, type World } from "../../env/world.ts";
import { RETRY_MS } from "../../journal/aof/append-file.ts";
import { survey } from "../../journal/opening/survey.ts";
import { isUntouched } from "../../journal/opening/unread-log.ts";
import { LockedError, lockFilesSync } from "../../node/bootstrap.ts";
import { planMember } from "../../node/member.ts";
import { OwnedWorld } from "../../node/owned-world.ts";
import { SUBSYSTEMS } from "../../node/subsystems.ts";
import { Reply } from "../../protocol/reply.ts";
import { OFFSET } from "../../replication/waits.ts";
import { CLOSING, LOG_FAILS } from "../../server/dispatch/gate.ts";
import { FileLocks } from "../../server/file-locks.ts";
import {
  type Answer,
  LISTEN,
  type Question,
  type Topic,
} from "../../server/threads/control/rpc.ts";
import { Coordinator } from "../../server/threads/main/coordinator.ts";
import type { SharedState } from "../../server/threads/shared-state.ts";
import type { Subsystems } from "../../server/threads/thread-parts.ts";
import { SharedCommitLease } from "../../topology/commit-lease.ts";
import type { CallHost } from "../call-host.ts";
import type { Members } from "../members.ts";
import type { StoreSession } from "../session.ts";
import { JOURNAL_ENDED, LAPSED, NOT_LOGGED, NOT_TAKEN } from "../unconfirmed.ts";
import { FirstThread, PATIENCE_MS } from "./first-thread.ts";
import { HandleTasks } from "./handle-tasks.ts";
import { LastRing } from "./last-ring.ts";
import { ReplicationLinks } from "./replication-links.ts";

/** From another handle to the first one. */
const TO_MAIN: Topic<Question, Answer> = { name: "main" };
const KEEP_ALIVE_SECONDS = 300;
/** Calls give the journal a turn this often, in case the event loop does not. */
const TURN_MS = 5;
const TURN_ROUNDS = 8;
/** A longer round of waiting was spent on this thread's own work, such as an fsync. */
const ROUND_MS_MAX = 1000;
const POLL_MS = 0.2;
/** An append-only file that has failed is tried again within this time. */
const REOPEN_MS: number = RETRY_MS + 50;

const OWN_PORT =
  "The port of an embedded store belongs to its application: use listen() and close().";
const FIRST_CLOSED = "MISCONF The handle that made this store is closed, and its journal with it";
const LIBRARY_SILENT =
  "TIMEOUT The function has not run: its library may keep state, and the thread that made the store does not answer";
const NO_BASE = "the append-only file has no base";
const STILL_SWITCHING = "DATA The store could not be saved: a thread is switching appendonly on";

export type NodeHandle = CallHost & {
  readonly members: Members;
  fileLocks: FileLocks | null;
  /** Releases the resources of threads that have ended. */
  reap(): void;
  /** The nodes of all of this thread's handles of the store. */
  neighbours(): StoreNode[];
};

export class StoreNode {
  readonly tasks: HandleTasks = new HandleTasks();
  readonly lastRing: LastRing = new LastRing();
  readonly links: ReplicationLinks;
  readonly firstThread: FirstThread;
  readonly world: World;
  readonly subsystems: Subsystems;
  private readonly handle: NodeHandle;
  private readonly life: OwnedWorld;
  private readonly coordinator: Coordinator;
  private readonly commitLease: SharedCommitLease;
  private readonly releases: (() => void)[] = [];
  /** Keeps a call's reply while other work uses the thread's reply buffer. */
  private spare: Reply | null = null;
  private turnMs = 0;
  /** The journal's tail at the last read. */
  private seenTail = 0;

  constructor(handle: NodeHandle, shared: SharedState) {
    const guarded = (run: () => void): void => void handle.guarded(run);
    const soon = (run: () => void): void => this.tasks.soon(() => guarded(run));
    this.handle = handle;
    this.commitLease = new SharedCommitLease(new Int32Array(shared.control));
    const disk = deferredDisk(waitingDisk, soon);
    const system = systemWorld(KEEP_ALIVE_SECONDS, (level, text) =>
      handle.server.context.log(level, text),
    );
    this.life = new OwnedWorld({ ...system, disk, soon }, guarded);
    this.world = this.life.world;
    this.links = new ReplicationLinks(handle, this.life);
    this.firstThread = new FirstThread(handle);
    this.subsystems = {
      ...SUBSYSTEMS,
      // Without `dir`, a full sync must leave no file in the application's working directory.
      makeReplication: (parts) => {
        const hasFolder = parts.context.config.text("dbfilename") !== "";
        return SUBSYSTEMS.makeReplication(
          hasFolder ? parts : { ...parts, disk: new MemoryDisk().view(soon) },
        );
      },
    };
    this.coordinator = new Coordinator(shared, {
      publish: (entry) => handle.server.context.controlLog.publish(entry),
      askFirst: (question) =>
        soon(() =>
          handle.server.rpcServer.asked(-1, question, (answer) =>
            soon(() => this.coordinator.first.answered(answer)),
          ),
        ),
    });
  }

  askMain(question: Question): void {
    const { journal, main } = this.handle.server;
    if (question.topic === LISTEN.name) {
      const directive = (question.question as { bind: unknown }).bind === null ? "port" : "bind";
      main.answered({ number: question.number, answer: { directive, reason: OWN_PORT } });
    } else journal.ask(TO_MAIN, question, (answer) => main.answered(answer));
  }

  /** Called on the handle in row 0, which answers the other handles' mail. */
  answerOthers(): void {
    this.handle.server.rpcServer.on(TO_MAIN, (question, done, thread) =>
      this.coordinator.asked(thread, question, done),
    );
    this.handle.hearBell();
  }

  /** Keeps other stores out of the folder while this handle is open, where the system can. */
  lockDir(joins: boolean): void {
    const { config, status } = this.handle.server.context;
    try {
      const locks = new FileLocks("store", status.runId);
      lockFilesSync(config, locks, joins);
      this.handle.fileLocks = locks;
      // A store that cannot write its folder needs no lock.
      if (!joins && locks.warnings.length > 0 && !waitingDisk.isReadOnly(config.dir))
        warnApplication(fromBinary(locks.warnings[0]!));
    } catch (error) {
      if (!(error instanceof LockedError)) throw error;
      if (error.doubt !== "")
        throw new StoreError(`DATA ${fromBinary(config.dir)} is in use. ${error.doubt}`);
      if (hasAddress(fromBinary(config.dir))) {
        const way = "call ensureServer here too, or stop that process";
        throw new StoreError(
          `DATA ${fromBinary(config.dir)} is in use by process ${error.processId}: ${way}`,
        );
      }
      const user = `a store of process ${error.processId}`;
      const way = "close it, share it with open({ handle }), or use another dir";
      throw new StoreError(`DATA ${fromBinary(config.dir)} is in use by ${user}: ${way}`);
    }
  }

  /** Called on the handle that created the store: loads the data and connects to other nodes. */
  begin(): void {
    const { coordinator, handle, releases } = this;
    const { context, replication } = handle.server;
    const { config } = context;
    const plan = planMember(config, this.world, () => {}, true);
    if (typeof plan === "string") throw new StoreError(`DATA ${plan}`);
    const place = { port: context.tcpPort, busPort: plan === null ? 0 : busPortOf(plan, config) };
    const places = (plan?.bind ?? []).map((host) => ({ host, port: place.busPort }));
    // With only the client port bound, the other members can tell that this one is loading.
    const problem = this.load();
    if (problem !== null) throw new StoreError(`DATA ${problem}`);
    for (const { host, port } of places) {
      try {
        plan!.network.listen({ host, port }, (link) => coordinator.accept(link));
      } catch (error) {
        throw new StoreError(`LISTEN ${host}:${port}: ${errorText(error)}`, { cause: error });
      }
    }
    handle.work(() => {
      replication.begin();
      coordinator.open(plan, place);
    });
    if (config.text("replicaof") !== "") releases.push(holdProcess());
    releases.push(atExit(() => this.finishLog()));
  }

  /** For a member of a quorum whose writes have stopped: waits until the others can do without it. */
  leave(): Promise<void> {
    const { handle } = this;
    const { config, groups, services } = handle.server.context;
    const limitMs = config.number("shutdown-timeout") * 1000;
    const how = { limitMs, keepsData: isPersistent(config) };
    return new Promise((resolve) => {
      const ask = (): void => services.process.leave(how, resolve);
      // A synchronous close ends the member meanwhile.
      this.releases.push(resolve);
      if (groups === null || handle.row > 0 || !handle.guarded(ask)) resolve();
    });
  }

  /** Returns the error, or null. */
  private load(): string | null {
    const { context, persistence } = this.handle.server;
    const { config } = context;
    if (config.text(config.appendOnly ? "appenddirname" : "dbfilename") === "") return null;
    const problem = this.finish((done) => persistence.load(done));
    return problem && fromBinary(problem);
  }

  /** Called when the process exits without `close`. */
  private finishLog(): void {
    const { config, controlLog, replication } = this.handle.server.context;
    if (!this.handle.guarded(() => controlLog.take())) return;
    if (replication.replicas.length > 0) {
      // Commits of other threads may have left a replica behind.
      this.aside(() => void this.turn());
      this.commit();
    }
    if (!config.appendOnly) return;
    this.writeBase();
    this.sync();
  }

  /** Runs the tasks of this thread's handles until `isDone`, or until none has come for a while. */
  hurry(isDone: () => boolean, pause = (): void => block(POLL_MS)): void {
    const { handle } = this;
    this.aside(() => {
      let idleMs = 0;
      for (let lastMs = systemWaiting.now(); !isDone() && idleMs <= PATIENCE_MS;) {
        handle.attend();
        const isBusy = this.turn();
        if (!isBusy && !isDone()) pause();
        const nowMs = systemWaiting.now();
        idleMs = isBusy ? 0 : idleMs + Math.min(nowMs - lastMs, ROUND_MS_MAX);
        lastMs = nowMs;
      }
    });
  }

  /** Waits for the reply to a call that the creating handle runs, and writes it. */
  awaitLibrary(session: StoreSession): void {
    const { handle } = this;
    const { libraryCalls } = handle.server.registry;
    const untilMs = systemWaiting.now() + PATIENCE_MS;
    session.awaitHeld((isAnswered) => {
      const isOver = (): boolean => {
        if (systemWaiting.now() > untilMs)
          handle.work(() => libraryCalls.refuse(session.id, LIBRARY_SILENT));
        return isAnswered();
      };
      // A function that has begun is waited for, however long it runs.
      while (!isAnswered()) this.hurry(isOver);
    });
  }

  private aside(run: () => void): void {
    const { reply } = this.handle;
    this.spare ??= new Reply();
    reply.swap(this.spare);
    try {
      run();
    } finally {
      reply.swap(this.spare);
    }
  }

  /** One turn in place of the event loop. True if more is due at once. */
  private turn(): boolean {
    let isBusy = false;
    for (const { handle, links, tasks } of this.handle.neighbours()) {
      links.sendBacklogs();
      handle.guarded(() => handle.server.woken());
      if (tasks.runDue()) isBusy = true;
    }
    return isBusy;
  }

  /** Starts an operation and blocks until it ends. Returns its error, or null. */
  private finish(begin: (done: Done) => void): string | null {
    let result: string | null | undefined;
    this.handle.work(() => begin((error) => (result = error)));
    this.hurry(() => result !== undefined);
    return result === undefined ? "it does not come to an end" : result;
  }

  /** On the first handle, waits until all changes are on disk. Returns the error, or null. */
  private sync(): string | null {
    const { context, persistence } = this.handle.server;
    const untilMs = systemWaiting.now() + REOPEN_MS;
    this.hurry(() => {
      if (context.files.get("log_failed") === 0) return true;
      const isLate = systemWaiting.now() > untilMs;
      this.handle.work(() => persistence.tick());
      return isLate;
    });
    if (this.finish((done) => persistence.syncLog(done)) !== null) return NOT_LOGGED;
    const error = this.commit();
    return error === LAPSED ? null : error;
  }

  /** Waits until all changes so far may be acknowledged. Returns the error for a call, or null. */
  private commit(): string | null {
    const { handle } = this;
    const { commitPoint, files, gate } = handle.server.context;
    if (commitPoint === null) return null;
    const place = commitPoint.tail;
    let isCommitted = false;
    const isOver = (): boolean => {
      this.links.sendBacklogs();
      handle.work(() => (isCommitted = commitPoint.request(place, false)));
      return isCommitted || (gate.reasons & LOG_FAILS) !== 0 || this.cannotRenewLease;
    };
    this.hurry(isOver, () => commitPoint.block(place, POLL_MS));
    if (isCommitted) return null;
    if ((gate.reasons & LOG_FAILS) === 0) return this.cannotRenewLease ? LAPSED : NOT_TAKEN;
    const hasEnded = handle.members.creator !== "open" && files.get("log_failed") === 0;
    return hasEnded ? JOURNAL_ENDED : NOT_LOGGED;
  }

  /**
   * After each call while there is a journal. Returns the error that replaces its reply, or null.
   */
  afterCall(): string | null {
    const { context, persistence } = this.handle.server;
    const losses = context.groups === null ? 0 : this.commitLease.losses;
    const hasLapsed = context.groups?.takeLapse();
    if (!context.store.needsCommit) return this.afterRead();
    context.store.needsCommit = false;
    if (hasLapsed) return LAPSED;
    if (persistence.isFlushing) {
      this.hurry(() => !persistence.isFlushing);
      if (persistence.isFlushing) return NOT_TAKEN;
    }
    const error = this.awaitsCommit ? this.commit() : null;
    if (context.groups !== null && this.commitLease.losses !== losses) return LAPSED;
    if (error === null) this.turnIfDue();
    return error;
  }

  private turnIfDue(): void {
    if (this.world.clock.monotonicMs() - this.turnMs < TURN_MS) return;
    this.aside(() => {
      for (const { links } of this.handle.neighbours()) links.hearReplicas();
      for (let round = 0; round < TURN_ROUNDS && this.turn(); round++);
    });
    this.turnMs = this.world.clock.monotonicMs();
  }

  /** Whether a write fails unless it is committed. */
  private get awaitsCommit(): boolean {
    const { config, groups, replication } = this.handle.server.context;
    return groups !== null || config.appendOnly || replication.replicas.length > 0;
  }

  private get isOnFirstThread(): boolean {
    const { handle } = this;
    return handle.row === 0 || handle.neighbours().some((node) => node.handle.row === 0);
  }

  /** Renewal needs the first handle's event loop, which a wait on that thread would block. */
  private get cannotRenewLease(): boolean {
    return this.commitLease.hasLapsed(this.world.clock) && this.isOnFirstThread;
  }

  /** Replicas, rewrites and some commits depend on the first thread, even if it only ever reads. */
  private afterRead(): null {
    const { handle } = this;
    const { commitPoint: point, replication } = handle.server.context;
    const tail = point?.tail ?? 0;
    const hasGrown = tail !== this.seenTail;
    this.seenTail = tail;
    const isBehind = point !== null && !point.isCommitted(tail);
    if (isBehind && handle.row === 0 && this.awaitsCommit) this.aside(() => void this.turn());
    const isFollowed = replication.replicas.length > 0 || this.links.streams.length > 0;
    if (isBehind || hasGrown || (isFollowed && replication.primary === null)) this.turnIfDue();
    return null;
  }

  /** Gives the links of replicas all that was written, before they are closed. */
  feedReplicas(): void {
    const { row, server } = this.handle;
    if (row > 0 || server.context.store.effects === null || !this.handle.guarded(() => {})) return;
    this.aside(() => void this.turn());
    this.finish((done) => server.journal.ask(OFFSET, null, () => done(null)));
  }

  private get lacksBase(): boolean {
    const { files } = this.handle.server.context;
    return files.needsLogBase && files.get("emptied") === 0;
  }

  /** A log that was just switched on would begin only at the next tick. */
  private writeBase(): void {
    const { context, persistence } = this.handle.server;
    const { files } = context;
    if (!this.lacksBase) return;
    // Earlier failures must neither delay this try nor pass for its result.
    const failures = files.get("rewrite_failures");
    files.set("rewrite_failures", 0);
    this.hurry(() => {
      if (!this.lacksBase) return true;
      this.handle.work(() => persistence.tick());
      const isIdle = files.get("log_on") !== 0 && files.get("rewriting_since") === 0;
      return isIdle && files.get("rewrite_failures") > 0;
    });
    if (this.lacksBase) files.set("rewrite_failures", failures + files.get("rewrite_failures"));
  }

  private get isCreator(): boolean {
    return this.handle.row === 0 && this.handle.members.creator !== "gone";
  }

  /** Only the handle that made the store knows the state of the append-only file. */
  canLog(): boolean {
    if (this.isCreator) return true;
    this.handle.reap();
    // Marked first: either this call sees the creator closing, or the creator waits for it.
    this.handle.members.markSwitchingLog(this.handle.row);
    return this.handle.members.creator === "open";
  }

  /** Cleans up after a creator whose thread ended without announcing that logging has stopped. */
  endOrphanedJournal(): void {
    const { members, server } = this.handle;
    if (members.creator !== "gone") return;
    const { context, persistence, settings } = server;
    if (context.controlLog.isBehind()) context.controlLog.take();
    const { ring } = persistence.attached();
    // A later handle in the first row may keep a journal for replicas of its own.
    const { hasRingReader } = members;
    const isOrphaned = ring !== null && !hasRingReader;
    const isLogged = context.config.appendOnly;
    const isMember = context.groups !== null;
    if ((isLogged || (isOrphaned && isMember)) && (context.gate.reasons & LOG_FAILS) === 0)
      settings.setReason(LOG_FAILS, true, FIRST_CLOSED);
    if (!hasRingReader && context.replication.replicas.length > 0)
      settings.changeReplication({ replicas: [] });
    if (isLogged) return;
    if (isOrphaned) {
      settings.setJournal(null, 0);
      settings.changeReplicationId();
      this.links.endClosing();
    }
    // A member's write that still waits for room must not be acknowledged.
    if (hasRingReader || isMember) return;
    // A writable replica feeds a ring that is not attached.
    context.store.effects = null;
    if (persistence.isFlushing) persistence.dropUnflushed();
    if ((context.gate.reasons & LOG_FAILS) === 0) this.lastRing.finish();
  }

  /** The creator saves for handles that close before it. Those that outlive it may never close. */
  private owesSnapshot(isLast: boolean): boolean {
    const { config, files, stats } = this.handle.server.context;
    if (!savesSnapshots(config) || isUntouched(this.handle.server.context)) return false;
    if (files.get("emptied") !== 0) return false;
    if (this.isCreator) return true;
    const { members } = this.handle;
    // The end of the creator's journal removes temporary files, and would remove this one's.
    this.hurry(() => members.creator !== "closing");
    if (isLast) return !this.areFilesFinal;
    return members.creator !== "open" && stats.sum("dirty") !== files.get("saved_changes");
  }

  /** The creator has left a log and an equal snapshot, and all writes are refused since. */
  private get areFilesFinal(): boolean {
    const { config, gate } = this.handle.server.context;
    const hasEnded = !config.appendOnly && (gate.reasons & LOG_FAILS) !== 0;
    return hasEnded && survey(waitingDisk, config, true).snapshot === "equal";
  }

  /** Writes the handle's unsaved data. If that fails, it throws, and the handle stays open. */
  save(isLast: boolean): void {
    const { members } = this.handle;
    this.links.catchUp();
    if (this.isCreator) members.creator = "closing";
    try {
      if (this.isCreator) this.awaitLogSwitch();
      this.writeFiles(isLast);
    } catch (error) {
      if (this.isCreator) members.creator = "open";
      if (this.isCreator) this.handle.guarded(() => this.coordinator.stay());
      throw error;
    }
    if (this.handle.row === 0) this.handle.guarded(() => this.links.endClosing());
  }

  private awaitLogSwitch(): void {
    let isOver = false;
    this.hurry(() => (isOver ||= !this.handle.members.isAnySwitchingLog));
    if (!isOver) throw new StoreError(STILL_SWITCHING);
  }

  private writeFiles(isLast: boolean): void {
    const { row, server } = this.handle;
    const { context, persistence } = server;
    const { config } = context;
    // Another handle may have changed what is to be written.
    this.handle.guarded(() => context.controlLog.take());
    const isLogged = config.appendOnly;
    const keepsJournal = isLogged ? this.isCreator : row === 0;
    if (keepsJournal && isLogged) this.writeBase();
    this.hurry(
      () =>
        !persistence.isFlushing &&
        (!keepsJournal ||
          context.files.get("rewriting_since") === 0 ||
          (context.gate.reasons & LOG_FAILS) !== 0),
    );
    const endsJournal = keepsJournal && persistence.attached().ring !== null;
    let problem = keepsJournal && isLogged ? (this.lacksBase ? NO_BASE : this.sync()) : null;
    let noteFiles = (): void => {};
    if (problem === null && this.owesSnapshot(isLast)) {
      if (this.isCreator) noteFiles = persistence.beforeLastSave();
      problem = this.finish((done) => persistence.save(done));
    }
    if (problem !== null) throw new StoreError(`DATA The store could not be saved: ${problem}`);
    if (endsJournal) this.endJournal(isLogged, noteFiles);
    else this.handle.work(noteFiles);
  }

  private endJournal(isLogged: boolean, noteFiles: () => void): void {
    const { context, persistence, settings } = this.handle.server;
    if (isLogged) this.finish((done) => persistence.shortenLog(() => done(null)));
    const endsWrites = isLogged || context.groups !== null;
    // LOG_FAILS would also fail the calls that wait for the commit which follows.
    if (endsWrites) this.handle.work(() => settings.setReason(CLOSING, true, FIRST_CLOSED));
    // This lets the calls of other threads end, and gives the file and the replicas the rest.
    this.finish((done) => persistence.prepareEnd({ saves: "nosave", forces: true }, done));
    this.handle.work(() => {
      noteFiles();
      if (endsWrites) settings.setReason(LOG_FAILS, true, FIRST_CLOSED);
      settings.setJournal(null, 0);
      settings.freeze(false);
      settings.changeReplicationId();
      settings.publishConfig([{ name: "appendonly", text: "no" }]);
    });
  }

  /** Ends all links, timers and files at once. */
  close(): void {
    this.life.close();
    this.tasks.clear();
    this.handle.fileLocks?.release();
    this.handle.fileLocks = null;
    for (const release of this.releases.splice(0)) release();
  }
}
