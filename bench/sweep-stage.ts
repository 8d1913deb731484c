/** Sets a scene of `sweep-scenes.ts` up on one server. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { encode, info, infoNumber } from "./control.ts";
import type { Target } from "./measure.ts";
import type { Scene, Words } from "./sweep-scenes.ts";

/** What a full server has for keys that it may evict. */
const EVICTABLE_BYTES = 2e6;
const BATCH_CALLS = 500;

export class Stage {
  readonly #target: Target;
  readonly #sockets: Socket[] = [];

  constructor(target: Target) {
    this.#target = target;
  }

  /** False if the server refuses a command of the scene, as an old Redis does. */
  async set(scene: Scene, size: number): Promise<boolean> {
    const { control } = this.#target;
    await this.#clear();
    const calls = scene.setup?.(size) ?? [];
    for (let at = 0; at < calls.length; at += BATCH_CALLS) {
      const batch = calls.slice(at, at + BATCH_CALLS).map((words) => control.call(...words));
      if ((await Promise.allSettled(batch)).some(({ status }) => status === "rejected"))
        return false;
    }
    if (scene.policy !== undefined) {
      const most = infoNumber(await info(control, "memory"), "used_memory") + EVICTABLE_BYTES;
      await control.call("CONFIG", "SET", "maxmemory-policy", scene.policy, "maxmemory", `${most}`);
    }
    if (scene.client !== undefined)
      for (let n = 0; n < size; n++) await this.#join(scene.client(n), scene.blocks === true);
    return true;
  }

  async #join(words: Words, blocks: boolean): Promise<void> {
    const socket = connect({ port: this.#target.server.port, host: "127.0.0.1", noDelay: true });
    this.#sockets.push(socket);
    const request = encode(words);
    // The reply to PING leaves once the request after it has blocked.
    socket.write(blocks ? Buffer.concat([encode(["PING"]), request]) : request);
    await once(socket, "data");
    if (blocks) socket.on("data", () => socket.write(request));
    else socket.resume();
  }

  async #clear(): Promise<void> {
    const { control } = this.#target;
    this.close();
    await control.call("CONFIG", "SET", "maxmemory", "0", "maxmemory-policy", "noeviction");
    await control.call("FLUSHALL", "SYNC");
  }

  close(): void {
    for (const socket of this.#sockets.splice(0)) socket.destroy();
  }
}
