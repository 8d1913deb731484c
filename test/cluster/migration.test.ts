/**
 * Slots that move between real processes, by CLUSTER MIGRATION and the classic way, with crashes.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { digests, say, until } from "../replication/support.ts";
import { isLong, needs, needsOurs } from "../support/environment.ts";
import { everyType } from "../support/every-type.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { show } from "../support/resp-parser.ts";
import type { Server } from "../support/servers.ts";
import { Ledger } from "./ledger.ts";
import {
  addressOf,
  ask,
  clusterTool,
  joinCluster,
  replicate,
  startNode,
  storedKeys,
  untilAll,
  untilUp,
} from "./nodes.ts";
import { startTripwire, type Tripwire } from "./tripwire.ts";

const DURABLE = { appendonly: "yes", appendfsync: "always", "cluster-replica-no-failover": "yes" };
const [SOURCE, TARGET, REPLICA] = [0, 1, 2];
const VICTIMS = { source: [SOURCE], target: [TARGET], both: [SOURCE, TARGET] };
/** The source's answer to HOLD. */
const HELD = /^\+\w{40} \d+ \d+ [1-9]/;

const nodes: Server[] = [];
const source = (): Server => nodes[SOURCE]!;
const target = (): Server => nodes[TARGET]!;
let wire: Tripwire;
let tags = 0;

type Slot = { tag: string; slot: string; look(node: Server): Promise<string>; seen: string };

/** Fills another slot of the source with every type. */
async function newSlot(): Promise<Slot> {
  const tag = `{t${++tags}}`;
  const commands = everyType(tag);
  await (await source().connect()).pipeline(commands);
  const keys = new Set(commands.flat().filter((word) => word.startsWith(tag)));
  const look = async (node: Server): Promise<string> => {
    const client = await node.connect();
    const values = await say(client, "DEBUG", "DIGEST-VALUE", ...keys);
    return values + (await say(client, "XPENDING", `${tag}stream`, "group"));
  };
  return {
    tag,
    slot: await ask(source(), `CLUSTER KEYSLOT ${tag}`),
    look,
    seen: await look(source()),
  };
}

async function newLedger({ tag }: Slot): Promise<Ledger> {
  const ledger = new Ledger([source().port, target().port], `${tag}ledger`);
  after(() => ledger.stop());
  await ledger.more();
  return ledger;
}

function begin({ slot }: Slot): Promise<string> {
  return ask(target(), `CLUSTER MIGRATION IMPORT ${slot} ${slot}`);
}

async function statusOf(node: Server, id: string): Promise<string> {
  return say(await node.connect(), "CLUSTER", "MIGRATION", "STATUS", "ID", id);
}

/** All tasks end; then `owner` alone has the slot's keys and serves them. */
async function assertOwner(owner: Server, { look, seen, slot, tag }: Slot): Promise<void> {
  const other = owner === source() ? target() : source();
  await untilUp([owner, other]);
  await untilAll(
    nodes,
    async (node) => !(await ask(node, "CLUSTER INFO")).includes("active_tasks"),
  );
  await untilAll(
    [other],
    async (node) => (await ask(node, `CLUSTER COUNTKEYSINSLOT ${slot}`)) === "0",
  );
  await untilAll(
    [other],
    async (node) => `${await storedKeys(node)}` === (await ask(node, "DBSIZE")),
  );
  await untilAll([other], async (node) => /^MOVED/.test(await ask(node, `EXISTS ${tag}number`)));
  assert.equal(await look(owner), seen);
}

async function crash(victims: readonly number[]): Promise<void> {
  await Promise.all(victims.map((n) => nodes[n]!.end("SIGKILL")));
  wire.cut();
  for (const n of victims) {
    const { folder: dir, port } = nodes[n]!;
    const announced = { "cluster-announce-port": n === SOURCE ? wire.port : 0 };
    nodes[n] = await startNode("ours", {
      ...DURABLE,
      ...announced,
      dir,
      port,
    });
  }
  await untilUp(nodes);
}

