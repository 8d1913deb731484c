/** A cluster that took every kind of write during a reshard starts again with the same data. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, ReplyError } from "ioredis";
import { TAG, WRITES } from "../../sim/replay/bad-calls.ts";
import { requestsFor } from "../../sim/replay/requests.ts";
import type { Command } from "../../src/commands/core/command.ts";
import { digests } from "../replication/support.ts";
import { needsOurs } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS, removeFolder, temporaryFolder } from "../support/ports.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { textsOf } from "../support/resp-parser.ts";
import type { Options, Server } from "../support/servers.ts";
import { done } from "../tool/driver.ts";
import { addressOf, agreed, ask, startNode, untilLinked } from "./nodes.ts";

const SEED = testSeed(1);
const LEFT_OUT = ["move", "swapdb"];
/** All calls of a client share its connection to a node. */
const TRANSACTION = ["MULTI", "EXEC"];
const CLIENTS = 16;

const hasKeyCount = ({ spec }: Command): boolean => JSON.stringify(spec.args).includes("numkeys");

/** A list of calls for each command, under a hash tag of its own. */
function callsOf(random: Random): string[][][] {
  return WRITES.filter(
    ({ hasKeys, name, spec }) =>
      hasKeys && !spec.flags.includes("blocking") && !LEFT_OUT.includes(name),
  ).map((command) =>
    requestsFor(random, [command])
      .filter(([name]) => !TRANSACTION.includes(String(name)))
      // ioredis throws if a count of keys exceeds the arguments.
      .filter(
        (words) =>
          !hasKeyCount(command) || !words.some((word, n) => Number(word) >= words.length - n),
      )
      .map((words) => words.map((word) => String(word).replace(TAG, `{${command.name}}`))),
  );
}

/** Returns how many calls were refused. */
async function write(client: Cluster, calls: readonly string[][][]): Promise<number> {
  const lists = [...calls];
  let refused = 0;
  const work = async (): Promise<void> => {
    for (let list = lists.pop(); list !== undefined; list = lists.pop()) {
      for (const [name, ...words] of list) {
        await client
          .call(name!, ...words.map((word) => Buffer.from(word, "latin1")))
          .catch((error) => {
            if (!(error instanceof ReplyError)) throw error;
            refused++;
          });
      }
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, work));
  return refused;
}

/** Without expiries, a digest stays as it is. Returns the types of the keys. */
async function persistAll(node: Server): Promise<string[]> {
  const client = await node.connect();
  const bytes = (text: string): Buffer => Buffer.from(text, "latin1");
  const keys = textsOf((await client.call("KEYS", "*")).reply).map(bytes);
  await client.pipeline(keys.map((key) => ["PERSIST", key]));
  const frames = await client.pipeline(keys.map((key) => ["TYPE", key]));
  const types = frames.map(({ raw }) => raw.toString().slice(1, -2));
  for (const key of keys.filter((_, n) => types[n] === "hash")) {
    const fields = textsOf((await client.call("HKEYS", key)).reply).map(bytes);
    await client.call("HPERSIST", key, "FIELDS", fields.length, ...fields);
  }
  return types;
}

/** By node. Each replica must have the digest of its primary. */
async function digestsOf(nodes: readonly Server[]): Promise<string[]> {
  await agreed(nodes);
  for (const node of nodes) {
    const port = Number(/master_port:(\d+)/.exec(await ask(node, "INFO"))?.[1]);
    const primary = nodes.find((other) => other.port === port);
    if (primary === undefined) continue;
    await untilLinked(node);
    const [theirs, ours] = await digests(await primary.connect(), await node.connect());
    assert.equal(ours, theirs);
  }
  return Promise.all(nodes.map((node) => ask(node, "DEBUG DIGEST")));
}

test(
  `six nodes are killed after bad writes and a reshard (${seedText(SEED)})`,
  needsOurs(),
  async (t) => {
    const calls = callsOf(new Random(SEED));
    const settings: Options[] = [];
    for (let n = 0; n < 6; n++) {
      const [port, dir] = [await freePort(HIGHEST_WITH_BUS), temporaryFolder()];
      const limits = { threads: 1, "proto-max-bulk-len": 1 << 20, "cluster-node-timeout": 60_000 };
      settings.push({
        port,
        dir,
        appendonly: "yes",
        "propagation-error-behavior": "panic",
        ...limits,
      });
    }
    const startAll = () => Promise.all(settings.map((each) => startNode("ours", each)));
    let nodes = await startAll();
    const killAll = () => Promise.all(nodes.map((node) => node.end("SIGKILL")));
    t.after(async () => {
      await killAll();
      for (const { dir } of settings) removeFolder(String(dir));
    });
    await done(`create ${nodes.map(addressOf).join(" ")} --replicas 1`);
    await digestsOf(nodes);
    const primaries: Server[] = [];
    for (const node of nodes)
      if ((await ask(node, "INFO")).includes("role:master")) primaries.push(node);
    const client = new Cluster([{ host: "127.0.0.1", port: nodes[0]!.port }], {
      maxRedirections: 64,
    });
    t.after(() => client.disconnect());
    await write(client, calls);
    const [from, to] = primaries.map(addressOf);
    const [refused] = await Promise.all([
      write(client, calls),
      done(`reshard ${from} --from ${from} --to ${to} --count 3000`),
    ]);
    assert.ok(refused > 500, `only ${refused} calls were refused`);
    const types = new Set((await Promise.all(primaries.map(persistAll))).flat());
    assert.equal(types.size, 15, [...types].join());
    const before = await digestsOf(nodes);
    for (const node of nodes)
      assert.equal(
        await ask(node, "INFO").then((text) => /unexpected_error_replies:(\d+)/.exec(text)![1]),
        "0",
      );
    client.disconnect();
    await killAll();
    nodes = await startAll();
    assert.deepEqual(await digestsOf(nodes), before);
  },
);
