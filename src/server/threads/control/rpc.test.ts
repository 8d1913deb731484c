import assert from "node:assert/strict";
import { test } from "node:test";
import { Mailboxes, mailboxBytes } from "../../../memory/mailbox.ts";
import { requestText } from "../../../protocol/test-request.ts";
import { TestServer } from "../../test-server.ts";
import { newLockCounters } from "../shared-state.ts";
import { askByMail, type RpcClient, RpcServer, type Topic } from "./rpc.ts";

const DOUBLE: Topic<number, number> = { name: "double" };
const NAMES: Topic<{ of: string }, readonly string[]> = { name: "names" };

/** A worker and the thread that it asks, which share two mailboxes. */
function twoThreads(): { rpcClient: RpcClient; rpcServer: RpcServer; settle: () => void } {
  const buffer = new SharedArrayBuffer(mailboxBytes(2, 256));
  const boxes = [0, 1].map((thread) => {
    return new Mailboxes({
      buffer,
      thread,
      threads: 2,
      waiting: { wait: () => assert.fail("a lock was waited for"), now: () => 0 },
      counters: newLockCounters(),
      wake: () => {},
    });
  });
  const rpcServer = new RpcServer();
  const rpcClient = askByMail(boxes[0]!, 1, new RpcServer());
  askByMail(boxes[1]!, 0, rpcServer);
  const settle = (): void => {
    for (let n = 0; n < 20; n++) {
      for (const box of boxes) {
        box.take();
        box.flush();
      }
    }
  };
  return { rpcClient, rpcServer, settle };
}

test("questions by mail are answered in any order, each to the one that asked", () => {
  const { rpcClient, rpcServer, settle } = twoThreads();
  const held: (() => void)[] = [];
  const heard: unknown[] = [];
  rpcServer.on(DOUBLE, (question, done, thread) => {
    assert.equal(thread, 0);
    held.push(() => done(2 * question));
  });
  rpcServer.on(NAMES, ({ of }, done) => done([of, "\xff\0\n".repeat(200)]));
  for (const n of [1, 2, 3]) rpcClient.ask(DOUBLE, n, (answer) => heard.push([n, answer]));
  rpcClient.ask(NAMES, { of: "caf\xe9" }, (answer) => heard.push(answer));
  settle();
  assert.deepEqual(heard, [["caf\xe9", "\xff\0\n".repeat(200)]]);
  for (const answer of held.reverse()) answer();
  settle();
  assert.deepEqual(heard.slice(1), [
    [3, 6],
    [2, 4],
    [1, 2],
  ]);
});

test("a command whose question is answered at once goes on in its turn", () => {
  const server = new TestServer();
  const client = server.connect();
  const { process } = client.session.server.services;
  process.listenOn = (_place, done) => done(null);
  const writes = (): number => client.session.server.stats.sum("writes_processed");
  const before = writes();
  const request = ["PING", "CONFIG SET port 7000", "CLIENT REPLY SKIP", "PING", "ECHO x"];
  client.send(request.map((line) => requestText(line.split(" "))).join(""));
  assert.equal(client.link.sent, "+PONG\r\n+OK\r\n$1\r\nx\r\n");
  assert.equal(writes() - before, 1);
});

test("a command that asks main is answered when main is done, and others run meanwhile", () => {
  const server = new TestServer();
  const [client, other] = [server.connect(), server.connect()];
  assert.equal(client.say("CONFIG SET port 7000"), "");
  assert.equal(other.say("PING"), "+PONG\r\n");
  server.host.settle();
  assert.equal(client.link.sent, "+OK\r\n");
});
