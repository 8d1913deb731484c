/** A primary and two replicas as real processes, with or without a real Sentinel. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { launch } from "../../src/env/process/launch.ts";
import { figure, say, until } from "../replication/support.ts";
import { requireTool } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { RespClient } from "../support/resp.ts";
import { type Server, startReference, startValkey, startZeroHop } from "../support/servers.ts";

export const PRODUCTS = ["ZeroHop", "Redis", "Valkey"] as const;
export type Product = (typeof PRODUCTS)[number];

const STARTS = { ZeroHop: startZeroHop, Redis: startReference, Valkey: startValkey };

/** Asks on a new connection, since a change of role closes the old ones. */
export async function at<T>(port: number, ask: (client: RespClient) => Promise<T>): Promise<T> {
  const client = await RespClient.connect({ host: "127.0.0.1", port });
  return ask(client).finally(() => client.close());
}

export class Node {
  readonly port: number;
  readonly #product: Product;
  readonly #dir: string;
  server: Server | null = null;

  constructor(product: Product, port: number, dir: string) {
    this.#product = product;
    this.port = port;
    this.#dir = dir;
  }

  /** It starts as a primary. */
  async start(hasData: boolean): Promise<void> {
    if (!hasData) removeFolder(this.#dir);
    mkdirSync(this.#dir, { recursive: true });
    const own = this.#product === "ZeroHop" ? { threads: 1 } : {};
    const config = { appendonly: "yes", "repl-diskless-sync-delay": 0, ...own };
    this.server = await STARTS[this.#product]({ ...config, port: this.port, dir: this.#dir });
  }

  async kill(): Promise<void> {
    await this.server?.end("SIGKILL");
    this.server = null;
  }

  async replicaOf(primary: Node | null): Promise<void> {
    const words = primary === null ? ["NO", "ONE"] : ["127.0.0.1", primary.port];
    const isDone = async (client: RespClient) =>
      /OK/.test(await say(client, "REPLICAOF", ...words));
    await until("the role changes", () => at(this.port, isDone));
  }

  untilFollows(primary: Node): Promise<void> {
    const follows = async (client: RespClient): Promise<boolean> =>
      (await figure(client, "master_port")) === String(primary.port) &&
      (await figure(client, "master_link_status")) === "up";
    return until("the link is up", () => at(this.port, follows).catch(() => false));
  }
}

export class Replicated {
  readonly nodes: Node[] = [];
  /** The one that the operator or Sentinel means. */
  primary!: Node;
  sentinelPort: number | null = null;
  readonly #folder: string = temporaryFolder();
  #stopSentinel: () => Promise<unknown> = async () => {};

  get replicas(): Node[] {
    return this.nodes.filter((node) => node !== this.primary);
  }

  async start(product: Product): Promise<void> {
    for (const name of ["a", "b", "c"])
      this.nodes.push(new Node(product, await freePort(), join(this.#folder, name)));
    for (const node of this.nodes) await node.start(false);
    this.primary = this.nodes[0]!;
    await this.rejoin();
  }

  /** Makes all others replicas of the primary. */
  async rejoin(): Promise<void> {
    for (const node of this.replicas) await node.replicaOf(this.primary);
    for (const node of this.replicas) await node.untilFollows(this.primary);
  }

  async startSentinel(): Promise<void> {
    const [port, file] = [await freePort(), join(this.#folder, "sentinel.conf")];
    const lines = [
      ...[`port ${port}`, "bind 127.0.0.1"],
      `sentinel monitor m 127.0.0.1 ${this.primary.port} 1`,
      ...["sentinel down-after-milliseconds m 3000", "sentinel failover-timeout m 4000"],
    ];
    writeFileSync(file, lines.join("\n"));
    const sentinel = launch(requireTool("redis-8"), [file, "--sentinel"], { cwd: this.#folder });
    sentinel.ready.catch(() => "a Sentinel prints no such line");
    this.#stopSentinel = () => {
      sentinel.child.kill("SIGKILL");
      return sentinel.exited;
    };
    this.sentinelPort = port;
    await until("Sentinel knows", async () => sentinel.output.join("").split("+slave").length > 2);
  }

  /** Resolves when Sentinel names another primary. */
  async untilSwitched(): Promise<void> {
    const before = this.primary;
    await until("Sentinel has promoted a replica", async () => {
      const words = ["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "m"];
      const named = await at(this.sentinelPort!, (client) => say(client, ...words));
      this.primary = this.nodes.find(({ port }) => named.includes(String(port)))!;
      return this.primary !== before;
    });
  }

  async stop(): Promise<void> {
    await this.#stopSentinel();
    await Promise.all(this.nodes.map((node) => node.kill()));
    removeFolder(this.#folder);
  }
}
