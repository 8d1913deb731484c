/**
 * The clients that a handle serves from its own thread, using the server's sessions. No caller can
 * catch an error in a system callback, so all callbacks go through `guarded`, which breaks the
 * store rather than the application.
 */
import type { StartableLink } from "../env/sockets/portable/net-link.ts";
import { systemTimers } from "../env/system.ts";
import type { ClientSession } from "../server/session/client-session.ts";
import type { Ending } from "./call-host.ts";
import { GuardedLink } from "./guarded-link.ts";
import { hearBell } from "./sessions/bell.ts";
import type { StoreThread } from "./store-thread.ts";

/** How long closing waits for replies that are on their way. */
const DRAIN_MS = 1000;

export class Connections implements Ending {
  readonly isListener: true = true;
  protected readonly thread: StoreThread;
  private readonly links: Set<GuardedLink> = new Set();
  private allGone: () => void = () => {};
  private closing: Promise<void> | null = null;

  constructor(thread: StoreThread) {
    this.thread = thread;
  }

  /** Serves a link that no listener has accepted. The handle forgets it when it closes. */
  serveOne(socket: StartableLink): void {
    const { thread } = this;
    this.serve(socket, false);
    if (this.links.size === 0) return;
    this.allGone = () => thread.endings.delete(this);
    thread.endings.add(this);
    hearBell(thread);
  }

  protected serve(socket: StartableLink, isUnix: boolean): void {
    const { thread } = this;
    const link = new GuardedLink(thread, socket, (gone) => this.gone(gone));
    let session: ClientSession | null = null;
    const isSound = thread.guarded(() => {
      session = thread.server.connect(link, -1, isUnix);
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

  /** Stops accepting, answers the requests already received, and closes the connections. */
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

  protected stopListening(): void {}

  /** Closes all connections at once. If the store is broken, their sessions are left untouched. */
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
