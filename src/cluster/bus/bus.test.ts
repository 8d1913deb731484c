/** Nodes of ours and real ones in one cluster, in every role. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { needs } from "../../../test/support/environment.ts";
import {
  freePort,
  HIGHEST_WITH_BUS,
  removeFolder,
  temporaryFolder,
} from "../../../test/support/ports.ts";
import type { RespClient } from "../../../test/support/resp.ts";
import { type Options, type Server, startRedis } from "../../../test/support/servers.ts";
import { infoText, shardsOf } from "../state/info.ts";
import { describeNodes, parseNodesConf } from "../state/nodes-conf.ts";
import type { Refusal } from "../state/operations.ts";
import { TestNode } from "./test-node.ts";

const LIMIT_MS = 60_000;
/** Also how long a handshake may take, which nobody repeats. */
const NODE_TIMEOUT_MS = 4000;

/** What both kinds of node can be told and asked. */
type Member = {
  readonly id: string;
  readonly port: number;
  readonly busPort: number;
  addSlots(first: number, last: number): Promise<void>;
  setEpoch(epoch: number): Promise<void>;
  meet(other: Member): Promise<void>;
  replicate(other: Member): Promise<void>;
  failover(): Promise<void>;
  /** Lines of CLUSTER NODES. */
  nodes(): Promise<string[]>;
  isUp(): Promise<boolean>;
  /** Ends it without a word to anybody. */
  kill(): Promise<void>;
};

class Real implements Member {
  readonly server: Server;
  readonly client: RespClient;
  readonly id: string;
  readonly port: number;
  readonly busPort: number;

  constructor(server: Server, client: RespClient, id: string) {
    this.server = server;
    this.client = client;
    this.id = id;
    this.port = server.port;
    this.busPort = server.port + 10_000;
  }

  static async start(options: Options = {}): Promise<Real> {
    const server = await startRedis({
      port: await freePort(HIGHEST_WITH_BUS),
      "cluster-enabled": "yes",
      "cluster-node-timeout": NODE_TIMEOUT_MS,
      // Our nodes have no data to give, so that a replica's link to one is never up.
      "cluster-replica-validity-factor": 0,
      ...options,
    });
    const client = await server.connect();
    const { reply } = await client.call("CLUSTER", "MYID");
    return new Real(server, client, "value" in reply ? String(reply.value) : "");
  }

  async ask(...words: (string | number)[]): Promise<string> {
    const { reply } = await this.client.call(...words);
    return "value" in reply ? String(reply.value) : JSON.stringify(reply);
  }

  async #order(...words: (string | number)[]): Promise<void> {
    assert.equal(await this.ask("CLUSTER", ...words), "OK", words.join(" "));
  }

  addSlots = (first: number, last: number) => this.#order("ADDSLOTSRANGE", first, last);
  setEpoch = (epoch: number) => this.#order("SET-CONFIG-EPOCH", epoch);
  meet = ({ port, busPort }: Member) => this.#order("MEET", "127.0.0.1", port, busPort);
  replicate = ({ id }: Member) => this.#order("REPLICATE", id);
  failover = () => this.#order("FAILOVER");
  nodes = async () => (await this.ask("CLUSTER", "NODES")).trimEnd().split("\n");
  isUp = async () => (await this.ask("CLUSTER", "INFO")).includes("cluster_state:ok");

  async kill(): Promise<void> {
    await this.server.end("SIGKILL");
  }
}

class Ours implements Member {
  readonly node: TestNode;
  readonly port: number;
  readonly busPort: number;

  constructor(port: number) {
    this.node = new TestNode(port, { nodeTimeoutMs: NODE_TIMEOUT_MS });
    this.port = port;
    this.busPort = this.node.settings.busPort;
    after(() => this.node.close());
  }

  static async start(): Promise<Ours> {
    return new Ours(await freePort());
  }

  get id(): string {
    return this.node.id;
  }

