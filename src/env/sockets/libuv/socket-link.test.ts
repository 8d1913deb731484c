import assert from "node:assert/strict";
import { once } from "node:events";
import { readSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { test } from "node:test";
import { needsPosix } from "../../../../test/support/environment.ts";
import { type AcceptedHandle, SocketLink } from "./socket-link.ts";

const onPosix = needsPosix("descriptors of sockets");

test("the peer has the end of a link together with its last reply", onPosix, async (t) => {
  const server = createServer({ pauseOnConnect: true }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  t.after(() => client.destroy());
  const [[accepted]] = await Promise.all([once(server, "connection"), once(client, "connect")]);
  const handleOf = (socket: Socket): AcceptedHandle => Reflect.get(socket, "_handle");
  const link = new SocketLink(handleOf(accepted), null, 0);
  t.after(() => link.destroy());

  link.write(Buffer.from("+OK\r\n"), 0, 5);
  link.end();
  // The event loop gets no turn: only the kernel is waited for.
  const lengths: number[] = [];
  for (const limit = Date.now() + 5000; lengths.length < 2 && Date.now() < limit;) {
    try {
      lengths.push(readSync(handleOf(client).fd!, Buffer.alloc(16)));
    } catch (error) {
      assert.equal((error as { code?: string }).code, "EAGAIN");
    }
  }
  assert.deepEqual(lengths, [5, 0]);
});
