/** A port or a unix socket on which a handle serves RESP from its own thread. */

import { StoreError } from "../api/errors.ts";
import { errorText } from "../env/config-host.ts";
import { noteStoreListener } from "../env/kit-listeners.ts";
import { UNIX_PATH_BYTES_MAX } from "../env/runtime.ts";
import {
  type Listener as Listening,
  listenAt,
  listenTcp,
  listenUnix,
} from "../env/sockets/libuv/listen.ts";
import type { AcceptedHandle } from "../env/sockets/libuv/socket-link.ts";
import { takenPortHint } from "../env/sockets/listeners/shared-port.ts";
import { linkOf } from "../env/sockets/portable/net-link.ts";
import { Connections } from "./connections.ts";
import { hearBell } from "./sessions/bell.ts";
import type { StoreThread } from "./store-thread.ts";

export type Endpoint = {
  /** A unix socket; empty for TCP. */
  readonly path: string;
  readonly permissions: number;
  readonly host: string;
  readonly port: number;
  readonly backlog: number;
};

export class Listener extends Connections {
  listening: Listening | null = null;
  private readonly endpoint: Endpoint;

  constructor(thread: StoreThread, endpoint: Endpoint) {
    super(thread);
    this.endpoint = endpoint;
  }

  /** Throws a StoreError if the address cannot be bound. */
  async open(): Promise<Listening> {
    const { endpoint } = this;
    const name = endpoint.path === "" ? `${endpoint.host}:${endpoint.port}` : endpoint.path;
    if (Buffer.byteLength(endpoint.path) > UNIX_PATH_BYTES_MAX) {
      throw new StoreError(`LISTEN ${name}: longer than ${UNIX_PATH_BYTES_MAX} bytes`);
    }
    let listening: Listening;
    try {
      const accepted = (handle: AcceptedHandle): void => this.connected(handle);
      listening =
        endpoint.path === ""
          ? await listenTcp({ ...endpoint, ipv6Only: false }, accepted)
          : await listenUnix(endpoint, accepted);
    } catch (error) {
      throw this.failure(name, error);
    }
    return this.opened(listening);
  }

  /** Like `open`, but synchronous. The host must be a numeric IP address. */
  openNow(): void {
    const { endpoint } = this;
    try {
      this.opened(listenAt({ ...endpoint, ipv6Only: false }, (handle) => this.connected(handle)));
    } catch (error) {
      throw this.failure(`${endpoint.host}:${endpoint.port}`, error);
    }
  }

  private failure(name: string, error: unknown): StoreError {
    const isTaken = this.endpoint.path === "" && (error as { code?: string }).code === "EADDRINUSE";
    const hint = isTaken
      ? `${takenPortHint(this.endpoint.port)}; without port the system chooses one`
      : "";
    return new StoreError(`LISTEN ${name}: ${errorText(error)}${hint}`, { cause: error });
  }

  private opened(listening: Listening): Listening {
    const { thread } = this;
    this.listening = listening;
    noteStoreListener(this.endpoint.path || listening.port, true);
    if (!thread.isOpen) {
      this.halt();
      thread.attend();
    }
    thread.endings.add(this);
    if (listening.port !== 0 && !(thread.listenPort > 0 && thread.server.context.config.port > 0))
      thread.listenPort = listening.port;
    hearBell(thread);
    return listening;
  }

  private connected(handle: AcceptedHandle): void {
    const { path } = this.endpoint;
    const { tcpKeepalive } = this.thread.server.context.config;
    this.serve(linkOf(handle, path === "" ? null : path, tcpKeepalive), path !== "");
  }

  protected override stopListening(): void {
    if (this.listening === null) return;
    noteStoreListener(this.endpoint.path || this.listening.port, false);
    this.listening.close();
    this.listening = null;
  }
}
