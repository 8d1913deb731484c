import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { decode, encode, HEADER_BYTES, kindOf, messageLength } from "./codec.ts";
import {
  type Header,
  MESSAGE_EXTENSIONS,
  MESSAGE_ZEROHOP,
  NO_EXTENSIONS,
  NODE_PFAIL,
  NODE_PRIMARY,
  PACKET_KINDS,
  type Packet,
  type PingBody,
} from "./packet.ts";
import { RECORDED } from "./test-recorded.ts";

const ID = "0123456789abcdef0123456789abcdef01234567";
const OTHER = "fedcba9876543210fedcba9876543210fedcba98";

const HEADER: Header = {
  sender: ID,
  flags: 0x11,
  ip: "10.0.0.1",
  port: 6379,
  otherPort: 6380,
  busPort: 16379,
  currentEpoch: 2 ** 40 + 7,
  configEpoch: 3,
  slots: Uint8Array.from({ length: 2048 }, (_, i) => i),
  replicaOf: OTHER,
  offset: 2 ** 53 - 1,
  generation: null,
  isDown: true,
  messageFlags: 4,
};

/** A message from its length and what is in it beside zeros. */
function bytesOf(length: number, runs: string): Uint8Array {
  const bytes = new Uint8Array(length);
  for (const run of runs.split(" ")) {
    const [at, hex] = run.split(":") as [string, string];
    bytes.set(Buffer.from(hex, "hex"), Number(at));
  }
  return bytes;
}

function recorded(name: string): Packet {
  const [, length, runs] = RECORDED.find(([from]) => from === name)!;
  return decode(bytesOf(length, runs))!;
}

for (const [from, length, runs] of RECORDED) {
  test(`reads and writes what was recorded: ${from}`, () => {
    const bytes = bytesOf(length, runs);
    assert.equal(messageLength(bytes, 0, bytes.length), length);
    const packet = decode(bytes);
    assert.ok(packet !== null);
    assert.deepEqual(Buffer.from(encode(packet)), Buffer.from(bytes));
  });
}

test("the fields of a recorded ping", () => {
  const { header, body } = recorded("redis 7.4.1, ping with gossip");
  assert.ok("gossip" in body);
  assert.equal(header.flags, 273);
  assert.equal(header.port, 21_500);
  assert.equal(header.busPort, 21_520);
  assert.equal(header.slots[12], 31, "slots 96 to 100");
  assert.equal(header.isDown, true);
  assert.equal(body.kind, "ping");
  assert.equal(body.extensions.hostname, "node-0.example");
  assert.equal(body.extensions.nodename, "name0");
  assert.match(body.extensions.shardId, /^[0-9a-f]{40}$/);
  const [entry] = body.gossip;
  assert.equal(entry?.ip, "127.0.0.1");
  assert.equal(entry.busPort, 21_521);
  assert.equal(entry.flags, NODE_PRIMARY | NODE_PFAIL);
});

test("the bodies of recorded messages", () => {
  const publish = recorded("redis 7.4.1, publish").body;
  assert.ok(publish.kind === "publish");
  assert.deepEqual(
    [Buffer.from(publish.channel).toString(), Buffer.from(publish.message).toString()],
    ["ch", "hello"],
  );
  const update = recorded("redis 7.4.1, update").body;
  assert.ok(update.kind === "update");
  assert.equal(update.configEpoch, 5);
  assert.equal(update.slots[0], 255);
  const ping = recorded("valkey 8.0.1, ping with a forgotten node").body as PingBody;
  assert.equal(ping.extensions.forgotten[0]?.seconds, 59);
});

test("every kind survives both ways", () => {
  const slots = HEADER.slots.slice().reverse();
  const gossip = [
    {
      id: OTHER,
      pingSent: 1,
      pongReceived: 4_000_000_000,
      ip: "::1",
      port: 1,
      otherPort: 2,
      busPort: 3,
      flags: 4,
    },
  ];
  const extensions = {
    hostname: "seven77",
    nodename: "n",
    forgotten: [
      { id: ID, seconds: 9 },
      { id: OTHER, seconds: 2 ** 33 },
    ],
    shardId: OTHER,
    forClients: NO_EXTENSIONS.forClients,
  };
  const bodies: Packet["body"][] = [
    { kind: "ping", gossip, extensions },
    { kind: "pong", gossip: [], extensions: NO_EXTENSIONS },
    { kind: "meet", gossip: [...gossip, ...gossip], extensions: NO_EXTENSIONS },
    { kind: "fail", id: OTHER },
    { kind: "publish", channel: latin1Bytes("c"), message: latin1Bytes("") },
    { kind: "publishshard", channel: latin1Bytes(""), message: latin1Bytes("m") },
    { kind: "update", id: OTHER, configEpoch: 2 ** 35, slots },
    { kind: "auth-req" },
    { kind: "auth-ack" },
    { kind: "mfstart" },
  ];
  for (const body of bodies) {
    const bytes = encode({ header: HEADER, body });
    assert.equal(kindOf(bytes), body.kind);
    assert.deepEqual(decode(bytes), { header: HEADER, body });
  }
  assert.deepEqual(new Set([...bodies.map(({ kind }) => kind), "module"]), new Set(PACKET_KINDS));
});

