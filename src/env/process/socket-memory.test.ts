import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { systemCalls } from "../linux/native.ts";
import { socketMemory } from "./socket-memory.ts";

const onLinux = { skip: process.platform !== "linux" && "Linux only" };

function statFile(t: TestContext, text: string): string {
  const folder = mkdtempSync(join(tmpdir(), "zerohop-"));
  t.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "memory.stat"), text);
  return join(folder, "memory.stat");
}

/** A socket whose peer reads nothing, and its descriptor. */
async function unreadSocket(t: TestContext): Promise<[net.Socket, number]> {
  const server = net.createServer({ pauseOnConnect: true }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const socket = net.connect((server.address() as net.AddressInfo).port, "127.0.0.1");
  const [[peer]] = await Promise.all([once(server, "connection"), once(socket, "connect")]);
  t.after(() => {
    socket.destroy();
    peer.destroy();
    server.close();
  });
  return [socket, Reflect.get(socket, "_handle").fd];
}

test("only a group whose statistics name sockets is charged for them", onLinux, async (t) => {
  assert.equal(socketMemory(statFile(t, "cache 4096\nrss 8192\n")), undefined);
  const path = statFile(t, "anon 8192\nsock 4096\nsock_throttled 7\n");
  const sockets = socketMemory(path)!;
  assert.equal(sockets.bytes(), 4096);
  writeFileSync(path, "anon 8192\nsock 65536\n");
  while (sockets.bytes() === 4096) await nextTurn();
  assert.equal(sockets.bytes(), 65_536);
});

test("a socket's queue is measured, and can be limited", onLinux, async (t) => {
  const sockets = socketMemory(statFile(t, "sock 0\n"))!;
  const [[free, freeDescriptor], [limited, limitedDescriptor]] = [
    await unreadSocket(t),
    await unreadSocket(t),
  ];
  assert.equal(sockets.queues()(freeDescriptor), 0);
  sockets.limit(limitedDescriptor, true);
  for (const socket of [free, limited]) socket.write(Buffer.alloc(16 << 20));
  const queued = sockets.queues();
  assert.ok(queued(freeDescriptor) > 256 << 10);
  if (systemCalls() !== null) assert.ok(queued(limitedDescriptor) < 256 << 10);
  assert.equal(queued(-1), 0);
});
