/**
 * Lets the main thread stop accepting connections while the first server thread can accept them
 * itself. Otherwise each connection wakes both threads, and has to go through the pipe if the main
 * thread accepts it first.
 *
 * Node cannot pause a listener. So the main thread exchanges its handle for a copy that the thread
 * sends back, and listens on that copy only when it is needed again.
 */
import { type HandlePipe, PASS_ECHO } from "../../../env/sockets/libuv/handle-pipe.ts";
import {
  type Accepted,
  type Listener,
  type ListeningHandle,
  takeConnections,
} from "../../../env/sockets/libuv/listen.ts";
import type { AcceptedHandle } from "../../../env/sockets/libuv/socket-link.ts";

export class StandbyListener implements Listener {
  handle: AcceptedHandle;
  readonly address: string;
  readonly port: number;
  private state: "listening" | "copying" | "resting" | "closed" = "listening";
  private readonly accepted: Accepted;
  private readonly backlog: number;
  /** Distinguishes this listener's copy from the copies of other listeners. */
  private readonly tag: number;

  constructor(listener: Listener, accepted: Accepted, backlog: number, tag: number) {
    this.handle = listener.handle;
    this.address = listener.address;
    this.port = listener.port;
    this.accepted = accepted;
    this.backlog = backlog;
    this.tag = tag;
  }

  /** Stops accepting here. The thread at the other end of the pipe must be listening. */
  rest(pipe: HandlePipe): void {
    if (this.state !== "listening") return;
    this.state = "copying";
    pipe.send(PASS_ECHO, this.tag, this.handle, () => {});
  }

  /**
   * Takes the copy that the thread has sent back. Returns false if this listener does not want it.
   */
  takeCopy(tag: number, copy: AcceptedHandle): boolean {
    if (tag !== this.tag || this.state !== "copying") return false;
    this.handle.close();
    this.handle = copy;
    this.state = "resting";
    return true;
  }

  listen(): void {
    if (this.state === "resting") {
      const handle = this.handle as ListeningHandle;
      takeConnections(handle, this.accepted);
      handle.listen(this.backlog);
    }
    if (this.state !== "closed") this.state = "listening";
  }

  close(): void {
    this.state = "closed";
    this.handle.close();
  }
}
