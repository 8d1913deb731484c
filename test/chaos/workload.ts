/** Clients that write at a bounded rate to whichever node takes their lane's writes. */
import { setTimeout as delay } from "node:timers/promises";
import { Random } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import type { Deployment } from "./deployment.ts";
import type { Batch, Ledger } from "./ledger.ts";
import type { ChaosNode } from "./node.ts";
import type { Noise } from "./noise.ts";

/** After this a client gives up on a node, and the outcome of its writes is unknown. */
const PATIENCE_MS = 1500;
const PAUSE_MS = 40;
const LEDGER_CLIENTS = 3;

type MakeBatch = (node: ChaosNode, random: Random) => Batch;

export class Workload {
  private readonly deployment: Deployment;
  private readonly clients: Promise<void>[] = [];
  private isOver = false;

  /** Without a ledger there is only noise. */
  constructor(deployment: Deployment, random: Random, noise: Noise, ledger: Ledger | null) {
    this.deployment = deployment;
    const { lanes } = deployment.mode;
    const start = (make: MakeBatch): void => {
      const client = this.run(make, new Random(random.u32()));
      // `stop` reports the failure.
      client.catch(() => {});
      this.clients.push(client);
    };
    for (const lane of lanes) {
      start(() => ({
        commands: [...noise.batch(lane), ["SET", `${lane}probe`, 1]],
        answered: (replies) => replies.at(-1)!.mark !== "-",
      }));
    }
    for (let n = 0; ledger !== null && n < LEDGER_CLIENTS; n++) {
      const lane = lanes[n % lanes.length]!;
      start((node, own) => ledger.batch(lane, node, deployment.peersOf(node), own));
    }
  }

  private async run(make: MakeBatch, random: Random): Promise<void> {
    const { nodes } = this.deployment;
    for (let at = random.below(nodes.length); !this.isOver; at = (at + 1) % nodes.length) {
      const node = nodes[at]!;
      const client = await node.connect(PATIENCE_MS).catch(() => null);
      while (client !== null && !this.isOver && (await send(client, make(node, random)))) {
        await delay(random.below(PAUSE_MS));
      }
      client?.close();
      await delay(PAUSE_MS);
    }
  }

  async stop(): Promise<void> {
    this.isOver = true;
    await Promise.all(this.clients);
  }
}

async function send(client: RespClient, { answered, commands }: Batch): Promise<boolean> {
  const sentMs = performance.now();
  const frames = await client.pipeline(commands).catch(() => null);
  const replies = frames?.map(({ reply }) => reply);
  return replies !== undefined && answered(replies, sentMs);
}