/** Every step with every victim in the long form; else these pairs. */
function crashes(
  steps: readonly string[],
  short: readonly string[],
): [string, keyof typeof VICTIMS][] {
  const victims = Object.keys(VICTIMS) as (keyof typeof VICTIMS)[];
  const all = steps.flatMap((step) =>
    victims.map((victim): [string, typeof victim] => [step, victim]),
  );
  return all.filter((pair) => isLong || short.includes(pair.join(" ")));
}

describe("moving slots", { ...needsOurs(), ...needs("redis-cli") }, () => {
  before(async () => {
    for (let n = 0; n < 3; n++)
      nodes.push(await startNode("ours", { ...DURABLE, dir: temporaryFolder() }));
    wire = await startTripwire(source().port);
    await ask(source(), `CONFIG SET cluster-announce-port ${wire.port}`);
    await joinCluster(nodes, ["1 16383", "0 0"]);
    await replicate(nodes[REPLICA]!, target(), nodes);
    await untilAll(nodes, async (node) =>
      (await ask(node, "CLUSTER NODES")).includes(`:${wire.port}@`),
    );
  });

  after(async () => {
    for (const node of nodes.reverse()) await node.stop();
    for (const node of nodes) removeFolder(node.folder);
  });

  test("wrong orders are refused in the words of Redis 8.4", async () => {
    for (const [words, error] of Object.entries({
      "IMPORT 1 2 3": "wrong number of arguments for 'cluster|migration' command",
      "IMPORT 5 1": "start slot number 5 is greater than end slot number 1",
      "IMPORT 1 99999": "Invalid or out of range slot",
      "IMPORT 1 5 3 7": "Slot 3 specified multiple times",
      "IMPORT 0 0": "this node is already the owner of the slot range",
      "IMPORT 0 1": "slots belong to different source nodes",
      "STATUS foo": "unknown argument",
    })) {
      assert.equal(await ask(target(), `CLUSTER MIGRATION ${words}`), `ERR ${error}`);
    }
  });

  test("a slot moves at once: hidden before, held alone, without an error", async () => {
    const slot = await newSlot();
    const ledger = await newLedger(slot);
    const blocked = (await source().connect()).call("BLPOP", `${slot.tag}none`, 0);
    const held = wire.at(HELD);
    const id = await begin(slot);
    const pass = await held;
    const waiting = ask(source(), `INCR ${slot.tag}number`);
    assert.equal(await ask(source(), "SET elsewhere 1"), "OK");
    assert.equal(await ask(target(), "DBSIZE"), "0");
    assert.equal(await say(await target().connect(), "KEYS", "*"), "*[]");
    assert.match(await begin(slot), /overlapping import/);
    assert.match(await ask(source(), `CLUSTER SETSLOT ${slot.slot} STABLE`), /active atomic slot/);
    assert.equal(await ask(source(), "CLUSTER MIGRATION CANCEL ALL"), "0");
    pass();
    const moved = `MOVED ${slot.slot} ${addressOf(target())}`;
    assert.equal(await waiting, moved);
    assert.equal(show((await blocked).reply), `-${moved}`);
    await assertOwner(target(), slot);
    await ledger.more();
    await ledger.check(target());
    assert.deepEqual(ledger.errors, []);
    assert.match(await statusOf(target(), id), /"import".*"completed"/);
    assert.match(await statusOf(source(), id), /"migrate".*"completed"/);
  });

  test("a move that is cancelled in its last step leaves nothing behind", async () => {
    const slot = await newSlot();
    const ledger = await newLedger(slot);
    const held = wire.at(HELD);
    const id = await begin(slot);
    const pass = await held;
    assert.equal(await ask(target(), `CLUSTER MIGRATION CANCEL ID ${id}`), "1");
    pass();
    await assertOwner(source(), slot);
    await ledger.more();
    await ledger.check(source());
    assert.match(await statusOf(target(), id), /"canceled"/);
  });

  test("FLUSHALL on the target does not lose keys that have arrived", async () => {
    const slot = await newSlot();
    const copied = wire.at(/OFFSET/);
    await begin(slot);
    const pass = await copied;
    await ask(target(), "FLUSHALL");
    pass();
    await assertOwner(target(), slot);
  });

  test("a target without memory gives up and says why", async () => {
    const slot = await newSlot();
    await ask(target(), "CONFIG SET maxmemory 1");
    const id = await begin(slot);
    await assertOwner(source(), slot);
    await ask(target(), "CONFIG SET maxmemory 0");
    assert.match(await statusOf(target(), id), /"canceled".*memory/);
  });

  const STEPS: Record<string, RegExp> = {
    begin: /BEGIN/,
    copy: /\+PART/,
    stream: /OFFSET/,
    hold: /HOLD/,
    held: HELD,
    claim: HELD,
  };
  for (const [step, victim] of crashes(Object.keys(STEPS), [
    "stream target",
    "held source",
    "claim both",
  ])) {
    test(`a move ends well after kill -9 of ${victim} at "${step}"`, async () => {
      const slot = await newSlot();
      const ledger = await newLedger(slot);
      const reached = wire.at(STEPS[step]!);
      await begin(slot);
      const pass = await reached;
      if (step === "claim") {
        pass();
        await ask(target(), `EXISTS ${slot.tag}number`);
      }
      await crash(VICTIMS[victim]);
      await assertOwner(target(), slot);
      await ledger.more();
      await ledger.check(target());
    });
  }

  const CLASSIC = ["importing", "migrating", "half", "all", "claimed"];
  for (const [step, victim] of crashes(CLASSIC, ["half both"])) {
    test(`fix repairs a classic move after kill -9 of ${victim} at "${step}"`, async () => {
      const slot = await newSlot();
      const [from, to] = [await ask(source(), "CLUSTER MYID"), await ask(target(), "CLUSTER MYID")];
      const migrate = `MIGRATE 127.0.0.1 ${target().port}  0 60000 KEYS`;
      const keys = [
        ...new Set(
          everyType(slot.tag)
            .flat()
            .filter((word) => word.startsWith(slot.tag)),
        ),
      ];
      const lines = [
        [target(), `CLUSTER SETSLOT ${slot.slot} IMPORTING ${from}`],
        [source(), `CLUSTER SETSLOT ${slot.slot} MIGRATING ${to}`],
        [source(), `${migrate} ${keys.slice(0, 3).join(" ")}`],
        [source(), `${migrate} ${keys.join(" ")}`],
        [target(), `CLUSTER SETSLOT ${slot.slot} NODE ${to}`],
      ] as const;
      for (const [node, line] of lines.slice(0, CLASSIC.indexOf(step) + 1))
        assert.equal(await ask(node, line), "OK");
      await crash(VICTIMS[victim]);
      await clusterTool("fix", addressOf(target()), "--cluster-yes");
      // redis-cli gives the slot to the node that has more of its keys.
      const isBack = (await ask(source(), `CLUSTER COUNTKEYSINSLOT ${slot.slot}`)) !== "0";
      await assertOwner(isBack ? source() : target(), slot);
    });
  }

  test("the target's replica has what the target has", async () => {
    const [ours, theirs] = await digests(await target().connect(), await nodes[REPLICA]!.connect());
    assert.equal(theirs, ours);
  });

  test("a replica that takes over in the middle of an import drops its keys", async () => {
    const slot = await newSlot();
    const replica = nodes[REPLICA]!;
    // Commands that count or list keys hide those of an import.
    const digest = (): Promise<string> => ask(replica, "DEBUG DIGEST");
    const before = await ask(target(), "DEBUG DIGEST");
    const copied = wire.at(/OFFSET/);
    await begin(slot);
    await copied;
    await until("the replica has keys of the import", async () => (await digest()) !== before);
    await ask(replica, "CLUSTER FAILOVER TAKEOVER");
    await until("they are gone", async () => (await digest()) === before);
    await assertOwner(source(), slot);
  });
});
