/**
 * State other than keys that all threads must agree on. Publishes changes to the control log, and
 * applies every thread's changes to this thread.
 */

import type { Users } from "../../../acl/users.ts";
import { NO_ID, type ReplicationView } from "../../../commands/core/hosts/replication.ts";
import type { FileClaim, SettingsHost } from "../../../commands/core/hosts/server.ts";
import type { Change, Config } from "../../../config/config.ts";
import { concernsFiles, type KeptFile } from "../../../config/keeping.ts";
import { applyOomScore } from "../../../config/oom-score.ts";
import { readThresholds } from "../../../config/thresholds.ts";
import { adoptTls, readTls } from "../../../config/tls.ts";
import type { OomScoreFile } from "../../../env/process/oom-score.ts";
import type { RdbFormat } from "../../../keyspace/context.ts";
import { OwnKeys } from "../../../keyspace/expiry/own-keys.ts";
import { keysOfSlots } from "../../../keyspace/key-choice.ts";
import { QUERY_BYTES_MAX, RDB_VERSION_DEFAULT } from "../../../limits.ts";
import { GAUGES, STAT_NAMES } from "../../../observe/counters.ts";
import { HotKeys, type HotKeyTracking } from "../../../observe/hot-keys.ts";
import type { Channels } from "../../../pubsub/channels.ts";
import { KeyEvents } from "../../../pubsub/key-events.ts";
import { VALKEY_VERSION } from "../../../rdb/reader.ts";
import type { ThreadContext } from "../../context.ts";
import type { Dispatcher } from "../../dispatch/dispatcher.ts";
import {
  AGING,
  BUSY,
  LOADING,
  NO_REPLICAS,
  READONLY,
  STALE,
  SYNC_REPLICAS,
} from "../../dispatch/gate.ts";
import { type BriefLock, FileLocks, NO_LOCK } from "../../file-locks.ts";
import type { Hosting } from "../../hosting.ts";
import type { SessionRegistry } from "../../session/registry.ts";
import type { Housekeeping } from "../housekeeping/housekeeping.ts";
import { updateOwnerRoles } from "../main/owner-roles.ts";
import type { ControlEntry, SharedLoad } from "./control-entry.ts";

export type SettingsParts = {
  readonly context: ThreadContext;
  readonly dispatcher: Dispatcher;
  readonly registry: SessionRegistry;
  readonly house: Housekeeping;
  readonly channels: Channels;
  readonly users: Users;
  readonly hosting: Pick<Hosting, "hasDirectCalls">;
  readonly host: {
    canLog?(): boolean;
    readonly fileLocks?: FileLocks | null | undefined;
    moveMainLocks?(done: () => void): void;
    readonly oomScore: OomScoreFile;
    soon(run: () => void): void;
  };
};

/** Where this thread sends its changes: see `Persistence`. */
type JournalEnd = {
  updateSlowPath(): void;
  joinLoad(load: SharedLoad): void;
  joinReplay(batch: SharedArrayBuffer): void;
  attach(ring: SharedArrayBuffer | null, thread: number): void;
  attached(): { ring: SharedArrayBuffer | null; thread: number };
};

export class ThreadSettings implements SettingsHost {
  /** DEBUG PAUSE-CRON: no housekeeping. */
  isCronPaused = false;
  /** Set once the parts of the thread are made. */
  persistence!: JournalEnd;
  private readonly parts: SettingsParts;
  /** The kernel's OOM score before any directive changed it; null if none has. */
  private oomScoreBefore: number | null;

  constructor(parts: SettingsParts) {
    this.parts = parts;
    this.oomScoreBefore = parts.context.status.oomScoreBefore;
    updateOwnerRoles(parts.context);
    this.configChanged();
  }

  get isEmbedded(): boolean {
    return this.parts.hosting.hasDirectCalls;
  }

  canLog(): boolean {
    return this.parts.host.canLog?.() ?? true;
  }

