/** The portable I/O path. CI also runs the client tests and some cluster tests on it. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Connection } from "../../src/client/connection.ts";
import { stringOf } from "../../src/client/reply-values.ts";
import { eventually } from "../client/load.ts";
import { runZeroHop, startZeroHop } from "../support/servers.ts";

const PORTABLE = { environment: { ZEROHOP_IO: "portable" } };
const NO_DESCRIPTORS = `for (const kind of [process.binding("pipe_wrap").Pipe, process.binding("tcp_wrap").TCP])
  Object.defineProperty(kind.prototype, "fd", { get: () => -1 });`;
const NO_METHOD = `process.binding("tcp_wrap").TCP.prototype.useUserBuffer = undefined;`;
const NO_BINDING = "delete process.binding;";

function connect(port: number): Promise<Connection> {
  return Connection.open({ host: "127.0.0.1", port });
}

const preloading = (source: string) =>
  `--import=data:text/javascript,${encodeURIComponent(source)}`;

for (const [what, NODE_OPTIONS] of Object.entries({
  "without descriptors": preloading(NO_DESCRIPTORS),
  "whose sockets lack a method": preloading(NO_METHOD),
  "without bindings": preloading(NO_BINDING),
  "that throws at deprecated bindings": "--pending-deprecation --throw-deprecation",
})) {
  test(`a runtime ${what} gets the portable path`, async () => {
    const server = await startZeroHop({ threads: 2 }, { environment: { NODE_OPTIONS } });
    const client = await connect(server.port);
    const info = stringOf(await client.call("INFO"));
    client.close();
    await server.stop();
    assert.match(info, /^accept_mode:portable/m);
  });
}

test("a wrong ZEROHOP_IO is refused", async () => {
  const { code, stderr } = await runZeroHop(["--port", "auto"], {
    environment: { ZEROHOP_IO: "slow" },
  });
  assert.equal(code, 1);
  assert.match(stderr, /ZEROHOP_IO: must be one of auto, io_uring, aio, libuv, portable/);
});

test("large pipelines, a unix socket, and SCRIPT KILL from a new connection", async (t) => {
  const server = await startZeroHop({ "busy-reply-threshold": 10, unixsocket: "s" }, PORTABLE);
  t.after(() => server.stop());
  const client = await connect(server.port);
  t.after(() => client.close());

  const value = "v".repeat(300_000);
  const blocked = client.call("BLPOP", "list", 0);
  const replies = Promise.all(Array.from({ length: 40 }, (_, i) => client.call("ECHO", value + i)));
  const local = await server.connect({ path: join(server.folder, "s") });
  await local.call("RPUSH", "list", "go");
  await blocked;
  assert.ok((await replies).every((reply, i) => stringOf(reply) === value + i));

  const script = client.call("EVAL", "while true do end", 0);
  await eventually(async () => {
    const other = await connect(server.port);
    const reply = stringOf(await other.call("SCRIPT", "KILL"));
    other.close();
    return reply === "OK";
  });
  assert.match(stringOf(await script), /killed/);
});

test("a connection that was answered during a script can still kill it", async (t) => {
  const server = await startZeroHop({ "busy-reply-threshold": 10 }, PORTABLE);
  t.after(() => server.stop());
  const [client, other] = [await connect(server.port), await connect(server.port)];
  t.after(() => client.close());
  t.after(() => other.close());

  const script = client.call("EVAL", "while true do end", 0);
  await eventually(async () => stringOf(await other.call("PING")).startsWith("BUSY"));
  assert.match(stringOf(await other.call("PING")), /^BUSY/);
  assert.equal(stringOf(await other.call("SCRIPT", "KILL")), "OK");
  assert.match(stringOf(await script), /killed/);
});