test("a stream is cut into messages, and what is none ends it", () => {
  const bytes = encode({ header: HEADER, body: { kind: "mfstart" } });
  assert.equal(messageLength(bytes, 0, 7), 0);
  assert.equal(messageLength(bytes, 0, 8), HEADER_BYTES);
  for (const [at, value] of [
    [0, 0],
    [3, 0x42],
    [6, 7],
    [4, 255],
  ] as const) {
    const wrong = bytes.slice();
    wrong[at] = value;
    assert.equal(messageLength(wrong, 0, wrong.length), -1, `byte ${at}`);
  }
});

test("names that would break the lists of nodes do not get in", () => {
  const extensions = { ...NO_EXTENSIONS, hostname: "a b", nodename: "a\nb" };
  const header = { ...HEADER, ip: "1.2.3.4,x" };
  const packet = decode(encode({ header, body: { kind: "ping", gossip: [], extensions } }));
  assert.ok(packet !== null && "gossip" in packet.body);
  assert.equal(packet.header.ip, "");
  assert.deepEqual([packet.body.extensions.hostname, packet.body.extensions.nodename], ["", ""]);
});

test("damaged messages are refused or read, never more", () => {
  const seed = testSeed(511);
  const random = new Random(seed);
  const good = RECORDED.map(([, length, runs]) => bytesOf(length, runs));
  let refused = 0;
  for (let round = 0; round < 20_000; round++) {
    let bytes = random.pick(good).slice();
    // Lengths, counts and ids are where harm could be done.
    for (let i = random.below(4); i >= 0; i--) {
      const at = random.chance(0.5)
        ? random.below(16)
        : random.chance(0.5)
          ? 2168 + random.below(88)
          : random.below(bytes.length);
      bytes[at] = random.below(256);
    }
    if (random.chance(0.3)) bytes = bytes.slice(0, random.below(bytes.length + 1));
    const packet = decode(bytes);
    if (packet === null) refused++;
    else assert.match(packet.header.sender, /^[a-z0-9]{40}$/, seedText(seed));
  }
  assert.ok(refused > 1000 && refused < 19_000, `${refused} refused; ${seedText(seed)}`);
});

test("a message of any kind with a body that is too short does not throw", () => {
  const whole = encode({ header: HEADER, body: { kind: "fail", id: OTHER } });
  for (const [number, kind] of PACKET_KINDS.entries()) {
    for (let length = HEADER_BYTES; length < whole.length; length++) {
      const cut = whole.slice(0, length);
      cut[13] = number;
      const packet = decode(cut);
      if (kind === "fail") assert.equal(packet, null);
    }
  }
});

test("a node that replicates itself, or an epoch that cannot be counted on from, is refused", () => {
  for (const change of [{ replicaOf: ID }, { currentEpoch: 2 ** 53 - 1 }]) {
    const message = encode({ header: { ...HEADER, ...change }, body: { kind: "mfstart" } });
    assert.equal(decode(message), null);
  }
});

test("extensions 4 to 7 are an address for clients only if ZeroHop or Valkey sends them", () => {
  const forClients = { ipv4: "192.0.2.1", ipv6: "2001:db8::1", tcpPort: 65_535, tlsPort: 256 };
  const read = (sender: Partial<Packet["header"]>, sent = forClients): unknown => {
    const header = { ...HEADER, flags: 1, messageFlags: MESSAGE_EXTENSIONS, ...sender };
    const extensions = { ...NO_EXTENSIONS, forClients: sent };
    const { body } = decode(encode({ header, body: { kind: "ping", gossip: [], extensions } }))!;
    return "extensions" in body && body.extensions.forClients;
  };
  const [zeroHop, valkey] = [
    { messageFlags: MESSAGE_EXTENSIONS | MESSAGE_ZEROHOP },
    { flags: 2049 },
  ];
  for (const sender of [zeroHop, valkey]) assert.deepEqual(read(sender), forClients);
  assert.deepEqual(read({}), NO_EXTENSIONS.forClients);
  const wrong = { ipv4: "a,b", ipv6: "192.0.2.1", tcpPort: 0, tlsPort: 0 };
  assert.deepEqual(read(valkey, wrong), NO_EXTENSIONS.forClients);
});
