/** A writer that keeps going through moves and crashes, and remembers what was acknowledged. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { until } from "../replication/support.ts";
import { RespClient } from "../support/resp.ts";
import { show, textsOf } from "../support/resp-parser.ts";
import type { Server } from "../support/servers.ts";

const RETRY_MS = 5;

/** Appends ever new numbers to one list, at whichever of the ports takes them. */
export class Ledger {
  /** Each number with the time of its acknowledgement. */
  readonly acknowledged: Map<number, number> = new Map();
  /** Error replies other than MOVED. */
  readonly errors: string[] = [];
  private readonly key: string;
  private readonly replicas: number;
  private next = 0;
  private isOver = false;
  private readonly ended: Promise<void>;

  /** With `replicas`, a write counts only once WAIT says that they have it. */
  constructor(ports: readonly number[], key: string, replicas = 0) {
    this.key = key;
    this.replicas = replicas;
    this.ended = this.run(ports);
  }

  private async run(ports: readonly number[]): Promise<void> {
    for (let turn = 0; !this.isOver; turn++) {
      const port = ports[turn % ports.length]!;
      const client = await RespClient.connect({ host: "127.0.0.1", port }).catch(() => null);
      // A write whose connection is lost is just not acknowledged.
      if (client !== null) await this.write(client).catch(() => {});
      client?.close();
      await delay(RETRY_MS, null, { ref: this.isOver });
    }
  }

  private async write(client: RespClient): Promise<void> {
    while (!this.isOver) {
      const number = ++this.next;
      const answer = show((await client.call("RPUSH", this.key, number)).reply);
      if (!/^:|^-MOVED/.test(answer)) this.errors.push(answer);
      if (!answer.startsWith(":")) return;
      const level =
        this.replicas === 0 ? ":0" : show((await client.call("WAIT", this.replicas, 100)).reply);
      if (Number(level.slice(1)) >= this.replicas) this.acknowledged.set(number, Date.now());
      await delay(1);
    }
  }

  async more(): Promise<void> {
    const wanted = this.acknowledged.size + 10;
    await until(`writes to ${this.key} go on`, async () => this.acknowledged.size >= wanted);
  }

  async stop(): Promise<void> {
    this.isOver = true;
    let hasEnded = false;
    void this.ended.then(() => (hasEnded = true));
    await until("the writer has ended", async () => hasEnded);
  }

  /** Stops, and checks that the node has every acknowledged write once. */
  async check(node: Server): Promise<void> {
    await this.stop();
    const client = await node.connect();
    const numbers = textsOf((await client.call("LRANGE", this.key, 0, -1)).reply).map(Number);
    const found = new Set(numbers);
    assert.equal(numbers.length, found.size, "a write is doubled");
    assert.deepEqual(
      [...this.acknowledged.keys()].filter((n) => !found.has(n)),
      [],
      "writes are lost",
    );
  }
}
