/**
 * Keeps nodes.conf level with what this node believes, one write at a time. What must outlive a
 * crash before anybody hears of it waits here: votes, epochs, slots that were won.
 */
import { formatNodesConf } from "./nodes-conf.ts";
import type { View } from "./view.ts";

/** After an error of the disk. */
const RETRY_MS = 1000;
/** In a reshard one write follows another, so those that nobody waits for stand back this long. */
const LAZY_MS = 100;

/** Gets null, or the error of the system. */
type Written = (error: string | null) => void;

export class ConfigFile {
  /** Claims of this node that are not in the file: nobody may hear of them. */
  unsavedClaims = 0;
  readonly #view: View;
  /** Called after each write, once all that waited for it has been told. */
  readonly #afterWrite: () => void;
  #waiting: Written[] = [];
  #isWriting = false;
  /** Somebody waits for more than the end of this process: for that of the machine. */
  #mustSync = false;
  /** The orders among those that wait. Only SETSLOT is frequent. */
  #orders: "none" | "frequent" | "other" = "none";
  #isStale = false;
  #retryAtMs = 0;
  /** The last write. `part` stays the same while slots move between other nodes. */
  #saved = { atMs: 0, wasAwaited: false, place: "", part: "" };

  constructor(view: View, afterWrite: () => void) {
    this.#view = view;
    this.#afterWrite = afterWrite;
  }

  /** Calls `written` once what the view says now would outlive the machine. */
  persist(written: Written): void {
    this.#isStale = true;
    this.#mustSync = true;
    this.#waiting.push(written);
  }

  /** For an operator. What nobody has heard of yet need only outlive this process. */
  persistOrder(written: Written, isFrequent: boolean): void {
    this.#isStale = true;
    this.#orders = isFrequent && this.#orders !== "other" ? "frequent" : "other";
    this.#waiting.push(written);
  }

  /** Like `persist`, for a claim of this node. It is tried until the disk takes it. */
  persistClaim(then: () => void): void {
    this.unsavedClaims++;
    const written: Written = (error) => {
      if (error !== null) {
        this.persist(written);
        return;
      }
      this.unsavedClaims--;
      then();
    };
    this.persist(written);
  }

  /** Begins to write if something has changed. Called at the end of every step. */
  flush(hasChanged: boolean): void {
    this.#isStale ||= hasChanged;
    const { host, nowMs } = this.#view;
    if (!this.#isStale || this.#isWriting || nowMs < this.#retryAtMs) return;
    const waiting = this.#waiting;
    const { all, myself } = this.#view.nodes;
    const peers = all.map(({ id, ip, busPort }) => id + ip + busPort).join();
    const place = `${peers} ${myself.primary?.id}`;
    const roles = all.map(({ flags, primary }) => `${flags} ${primary?.id}`).join();
    const part = `${myself.slotCount} ${myself.configEpoch} ${roles}`;
    const saved = this.#saved;
    // Without a new peer or address, this node might never find the cluster again. Without its new
    // role, it would start as a primary with the data of a replica.
    const mayWait = place === saved.place && (saved.wasAwaited || part === saved.part);
    if (waiting.length === 0 && mayWait && nowMs < saved.atMs + LAZY_MS) return;
    this.#saved = { atMs: nowMs, wasAwaited: waiting.length > 0, place, part };
    this.#waiting = [];
    const mustSync = this.#mustSync;
    const isFrequent = this.#orders === "frequent";
    // The file itself follows once the orders pause.
    this.#isStale = isFrequent;
    this.#isWriting = true;
    this.#mustSync = false;
    this.#orders = "none";
    host.save(formatNodesConf(this.#view), { mustSync, isFrequent }, (error) => {
      this.#isWriting = false;
      if (error !== null) {
        host.log("warning", `The cluster's configuration file cannot be written: ${error}`);
        this.#isStale = true;
        this.#mustSync ||= mustSync;
        this.#retryAtMs = this.#view.nowMs + RETRY_MS;
      }
      for (const written of waiting) written(error);
      this.#afterWrite();
    });
  }
}
