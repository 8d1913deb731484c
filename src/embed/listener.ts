/**
 * A port or a unix socket on which a handle serves RESP from its own thread, with the sessions that
 * the server has. Nobody is there to catch what goes wrong in a callback of the system's: all of
 * them go through `guarded`, which breaks the store and not the application.
 */

import { StoreError } from "../api/errors.ts";
import { errorText } from "../env/config-host.ts";
import {
  type Listener as Listening,
  listenAt,
  listenTcp,
  listenUnix,
} from "../env/sockets/listen.ts";
import { linkOf } from "../env/sockets/net-link.ts";
import type { AcceptedHandle } from "../env/sockets/socket-link.ts";
import { systemTimers } from "../env/system.ts";
import { UNIX_PATH_BYTES_MAX } from "../limits.ts";
import type { ClientSession } from "../server/session/client-session.ts";
import type { Ending } from "./call-host.ts";
import { GuardedLink } from "./guarded-link.ts";
import { hearBell } from "./sessions/bell.ts";
import type { StoreThread } from "./store-thread.ts";

/** How long closing waits for replies that are on their way. */
const DRAIN_MS = 1000;

export type Endpoint = {
  /** A unix socket; empty for TCP. */
  readonly path: string;
  readonly permissions: number;
  readonly host: string;
  readonly port: number;
  readonly backlog: number;
};

export class Listener implements Ending {
  readonly isListener: true = true;
  listening: Listening | null = null;
  private readonly thread: StoreThread;
  private readonly endpoint: Endpoint;
  private readonly links: Set<GuardedLink> = new Set();
  private allGone: () => void = () => {};
  private closing: Promise<void> | null = null;

  constructor(thread: StoreThread, endpoint: Endpoint) {
    this.thread = thread;
    this.endpoint = endpoint;
  }

  /** Throws a StoreError when the place cannot be had. */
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
          ? await listenTcp({ ...endpoint, ipv6Only: false, reusePort: false }, accepted)
          : await listenUnix(endpoint, accepted);
    } catch (error) {
      throw this.failure(name, error);
    }
    return this.opened(listening);
  }

  /** Like `open`, at once: for a port at an address in numbers. */
  openNow(): void {
    const { endpoint } = this;
    try {
      this.opened(
        listenAt({ ...endpoint, ipv6Only: false, reusePort: false }, (handle) =>
          this.connected(handle),
        ),
      );
    } catch (error) {
      throw this.failure(`${endpoint.host}:${endpoint.port}`, error);
    }
  }

  private failure(name: string, error: unknown): StoreError {
    const isTaken = this.endpoint.path === "" && (error as { code?: string }).code === "EADDRINUSE";
    const hint = isTaken ? "; without port the system chooses one" : "";
    return new StoreError(`LISTEN ${name}: ${errorText(error)}${hint}`, { cause: error });
  }

  private opened(listening: Listening): Listening {
    const { thread } = this;
    this.listening = listening;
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
    const { thread, endpoint } = this;
    const { server } = thread;
    const { config } = server.context;
    const isUnix = endpoint.path !== "";
    const socket = linkOf(handle, isUnix ? endpoint.path : null, config.tcpKeepalive);
    const link = new GuardedLink(thread, socket, (gone) => this.gone(gone));
    let session: ClientSession | null = null;
    const isSound = thread.guarded(() => {
      session = server.connect(link, -1, isUnix);
    });
    if (!isSound) socket.destroy();
    if (session === null) return;
    this.links.add(link);
    link.start(session);
  }

  private gone(link: GuardedLink): void {
    this.links.delete(link);
    if (this.links.size === 0) this.allGone();
  }

  /** Takes no more connections, answers what was received and closes those there are. */
  close(): Promise<void> {
    this.closing ??= this.drain();
    return this.closing;
  }

  private async drain(): Promise<void> {
    const { thread } = this;
    this.stopListening();
    const drained = new Promise<void>((resolve) => {
      this.allGone = resolve;
    });
    const isReplica = ({ session }: GuardedLink): boolean => session?.isStream === true;
    if ([...this.links].some(isReplica)) {
      this.endSessions((link) => !isReplica(link));
      await Promise.race([drained, thread.node.links.awaitReplicas()]);
    }
    thread.node.feedReplicas();
    this.endSessions(() => true);
    if (this.links.size > 0) {
      const cancel = systemTimers.after(DRAIN_MS, () => this.halt());
      await drained;
      cancel();
    }
    thread.endings.delete(this);
  }

  private endSessions(isChosen: (link: GuardedLink) => boolean): void {
    this.thread.guarded(() => {
      for (const link of this.links) if (isChosen(link)) link.session?.end();
    });
  }

  private stopListening(): void {
    this.listening?.close();
    this.listening = null;
  }

  /** Closes all at once. Where the store is broken, sessions are left as they are. */
  halt(): void {
    this.stopListening();
    const links = [...this.links];
    this.thread.guarded(() => {
      for (const { session } of links) session?.destroy();
    });
    for (const link of links) link.cut();
    this.links.clear();
    this.allGone();
  }
}
