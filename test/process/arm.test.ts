/** The code's paths for Linux arm64, as far as x64 can run them. `.ci/arm` has the rest. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { ask } from "../cluster/nodes.ts";
import { needsLinux } from "../support/environment.ts";
import { type Machine, onMachine } from "../support/machine.ts";
import { startZeroHop } from "../support/servers.ts";

function launchOn(machine: Machine, ...flags: string[]) {
  return {
    environment: { ...onMachine(machine), ZEROHOP_IO: "libuv" },
    through: ["sh", "-c", `node=$0; exec "$node" ${flags.join(" ")} "$@"`],
  };
}

describe("as on other machines", needsLinux(), () => {
  for (const machine of [{ arch: "arm64" }, { arch: "arm64", platform: "darwin" }] as const) {
    test(`no thread detaches a buffer on ${JSON.stringify(machine)}`, async () => {
      const launch = launchOn(machine, "--trace-protector-invalidation");
      const server = await startZeroHop({ threads: 2, save: "" }, launch);
      assert.equal(await ask(server, "PFADD h a b"), "1");
      assert.equal(await ask(server, "PFCOUNT h"), "2");
      await server.stop();
      assert.doesNotMatch(server.output(), /ArrayBufferDetaching/);
    });
  }

  test("threads see the new roots after each flush", async () => {
    const server = await startZeroHop({ threads: 2, save: "" }, launchOn({ arch: "arm64" }));
    const clients = await Promise.all([1, 2, 3, 4].map(() => server.connect()));
    for (let round = 0; round < 50; round++) {
      await Promise.all(clients.map((client, n) => client.call("SET", `${round}:${n}`, "v")));
      for (const client of clients)
        assert.equal(String((await client.call("DBSIZE")).raw), ":4\r\n");
      await clients[round % 4]!.call("FLUSHALL");
    }
    await server.stop();
  });
});
