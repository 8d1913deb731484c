/** An HTTP client may end its side of the connection as soon as it has sent its requests. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { text as readAll } from "node:stream/consumers";
import { test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { startZeroHop } from "../support/servers.ts";
import { text, until } from "../threads/support.ts";

for (const ZEROHOP_IO of ["auto", "libuv"]) {
  test(`a client that half-closes gets its replies on ${ZEROHOP_IO}`, needsOurs(), async () => {
    const options = { "http-port": "auto", bind: "127.0.0.1", appendonly: "yes" };
    const server = await startZeroHop(options, { environment: { ZEROHOP_IO } });
    const port = Number(server.listeners.get("http")!.split(":")[1]);
    const send = (...paths: string[]): Promise<string> => {
      const requests = paths.map((path) => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
      return readAll(connect({ port, host: "127.0.0.1" }).end(requests.join("")));
    };
    assert.match(await send("/incr/n", "/incr/n"), /"result":1}.*"result":2}$/s);
    // A request that waits for an event ends with its client's input.
    await Promise.all([send("/blpop/list/0"), send("/subscribe/news")]);
    const admin = await server.connect();
    await until("no other client", async () =>
      /^connected_clients:1\r/m.test(await text(admin, "INFO", "clients")),
    );
    await server.stop();
  });
}