  apply(entry: ControlEntry): void {
    const { context, dispatcher, registry } = this.parts;
    switch (entry.kind) {
      case "config":
        adoptTls(context.config, entry.tls);
        this.applyConfig(entry.changes);
        return;
      case "user":
      case "user-gone":
        this.userChanged(entry);
        return;
      case "active-expire":
      case "cron-paused":
      case "debug-in-scripts":
        this.debugChanged(entry);
        return;
      case "replication":
        this.replicationChanged(entry.changes);
        return;
      case "groups":
        context.groups!.view = entry.view;
        updateOwnerRoles(context);
        return;
      case "reason":
        context.gate.set(entry.reason, entry.on, entry.text);
        this.updateSlowPath();
        return;
      case "journal":
      case "load":
      case "replay":
        this.persistenceChanged(entry);
        return;
      case "freeze":
        this.freezeChanged(entry.on);
        return;
      case "oom-score":
        this.oomScoreBefore = entry.before;
        return;
      case "stats-reset":
        dispatcher.restartSamples();
        return;
      case "hot-keys":
        this.hotKeysChanged(entry.tracking);
        return;
      case "pause":
      case "unpause":
      case "failover-pause":
        this.pauseChanged(entry);
        return;
      case "close-clients":
        registry.closeOrdinary();
        return;
      case "cluster":
        context.cluster?.setNodes(entry.nodes, entry.former);
        return;
      case "slots-left":
        this.slotsLeft(entry.slots);
        return;
      case "slots-move":
        this.slotsMove(entry);
        return;
      case "foreign-copies":
        context.store.hiddenSlots.set("foreign", entry.ranges);
        return;
      case "monitors":
        registry.monitors.count(entry.thread, entry.sessions);
        this.updateSlowPath();
        return;
    }
  }

  private persistenceChanged(entry: ControlEntry & { kind: "journal" | "load" | "replay" }): void {
    const { persistence } = this;
    if (entry.kind === "journal") persistence.attach(entry.ring, entry.thread);
    else if (entry.kind === "replay") persistence.joinReplay(entry.batch);
    else if (entry.thread !== this.parts.context.thread) persistence.joinLoad(entry.load);
  }

  private applyConfig(changes: Change[]): void {
    const { context, host } = this.parts;
    context.config.apply(changes);
    if (changes.some(concernsFiles)) host.fileLocks?.follow(context.config);
    if (changes.some(({ name }) => name === "requirepass")) this.passwordChanged();
    this.configChanged();
  }

  private freezeChanged(isOn: boolean): void {
    this.parts.context.isFrozen = isOn;
    this.parts.registry.pause.freeze(isOn);
    this.updateSlowPath();
  }

  private debugChanged({ kind, on }: { kind: ControlEntry["kind"]; on: boolean }): void {
    if (kind === "active-expire") this.parts.house.isExpiring = on;
    else if (kind === "cron-paused") this.isCronPaused = on;
    else this.parts.context.allowsDebugInScripts = on;
  }

  /** Control log entries that bring a late-joining thread to the current state. */
  state(): ControlEntry[] {
    const { context, house, registry, users } = this.parts;
    const { monitors, pause } = registry;
    const nowMs = context.store.clock.monotonicMs();
    return [
      { kind: "config", changes: context.config.changes() },
      ...users.state().map((user) => ({ kind: "user" as const, ...user })),
      { kind: "active-expire", on: house.isExpiring },
      { kind: "cron-paused", on: this.isCronPaused },
      { kind: "debug-in-scripts", on: context.allowsDebugInScripts },
      { kind: "replication", changes: context.replication },
      ...(context.groups === null ? [] : [{ kind: "groups" as const, view: context.groups.view }]),
      { kind: "pause", nowMs, ...pause.state },
      { kind: "failover-pause", endMs: pause.heldUntilMs },
      { kind: "journal", ...this.persistence.attached() },
      { kind: "freeze", on: pause.isFrozen },
      { kind: "hot-keys", tracking: context.hotKeys?.tracking ?? null },
      ...context.gate.state().map((reason) => ({ kind: "reason" as const, on: true, ...reason })),
      ...monitors.all().map((state) => ({ kind: "monitors" as const, ...state })),
    ];
  }

