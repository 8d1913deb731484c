import assert from "node:assert/strict";
import { test } from "node:test";
import { NODE_NOFAILOVER, NODE_REPLICA } from "../bus/packet.ts";
import { describeNodes, formatNodesConf, parseNodesConf, type SavedCluster } from "./nodes-conf.ts";
import { restoreView } from "./restore.ts";
import { World } from "./test-world.ts";

/** As redis-server 7.4.1 has written it. */
const FILE_74 = [
  "edf2c480480b637cdfbc398f2d153b9ba31b505b 127.0.0.1:21602@21622,,tls-port=0,shard-id=33b74424890d025e0b6e822c26ea319b2afe115a slave,nofailover 19565958268e476aec83a7da649a42a8366fbd6d 0 1797613168000 5 connected",
  "19565958268e476aec83a7da649a42a8366fbd6d 127.0.0.1:21600@21620,node-0.example,tls-port=0,shard-id=33b74424890d025e0b6e822c26ea319b2afe115a myself,master - 0 0 5 connected 0-100 200 202 16383 [5->-b91db9f2692e9e121f28df576f77d20e265d7db6] [200->-b91db9f2692e9e121f28df576f77d20e265d7db6] [301-<-b91db9f2692e9e121f28df576f77d20e265d7db6]",
  "b91db9f2692e9e121f28df576f77d20e265d7db6 127.0.0.1:21601@21621,node-1.example,tls-port=0,nodename=name1,shard-id=1dbbda40950a93f3a9eea46e4811ef40c88337c9 master - 0 1797613168231 6 connected 300-16382",
  "vars currentEpoch 6 lastVoteEpoch 4",
  "",
].join("\n");

/** The same cluster as redis-server 7.0.15 has written it. */
const FILE_70 = [
  "b81142c27fc43325d0ea4db4a889edba8a1d8b3d 127.0.0.1:21602@21622 slave,nofailover d8ab7aec5a04da41eb4166201f003f9461d83482 0 1797613173440 5 connected",
  "0a331419ae9530dced1d511604226e0a917f4916 127.0.0.1:21601@21621,node-1.example master - 0 1797613173440 0 connected 300-16382",
  "d8ab7aec5a04da41eb4166201f003f9461d83482 127.0.0.1:21600@21620,node-0.example myself,master - 0 1797613172000 5 connected 0-100 200 202 16383 [5->-0a331419ae9530dced1d511604226e0a917f4916]",
  "vars currentEpoch 5 lastVoteEpoch 0",
  "",
].join("\n");

function parse(text: string, tlsCluster = false): SavedCluster {
  const saved = parseNodesConf(text, tlsCluster);
  if (typeof saved === "string") assert.fail(saved);
  return saved;
}

/** Lines in the order of ids, without what changes all the time: times and connections. */
function lasting(text: string): string[] {
  const hidden = text.replace(/ \d+ \d+ (\d+) (dis)?connected/g, " $1");
  return hidden.trimEnd().split("\n").sort();
}

test("a file of Redis 7.4 is written back as it was", () => {
  const view = restoreView(new World(1).add(), parse(FILE_74));
  assert.deepEqual(lasting(formatNodesConf(view)), lasting(FILE_74));
  assert.equal(view.myself.id, "19565958268e476aec83a7da649a42a8366fbd6d");
  assert.equal(view.lastVoteEpoch, 4);
});

test("a file of Redis 7.0 says the same, without shards", () => {
  const view = restoreView(new World(1).add(), parse(FILE_70));
  const [replica] = view.myself.replicas;
  assert.equal(replica?.flags, NODE_REPLICA | NODE_NOFAILOVER);
  assert.equal(replica.shardId, view.myself.shardId);
  assert.equal(view.myself.slotCount, 104);
  assert.deepEqual([...view.slots.migrating.keys()], [5]);
  const lines = describeNodes(view, {}, view.nodes.all);
  assert.deepEqual(
    lasting(lines.join("\n")),
    lasting(FILE_70).filter((line) => !line.startsWith("vars")),
  );
});

test("old files, and those of nodes whose first port is that of TLS", () => {
  const id = "a".repeat(40);
  const nodeOf = (address: string, tls = false) =>
    parse(`${id} ${address} myself,master - 0 0 0 connected\n`, tls).nodes[0]!;
  assert.equal(nodeOf("10.0.0.1:6379").busPort, 16_379);
  const { ip, tcpPort } = nodeOf("2001:db8::1:6379@7");
  assert.deepEqual([ip, tcpPort], ["2001:db8::1", 6379]);
  for (const address of ["h:6379@1,,tcp-port=80", "h:6379@1,,tls-port=0,tcp-port=80"]) {
    const node = nodeOf(address);
    assert.deepEqual([node.tcpPort, node.tlsPort], [80, 6379], address);
  }
  assert.equal(nodeOf("h:6379@1", true).tlsPort, 6379);
  assert.equal(nodeOf("h:6379@1,,tls-port=81", true).tcpPort, 6379);
  assert.equal(nodeOf(":0@0,,availability-zone=x,shard-id=").ip, "");
});

test("what is wrong is said with its line", () => {
  const good = FILE_74.split("\n");
  const wrong: [from: string | RegExp, to: string, error: RegExp][] = [
    ["19565958268e476aec83a7da649a42a8366fbd6d 127", "1956 127", /^line 2: "1956" is no node id$/],
    ["myself,master", "master", /^0 nodes are marked as myself$/],
    ["slave,nofailover", "boss", /^line 1: unknown flags "boss"$/],
    ["21602@21622", "", /^line 1: wrong address/],
    ["300-16382", "300-16384", /^line 3: wrong slots "300-16384"$/],
    ["[5->-b9", "[5-b9", /^line 2: wrong slots/],
    ["currentEpoch 6", "currentEpoch x", /^line 4: currentEpoch is no number$/],
    [" connected 300-16382", "", /^line 3: a node has 8 fields or more$/],
    [
      /b91db9f2692e9e121f28df576f77d20e265d7db6 127/,
      "edf2c480480b637cdfbc398f2d153b9ba31b505b 127",
      /^line 3: .* there twice$/,
    ],
  ];
  for (const [from, to, error] of wrong) {
    const text = good.join("\n").replace(from, to);
    assert.notEqual(text, FILE_74);
    assert.match(String(parseNodesConf(text, false)), error);
  }
  assert.match(String(parseNodesConf("", false)), /^0 nodes/);
});

test("a file that is cut within a line is refused, but an editor may drop the last newline", () => {
  for (const end of ["300-163", "currentEpoch 6"]) {
    const cut = FILE_74.slice(0, FILE_74.indexOf(end) + end.length);
    assert.match(String(parseNodesConf(cut, false)), /cut off/);
  }
  assert.equal(parse(FILE_74.trimEnd()).lastVoteEpoch, 4);
});

test("a hand-written file needs no last newline if it is evidently whole", () => {
  const node = `${"a".repeat(40)} :0@0 myself,master - 0 0 0 connected`;
  assert.equal(parse(`${node} 0-16383`).nodes.length, 1);
  assert.equal(parse(`vars currentEpoch 1 lastVoteEpoch 1\n${node} 0-99`).nodes.length, 1);
});
