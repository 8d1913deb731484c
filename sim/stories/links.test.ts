/** Stories of the link between a primary and a replica that is slow, rude or left alone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1, latin1Bytes } from "../../src/base/bytes.ts";
import type { Link } from "../../src/env/env.ts";
import { PORT, type SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { figure, pair } from "./pair.ts";

/** A connection whose `say` returns all that arrives within half a second. */
function dial(stage: Stage, { host }: SimServer) {
  let link: Link | null = null;
  let heard = "";
  const end = () => (line.isOpen = false);
  const onData = (chunk: Uint8Array, length: number) => (heard += latin1(chunk, 0, length));
  const line = {
    isOpen: true,
    say(text: string): string {
      heard = "";
      link!.write(latin1Bytes(`${text}\r\n`), 0, text.length + 2);
      stage.time.run(500);
      return heard;
    },
  };
  stage.network.of({ host: "10.0.1.1" }).connect({ host, port: PORT }, (opened) => {
    link = opened;
    return { onData, onDrain: () => {}, onEnd: end, onClose: end };
  });
  stage.time.run(50);
  return line;
}

test("a replica may load for longer than repl-timeout", () => {
  const { follow, level, primary, replica, stage } = pair();
  replica.ask("CONFIG", "SET", "key-load-delay", 30_000);
  follow();
  level();
  assert.equal(figure(primary, "sync_full"), "1");
  assert.ok(!stage.events.some((event) => event.includes("timedout")));
});

test("a replica loads a whole snapshot to its end when the primary dies", () => {
  const { follow, primary, reach, replica, stage } = pair();
  replica.ask("CONFIG", "SET", "key-load-delay", 10_000);
  follow();
  reach(replica, "loading", "1");
  primary.kill();
  for (const link of stage.network.links) link.reset();
  reach(replica, "loading", "0");
  assert.equal(replica.ask("DBSIZE"), "300");
});

test("a replica that has lost its link during the load needs no second snapshot", () => {
  const { follow, level, primary, reach, replica, stage } = pair();
  replica.ask("CONFIG", "SET", "key-load-delay", 10_000);
  follow();
  reach(replica, "loading", "1");
  for (const link of stage.network.links) link.reset();
  primary.ask("INCR", "counter");
  level();
  assert.equal(figure(primary, "sync_full"), "1");
});

test("a replica whose disk hangs stops reading its snapshot", () => {
  const { follow, primary, replica, stage } = pair();
  primary.ask("DEBUG", "POPULATE", 1200, "more", 10_000);
  replica.disk.delayMs = () => 60_000;
  follow();
  stage.time.run(2000);
  const bytes = Number(figure(replica, "total_net_repl_input_bytes"));
  assert.ok(bytes > 0 && bytes < 9 << 20, `${bytes} bytes`);
});

test("no reply enters the stream: a replica that asks for one is closed", () => {
  const { replica: server, stage } = pair({ "repl-ping-replica-period": 100 });
  for (const command of ["PING", "SET a 1", "NONSENSE", "SUBSCRIBE a", "BLPOP a 0", "MONITOR"]) {
    const line = dial(stage, server);
    assert.match(line.say("PSYNC ? -1"), /FULLRESYNC/);
    line.say("REPLCONF ACK 0");
    assert.ok(line.isOpen);
    assert.equal(line.say(command), "", command);
    assert.ok(!line.isOpen, command);
  }
  assert.equal(server.ask("DBSIZE"), "0");
});

test("an acknowledgement past the end of the log confirms nothing", () => {
  const { replica: server, stage } = pair({ "min-sync-replicas": 1, "repl-timeout": 60 });
  const line = dial(stage, server);
  line.say("PSYNC ? -1");
  line.say("REPLCONF ACK 0");
  line.say("REPLCONF ACK 1000000 FACK 1000000");
  const client = server.open(0);
  client.send([["SET", "k", "v"]]);
  stage.time.run(100);
  assert.deepEqual(client.values, []);
  assert.equal(figure(server, "commit_held_by"), "sync-replicas");
  assert.match(figure(server, "slave0"), /offset=0,/);
  line.say(`REPLCONF ACK ${figure(server, "master_repl_offset")}`);
  assert.deepEqual(client.values, ["OK"]);
  assert.equal(figure(server, "commit_held_by"), "none");
});

test("INFO names the file while replies wait for the disk", () => {
  const { replica: server, stage } = pair({ appendonly: "yes", appendfsync: "always" });
  server.disk.delayMs = () => 500;
  server.open(0).send([["SET", "k", "v"]]);
  stage.time.run(100);
  assert.equal(figure(server, "commit_held_by"), "aof");
});

test("a client that wanted only a snapshot is closed after it", () => {
  const { replica: server, stage } = pair();
  const line = dial(stage, server);
  line.say("REPLCONF rdb-only 1");
  assert.match(line.say("SYNC"), /REDIS/);
  assert.ok(!line.isOpen);
  assert.equal(figure(server, "connected_slaves"), "0");
});

test("CLIENT PAUSE does not hold up what replicas acknowledge", () => {
  const { follow, level, primary, stage } = pair();
  follow();
  level();
  primary.ask("CLIENT", "PAUSE", 6000, "ALL");
  stage.time.run(7000);
  assert.ok(!stage.events.some((event) => event.includes("lost")));
});

test("a snapshot of an unknown version costs the replica none of its data", () => {
  const { primary: server, stage } = pair();
  const host = "10.0.1.1";
  const snapshot = `+FULLRESYNC ${"a".repeat(40)} 0\r\n$10\r\nREDIS0099\xff`;
  const answers = latin1Bytes(`+PONG\r\n${"+OK\r\n".repeat(3)}${snapshot}`);
  stage.network.of({ host }).listen({ host, port: PORT }, (link) => {
    link.write(answers, 0, answers.length);
    return { onData() {}, onDrain() {}, onEnd() {}, onClose() {} };
  });
  server.ask("REPLICAOF", host, PORT);
  stage.until(() => (stage.events.join().includes("version 99") ? null : "nothing was loaded"));
  assert.equal(server.ask("DBSIZE"), "300");
});

for (const way of ["disabled", "swapdb"]) {
  test(`${way}: a key that a full sync brings wakes XREAD and breaks WATCH`, () => {
    const { follow, primary, replica, stage } = pair({ "repl-diskless-load": way });
    primary.ask("FLUSHALL");
    follow();
    stage.time.run(500);
    const [reader, watcher] = [dial(stage, replica), dial(stage, replica)];
    reader.say("XREAD BLOCK 0 STREAMS news 0");
    watcher.say("WATCH news");
    primary.ask("DEBUG", "CHANGE-REPL-ID");
    primary.ask("CLIENT", "KILL", "TYPE", "replica");
    primary.ask("XADD", "news", 1, "field", "value");
    assert.match(reader.say(""), /value/);
    assert.equal(watcher.say("MULTI\r\nEXEC"), "+OK\r\n*-1\r\n");
  });
}
