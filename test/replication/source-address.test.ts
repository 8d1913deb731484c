/** `bind-source-addr`. Linux gives the loopback interface all of 127.0.0.0/8. */
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { describe, type TestContext, test } from "node:test";
import { needs, needsLinux } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS } from "../support/ports.ts";
import { type Options, type Server, startReference, startZeroHop } from "../support/servers.ts";
import { say } from "./support.ts";

const SOURCE = "127.0.0.2";

/** A port, and the address of its first visitor. */
async function trap(t: TestContext): Promise<[port: number, from: Promise<string>]> {
  const listener = net.createServer().listen(0, "127.0.0.1");
  t.after(() => listener.close());
  await once(listener, "listening");
  const from = once(listener, "connection").then(([socket]) => {
    const { remoteAddress } = socket;
    socket.destroy();
    return remoteAddress;
  });
  return [(listener.address() as net.AddressInfo).port, from];
}

async function started(t: TestContext, starting: Promise<Server>) {
  const server = await starting;
  t.after(() => server.end("SIGKILL"));
  return server.connect();
}

const onPath = (io: string) => (options: Options) =>
  startZeroHop(options, { environment: { ZEROHOP_IO: io } });

describe("bind-source-addr", { ...needsLinux(), ...needs("redis-8") }, () => {
  const servers = { Redis: startReference, ZeroHop: onPath("auto"), portable: onPath("portable") };
  for (const [name, start] of Object.entries(servers)) {
    test(`holds for the next link to a primary, if it can be bound (${name})`, async (t) => {
      const client = await started(t, start({}));
      for (const [source, expected] of [
        [SOURCE, SOURCE],
        ["::1", "127.0.0.1"],
        // Reserved for documentation, so no interface has it.
        ["192.0.2.1", "127.0.0.1"],
        ["", "127.0.0.1"],
      ] as const) {
        const [port, from] = await trap(t);
        assert.equal(await say(client, "CONFIG", "SET", "bind-source-addr", source), "+OK");
        await say(client, "REPLICAOF", "127.0.0.1", port);
        assert.equal(await from, expected, source);
      }
    });

    test(`holds for the cluster bus (${name})`, async (t) => {
      const own = { port: await freePort(HIGHEST_WITH_BUS), "cluster-enabled": "yes" };
      const client = await started(t, start({ ...own, "bind-source-addr": SOURCE }));
      const [port, from] = await trap(t);
      assert.equal(await say(client, "CLUSTER", "MEET", "127.0.0.1", port, port), "+OK");
      assert.equal(await from, SOURCE);
    });
  }

  test("holds for MIGRATE", async (t) => {
    const client = await started(t, startZeroHop({ "bind-source-addr": SOURCE }));
    const [port, from] = await trap(t);
    await say(client, "SET", "k", "v");
    assert.match(await say(client, "MIGRATE", "127.0.0.1", port, "k", 0, 1000), /IOERR/);
    assert.equal(await from, SOURCE);
  });
});
