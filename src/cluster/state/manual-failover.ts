/**
 * CLUSTER FAILOVER without loss. The replica asks its primary to hold clients' writes back. The
 * primary does, and pings the replica with the end of its stream. Once the replica has everything
 * up to there it stands for election, and the voters elect it although its primary is up.
 *
 * The pause is only in the primary's memory. So the replica stands only while its links to the
 * primary last, and every message confirms the pause. Otherwise it waits for the next such ping.
 *
 * The primary's claim must not change meanwhile: a claim under a new epoch would win the shard back
 * after the replica has taken writes. So those pings wait for slots that are changing hands.
 */
import { mark } from "../../base/mark.ts";
import { CLUSTER_MANUAL_FAILOVER_MS, CLUSTER_PAUSE_MS } from "../../limits.ts";
import { type Header, MESSAGE_PAUSED } from "../bus/packet.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ConfigFile } from "./config-file.ts";
import type { ClusterNode } from "./node.ts";
import type { View } from "./view.ts";

type Phase =
  | "none"
  /** On the replica: the end of the primary's stream is not known, or not reached. */
  | "catchingUp"
  /** On the replica: it may stand for election. */
  | "standing"
  /** On the primary: clients wait, and their last writes are on their way to the stream. */
  | "pausing"
  /** On the primary: no write can follow the offset that the pings carry. */
  | "paused";

export class ManualFailover {
  readonly #view: View;
  readonly #busSender: BusSender;
  readonly #file: ConfigFile;
  #phase: Phase = "none";
  #endsMs = 0;
  /** On the replica: where the primary's stream ends; -1: not told yet. */
  #primaryOffset = -1;
  /** On the primary: the replica that wants to take over. */
  #replica: ClusterNode | null = null;

  constructor(view: View, busSender: BusSender, file: ConfigFile) {
    this.#file = file;
    this.#view = view;
    this.#busSender = busSender;
  }

  /** On a replica: it may stand though its primary works. */
  get isStanding(): boolean {
    return this.#phase === "standing";
  }

  /** On the primary: a replica is taking over, so no slot may change hands. */
  get isPausing(): boolean {
    return this.#replica !== null;
  }

  /** Starts a failover on a replica. With `force`, the primary is not asked. */
  begin(primary: ClusterNode, force: boolean): void {
    this.end();
    this.#endsMs = this.#view.nowMs + CLUSTER_MANUAL_FAILOVER_MS;
    this.#phase = force ? "standing" : "catchingUp";
    if (!force) this.#busSender.tell(primary, { kind: "mfstart" });
  }

  /** On the primary: pauses writes at a replica's request. */
  pauseFor(replica: ClusterNode): void {
    this.end();
    this.#endsMs = this.#view.nowMs + CLUSTER_MANUAL_FAILOVER_MS;
    this.#phase = "pausing";
    this.#replica = replica;
    this.#view.host.log("notice", `Replica ${replica.id} takes over: clients' writes wait`);
    this.#view.host.pauseWrites(CLUSTER_PAUSE_MS, () => {
      if (this.#replica !== replica) return;
      this.#phase = "paused";
      this.step();
    });
  }

  /** On a replica: takes the final offset from its paused primary's header. */
  heard(sender: ClusterNode, header: Header): void {
    const isPaused = (header.messageFlags & MESSAGE_PAUSED) !== 0;
    if (!isPaused) this.lost(sender);
    if (!this.isCatchingUp || !isPaused || this.#primaryOffset !== -1) return;
    if (sender !== this.#view.myself.primary) return;
    this.#primaryOffset = header.offset;
    this.progress();
  }

  /** On a replica: if `node` is its primary, the pause may have ended. A forced failover has none. */
  lost(node: ClusterNode): void {
    if (node !== this.#view.myself.primary || this.#primaryOffset === -1) return;
    mark("a hand-over ends with its primary's pause");
    this.#phase = "catchingUp";
    this.#primaryOffset = -1;
  }

  /** On a replica: the primary's clients are waiting for it to receive all their writes. */
  get isCatchingUp(): boolean {
    return this.#phase === "catchingUp";
  }

  /** On a replica: checks whether it has caught up. */
  progress(): void {
    const { host } = this.#view;
    // Before the first sync the offset belongs to another history, and could match an idle
    // primary's 0.
    if (!this.isCatchingUp || this.#primaryOffset === -1 || !host.isReplicating()) return;
    // A WAIT on the primary advances the offset without a write.
    if (host.replicationOffset() >= this.#primaryOffset) this.#phase = "standing";
  }

  step(): void {
    if (this.#phase === "none") return;
    // The replica may have won at the last moment.
    const { mayBeReplaced, openVotes } = this.#view.myself;
    const isAwaited = this.isPausing && openVotes.size > 0 && !mayBeReplaced;
    if (this.#view.nowMs > this.#endsMs && !isAwaited) {
      this.#view.host.log("warning", "The manual failover has run out of time");
      this.end();
      return;
    }
    this.progress();
    const isMoving = this.#file.unsavedClaims > 0 || this.#view.host.isHandingSlotsOver?.();
    if (this.#phase === "paused" && !isMoving) this.#view.isPaused = true;
    const link = this.#replica?.outbound;
    if (this.#view.isPaused && link) this.#busSender.ping(link, "ping");
  }

  /** Done, given up, or overtaken by another change of roles. */
  end(): void {
    if (this.isPausing) this.#view.host.resumeWrites();
    this.#view.isPaused = false;
    this.#phase = "none";
    this.#replica = null;
    this.#primaryOffset = -1;
  }
}
