/**
 * What reaches sessions from outside their own turns: replies to commands that wait, pushed bytes,
 * and orders of other threads. All of it is in order, and costs nothing for clients that have none.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { latin1Bytes } from "../../base/bytes.ts";
import { requestText } from "../../protocol/test-request.ts";
import { type TestClient, TestServer } from "../test-server.ts";

type World = { server: TestServer; a: TestClient; b: TestClient; c: TestClient };

/** Two clients on the first thread, one on the second. */
function world(): World {
  const server = new TestServer();
  return { server, a: server.connect(), b: server.connect(), c: server.connect({ thread: 1 }) };
}

/** What a client has been sent since this was asked last, with blanks for line ends. */
function taken(client: TestClient): string {
  const { sent } = client.link;
  client.link.sent = "";
  return sent.replaceAll("\r\n", " ").trimEnd();
}

/** Runs something while a client's command is under way. */
function during({ server }: World, client: TestClient, run: () => void): void {
  const [thread] = server.host.servers;
  thread!.context.services.process.sleep = run;
  client.say("DEBUG SLEEP 1");
}

/** Answers a client's waiting command from a thread. */
function serve({ server }: World, from: number, client: TestClient, reply: string): void {
  const { id, server: context } = client.session;
  const { registry } = server.host.servers[from]!;
  registry.serve({ thread: context.thread, id }, latin1Bytes(reply));
}

function push(client: TestClient, text: string): void {
  const bytes = latin1Bytes(text);
  client.session.queuePush(bytes);
}

function lines(...commands: string[]): string {
  return commands.map((command) => requestText(command.split(" "))).join("");
}

describe("a command that waits is served", () => {
  test("from within another client's turn, once that is over", () => {
    const w = world();
    w.b.send(lines("WAIT 1 100", "PING"));
    during(w, w.a, () => {
      serve(w, 0, w.b, ":7\r\n");
      assert.equal(taken(w.b), "");
      assert.equal(w.a.session.server.clients.unblock(w.b.session.id, 2), -1, "it is taken");
    });
    assert.equal(taken(w.b), ":7 +PONG");
    w.server.advance(200);
    w.server.host.settle();
    assert.equal(taken(w.b), "");
    const stats = w.a.info("commandstats", "clients");
    assert.match(stats.get("cmdstat_wait") ?? "", /^calls=1,/);
    assert.equal(stats.get("blocked_clients"), "0");
    assert.equal(stats.get("clients_in_timeout_table"), "0");
  });

  test("from another thread, and with an error too", () => {
    const w = world();
    w.c.send(lines("WAIT 1 0", "ECHO behind"));
    serve(w, 0, w.c, "-MOVED 1 127.0.0.1:7000\r\n");
    assert.equal(taken(w.c), "");
    w.server.host.settle();
    assert.equal(taken(w.c), "-MOVED 1 127.0.0.1:7000 $6 behind");
    assert.equal(w.a.info("errorstats").get("errorstat_MOVED"), "count=1");
  });

  test("once, and never when its time was up before", () => {
    const w = world();
    w.c.say("WAIT 1 100");
    w.server.advance(100);
    w.server.host.settle();
    assert.equal(taken(w.c), ":0");
    serve(w, 0, w.c, ":7\r\n");
    w.server.host.settle();
    w.c.say("WAIT 1 0");
    for (const reply of [":1\r\n", ":2\r\n"]) serve(w, 0, w.c, reply);
    w.server.host.settle();
    assert.equal(taken(w.c), ":1");
    assert.equal(w.c.say("PING"), "+PONG\r\n");
  });

  test("or is gone meanwhile", () => {
    const w = world();
    w.b.say("WAIT 1 0");
    during(w, w.a, () => {
      serve(w, 0, w.b, ":7\r\n");
      w.b.link.destroy();
    });
    assert.equal(taken(w.b), "");
    assert.equal(w.a.info("clients").get("connected_clients"), "2");
  });

  test("by one that was served itself, thousands in a row", () => {
    const w = world();
    const COUNT = 5000;
    const requests = lines(
      ...Array.from({ length: COUNT }, () => ["WAIT 1 0", "DEBUG SLEEP 1"]).flat(),
    );
    for (const client of [w.a, w.b]) client.send(requests);
    let served = 0;
    const next = (): void => serve(w, 0, served++ % 2 === 0 ? w.a : w.b, ":1\r\n");
    w.a.session.server.services.process.sleep = next;
    next();
    w.server.host.settle();
    assert.equal(served, 2 * COUNT + 1);
    assert.equal(taken(w.a), taken(w.b));
  });
});

describe("pushed bytes", () => {
  const writes = (client: TestClient): number =>
    client.session.server.stats.sum("writes_processed");

  test("come after the reply under way, in one write for each client", () => {
    const w = world();
    const before = writes(w.a);
    during(w, w.a, () => {
      for (const text of [">1\r\n", ">2\r\n", ">3\r\n"])
        for (const client of [w.a, w.b]) push(client, text);
    });
    assert.equal(taken(w.a), "+OK >1 >2 >3");
    during(w, w.a, () => push(w.b, ">4\r\n"));
    w.server.host.settle();
    assert.equal(taken(w.b), ">1 >2 >3 >4");
    assert.equal(writes(w.a) - before, 4);
  });

  test("keep their order, whatever their sizes", () => {
    const w = world();
    const texts = [3, 40_000, 40_000, 70_000, 5].map((size, n) => `>${String(n).repeat(size)}`);
    for (const text of texts) push(w.b, `${text}\r\n`);
    w.server.host.settle();
    assert.equal(taken(w.b), texts.join(" "));
  });

  test("come soon where no turn is under way", () => {
    const w = world();
    push(w.b, ">1\r\n");
    push(w.b, ">2\r\n");
    assert.equal(taken(w.b), "");
    w.server.host.settle();
    assert.equal(taken(w.b), ">1 >2");
  });

  test("keep their order with the reply to a command that waited", () => {
    const w = world();
    w.b.say("WAIT 1 0");
    during(w, w.a, () => {
      push(w.b, ">before\r\n");
      serve(w, 0, w.b, ":7\r\n");
      push(w.b, ">behind\r\n");
    });
    assert.equal(taken(w.b), ">before :7 >behind");
  });

  test("come to a client that sees no replies, as in Redis", () => {
    const w = world();
    w.b.say("CLIENT REPLY OFF");
    push(w.b, ">1\r\n");
    w.server.host.settle();
    assert.equal(taken(w.b), ">1");
  });
});

test("a thread that is woken looks at no client that nothing has befallen", () => {
  const server = new TestServer();
  const [killer, victim] = [server.connect(), server.connect({ thread: 1 })];
  const idle = Array.from({ length: 50 }, () => server.connect({ thread: 1 }));
  for (const client of idle.slice(25)) client.say("WAIT 1 0");
  const { clients } = victim.session.server;
  let looks = 0;
  for (const name of ["isKilled", "isAskedToUnblock"] as const) {
    const original = clients[name].bind(clients) as (...place: number[]) => boolean;
    clients[name] = (...place: number[]): boolean => {
      looks++;
      return original(...place);
    };
  }
  assert.equal(killer.say(`CLIENT KILL ID ${victim.session.id}`), ":1\r\n");
  assert.equal(killer.say(`CLIENT UNBLOCK ${idle[49]!.session.id}`), ":1\r\n");
  server.host.settle();
  assert.ok(victim.isClosed);
  assert.equal(idle[49]!.link.sent, ":0\r\n");
  assert.ok(looks <= 1, `${looks} looks`);
});
