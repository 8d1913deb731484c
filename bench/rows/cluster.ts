/** Row `cluster`: what a client feels while slots move and while a primary is replaced. */
import { execFile, spawn } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { Cluster } from "ioredis";
import { Control } from "../control.ts";
import type { Options, Subject } from "../options.ts";
import { progress, type Row } from "../row.ts";
import { planServer, type RunningServer, trackChild, withServers } from "../server.ts";
import { BYSTANDER_COLUMNS, standBy, until } from "./bystander.ts";

type Node = RunningServer & {
  readonly id: string;
  say(line: string): Promise<string>;
  close(): void;
};
type Nodes = readonly [first: Node, second: Node, third: Node, replicaOfThird: Node];

const RANGES = ["0 5460", "5461 10922", "10923 16383"];
/** The slots of the tags {bar} and {b}, both the first node's; {foo} is the third's. */
const [SMALL_SLOT, BIG_SLOT] = [5061, 3300];
const FIELDS_PER_CALL = 500;

async function join(servers: readonly RunningServer[]): Promise<Nodes> {
  const nodes: Node[] = [];
  for (const [i, server] of servers.entries()) {
    const control = await Control.connect(server.port);
    const say = async (line: string): Promise<string> =>
      String(await control.call(...line.split(" ")));
    await say(`CLUSTER SET-CONFIG-EPOCH ${i + 1}`);
    if (i < RANGES.length) await say(`CLUSTER ADDSLOTSRANGE ${RANGES[i]}`);
    for (const { port } of nodes) await say(`CLUSTER MEET 127.0.0.1 ${port} ${port + 1}`);
    nodes.push({ ...server, id: await say("CLUSTER MYID"), say, close: () => control.close() });
  }
  for (const { say } of nodes)
    await until("it is up", async () => /state:ok/.test(await say("CLUSTER INFO")));
  await nodes[3]!.say(`CLUSTER REPLICATE ${nodes[2]!.id}`);
  await until("the replica is up", async () =>
    /status:up/.test(await nodes[3]!.say("INFO replication")),
  );
  return nodes as unknown as Nodes;
}

async function moveByHand(slot: number, from: Node, to: Node): Promise<void> {
  const next = (): Promise<string> => from.say(`CLUSTER GETKEYSINSLOT ${slot} 10`);
  await to.say(`CLUSTER SETSLOT ${slot} IMPORTING ${from.id}`);
  await from.say(`CLUSTER SETSLOT ${slot} MIGRATING ${to.id}`);
  for (let keys = await next(); keys !== ""; keys = await next()) {
    await from.say(`MIGRATE 127.0.0.1 ${to.port}  0 60000 KEYS ${keys.replaceAll(",", " ")}`);
  }
  for (const { say } of [to, from]) await say(`CLUSTER SETSLOT ${slot} NODE ${to.id}`);
}

async function moveAtOnce(first: number, last: number, to: Node): Promise<void> {
  const id = await to.say(`CLUSTER MIGRATION IMPORT ${first} ${last}`);
  await until("the slots have moved", async () =>
    /completed/.test(await to.say(`CLUSTER MIGRATION STATUS ID ${id}`)),
  );
}

/** redis-benchmark writes as fast as it can, and ends at its first MOVED. */
async function moveUnderFire(from: Node, to: Node): Promise<void> {
  const words = `-p ${from.port} -l -P 16 -c 10 -r 100000 SET {bar}hot:__rand_int__ x`;
  const writer = spawn("redis-benchmark", words.split(" "), { stdio: "ignore" });
  trackChild(writer);
  await until(
    "it writes",
    async () => Number(await from.say(`CLUSTER COUNTKEYSINSLOT ${SMALL_SLOT}`)) > 50_000,
  );
  await moveAtOnce(SMALL_SLOT, SMALL_SLOT, to);
  writer.kill();
}

async function crash(primary: Node, replica: Node): Promise<void> {
  process.kill(primary.pid, "SIGKILL");
  await until(
    "the replica serves",
    async () => (await replica.say("SET foo 1").catch(String)) === "OK",
  );
}

async function measure(nodes: Nodes, { keys, seconds, smoke }: Options): Promise<string[][]> {
  const [first, second, third, replica] = nodes;
  const client = new Cluster([{ host: "127.0.0.1", port: first.port }], { maxRedirections: 200 });
  client.on("error", () => {
    // Calls that fail are counted.
  });
  const rows: string[][] = [];
  const row = async (
    name: string,
    prefix: string,
    during: () => Promise<unknown>,
  ): Promise<void> => {
    progress(`${first.kind}: ${name}`);
    rows.push([first.kind, name, ...(await standBy(client, (n) => prefix + (n % 1000), during))]);
  };
  const slots = smoke ? 2 : 1000;
  const reshard = `--cluster reshard 127.0.0.1:${first.port} --cluster-from ${first.id} --cluster-to ${second.id} --cluster-slots ${slots} --cluster-yes`;
  for (let n = 0; n < keys[0]!; n += FIELDS_PER_CALL) {
    const fields = Array.from(
      { length: FIELDS_PER_CALL },
      (_, i) => `field:${n + i} value:${n + i}`,
    );
    await first.say(`HSET {b}big ${fields.join(" ")}`);
  }
  for (let n = 0; n < 20 * slots; n++)
    await Promise.all([client.set(`{bar}${n % 1000}`, 1), client.set(`key:${n}`, 1)]);
  await row("nothing", "key:", () => delay(seconds * 1000));
  const maps = `-p ${first.port} -c ${slots} -n ${20 * slots} CLUSTER SLOTS`;
  await row(`${slots} clients ask for the map 20 times`, "key:", () =>
    promisify(execFile)("redis-benchmark", maps.split(" ")),
  );
  await row(`reshard of ${slots} slots`, "key:", () =>
    promisify(execFile)("redis-cli", reshard.split(" ")),
  );
  await row("its own slot by hand", "{bar}", () => moveByHand(SMALL_SLOT, first, second));
  await row("big hash by MIGRATE", "key:", () => moveByHand(BIG_SLOT, first, second));
  if (first.kind === "zerohop") {
    await row("big hash by MIGRATION", "key:", () => moveAtOnce(BIG_SLOT, BIG_SLOT, first));
    await row(`${slots} slots by MIGRATION`, "key:", () => moveAtOnce(0, slots - 1, first));
    await row("its own slot under full load", "{bar}", () => moveUnderFire(second, first));
  }
  if (!smoke) await row("kill -9 of its primary", "{foo}", () => crash(third, replica));
  client.disconnect();
  for (const node of nodes) node.close();
  return rows;
}

export const cluster: Row = {
  name: "cluster",
  summary: "waits of a cluster client while slots move and a primary is killed",
  defaults: { keys: [500_000] },
  async run(options) {
    const rows: string[][] = [];
    const extra = (port: number): string[] =>
      `--cluster-enabled yes --cluster-port ${port + 1} --cluster-node-timeout 5000 --repl-diskless-sync-delay 0`.split(
        " ",
      );
    for (const kind of new Set<Subject>([options.subject, "redis-server"])) {
      const plan = {
        ...planServer(options, kind, options.threads[0]!, undefined),
        extra,
        morePorts: 1,
      };
      rows.push(
        ...(await withServers([plan, plan, plan, plan], async (all) =>
          measure(await join(all), options),
        )),
      );
    }
    return {
      title: `cluster: three primaries and a replica, a hash of ${options.keys[0]} fields, ioredis`,
      columns: ["server", "during", ...BYSTANDER_COLUMNS],
      rows,
      notes: ["A wait is one SET and one GET, redirects and retries included."],
    };
  },
};
