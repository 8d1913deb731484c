/** What the application can observe of its client's connections: `isReady`, and the events. */
import { newEmitter } from "../../env/observers.ts";
import { realTime } from "../../env/real-time.ts";
import { ReplyError } from "../client-errors.ts";
import type { SharedObserver } from "../peers.ts";
import { LOGIN_GAP_MS } from "./back-off.ts";
import type { ClientEvents, Topology } from "./client-types.ts";

type Link =
  | { readonly state: "up" }
  /** It is open, but has long owed a reply. `heardMs` is the time of its last one. */
  | { readonly state: "silent"; readonly heardMs: number }
  | { readonly state: "down"; readonly redialMs: number };

const UP: Link = { state: "up" };

export class ClientStatus implements SharedObserver {
  readonly emitter: ReturnType<typeof newEmitter> = newEmitter();
  /** The client knows its servers, and the link to every primary is up. */
  isReady = false;
  /** The program has read `isReady`. */
  isAsked = false;
  /** Called when a shared connection breaks. */
  onDisconnect: () => void = () => {};
  #phase: "starting" | "started" | "closed" = "starting";
  /** By address, the shared connections that were ever wanted. */
  readonly #links = new Map<string, Link>();
  #topology: Topology = { primaries: [], replicas: [] };

  /** Listeners run apart from the client's work, so that their exceptions break nothing. */
  #emit<Name extends keyof ClientEvents>(name: Name, ...values: ClientEvents[Name]): void {
    const { emitter } = this;
    void Promise.resolve().then(() => {
      // Every failure also reaches the calls that it concerns, so none needs a listener.
      if (emitter.listenerCount(name) > 0) emitter.emit(name, ...values);
    });
  }

  #update(): void {
    const wasReady = this.isReady;
    this.isReady =
      this.#phase === "started" &&
      this.#topology.primaries.every((address) => (this.#links.get(address) ?? UP) === UP);
    if (this.isReady && !wasReady) this.#emit("ready");
  }

  get primaries(): readonly string[] {
    return this.#topology.primaries;
  }

  isUntried(address: string): boolean {
    return !this.#links.has(address);
  }

  #isOpen(address: string): boolean {
    return (this.#links.get(address)?.state ?? "down") !== "down";
  }

  /** The primaries to dial again, although no call may need them. */
  lostPrimaries(): string[] {
    return this.primaries.filter((address) => {
      const link = this.#links.get(address);
      return link?.state === "down" && link.redialMs <= realTime.nowMs();
    });
  }

  dialing(address: string): void {
    if (this.#links.get(address)?.state === "down") this.#emit("reconnecting", { address });
  }

  connected(address: string): void {
    if (!this.#isOpen(address)) this.#emit("connect", { address });
    this.#links.set(address, UP);
    this.#update();
  }

  noteSilence(address: string, heardMs: number): void {
    this.#links.set(address, { state: "silent", heardMs });
    this.#update();
  }

  noteHeard(address: string, heardMs: number): void {
    const link = this.#links.get(address);
    if (link?.state === "silent" && heardMs > link.heardMs) this.connected(address);
  }

  lost(address: string, error: Error): void {
    if (this.#phase === "closed") return;
    if (this.#isOpen(address)) {
      this.#emit("disconnect", { address, error });
      this.onDisconnect();
    }
    const isRefused = error instanceof ReplyError && error.code !== "LOADING";
    const redialMs = realTime.nowMs() + (isRefused ? LOGIN_GAP_MS : 0);
    this.#links.set(address, { state: "down", redialMs });
    this.failed(error);
    this.#update();
  }

  failed(error: Error): void {
    if (this.#phase !== "closed") this.#emit("error", error);
  }

  noteTopology(topology: Topology): void {
    if (JSON.stringify(topology) === JSON.stringify(this.#topology)) return;
    this.#topology = topology;
    this.#emit("topology", structuredClone(topology));
    this.#update();
  }

  start(): void {
    this.#phase = "started";
    this.#update();
  }

  close(): void {
    if (this.#phase !== "closed") this.#emit("end");
    this.#phase = "closed";
    this.#update();
  }
}
