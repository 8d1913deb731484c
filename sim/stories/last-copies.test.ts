/** The cluster tool in damaged clusters: neither its verbs nor its advice destroy the best copy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { findProblems, runVerb } from "../nodes/tool.ts";
import { cluster } from "./shard.ts";

const SLOT = slotOf("{b}");
/** Long enough for a dead node to be marked as failed. */
const FAIL_MS = 2500;

const addressOf = ({ host }: SimServer): string => `${host}:${PORT}`;
const idOf = (node: SimServer): string => String(node.ask("CLUSTER", "MYID"));

function scene(nodes: 6 | 7, directives: Directives = {}) {
  const shard = cluster(nodes, { "cluster-node-timeout": 1000, ...directives }, 1);
  const { primary, servers, stage } = shard;
  const seed = addressOf(servers[2]!);
  const verb = (name: string, ...words: string[]): Promise<string> =>
    runVerb(stage, [name, seed, ...words]);
  let count: number = nodes;
  return {
    ...shard,
    verb,
    check: async (): Promise<string> => JSON.stringify(await findProblems(stage, seed)),
    async add(...words: string[]): Promise<SimServer> {
      const node = new SimServer(stage, ++count, primary.directives, 1);
      stage.time.run(100);
      await verb("add", addressOf(node), ...words);
      stage.time.run(500);
      return node;
    },
    killForLongLoad(node: SimServer): void {
      node.ask("BGREWRITEAOF");
      stage.time.run(200);
      node.kill();
      node.directives = { ...node.directives, "key-load-delay": 1e9 };
    },
    moveKeyTo(node: SimServer): void {
      node.ask("CLUSTER", "SETSLOT", SLOT, "IMPORTING", idOf(primary));
      primary.ask("CLUSTER", "SETSLOT", SLOT, "MIGRATING", idOf(node));
      assert.equal(primary.ask("MIGRATE", node.host, PORT, "{b}", 0, 1000), "OK");
      stage.time.run(100);
    },
  };
}