  private userChanged(entry: ControlEntry & { kind: "user" | "user-gone" }): void {
    const { registry, users } = this.parts;
    if (entry.kind === "user") users.apply(entry.name, entry.rules);
    else users.remove(entry.name);
    registry.userChanged(entry.name);
  }

  trackHotKeys(tracking: HotKeyTracking | null): void {
    this.publish({ kind: "hot-keys", tracking });
  }

  private hotKeysChanged(tracking: HotKeyTracking | null): void {
    const { context, dispatcher } = this.parts;
    context.hotKeys = tracking === null ? null : new HotKeys(tracking, context.thread);
    dispatcher.hotKeys.active = context.hotKeys;
    this.updateSlowPath();
  }

  /** Returns to the fast path after HOTKEYS STOP, or when the duration is over. */
  endHotKeysIfOver(): void {
    const { context, dispatcher } = this.parts;
    const { active } = dispatcher.hotKeys;
    const { unixMs } = context.store.clock;
    if (active === null || active.isActive(unixMs)) return;
    active.stop({ unixMs, ...context.services.process.usage() });
    dispatcher.hotKeys.active = null;
    this.updateSlowPath();
  }

  private pauseChanged(entry: ControlEntry & { kind: `${string}pause` }): void {
    const { pause } = this.parts.registry;
    if (entry.kind === "pause") pause.begin(entry.nowMs, entry.endMs, entry.isAll);
    else if (entry.kind === "unpause") pause.end();
    else pause.holdWrites(entry.endMs);
    this.updateSlowPath();
  }

  private replicationChanged(changes: Partial<ReplicationView>): void {
    const { context, host, registry } = this.parts;
    const isDemoted = context.replication.primary === null && Boolean(changes.primary);
    context.replication = { ...context.replication, ...changes };
    if (changes.failover !== undefined) registry.pause.failOver(changes.failover !== "no-failover");
    updateOwnerRoles(context);
    if (isDemoted) host.soon(() => registry.blocked.dismissAll());
    this.updateSlowPath();
  }

  private slotsLeft(slots: readonly number[]): void {
    for (const slot of slots) this.parts.context.slotUsec[slot] = 0;
    this.parts.channels.leaveSlots(new Set(slots));
  }

  private slotsMove({ isArriving, isHeld, ranges }: ControlEntry & { kind: "slots-move" }): void {
    const { context, host, registry } = this.parts;
    const { hasSlot } = keysOfSlots(ranges);
    context.store.isArriving = isArriving ? hasSlot : null;
    context.store.isForeign = context.store.isArriving;
    context.store.hiddenSlots.set("arriving", isArriving ? ranges : []);
    context.cluster!.isHeld = isHeld ? hasSlot : null;
    this.updateSlowPath();
    if (!isHeld) host.soon(() => registry.pause.release());
  }

  private passwordChanged(): void {
    const { context, registry, users } = this.parts;
    users.setDefaultPassword(context.config.text("requirepass"));
    registry.userChanged(users.initial.name);
  }

  private configChanged(): void {
    const { context, dispatcher, host, registry } = this.parts;
    const { config, store } = context;
    const { clientMemory, parserLimits } = registry;
    parserLimits.bulkMax = config.bulkMax;
    parserLimits.queryMax = Math.min(config.queryBufferMax, QUERY_BYTES_MAX);
    store.clientBulkMax = config.bulkMax;
    readThresholds(config, store.thresholds);
    const { channels } = this.parts;
    const wanted = config.text("notify-keyspace-events");
    const isWanted = /[KESTIV]/.test(wanted);
    store.listener = isWanted ? new KeyEvents(channels, wanted, store) : null;
    Object.assign(store.rdbFormat, rdbFormatOf(config));
    dispatcher.configure(config);
    dispatcher.memory.configure(config);
    dispatcher.memory.admitsApplied = context.groups !== null;
    for (const stats of context.ownRows().commandStats) stats.track(config.latencyTracking);
    clientMemory.setLimit(config.clientMemoryMax);
    this.updateSlowPath();
    if (clientMemory.isLimited) host.soon(() => clientMemory.evict());
  }

