import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import { TakingLink } from "../../env/test-link.ts";
import { decode, encode } from "./codec.ts";
import { BusConnection } from "./connection.ts";
import type { Header } from "./packet.ts";

const HEADER: Header = {
  sender: "a".repeat(40),
  flags: 1,
  ip: "",
  port: 1,
  otherPort: 0,
  busPort: 2,
  currentEpoch: 0,
  configEpoch: 0,
  slots: new Uint8Array(2048),
  replicaOf: "",
  offset: 0,
  generation: null,
  isDown: false,
  messageFlags: 0,
};

class FakeLink extends TakingLink {
  isClosed = false;
  readonly written: Uint8Array[] = [];

  override write(source: Uint8Array, start: number, end: number): boolean {
    this.written.push(source.slice(start, end));
    return true;
  }

  override destroy(): void {
    this.isClosed = true;
  }
}

function publish(bytes: number, tag: number): Uint8Array {
  const message = new Uint8Array(bytes).fill(tag);
  return encode({ header: HEADER, body: { kind: "publish", channel: new Uint8Array(0), message } });
}

test("messages come out whole, however they were cut", () => {
  seeded(701, (random) => {
    const got: [length: number, tag: number][] = [];
    const link = new FakeLink("[::1]:7000", "10.0.0.1:17000");
    const connection = new BusConnection(link, true, 5, {
      receive(_connection, message) {
        const packet = decode(message);
        assert.ok(packet?.body.kind === "publish");
        const { message: body } = packet.body;
        assert.ok(body.every((byte) => byte === body[0]));
        got.push([body.length, body[0]!]);
      },
      closed: () => assert.fail("it was closed"),
    });
    assert.deepEqual([connection.remoteIp, connection.localIp], ["::1", "10.0.0.1"]);
    const sent: [number, number][] = [];
    const stream: Uint8Array[] = [];
    for (let i = 0; i < 200; i++) {
      const length = 1 + (random.chance(0.05) ? random.below(300_000) : random.below(3000));
      sent.push([length, i]);
      stream.push(publish(length, i));
    }
    const bytes = Buffer.concat(stream);
    const chunk = new Uint8Array(65_536);
    for (let at = 0; at < bytes.length;) {
      const most = random.chance(0.3) ? 20 : random.chance(0.5) ? 3000 : chunk.length;
      const length = Math.min(1 + random.below(most), bytes.length - at);
      chunk.set(bytes.subarray(at, at + length));
      connection.onData(chunk, length);
      chunk.fill(255);
      at += length;
    }
    assert.deepEqual(got, sent);
  });
});

test("what is no message closes the connection, and nothing is read after it", () => {
  const link = new FakeLink();
  let [received, closed] = [0, 0];
  const connection = new BusConnection(link, false, 0, {
    receive: () => received++,
    closed: () => closed++,
  });
  const good = publish(1, 1);
  const chunk = Buffer.concat([good, Buffer.from("GET / HTTP/1.1\r\n\r\n"), good]);
  connection.onData(chunk, chunk.length);
  assert.ok(link.isClosed);
  assert.equal(received, 1);
  connection.send(good);
  assert.equal(link.written.length, 0);
  connection.onClose();
  assert.equal(closed, 1);
});
