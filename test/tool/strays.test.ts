/** `zerohop cluster check` and keys on a primary that does not own their slot. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { slotOf } from "../../src/client/routing/directory.ts";
import { eventually } from "../client/load.ts";
import { addressOf, ask, joinCluster, startNode } from "../cluster/nodes.ts";
import { isRedis8OnPath, needs, needsOurs, requireTool } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS } from "../support/ports.ts";
import { type Said, startScripted } from "../support/scripted-server.ts";
import { type Server, startRedis } from "../support/servers.ts";
import { done, keysIn, tool } from "./driver.ts";

type Product = "zerohop" | "redis-server" | "redis-8" | "valkey-9";

const STRAY = /does not own/;
const [FIRST, SECOND] = [keysIn(200, 200, 1)[0]!, keysIn(201, 201, 1)[0]!];
const AS_WATCHER = { variable: () => "pw" };

async function start(product: Product): Promise<Server> {
  if (product === "zerohop") return startNode("ours");
  const port = await freePort(HIGHEST_WITH_BUS);
  const options = { port, "cluster-enabled": "yes", "enable-debug-command": "yes" };
  return startRedis(options, requireTool(product));
}

/** Two primaries with a key each. The first owns the slots of FIRST and SECOND. */
async function startPair(t: TestContext, product: Product): Promise<[Server, Server]> {
  const [a, b] = [await start(product), await start(product)];
  t.after(() => Promise.all([a, b].map((node) => node.end("SIGKILL"))));
  await joinCluster([a, b], ["0 8191", "8192 16383"]);
  assert.deepEqual([await ask(a, "SET bar 1"), await ask(b, "SET foo 1")], ["OK", "OK"]);
  return [a, b];
}

/** Writes a key on `node`, and leaves its slot open there. */
async function plant(node: Server, owner: Server, key: string): Promise<void> {
  await ask(node, `CLUSTER SETSLOT ${slotOf(key)} IMPORTING ${await ask(owner, "CLUSTER MYID")}`);
  const client = await node.connect();
  await client.call("ASKING");
  await client.call("SET", key, "stray");
  client.close();
}

/** Runs `check` as a user who may do everything else. */
async function checkWithout(nodes: Server[], rules: string): ReturnType<typeof tool> {
  for (const node of nodes)
    assert.equal(await ask(node, `ACL SETUSER watcher reset on >pw ~* +@all ${rules}`), "OK");
  return tool(`check ${nodes[0]!.port} --user watcher`, AS_WATCHER);
}

for (const product of ["zerohop", "redis-server", "valkey-9"] as const) {
  let options = product === "zerohop" ? needsOurs() : needs(product);
  if (product === "redis-server" && isRedis8OnPath()) options = { skip: "Redis 8 hides strays" };
  test(`${product}: check reports stray keys until fix has gathered them`, options, async (t) => {
    const [a, b] = await startPair(t, product);
    const keys = [FIRST, `{${FIRST}}2`, SECOND];
    for (const key of keys) await plant(b, a, key);
    const open = await tool(`check ${a.port}`);
    assert.match(open.text, /The move of slots 200-201 .* is not finished/);
    assert.doesNotMatch(open.text, STRAY);

    for (const slot of [200, 201]) await ask(b, `CLUSTER SETSLOT ${slot} STABLE`);
    const { code, text } = await tool(`check ${a.port}`);
    assert.equal(
      text.split("\n\n")[1],
      `Problem: ${addressOf(b)} has 3 keys in 2 slots that it does not own (200-201). ` +
        `Clients cannot reach them.\n  Run: zerohop cluster fix ${addressOf(a)}\n`,
    );
    assert.equal(code, 1);

    for (const rules of ["-multi", "-exec", "-dbsize"])
      assert.match((await checkWithout([a, b], rules)).text, STRAY, rules);
    const blind = await checkWithout([a, b], "-cluster|countkeysinslot");
    assert.equal(blind.code, 0, blind.text);

    assert.match((await tool(`fix ${a.port} --yes`)).text, /--strays set-aside.*--strays gather/s);
    await done(`fix ${a.port} --strays gather`);
    await done(`check ${a.port}`);
    for (const key of keys) assert.equal(await ask(a, `GET ${key}`), "stray");
  });
}