  /** With `script-busy-scope process`, an overdue script stops this thread's clients too. */
  lookAtScript(): void {
    const { gate, services } = this.parts.context;
    const isBusy = services.running.refusalOfAll() !== null;
    if (isBusy === ((gate.reasons & BUSY) !== 0)) return;
    gate.hold(BUSY, isBusy);
    this.updateSlowPath();
  }

  /** Recomputes whether commands and turns need the slow path. */
  updateSlowPath(): void {
    this.findReasons();
    this.persistence?.updateSlowPath();
    const { context, dispatcher, hosting, registry } = this.parts;
    const { pause } = registry;
    const isReplica = context.replication.primary !== null;
    const isRefusing =
      context.gate.reasons !== 0 ||
      (context.cluster?.isHeld ?? null) !== null ||
      context.groups !== null;
    const { isObserved } = dispatcher;
    dispatcher.watch(pause.isOn || pause.isFrozen || isObserved || context.keepsKeys || isRefusing);
    if (isReplica) context.store.ownKeys ??= new OwnKeys(context.store, dispatcher.locks);
    else context.store.ownKeys = null;
    if (!pause.isOn) context.store.isHiding = context.keepsKeys;
    const isLoading = (context.gate.reasons & LOADING) !== 0;
    dispatcher.memory.exemptsApplied = isReplica || isLoading || context.groups !== null;
    // An embedded store's calls continue during a pause, so the memory limit still applies.
    dispatcher.memory.isPaused =
      (pause.isOn && !hosting.hasDirectCalls) ||
      pause.isFailingOver ||
      isLoading ||
      (isReplica && context.config.flag("replica-ignore-maxmemory"));
    registry.updateTurnHooks();
  }

  /** Sets the gate reasons that follow from the configuration and the replication state. */
  private findReasons(): void {
    const { config, gate, replication, replicationStatus, syncGuard } = this.parts.context;
    const { primary } = replication;
    syncGuard.update();
    gate.hold(SYNC_REPLICAS, syncGuard.isOn);
    const isStale = primary !== null && primary.state !== "connected";
    gate.hold(READONLY, primary !== null && config.flag("replica-read-only"));
    if (!config.flag("replica-read-only")) replicationStatus.set("was_writable", 1);
    gate.hold(AGING, primary !== null && config.number("replica-max-staleness-ms") > 0);
    const hasGap = primary !== null && replicationStatus.get("has_gap") !== 0;
    gate.hold(STALE, hasGap || (isStale && !config.flag("replica-serve-stale-data")));
    gate.hold(
      NO_REPLICAS,
      primary === null &&
        config.number("min-replicas-to-write") > 0 &&
        config.number("min-replicas-max-lag") > 0,
    );
  }

  private publish(entry: ControlEntry): void {
    this.parts.context.controlLog.publish(entry);
  }

  private get fileLocks(): FileLocks | null | undefined {
    const { context, host } = this.parts;
    return host.moveMainLocks ? new FileLocks("server", context.status.runId) : host.fileLocks;
  }

  lockFiles(files: readonly KeptFile[]): BriefLock {
    return this.fileLocks?.lockBriefly(this.parts.context.config, files) ?? NO_LOCK;
  }

  claimFiles(changes: readonly Change[]): FileClaim | string | null {
    const { context, host } = this.parts;
    const claim = this.fileLocks?.claim(context.config, changes) ?? null;
    if (claim === null || typeof claim === "string") return claim;
    for (const warning of claim.warnings) context.log("warning", warning);
    return {
      end(done) {
        const release = (): void => {
          claim.release();
          done();
        };
        if (host.moveMainLocks) host.moveMainLocks(release);
        else release();
      },
    };
  }

