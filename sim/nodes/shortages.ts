/** Shortages that a server must outlast without an error. They overlap a world's own faults. */
import assert from "node:assert/strict";
import type { LinkHandler } from "../../src/env/env.ts";
import { TakingLink } from "../../src/env/test-link.ts";
import { encodeRequests } from "../../src/testing/exchange.ts";
import type { SimServer } from "./server.ts";
import type { Stage } from "./stage.ts";

const CROWD = 16;
const REPLY_BYTES = 200_000;
const PIPELINE = new Uint8Array(
  encodeRequests(new Array(4).fill(["EVAL_RO", `return string.rep('x', ${REPLY_BYTES})`, 0])),
);

/** A client that takes its replies only now and then. */
class SlowReader extends TakingLink {
  session: LinkHandler | null = null;
  isClosed = false;
  private unread = 0;

  override write(_source: Uint8Array, start: number, end: number): boolean {
    this.unread += end - start;
    return true;
  }

  override pending(): number {
    return this.unread;
  }

  override unsent(): number {
    return this.unread;
  }

  override destroy(): void {
    this.isClosed = true;
  }

  read(): void {
    this.unread = 0;
    this.session?.onDrain();
  }
}

/** Sends a crowd of slow readers. The result makes them leave, and counts whether others waited. */
export function crowd(server: SimServer, stage: Stage, readEveryMs: number): () => void {
  const node = server.node!;
  const readers: SlowReader[] = [];
  const { world } = node.lives[0]!;
  const { context, registry } = node.servers[0]!;
  world.soon(() => {
    for (let n = 0; n < CROWD; n++) {
      const reader = new SlowReader();
      reader.session = node.servers[0]!.connect(reader, -1, false);
      reader.session?.onData(PIPELINE, PIPELINE.length);
      readers.push(reader);
    }
    if (registry.pressure.level === "full") stage.count("full buffers");
  });
  const stop = world.timers.every(readEveryMs, () => {
    for (const reader of readers) reader.read();
  });
  return () => {
    assert.equal(context.stats.sum("evicted_clients"), 0, "a client that reads was closed");
    world.soon(() => {
      stop();
      for (const { session } of readers) session?.onClose();
    });
  };
}

export const OF_SHORTAGES: Record<string, (server: SimServer, stage: Stage) => () => void> = {
  "nearly out of memory"(server, stage) {
    const { container } = server;
    container!.roomBytes = stage.random.pick([-4, 0, 2]) * 2 ** 20;
    const leave = crowd(server, stage, stage.random.pick([20, 100]));
    return () => {
      container!.roomBytes = Number.POSITIVE_INFINITY;
      leave();
    };
  },
  // The log and snapshots of a run still fit, but a replica's unsent writes do not.
  "disk nearly full"({ disk }) {
    disk.capacityBytes = disk.usedBytes + (12 << 20);
    return () => (disk.capacityBytes = Number.POSITIVE_INFINITY);
  },
};

/** Lets one shortage after another strike the running servers, until the result is called. */
export function causeShortages(stage: Stage, servers: readonly SimServer[]): () => void {
  let end = (): void => {};
  const stop = stage.time.timers.every(500, () => {
    end();
    end = () => {};
    const server = stage.random.pick(servers);
    if (server.phase !== "running") return;
    const name = stage.random.pick(Object.keys(OF_SHORTAGES));
    stage.note(`=== ${server.name}: ${name}`);
    stage.count(name);
    end = OF_SHORTAGES[name]!(server, stage);
  });
  return () => {
    stop();
    end();
  };
}