test("fix waits for a replica that is loading, even with --force", async () => {
  const { killForLongLoad, primary, replica, sibling, stage, verb, writeWithout, writer } =
    scene(7);
  writeWithout(replica);
  killForLongLoad(sibling);
  sibling.start();
  primary.kill();
  stage.time.run(FAIL_MS);
  assert.equal(await verb("fix"), "Wait for it.");
  assert.equal(await verb("fix", "--force"), "Wait for it.");
  sibling.ask("CONFIG", "SET", "key-load-delay", 0);
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("fix does not give up a primary that is back but still marked as failed", async () => {
  const { killForLongLoad, primary, replica, stage, verb, writer } = scene(6);
  replica.kill();
  killForLongLoad(primary);
  stage.time.run(FAIL_MS);
  primary.start();
  stage.time.run(50);
  assert.equal(await verb("fix", "--force"), "Wait for it.");
  primary.ask("CONFIG", "SET", "key-load-delay", 0);
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("fix forces no failover if the primary has returned since the plan", async () => {
  const { primary, replica, servers, stage, writeWithout, writer } = scene(6);
  replica.ask("CONFIG", "SET", "cluster-replica-no-failover", "yes");
  primary.kill();
  stage.time.run(FAIL_MS);
  const advice = await runVerb(stage, ["fix", addressOf(servers[2]!)], () => {
    primary.start();
    writer();
    writeWithout(replica);
  });
  assert.equal(advice, "");
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("fix does not promote a replica that knows of writes it has missed", async () => {
  const { primary, replica, stage, verb, writeWithout } = scene(6);
  replica.ask("CONFIG", "SET", "cluster-replica-no-failover", "yes");
  writeWithout(replica);
  stage.time.run(800);
  primary.kill();
  stage.time.run(FAIL_MS);
  assert.match(await verb("fix"), /^Start it.*--force/);
});

test("a better replica that cannot stand is named, and fix does not pass it over", async () => {
  const { check, primary, replica, sibling, stage, verb, writeWithout, writer } = scene(7);
  writeWithout(replica);
  stage.time.run(50);
  sibling.disk.state = "full";
  primary.kill();
  stage.time.run(FAIL_MS);
  assert.match(await check(), new RegExp(`${addressOf(sibling)} cannot write to its disk`));
  sibling.ask("CONFIG", "SET", "requirepass", "unknown to the tool");
  assert.match(await verb("fix"), new RegExp(`^Start it, or ${addressOf(sibling)}`));
  sibling.ask("CONFIG", "SET", "requirepass", "");
  sibling.disk.state = "sound";
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a dead replica is not removed while its primary is dead or waits for it", async () => {
  const { check, primary, replica, stage, verb, writer } = scene(6);
  for (const node of [replica, primary]) node.kill();
  assert.doesNotMatch(await check(), /remove/);
  primary.disk.erase((path) => /\.(rdb|aof|manifest)$/.test(path));
  primary.start();
  stage.time.run(300);
  assert.match(await verb("remove", addressOf(replica)), /^Start/);
  replica.start();
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("fix gets the moved keys from the replica of a dead destination without slots", async () => {
  const { add, check, moveKeyTo, primary, stage, verb } = scene(6);
  const destination = await add();
  const replica = await add("--replica-of", addressOf(destination));
  moveKeyTo(destination);
  destination.kill();
  stage.time.run(FAIL_MS);
  for (let round = 0; round < 3; round++) assert.equal(await verb("fix"), "");
  await verb("remove", addressOf(destination));
  assert.equal(await check(), "[]");
  assert.ok([primary, replica].some((node) => node.ask("GET", "{b}") === "old"));
});

test("only fix --force gives up the keys that a dead destination has received", async () => {
  const { add, moveKeyTo, primary, stage, verb } = scene(6);
  const destination = await add();
  moveKeyTo(destination);
  destination.kill();
  stage.time.run(FAIL_MS);
  assert.match(await verb("fix"), /^Start it.*--force/);
  assert.match(String(primary.ask("GET", "{b}")), /^-ASK/);
  await verb("fix", "--force");
  assert.equal(primary.ask("GET", "{b}"), null);
});

test("no move deletes stray keys", async () => {
  const { moveKeyTo, primary, servers, verb } = scene(6);
  const holder = servers[1]!;
  const address = addressOf(holder);
  moveKeyTo(holder);
  for (const node of [primary, holder]) node.ask("CLUSTER", "SETSLOT", SLOT, "STABLE");
  const reshard = (): Promise<string> => verb("reshard", "--to", address, "--slots", `${SLOT}`);
  assert.match(await reshard(), /cluster fix/);
  assert.match(await verb("remove", address), /cluster fix/);
  await verb("fix", "--strays", "gather");
  await reshard();
  assert.equal(holder.ask("GET", "{b}"), "old");
});

test("check names an import that keeps failing, and fix ends it", async () => {
  const { check, servers, stage, verb } = scene(6);
  const destination = servers[1]!;
  destination.ask("CONFIG", "SET", "min-replicas-to-write", 2);
  destination.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT);
  stage.time.run(2000);
  assert.match(await check(), /keeps failing.*min-replicas-to-write/);
  assert.match(
    await verb("reshard", "--to", addressOf(destination), "--slots", "0"),
    /cluster fix/,
  );
  await verb("fix");
  assert.equal(await check(), "[]");
});

test("a move waits for a crashed replica that may stand with data of any age", async () => {
  const { servers, stage, verb, writer } = scene(6, { "cluster-replica-validity-factor": 0 });
  const [destination, replica] = [servers[1]!, servers[4]!];
  replica.kill();
  stage.time.run(FAIL_MS);
  await verb("reshard", "--to", addressOf(destination), "--slots", `${SLOT}`);
  destination.kill();
  replica.start();
  assert.equal(writer().ask("GET", "{b}"), "old");
});
