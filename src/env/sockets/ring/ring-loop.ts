/**
 * Runs a thread's ring beside Node's event loop. While the ring has sockets, the thread waits in
 * the ring, inside an immediate callback. The ring also polls the loop's descriptor and waits for
 * the loop's next timer, and the callback returns as soon as the loop has anything to do.
 *
 * The ring receives, and sends a turn's short writes together. Long writes, full sockets and
 * replicas stay with libuv, so the kernel never keeps a caller's buffer. Only `env/linux/` handles
 * addresses.
 */
import { clearImmediate, setImmediate } from "node:timers";
import { EventLoop } from "../../linux/event-loop.ts";
import type { Native } from "../../linux/native.ts";
import { BUFFERS, type Ring } from "../../linux/ring.ts";
import { testLoop, testRing } from "../../linux/self-test.ts";
import { holdProcess } from "../../system.ts";
import { beginTurn, endTurn } from "../end-of-turn.ts";
import { type RingSocket, RingSockets, type SocketOwner } from "./ring-sockets.ts";

export class RingLoop {
  readonly sockets: RingSockets;
  /** The number of turns run. Node's own metrics include neither the ring's turns nor its waits. */
  turns = 0;
  private readonly ring: Ring;
  private readonly loop: EventLoop;
  /** When the ring's timeout ends, by the loop's clock. */
  private deadlineMs = 0;
  /**
   * Releases the handle that keeps the event loop alive; without such a handle, libuv never waits.
   * Null while the ring is not running.
   */
  private releaseLoop: (() => void) | null = null;

  /** If the ring fails its self-test, discards the ring and throws. */
  constructor(native: Native, ring: Ring) {
    this.ring = ring;
    try {
      this.loop = new EventLoop(native);
      testRing(native, ring);
      testLoop(this.loop, ring);
    } catch (error) {
      this.ring.discard();
      throw error;
    }
    this.sockets = new RingSockets(this.ring);
  }

  get idleMs(): number {
    return this.ring.idleMs;
  }

  add(descriptor: number, owner: SocketOwner): RingSocket {
    if (this.releaseLoop === null) {
      this.releaseLoop = holdProcess();
      setImmediate(this.run);
    }
    return this.sockets.add(descriptor, owner);
  }

  /** Submits the queued sends now, instead of at the end of the turn. */
  flush(): void {
    if (this.sockets.queuedSends > 0) this.sockets.flush();
  }

  private readonly run = (): void => {
    const { loop, sockets } = this;
    // While immediates run, Node keeps libuv's poll timeout at 0. Scheduling and clearing an
    // immediate restores the real timeout, unless more immediates are pending.
    clearImmediate(setImmediate(this.run));
    let timeoutMs = loop.timeoutMs();
    while (sockets.count > 0) {
      beginTurn();
      this.serveReady(timeoutMs);
      endTurn();
      loop.runTicks();
      this.turns++;
      timeoutMs = loop.timeoutMs();
      if (timeoutMs === 0 || !sockets.isPolling) break;
    }
    this.flush();
    if (sockets.count > 0) {
      setImmediate(this.run);
    } else {
      this.releaseLoop!();
      this.releaseLoop = null;
    }
  };

  /** Gives every ready socket its turn, so that one journal commit covers them all. */
  private serveReady(timeoutMs: number): void {
    const { sockets } = this;
    this.submit(timeoutMs);
    // Serve the sockets in rounds, since more may be ready than the pool has buffers.
    for (let unserved = sockets.count; !sockets.receiveReady() && unserved > BUFFERS;) {
      sockets.deliver();
      unserved -= BUFFERS;
      sockets.startReceives();
      sockets.submit(false);
    }
    sockets.deliver();
  }

  /** Submits, and waits up to `timeoutMs` if there is nothing to deliver. */
  private submit(timeoutMs: number): void {
    const { sockets } = this;
    if (!sockets.isPolling) this.ring.poll(this.loop.descriptor);
    sockets.isPolling = true;
    const mayWait = timeoutMs !== 0 && !sockets.hasWork;
    sockets.startReceives();
    if (mayWait && timeoutMs > 0) this.wakeAfter(timeoutMs);
    sockets.submit(mayWait);
  }

  private wakeAfter(ms: number): void {
    const { sockets } = this;
    const deadlineMs = (this.loop.nowMs() + ms) | 0;
    if (sockets.hasTimeout && ((deadlineMs - this.deadlineMs) | 0) >= 0) return;
    this.ring.timeout(ms, sockets.hasTimeout);
    sockets.hasTimeout = true;
    this.deadlineMs = deadlineMs;
  }

  /** Frees a ring that has never had a socket. */
  discard(): void {
    this.ring.discard();
  }

  /** Call when the thread ends. */
  close(): void {
    this.flush();
    this.ring.close();
  }
}
