/**
 * The life of a cluster of real processes under `zerohop cluster`. The tests build on each other.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { slotOf } from "../../src/client/routing/directory.ts";
import { ClusterClient } from "../../src/entries/client.ts";
import type { Checkup } from "../../src/tool/cluster/verbs/check.ts";
import { eventually, whileCounting } from "../client/load.ts";
import { addressOf, ask, startNode } from "../cluster/nodes.ts";
import { isRedis8OnPath, needs, needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { runZeroHop, type Server, startRedis, startZeroHop } from "../support/servers.ts";
import { done, inFolder, keysIn, tool } from "./driver.ts";

for (const kind of ["ours", "theirs"] as const) {
  describe(kind, kind === "ours" ? needsOurs() : needs("redis-server"), () => {
    let [a, b, c, d] = [] as unknown as [Server, Server, Server, Server];
    let client: ClusterClient;
    const idOf = (node: Server) => ask(node, "CLUSTER MYID");
    const incr = (key: string) => client.incr(key);
    const checkup = async () => JSON.parse(await done(`check ${a.port} --json`)) as Checkup;
    const rowOf = async (node: Server) =>
      (await checkup()).nodes.find(({ address }) => address === addressOf(node));

    before(async () => {
      const start = () =>
        startNode(kind, kind === "ours" ? { threads: 1 } : { "repl-diskless-sync-delay": 0 });
      [a, b, c, d] = [await start(), await start(), await start(), await start()];
    });
    after(async () => {
      client?.close();
      await Promise.all([a, b, c, d].map((node) => node.end("SIGKILL")));
    });

    test("create: a plan, then the cluster, then nothing", async () => {
      const line = `create ${addressOf(a)} ${addressOf(b)}`;
      assert.match(
        await done(`${line} --dry-run`),
        /Give slots 8192-16383.*at least 3 primaries.*nothing has changed/s,
      );
      assert.match(await ask(a, "CLUSTER INFO"), /cluster_slots_assigned:0/);
      const run = await runZeroHop(["cluster", ...line.split(" "), "--yes"]);
      assert.equal(run.code, 0, run.stderr);
      assert.match(await done(line), /Nothing to do/);
      client = await ClusterClient.connect("127.0.0.1", a.port, { timeoutMs: 60_000 });
    });

    test("add: a primary gets the functions, a replica follows", async () => {
      await client.callAll(
        "FUNCTION",
        "LOAD",
        "#!lua name=l\nredis.register_function('f', function() return 7 end)",
      );
      await done(`add ${a.port} ${c.port}`);
      assert.equal(await ask(c, "FCALL f 0"), "7");
      await done(`add ${a.port} ${d.port} --replica-of ${(await idOf(b)).slice(0, 8)}`);
      assert.equal((await rowOf(d))?.primaryId, await idOf(b));
    });

    test("reshard under load loses and doubles nothing", async () => {
      const line = `reshard ${a.port} --to ${c.port} --slots 8180-8199`;
      await whileCounting(keysIn(8180, 8199, 30), incr, () => done(line));
      assert.equal((await rowOf(c))?.ranges, "8180-8199");
      assert.match(await done(line), /Nothing to do/);
    });

    test("Ctrl-C leaves nothing half moved, and the same command goes on", async () => {
      for (const key of keysIn(0, 5, 30)) await client.set(key, "x".repeat(1000));
      const line = `reshard ${a.port} --to ${c.port} --slots 0-5`;
      let interrupt = (): void => {};
      const running = tool(`${line} --yes --limit 1`, { onInterrupt: (run) => (interrupt = run) });
      await eventually(async () => (await ask(c, "CLUSTER COUNTKEYSINSLOT 0")) !== "0");
      assert.match((await tool(`${line} --yes`)).text, /being moved by somebody else/);
      interrupt();
      const { code, text } = await running;
      assert.equal(code, 3, text);
      assert.match(text, /Stopped: .*nothing is half moved/);
      await checkup();
      assert.match(await done(line), /Move [56] slots/);
      assert.equal((await rowOf(c))?.ranges, "0-5,8180-8199");
    });

    test("a move that was killed after any step is finished by fix, or by the same command", async () => {
      const [from, to] = [await idOf(a), await idOf(c)];
      for (const [round, tag] of Array.from(
        { length: 10 },
        (_, i) => keysIn(100 + i, 100 + i, 1)[0]!,
      ).entries()) {
        const [slot, keys] = [slotOf(tag), [`{${tag}}1`, `{${tag}}2`]];
        for (const key of keys) await client.set(key, key);
        const steps: [Server, string][] = [
          [c, `CLUSTER SETSLOT ${slot} IMPORTING ${from}`],
          [a, `CLUSTER SETSLOT ${slot} MIGRATING ${to}`],
          ...keys.map((key): [Server, string] => [a, `MIGRATE 127.0.0.1 ${c.port} ${key} 0 60000`]),
          [c, `CLUSTER SETSLOT ${slot} NODE ${to}`],
        ];
        for (const [node, line] of steps.slice(0, 1 + (round % 5)))
          assert.equal(await ask(node, line), "OK");
        if (round === 0) assert.equal((await tool(`check ${a.port}`)).code, 1);
        await done(
          round < 5 ? `fix ${a.port}` : `reshard ${a.port} --to ${c.port} --slots ${slot}`,
        );
        await checkup();
        for (const key of keys) assert.equal(await ask(c, `GET ${key}`), key);
      }
    });

    test("fix keeps the owner's copy of a key, and saves the other in a file that loads", async () => {
      const [stray, open] = [keysIn(200, 200, 1)[0]!, keysIn(201, 201, 1)[0]!];
      const other = await c.connect();
      for (const key of [stray, open]) {
        await client.set(key, "owner");
        await other.call("CLUSTER", "SETSLOT", String(slotOf(key)), "IMPORTING", await idOf(a));
        for (const name of [key, `{${key}}alone`]) {
          await other.call("ASKING");
          await other.call("SET", name, "other", "EX", "9999");
        }
      }
      // Redis 8 hides the keys of a slot that is neither owned nor open.
      if (kind === "ours" || !isRedis8OnPath()) await ask(c, "CLUSTER SETSLOT 200 STABLE");
      const dir = temporaryFolder();
      assert.match(
        await done(`fix ${a.port} --strays gather`, inFolder(dir)),
        /the others go to fix-\d+\.rdb/,
      );
      const loaded = await (kind === "ours" ? startZeroHop : startRedis)({
        dir,
        dbfilename: readdirSync(dir)[0]!,
      });
      for (const key of [stray, open]) {
        assert.deepEqual(
          [await client.get(key), await client.get(`{${key}}alone`)],
          ["owner", "other"],
        );
        assert.equal(await ask(loaded, `GET ${key}`), "other");
        assert.ok(Number(await ask(loaded, `TTL ${key}`)) > 9000);
      }
      await loaded.stop();
      removeFolder(dir);
    });

    test("fix gives a dropped slot to the node that has its keys", async () => {
      const key = keysIn(300, 300, 1)[0]!;
      await client.set(key, "kept");
      await ask(a, "CLUSTER DELSLOTS 300");
      assert.match(await done(`fix ${b.port}`), new RegExp(`${a.port} the owner of slot 300`));
      assert.equal(await client.get(key), "kept");
    });

    test("failover under load loses and doubles nothing", async () => {
      await eventually(async () => (await rowOf(d))?.state === "replica, in step");
      await whileCounting(keysIn(9000, 9999, 5), incr, () => done(`failover ${a.port} ${d.port}`));
      assert.equal((await rowOf(d))?.role, "primary");
    });

    test("remove: a live primary is emptied and reset, a dead replica is forgotten", async () => {
      const keys = await client.dbsize();
      const id = await ask(c, "CLUSTER MYID");
      await done(`remove ${a.port} ${c.port}`);
      // The others ban its old ID for a minute.
      assert.notEqual(await ask(c, "CLUSTER MYID"), id);
      assert.match(await ask(c, "CLUSTER INFO"), /cluster_known_nodes:1\b/);
      assert.equal(await client.dbsize(), keys);
      await b.end("SIGKILL");
      assert.match(
        (await tool(`check ${a.port}`)).text,
        /does not answer.*\n {2}Run: zerohop cluster remove/,
      );
      await done(`remove ${a.port} ${b.port}`);
      assert.equal((await checkup()).nodes.length, 2);
    });

    test("rebalance evens out the slots", async () => {
      await done(`reshard ${a.port} --to ${a.port} --count 3`);
      await done(`rebalance ${a.port}`);
      assert.deepEqual(
        (await checkup()).nodes.map(({ slots }) => slots),
        [8192, 8192],
      );
    });
  });
}
