/** This thread's libuv loop, for code that waits in its place. */
import { withoutWarnings } from "../runtime.ts";
import type { Native } from "./native.ts";

export class EventLoop {
  /** Readable while the loop has events. */
  readonly descriptor: number;
  /** Runs what `process.nextTick` and promises have queued. */
  readonly runTicks: () => void;
  private readonly native: Native;

  constructor(native: Native) {
    this.native = native;
    this.descriptor = native.check("uv_backend_fd", native.c.uv_backend_fd(native.loop));
    const runTicks: unknown = Reflect.get(process, "_tickCallback");
    if (typeof runTicks !== "function") throw new Error("Node's ticks cannot be run");
    let isFirst = true;
    this.runTicks = () => {
      // With --pending-deprecation, the first call warns.
      if (isFirst) withoutWarnings(() => runTicks());
      else runTicks();
      isFirst = false;
    };
  }

  /** How long the loop would wait for events: 0 if it has other work, -1 without a timer. */
  timeoutMs(): number {
    const { c, loop } = this.native;
    c.uv_update_time(loop);
    return c.uv_backend_timeout(loop);
  }

  /** The time from which `timeoutMs` has counted. It wraps as an int32. */
  nowMs(): number {
    return this.native.c.uv_now(this.native.loop);
  }
}