for (const product of ["zerohop", "redis-8", "valkey-9"] as const) {
  const options = product === "zerohop" ? needsOurs() : needs(product);
  test(`${product}: check does not go through the slots of a healthy node`, options, async (t) => {
    const nodes = await startPair(t, product);
    await done(`check ${nodes[0].port}`);
    for (const node of nodes)
      assert.doesNotMatch(await ask(node, "INFO commandstats"), /countkeysinslot/);
  });
}

test("the keys of an atomic move to Valkey are no strays", needs("valkey-9"), async (t) => {
  const [a, b] = await startPair(t, "valkey-9");
  await ask(a, `SET ${FIRST} moving`);
  assert.equal(await ask(a, "DEBUG SLOTMIGRATION PREVENT-PAUSE 1"), "OK");
  await ask(a, `CLUSTER MIGRATESLOTS SLOTSRANGE 200 200 NODE ${await ask(b, "CLUSTER MYID")}`);
  await eventually(async () => (await ask(b, "CLUSTER COUNTKEYSINSLOT 200")) === "1");
  for (const rules of ["-dbsize", "-dbsize -cluster|getslotmigrations"]) {
    const { code, text } = await checkWithout([a, b], rules);
    assert.equal(code, 0, `${rules}\n${text}`);
  }
  await done(`check ${a.port}`);
});

type Scene = {
  /** The keys that the second node has in slots 7 and 8 at each look. The last look lasts. */
  counts: number[][];
  /** The slots of both nodes once the second has been looked at. */
  later?: string[];
  info?: string;
};

/** Runs `check` on two nodes that only answer questions. */
async function checkScene(t: TestContext, { counts, later, info = "" }: Scene): Promise<string> {
  const servers = [await startScripted(t), await startScripted(t)];
  let looks = 0;
  const answer = (me: number, request: string): Said | undefined => {
    const slots = (looks > 0 && later) || ["0-8191", "8192-16383"];
    const line = ({ address }: { address: string }, i: number): string =>
      `id${i} ${address}@1 ${i === me ? "myself," : ""}master - 0 0 ${i} connected ${slots[i]}`;
    if (request === "CLUSTER NODES") return servers.map(line).join("\n");
    if (request === "CLUSTER INFO") return "";
    if (request === "INFO") return me === 0 ? "" : `db0:keys=9\n${info}`;
    if (!request.startsWith("CLUSTER COUNTKEYSINSLOT")) return undefined;
    const slot = Number(request.split(" ")[2]);
    if (slot === 0) looks++;
    return (counts[looks - 1] ?? counts.at(-1)!)[slot - 7] ?? 0;
  };
  servers.forEach((server, me) => (server.script = (request) => answer(me, request)));
  return (await tool(`check ${servers[0]!.port}`)).text;
}

test("keys that stay are strays", async (t) => {
  assert.match(await checkScene(t, { counts: [[1]] }), /1 key in 1 slot that it does not own/);
});

const QUIET: Record<string, Scene> = {
  "keys that wait for their turn to be dropped": {
    counts: [
      [5, 4],
      [2, 4],
    ],
  },
  "keys of a slot that has just arrived": { counts: [[5]], later: ["0-6 8-8191", "7 8192-16383"] },
  "keys that a primary drops once it serves": {
    counts: [[5]],
    info: "min_sync_replicas:1\nsync_state:no-lease",
  },
};

for (const [name, scene] of Object.entries(QUIET)) {
  test(`${name} are no strays`, async (t) => {
    const text = await checkScene(t, scene);
    assert.match(text, /Calls\/s/);
    assert.doesNotMatch(text, STRAY);
  });
}