  async #order(run: Parameters<TestNode["order"]>[0]): Promise<void> {
    assert.equal((await this.node.order(run)) satisfies Refusal, null);
  }

  addSlots = (first: number, last: number) =>
    this.#order((run) => run.changeSlots([first, last], true));
  setEpoch = (epoch: number) => this.#order((run) => run.setConfigEpoch(epoch));
  meet = ({ port, busPort }: Member) => this.#order((run) => run.meet("127.0.0.1", port, busPort));
  replicate = ({ id }: Member) => this.#order((run) => run.replicate(id, true));
  failover = () => this.#order((run) => run.failover("default"));

  async nodes(): Promise<string[]> {
    const { view } = this.node.state;
    return describeNodes(view, {}, view.nodes.all);
  }

  isUp = async () => this.node.state.view.isOk;

  async kill(): Promise<void> {
    this.node.close();
  }
}

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const end = Date.now() + LIMIT_MS;
  while (!(await holds())) {
    assert.ok(Date.now() < end, `not in time: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

async function every(
  members: readonly Member[],
  holds: (member: Member) => Promise<boolean>,
): Promise<boolean> {
  return (await Promise.all(members.map(holds))).every(Boolean);
}

/** Joins all nodes. The primaries have equal shares of the slots; each replica follows one. */
async function form(primaries: readonly Member[], replicas: readonly [Member, of: Member][] = []) {
  const all = [...primaries, ...replicas.map(([replica]) => replica)];
  for (const [i, member] of all.entries()) {
    const share = 16_384 / primaries.length;
    if (i < primaries.length)
      await member.addSlots(Math.ceil(i * share), Math.ceil((i + 1) * share) - 1);
    await member.setEpoch(i + 1);
    if (i > 0) await member.meet(all[0]!);
  }
  const knowsAll = async (member: Member): Promise<boolean> => {
    const lines = await member.nodes();
    // A second handshake with a known node counts in CLUSTER INFO until it ends.
    return (
      lines.length === all.length &&
      lines.every((line) => !line.includes("handshake") && line.includes(" connected"))
    );
  };
  await until("all know each other", () => every(all, knowsAll));
  for (const [replica, primary] of replicas) await replica.replicate(primary);
  const knowsReplicas = async (member: Member): Promise<boolean> =>
    (await member.nodes()).filter((line) => line.includes("slave")).length === replicas.length;
  await until("all know the replicas", () => every(all, knowsReplicas));
  await until("all are up", () => every(all, (member) => member.isUp()));
}

/** Until all `members` say that `owner` is a primary with slots, and serve again. */
async function untilOwner(members: readonly Member[], owner: Member): Promise<void> {
  const agrees = async (member: Member): Promise<boolean> => {
    const line = (await member.nodes()).find((text) => text.startsWith(owner.id)) ?? "";
    return / (myself,)?master - .*connected \d/.test(line) && (await member.isUp());
  };
  await until("a new owner", () => every(members, agrees));
}

const SIDE_BY_SIDE = { ...needs("redis-server"), concurrency: true };

describe("a cluster of our nodes and real ones", SIDE_BY_SIDE, () => {
  test("forms, and passes published messages on", async () => {
    const real = [await Real.start(), await Real.start()] as const;
    const ours = [await Ours.start(), await Ours.start()] as const;
    await form([real[0], ours[0], real[1], ours[1]]);
    // What does not depend on the node is the same, to the byte.
    const common = (info: string): string[] =>
      info.split("\r\n").filter((line) => !/my_epoch|_stats_|^$/.test(line));
    const text = infoText(ours[0].node.state, 0);
    // Redis 8.8 also has counters of slot migrations while none runs. Redis 7.0 and we do not.
    const idle = /^cluster_slot_migration_\w+:0\r\n/gm;
    const theirs = (await real[0].ask("CLUSTER", "INFO")).replace(idle, "");
    assert.deepEqual(common(text), common(theirs));
    assert.match(text, /\r\ncluster_stats_messages_ping_sent:\d+\r\n/);
    assert.deepEqual(
      shardsOf(ours[0].node.state.view).map(({ length }) => length),
      [1, 1, 1, 1],
    );
    const subscriber = await real[1].server.connect();
    await subscriber.call("SUBSCRIBE", "news");
    const channel = Buffer.from("news");
    ours[0].node.state.publish(channel, Buffer.from("from ours"), false);
    assert.match((await subscriber.next()).raw.toString(), /from ours/);
    await until("the first message", async () => ours[1].node.delivered.length > 0);
    await real[0].ask("PUBLISH", "news", "from a real one");
    const all = ["news from a real one"];
    await until("the message", async () => ours[1].node.delivered.length > 1);
    assert.deepEqual(ours[1].node.delivered, ["news from ours", ...all]);
    await Promise.all(real.map(({ server }) => server.stop()));
  });

  test("elects one of ours when a real primary dies", async () => {
    const real = await Promise.all([Real.start(), Real.start(), Real.start()]);
    const ours = await Ours.start();
    await form(real, [[ours, real[0]!]]);
    await real[0]!.kill();
    await untilOwner([...real.slice(1), ours], ours);
    assert.equal(ours.node.follows, null);
    await Promise.all(real.slice(1).map(({ server }) => server.stop()));
  });

  test("elects a real one by votes of ours", async () => {
    const ours = await Promise.all([Ours.start(), Ours.start(), Ours.start()]);
    const real = await Real.start();
    await form(ours, [[real, ours[0]!]]);
    await ours[0]!.kill();
    await untilOwner([...ours.slice(1), real], real);
    await real.server.stop();
  });

  test("changes roles by CLUSTER FAILOVER, there and back", async () => {
    const real = await Promise.all([Real.start(), Real.start()]);
    const ours = await Ours.start();
    await form(real, [[ours, real[0]!]]);
    await ours.failover();
    await untilOwner([...real, ours], ours);
    const follows = async (member: Member): Promise<boolean> =>
      (await member.nodes()).some(
        (line) => line.startsWith(real[0]!.id) && line.includes(`slave ${ours.id}`),
      );
    await until("the old primary follows", () => every([...real, ours], follows));
    await real[0]!.failover();
    await untilOwner([...real, ours], real[0]!);
    assert.equal(ours.node.follows?.id, real[0]!.id);
    await Promise.all(real.map(({ server }) => server.stop()));
  });

  test("a real node goes on with our nodes.conf, and one of ours with its", async () => {
    const ours = await Ours.start();
    const folder = temporaryFolder();
    const real = await Real.start({ dir: folder });
    await form([ours, real]);
    const path = join(folder, "nodes.conf");
    await until("the file", async () => ours.node.disk.includes(real.id));
    await real.server.stop();
    writeFileSync(path, ours.node.disk);
    const again = await Real.start({ dir: folder });
    assert.equal(again.id, ours.id);
    assert.ok(typeof parseNodesConf(ours.node.disk, false) !== "string");
    await again.server.stop();
    removeFolder(folder);
  });
});
