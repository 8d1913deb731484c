import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { type TestContext, test } from "node:test";
import { isDisconnect, RespClient } from "./resp.ts";

async function connected(t: TestContext): Promise<[client: RespClient, peer: net.Socket]> {
  const server = net.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as net.AddressInfo;
  const [client, [peer]] = await Promise.all([
    RespClient.connect({ host: "127.0.0.1", port }),
    once(server, "connection"),
  ]);
  peer.on("error", () => {});
  t.after(() => {
    client.close();
    peer.destroy();
    server.close();
  });
  return [client, peer];
}

for (const ending of ["end", "resetAndDestroy"] as const) {
  test(`the peer's ${ending}() is a disconnect for a waiting call and a later one`, async (t) => {
    const [client, peer] = await connected(t);
    peer.once("data", () => peer[ending]());
    await assert.rejects(client.call("PING"), isDisconnect);
    await assert.rejects(client.call("PING"), isDisconnect);
  });
}

test("a call between the peer's FIN and the close is a disconnect", async (t) => {
  const [client, peer] = await connected(t);
  peer.end();
  await once(client.socket, "end");
  await assert.rejects(client.call("PING"), isDisconnect);
});

test("a malformed reply is no disconnect", async (t) => {
  const [client, peer] = await connected(t);
  peer.write("?\r\n");
  await assert.rejects(client.call("PING"), (error: Error) => !isDisconnect(error));
});