  publishConfig(changes: Change[]): void {
    const { config, files, replicationStatus } = this.parts.context;
    const wantsLog = changes.some(({ name, text }) => name === "appendonly" && text === "yes");
    if (wantsLog && !config.appendOnly && files.get("log_on") !== 0) {
      files.set("log_restarts", 1);
      replicationStatus.set("log_synced", -1);
    }
    if (changes.some(({ name }) => name === "dir" || name === "dbfilename"))
      files.set("snapshot_moved", 1);
    const isOfTls = changes.some(({ name }) => name.startsWith("tls-"));
    const tls = isOfTls ? readTls(this.parts.context.config, changes) : undefined;
    this.publish({ kind: "config", changes, tls });
    this.parts.dispatcher.times.trimSlowLog();
  }

  publishUser(name: string, rules: readonly string[]): void {
    this.publish({ kind: "user", name, rules });
  }

  publishUserGone(name: string): void {
    this.publish({ kind: "user-gone", name });
  }

  setActiveExpire(on: boolean): void {
    this.publish({ kind: "active-expire", on });
  }

  setCronPaused(on: boolean): void {
    this.publish({ kind: "cron-paused", on });
  }

  setDebugInScripts(on: boolean): void {
    this.publish({ kind: "debug-in-scripts", on });
  }

  /** Starts or stops refusing commands for a reason. */
  setReason(reason: number, on: boolean, text = ""): void {
    this.publish({ kind: "reason", reason, on, text });
  }

  /** Makes every thread send its changes to this ring, which `thread` reads. */
  setJournal(ring: SharedArrayBuffer | null, thread: number): void {
    this.publish({ kind: "journal", ring, thread });
  }

  shareLoad(load: SharedLoad, thread: number): void {
    this.publish({ kind: "load", load, thread });
  }

  shareReplay(batch: SharedArrayBuffer): void {
    this.publish({ kind: "replay", batch });
  }

  /** Holds or releases writes on every thread. */
  freeze(on: boolean): void {
    this.publish({ kind: "freeze", on });
  }

  changeReplicationId(): void {
    const { random } = this.parts.context;
    let id = "";
    while (id.length < 40) id += random.below(16).toString(16);
    this.changeReplication({ id, previousId: NO_ID, previousEnd: -1 });
  }

  /** Broadcasts changes in replication state. */
  changeReplication(changes: Partial<ReplicationView>): void {
    this.publish({ kind: "replication", changes });
  }

  setOomScore(changes: readonly Change[]): string | null {
    const { context, host } = this.parts;
    const result = applyOomScore(host.oomScore, context.config, changes, this.oomScoreBefore);
    if ("error" in result) return result.error;
    const { before } = result;
    if (before !== this.oomScoreBefore) this.publish({ kind: "oom-score", before });
    return null;
  }

  resetStats(): void {
    const { context, dispatcher } = this.parts;
    const { commands, commandStats, latencyHistograms, stats } = context;
    for (const name of STAT_NAMES) {
      if (!GAUGES.has(name)) stats.reset(name);
    }
    for (const { id } of commands.list) {
      if (commandStats.use(id).calls > 0) latencyHistograms.reset(id);
    }
    stats.errorNames.clear();
    commandStats.reset();
    context.slotUsec.fill(0);
    dispatcher.memory.exceeded.reset();
    this.publish({ kind: "stats-reset" });
  }
}

function rdbFormatOf(config: Config): RdbFormat {
  const [format, wanted] = [config.text("rdb-format"), config.text("rdb-write-version")];
  const version = wanted === "auto" ? RDB_VERSION_DEFAULT : Number(wanted);
  return {
    isCompressing: config.rdbCompression,
    version: format === "valkey9" ? VALKEY_VERSION : version,
    keepsActiveTimes: wanted === "auto",
    padsListpacks: format === "redis7",
  };
}
