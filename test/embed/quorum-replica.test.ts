/** An embedded replica of a quorum's member, through failovers. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { openReplica, type Store } from "../../src/entries/index.ts";
import { type Member, planTrio, startTrio, untilEqual, writerFirst } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import { needsPosix } from "../support/environment.ts";
import { startZeroHop } from "../support/servers.ts";

const OPTIONS = { threads: 1, appendonly: "yes" };

async function follow(t: TestContext, { address }: Member): Promise<Store> {
  const replica = await openReplica(address, { reconnect: { maxMs: 200 } });
  t.after(() => replica.close());
  return replica;
}

function untilReads(replica: Store, price: string): Promise<void> {
  const isLinked = (): boolean => /link_status:up/.test(String(replica.call("INFO")));
  return until(
    `the replica reads ${price}`,
    async () => isLinked() && replica.get("price") === price,
  );
}

/** A server of its own at a member's address. */
async function startStranger(t: TestContext, { port }: Member) {
  const server = await startZeroHop({ port, threads: 1, save: "", "repl-diskless-sync-delay": 0 });
  t.after(() => server.end("SIGKILL"));
  const client = await server.connect();
  await client.call("SET", "price", "foreign");
  const info = async (): Promise<string> => String((await client.call("INFO", "all")).raw);
  const questions = async (): Promise<number> =>
    Number(/cmdstat_replconf:calls=(\d+)/.exec(await info())?.[1] ?? 0);
  return {
    server,
    async assertOnlyAsked(): Promise<void> {
      const before = await questions();
      await until("the replica has asked again", async () => (await questions()) > before + 2);
      assert.match(await info(), /sync_full:0/);
    },
  };
}

test("it follows each new primary, after a stop and a freeze", needsPosix("SIGSTOP"), async (t) => {
  const members = await startTrio(t, OPTIONS);
  const [first, ...others] = await writerFirst(members);
  await untilEqual(members);
  const replica = await follow(t, first);
  await first.server.end("SIGTERM");
  const [second, third] = await writerFirst(others);
  await second.say("SET price 1");
  await untilReads(replica, "1");
  assert.match(String(replica.call("INFO")), RegExp(`master_port:${second.port}`));

  await first.start();
  await untilEqual(members);
  await second.server.freeze();
  const [last] = await writerFirst([first, third]);
  await last.say("SET price 2");
  await untilReads(replica, "2");
});

test("it copies other data only from its URL, and only once the quorum is gone", async (t) => {
  const members = await startTrio(t, OPTIONS);
  const [first, ...others] = await writerFirst(members);
  await untilEqual(members);
  const replica = await follow(t, first);
  await first.kill();
  const atUrl = await startStranger(t, first);
  const [second, third] = await writerFirst(others);
  await second.say("SET price 1");
  await untilReads(replica, "1");
  await atUrl.server.end("SIGKILL");

  await Promise.all([second.kill(), third.kill()]);
  await (await startStranger(t, second)).assertOnlyAsked();
  assert.equal(replica.get("price"), "1");
  await startStranger(t, first);
  await untilReads(replica, "foreign");
});

test("it follows its URL again if the members that are left cannot elect", async (t) => {
  const members = await startTrio(t, OPTIONS);
  const [first, second] = await writerFirst(members);
  await untilEqual(members);
  const replica = await follow(t, first);
  await Promise.all([first.kill(), second.kill()]);
  await startStranger(t, first);
  await untilReads(replica, "foreign");
});

test("with scopes, it follows the new primary too", async (t) => {
  const members = await startTrio(t, { ...OPTIONS, scopes: "billing:=b|c" });
  const [first, ...others] = await writerFirst(members);
  await first.say("SET price 1");
  for (const member of others) await member.untilSays("GET price", "1");
  const replica = await follow(t, first);
  await first.server.end("SIGTERM");
  await (await writerFirst(others))[0].say("SET price 2");
  await untilReads(replica, "2");
});

test("it does not move to a primary that lacks a scope, and returns to its member", async (t) => {
  const members = await planTrio(t, { ...OPTIONS, scopes: "billing:=b" });
  const [primary, writer, reader] = members;
  primary.options = { ...primary.options, "scope-follow": "none" };
  for (const one of [writer, reader]) one.options = { ...one.options, "replica-priority": 0 };
  await Promise.all(members.map((member) => member.start()));
  await primary.untilSays("SET price 1", "+OK");
  await writer.untilSays("SET billing:1 paid", "+OK");
  const lines: string[] = [];
  const note = ({ message }: Error): void => void lines.push(message);
  process.on("warning", note);
  t.after(() => process.off("warning", note));
  const replica = await follow(t, reader);
  await reader.untilSays("GET billing:1", "paid");
  await untilReads(replica, "1");
  await reader.server.end("SIGTERM");
  const refusal = `${primary.address} lacks a scope that this replica has: billing:*`;
  await until("the refusal", async () => lines.some((line) => line.includes(refusal)));
  await reader.start();
  await primary.untilSays("SET price 2", "+OK");
  await untilReads(replica, "2");
  assert.match(String(replica.call("INFO")), RegExp(`master_port:${reader.port}`));
  await until("the scope", async () => replica.get("billing:1") === "paid");
});
