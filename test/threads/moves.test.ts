/** Sessions move between threads at random, and no client can tell. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { needsOurs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { type Server, startZeroHop } from "../support/servers.ts";
import { figure, say, text, threadOf, until, untilMoved } from "./support.ts";

const seed = testSeed(1);
const OPTIONS = { threads: "shuffled", unixsocket: "s.sock", appendonly: "yes" };
const LIBRARY =
  "#!lua name=l\nlocal n = 0 redis.register_function('next', function() n = n + 1 return n end)";

/** CLIENT INFO without what a request or a move changes. */
async function identity(client: RespClient): Promise<string> {
  const line = await text(client, "CLIENT", "INFO");
  return line.replace(/ (fd|age|idle|io-thread|tot-[a-z-]+|qbuf[a-z-]*|argv-mem)=\d+/g, "");
}

describe(`sessions that move at random; ${seedText(seed)}`, needsOurs(), () => {
  const random = new Random(seed);
  let server: Server;
  let admin: RespClient;
  const connectMany = (count: number) =>
    Promise.all(Array.from({ length: count }, () => server.connect()));
  /** Runs a check until sessions have moved this often. */
  const duringMoves = async (moves: number, check: () => Promise<void>): Promise<void> => {
    const end = (await figure(admin, "moved_clients")) + moves;
    await until("moves", async () => {
      await check();
      return (await figure(admin, "moved_clients")) >= end;
    });
  };

  before(async () => {
    server = await startZeroHop(OPTIONS);
    admin = await server.connect();
  });
  after(() => server.stop());

  for (const way of ["TCP", "a unix socket"]) {
    test(`a client over ${way} keeps its state and its counters`, async () => {
      const path = `${server.folder}/s.sock`;
      const client = await server.connect(way === "TCP" ? server.address : { path });
      await admin.call("ACL", "SETUSER", "ann", "reset", "on", ">pw", "~a*", "+@all");
      await client.call("HELLO", 3, "AUTH", "ann", "pw", "SETNAME", "worker");
      await client.call("SELECT", 5);
      await client.call("SET", "a", way);
      for (const words of ["SETINFO LIB-NAME x", "NO-EVICT on", "NO-TOUCH on", "CAPA redirect"])
        assert.equal(await say(client, "CLIENT", ...words.split(" ")), "+OK");
      const was = await identity(client);
      const commands = async () =>
        Number(/tot-cmds=(\d+)/.exec(await text(client, "CLIENT", "INFO"))![1]);
      for (let move = 0; move < 10; move++) {
        const count = await commands();
        await untilMoved(client);
        assert.ok((await commands()) >= count + 3);
        assert.equal(await identity(client), was);
        assert.equal(await text(client, "GET", "a"), way);
        assert.equal((await client.call("GET", "a-none")).raw.toString(), "_\r\n");
        assert.match(await say(client, "GET", "b"), /NOPERM/);
      }
      client.close();
    });
  }

  test("requests that arrive in pieces are run once, in order", async () => {
    const clients = await connectMany(8);
    const counts = clients.map(() => 0);
    const round = async (client: RespClient, i: number): Promise<void> => {
      const requests = random.between(1, 30);
      const bytes = `*2\r\n$4\r\nINCR\r\n$2\r\nn${i}\r\n`.repeat(requests);
      const cut = random.below(bytes.length);
      client.sendRaw(bytes.slice(0, cut));
      await delay(random.below(3));
      client.sendRaw(bytes.slice(cut));
      for (let n = 0; n < requests; n++)
        assert.equal(show((await client.next()).reply), `:${++counts[i]!}`);
    };
    await duringMoves(1000, async () => void (await Promise.all(clients.map(round))));
    for (const client of clients) await client.finish();
  });

  test("a client keeps its failed logins, also after RESET", async () => {
    const client = await server.connect();
    for (let n = 0; n < 10; n++) assert.match(await say(client, "AUTH", "no", "pw"), /WRONGPASS/);
    await untilMoved(client);
    assert.equal(await say(client, "RESET"), "+RESET");
    // The eleventh failure cannot be delayed in a transaction, so it closes the connection.
    await client.pipeline([["MULTI"], ["AUTH", "no", "pw"]]);
    client.sendRaw("EXEC\r\n");
    await client.expectClosed();
  });

  for (const replies of ["on", "off"]) {
    test(`a client that streams with replies ${replies} moves with its unread input`, async () => {
      const client = await server.connect();
      const id = (await say(client, "CLIENT", "ID")).slice(1);
      const key = `stream-${replies}`;
      const request = `*2\r\n$4\r\nINCR\r\n$${key.length}\r\n${key}\r\n`;
      // Every write ends in the middle of a request, so the session is never idle.
      const cut = random.between(1, request.length - 1);
      const [head, tail] = [request.slice(0, cut), request.slice(cut)];
      if (replies === "off") client.sendRaw("CLIENT REPLY OFF\r\n");
      client.sendRaw(head);
      let [count, moves, thread] = [0, -1, ""];
      await until("moves", async () => {
        const requests = random.between(1, 8000);
        client.sendRaw((tail + head).repeat(requests));
        for (let n = 1; n <= requests && replies === "on"; n++)
          assert.equal(show((await client.next()).reply), `:${count + n}`);
        count += requests;
        const now = /io-thread=\d+/.exec(await text(admin, "CLIENT", "LIST", "ID", id))![0];
        if (now !== thread) moves++;
        thread = now;
        return moves >= 10;
      });
      client.sendRaw(tail);
      if (replies === "on") await client.next();
      assert.equal(await say(client, "CLIENT", "REPLY", "ON"), "+OK");
      assert.equal(await text(client, "GET", key), String(count + 1));
      client.close();
    });
  }

  test("what a thread keeps for a client stays with it", async () => {
    const [caller, watcher, named, subscriber, tracker, target] = await connectMany(6);
    // The row of a client cuts this name off.
    const name = "n".repeat(1000);
    await admin.call("FUNCTION", "LOAD", LIBRARY);
    await admin.call("ACL", "SETUSER", name, "on", "nopass", "+@all");
    await named!.call("AUTH", name, "any");
    await subscriber!.call("SUBSCRIBE", "news");
    await target!.call("HELLO", 3);
    const id = (await say(target!, "CLIENT", "ID")).slice(1);
    await tracker!.call("CLIENT", "TRACKING", "on", "REDIRECT", id);
    target!.takesPushes = true;
    let calls = 0;
    await duringMoves(200, async () => {
      await watcher!.call("WATCH", "w");
      await tracker!.call("GET", "w");
      await delay(random.below(4));
      await admin.call("INCR", "w");
      await watcher!.call("MULTI");
      await delay(random.below(4));
      assert.equal((await watcher!.call("EXEC")).raw.toString(), "*-1\r\n");
      assert.match(show((await target!.next()).reply), /invalidate/);
      assert.equal(await say(admin, "PUBLISH", "news", calls), ":1");
      assert.match(show((await subscriber!.next()).reply), new RegExp(`"${calls}"`));
      assert.equal(await say(caller!, "FCALL", "next", 0), `:${++calls}`);
      assert.equal(await text(named!, "ACL", "WHOAMI"), name);
    });
    for (const client of [caller, watcher, named, subscriber, tracker, target]) client!.close();
  });

  test("CLIENT KILL and ACL DELUSER close a client, wherever it is", async () => {
    await duringMoves(1500, async () => {
      await admin.call("ACL", "SETUSER", "bob", "on", "nopass", "+@all", "~*");
      const clients = await connectMany(12);
      for (const client of clients) await client.call("AUTH", "bob", "any");
      await delay(random.below(6));
      if (random.chance(0.5))
        assert.equal(await say(admin, "CLIENT", "KILL", "USER", "bob"), ":12");
      else
        await admin.pipeline([
          ["ACL", "DELUSER", "bob"],
          ["ACL", "SETUSER", "bob", "on", "nopass", "+@all", "~*"],
        ]);
      for (const client of clients) if (random.chance(0.5)) client.sendRaw("SET late 1\r\n");
      for (const client of clients) await client.expectClosed();
      assert.equal(await say(admin, "EXISTS", "late"), ":0");
    });
    assert.match(await text(admin, "INFO", "clients"), /^connected_clients:1\r/m);
  });

  test("a change of permissions and a pause hold for the next command", async () => {
    await admin.call("ACL", "SETUSER", "cy", "on", "nopass", "+@all", "~*");
    const clients = await connectMany(8);
    for (const client of clients) await client.call("AUTH", "cy", "any");
    let count = 0;
    await duringMoves(500, async () => {
      await delay(random.below(4));
      await admin.call("ACL", "SETUSER", "cy", "-incr");
      for (const client of clients) assert.match(await say(client, "INCR", "p"), /NOPERM/);
      await admin.call("ACL", "SETUSER", "cy", "+incr");
      await admin.call("CLIENT", "PAUSE", 60_000, "WRITE");
      await delay(random.below(4));
      const writes = clients.map((client) => client.call("INCR", "p"));
      await until("paused", async () => /blocked_clients:8/.test(await text(admin, "INFO")));
      assert.equal(await say(admin, "EXISTS", "p"), ":0");
      await admin.call("CLIENT", "UNPAUSE");
      await Promise.all(writes);
      count += Number(await text(admin, "GETDEL", "p"));
    });
    assert.equal(count % 8, 0);
    for (const client of clients) client.close();
  });

  test("a client that has not logged in stays so", async () => {
    await admin.call("CONFIG", "SET", "requirepass", "pw");
    const stranger = await server.connect();
    const seen = new Set<string>();
    await until("two threads", async () => {
      assert.match(await say(stranger, "GET", "a"), /NOAUTH/);
      seen.add(/cmd=get .*io-thread=(\d+)/.exec(await text(admin, "CLIENT", "LIST"))![1]!);
      return seen.size > 1;
    });
    assert.ok((await threadOf(admin)) >= 0, "an earlier client needs no password");
  });
});

test("a shutdown during moves closes every client, and exits cleanly", needsOurs(), async () => {
  const server = await startZeroHop(OPTIONS);
  const clients = await Promise.all(Array.from({ length: 100 }, () => server.connect()));
  await untilMoved(clients[0]!);
  clients[0]!.sendRaw("SHUTDOWN\r\n");
  for (const client of clients) await client.expectClosed();
  assert.deepEqual(await server.end(undefined), { code: 0, signal: null });
});
