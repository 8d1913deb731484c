/** A socket in memory behaves as TCP does: the same server code is asked over both. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import net from "node:net";
import { after, test } from "node:test";
import "../../src/entries/register.ts";
import { intercept, serverAt, startServer, type TestServer } from "../../src/entries/testing.ts";
import { Differential, type Mismatch, report } from "../differential/runner.ts";
import { type Case, parseCorpus } from "../differential/script.ts";
import { encodeCommand } from "../support/resp.ts";

const overTcp = await startServer();
const inMemory = serverAt("memory.invalid:7000");
intercept(inMemory);
after(() => overTcp.stop());

const addressOf = ({ host, port }: TestServer) => ({ host, port });

/** The redirect answers the first two itself, on purpose. Its servers have no DEBUG. */
const LEFT_OUT = /\bAUTH\b|^CLUSTER SLOTS|^DEBUG/i;

async function casesOf(file: string): Promise<Case[]> {
  const texts = Object.values(await import(`../differential/corpus/${file}`));
  return texts
    .flatMap((text) => (typeof text === "string" ? parseCorpus(file, text) : []))
    .filter(({ steps }) => !steps.some(({ args }) => LEFT_OUT.test(args.join(" "))));
}

const corpora = readdirSync(new URL("../differential/corpus", import.meta.url));
for (const [index, file] of corpora.filter((name) => name.endsWith(".js")).entries()) {
  test(`the replies to ${file} are the same`, async () => {
    const protocol = index % 2 === 0 ? 2 : 3;
    const differential = new Differential(addressOf(overTcp), addressOf(inMemory), protocol);
    const found: Mismatch[] = [];
    for (const one of await casesOf(file))
      for (const mode of Differential.modes(one))
        found.push(...(await differential.run(one, mode)));
    differential.close();
    assert.equal(found.length, 0, report(found));
  });
}

type Story = (socket: net.Socket, server: TestServer) => unknown;

const STORIES: Readonly<Record<string, Story>> = {
  "the server closes": (socket) => socket.write("QUIT\r\n"),
  "the client ends before it is connected": (socket) => socket.end("PING\r\n"),
  "the client is destroyed before it is connected": (socket) => socket.destroy(),
  "the client is destroyed with an error": (socket) =>
    socket.once("ready", () => socket.destroy(new Error("given up"))),
  "the server is killed": async (socket, server) => {
    socket.write("PING\r\n");
    await once(socket, "data");
    await server.kill();
  },
  "the connection is idle for too long": (socket) =>
    socket.once("ready", () => socket.setTimeout(5, () => socket.end())),
  "a long reply waits for a slow reader": async (socket) => {
    socket.pause().write(encodeCommand(["ECHO", "x".repeat(8 << 20)]));
    socket.write("QUIT\r\n");
    await once(socket, "connect");
    setImmediate(() => socket.resume());
  },
};

async function eventsOf(server: TestServer, story: Story, options = {}): Promise<string[]> {
  const socket = net.connect({ ...addressOf(server), ...options });
  const events: string[] = [socket.readyState];
  let bytes = 0;
  socket.on("data", (chunk) => (bytes += chunk.length));
  for (const name of ["connect", "ready", "timeout", "end"])
    socket.on(name, () => events.push(`${name} after ${bytes} bytes`));
  socket.on("error", (error: NodeJS.ErrnoException) => events.push(error.code ?? error.message));
  const closed = new Promise((resolve) => socket.once("close", resolve));
  await story(socket, server);
  const hadError = await closed;
  return [...events, `close ${hadError}`, socket.readyState];
}

for (const [name, story] of Object.entries(STORIES)) {
  test(`the events are the same when ${name}`, async () => {
    for (const server of [overTcp, inMemory]) await server.restart();
    assert.deepEqual(await eventsOf(inMemory, story), await eventsOf(overTcp, story));
  });
}

test("the events are the same when the connection is aborted or refused", async () => {
  const nothing = (): void => {};
  const abort = (server: TestServer): Promise<string[]> => {
    const controller = new AbortController();
    const story: Story = (socket) => socket.once("ready", () => controller.abort());
    return eventsOf(server, story, { signal: controller.signal });
  };
  assert.deepEqual(await abort(inMemory), await abort(overTcp));
  await inMemory.kill();
  const refused = ["opening", "ECONNREFUSED", "close true", "closed"];
  assert.deepEqual(await eventsOf(inMemory, nothing), refused);
});
