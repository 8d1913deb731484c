/** The applications' clients. Each stays at its node, whatever that answers. */
import { setTimeout as delay } from "node:timers/promises";
import { slotOf } from "../../src/client/routing/directory.ts";
import { Random } from "../support/random.ts";
import { encodeCommand, isDisconnect, type RespClient } from "../support/resp.ts";
import type { Fleet, Node } from "./fleet.ts";

export const INDEX = "things";
export const USER = "application";
const TAGS = ["{a}", "{b}", "{c}", "{d}"];
export const KEYS: readonly string[] = TAGS.flatMap((tag) => [`${tag}text`, `${tag}thing`]);
export const SLOTS_IN_USE: readonly number[] = TAGS.map(slotOf);

const RECONNECT_MS = 10;
const CALLERS = 3;
const PIPELINE = 12;

/** "#" stands for a hash tag, "_" for a blank, and ";" separates the commands of one step. */
const STEPS: readonly string[] = [
  ...["GET #text", "GET #text", "SET #text 1", "SET #brief 1 PX 5", "INCR #count", "DEL #text"],
  ...["MGET #text #count", "MGET #text other", "HSET #thing name tea", "HGETALL #thing"],
  ...["RPUSH #list 1;LTRIM #list 0 9", "BLPOP #list 0.005", "XADD #stream MAXLEN 9 * a 1"],
  ...["WATCH #text;MULTI;INCR #count;GET #text;EXEC", "ASKING;GET #text", "READONLY"],
  "EVAL return_redis.call('incr',KEYS[1]) 1 #count",
  ...["PING", "DBSIZE", "SCAN 0", "RANDOMKEY", "INFO keyspace", "WAIT 1 1", "CLUSTERSCAN 0-#-0"],
  ...["CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES", "PUBSUB NUMSUB #"],
  ...[`FT.SEARCH ${INDEX} tea`, `FT.AGGREGATE ${INDEX} * GROUPBY 1 @name`, `FT.INFO ${INDEX}`],
  ...["PUBLISH # news", "PUBLISH # news", "SPUBLISH # news"],
];
const DEFINITION = `FT.CREATE ${INDEX} SCHEMA name TEXT SORTABLE`;

function commandsOf(step: string, tag: string): string[][] {
  const lines = step.replaceAll("#", tag).split(";");
  return lines.map((line) => line.split(" ").map((word) => word.replace("_", " ")));
}

export class Traffic {
  served = 0;
  refused = 0;
  readonly #fleet: Fleet;
  readonly #clients: Promise<void>[] = [];
  readonly #subscribers = new Set<RespClient>();
  #isOn = true;

  constructor(fleet: Fleet, random: Random) {
    this.#fleet = fleet;
    for (const node of fleet.nodes) {
      for (let i = 0; i < CALLERS; i++) {
        const own = new Random(random.u32());
        this.#keepConnected(node, own, (client) => this.#call(client, own, i));
      }
      this.#keepConnected(node, new Random(random.u32()), (client) => this.#listen(client));
    }
  }

  /** Resolves when every request has been answered, or has lost its connection. */
  async stop(): Promise<void> {
    this.#isOn = false;
    for (const client of this.#subscribers) client.close();
    await Promise.all(this.#clients);
  }

  #keepConnected(node: Node, random: Random, use: (client: RespClient) => Promise<void>): void {
    const run = async (): Promise<void> => {
      for (; this.#isOn; await delay(RECONNECT_MS)) {
        const { server } = node;
        const owners = this.#fleet.layout === "pair" ? server.ownerPorts : [];
        const client = await server
          .connectTo(random.pick([node.port, ...owners]))
          .catch(() => null);
        if (client === null) continue;
        await use(client).catch((error: Error) => {
          if (!isDisconnect(error)) this.#fleet.report(node, `fails a client: ${error.message}`);
        });
        client.close();
      }
    };
    this.#clients.push(run());
  }

  async #call(client: RespClient, random: Random, n: number): Promise<void> {
    if (n === 1) await client.pipeline(commandsOf("HELLO 3;CLIENT TRACKING ON", ""));
    if (n === 2) await client.call("AUTH", USER, "any");
    while (this.#isOn) {
      const steps = Array.from({ length: PIPELINE }, () =>
        random.chance(0.01) ? DEFINITION : random.pick(STEPS),
      );
      const commands = steps.flatMap((step) => commandsOf(step, random.pick(TAGS)));
      for (const { reply } of await client.pipeline(commands))
        this[reply.mark === "-" ? "refused" : "served"]++;
      client.pushes.length = 0;
    }
  }

  async #listen(client: RespClient): Promise<void> {
    if (!this.#isOn) return;
    this.#subscribers.add(client);
    for (const tag of TAGS) {
      for (const command of commandsOf("SUBSCRIBE #;SSUBSCRIBE #;PSUBSCRIBE __key*#*", tag))
        client.sendRaw(encodeCommand(command));
    }
    await client.closed;
  }
}
