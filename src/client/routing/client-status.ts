/** What the application can observe of its client's connections: `isReady`, and the events. */
import { newEmitter } from "../../env/observers.ts";
import { ReplyError } from "../client-errors.ts";
import type { SharedObserver } from "../peers.ts";
import type { ClientEvents, Topology } from "./client-types.ts";

export class ClientStatus implements SharedObserver {
  readonly emitter: ReturnType<typeof newEmitter> = newEmitter();
  /** The client knows its servers, and has lost the connection to no primary. */
  isReady = false;
  /** Called when a shared connection breaks. */
  onDisconnect: () => void = () => {};
  #phase: "starting" | "started" | "closed" = "starting";
  /** By address, the shared connections that were ever wanted. "refused" is a refused login. */
  readonly #links = new Map<string, "up" | "down" | "refused">();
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
      this.#topology.primaries.every((address) => (this.#links.get(address) ?? "up") === "up");
    if (this.isReady && !wasReady) this.#emit("ready");
  }

  /** The primaries to dial again, although no call may need them. */
  lostPrimaries(): string[] {
    return this.#topology.primaries.filter((address) => this.#links.get(address) === "down");
  }

  dialing(address: string): void {
    if ((this.#links.get(address) ?? "up") !== "up") this.#emit("reconnecting", { address });
  }

  connected(address: string): void {
    if (this.#links.get(address) !== "up") this.#emit("connect", { address });
    this.#links.set(address, "up");
    this.#update();
  }

  lost(address: string, error: Error): void {
    if (this.#phase === "closed") return;
    if (this.#links.get(address) === "up") {
      this.#emit("disconnect", { address, error });
      this.onDisconnect();
    }
    this.#links.set(
      address,
      error instanceof ReplyError && error.code !== "LOADING" ? "refused" : "down",
    );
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
