/** The real network: bytes both ways, refusals, and connections that are given up. */
import assert from "node:assert/strict";
import dns from "node:dns";
import { describe, test } from "node:test";
import type { Link, LinkHandler } from "./env.ts";
import { type Listening, systemNetwork } from "./network.ts";

const network = systemNetwork(0);
const LOCAL = { host: "127.0.0.1", port: 0 };

function handler(part: Partial<LinkHandler>): LinkHandler {
  return { onData() {}, onDrain() {}, onEnd() {}, onClose() {}, ...part };
}

/** A listener that sends back what it gets. */
function echo(host: string): Listening {
  return network.listen({ host, port: 0 }, (link) =>
    handler({
      onData: (chunk, length) => link.write(chunk.slice(0, length), 0, length),
      onEnd: () => link.end(),
    }),
  );
}

function dial(place: {
  host: string;
  port: number;
}): Promise<{ link: Link | null; isRefused: boolean }> {
  return new Promise((resolve) => {
    network.connect(place, (link, isRefused) => {
      resolve({ link, isRefused });
      return link === null ? null : handler({});
    });
  });
}

describe("the system's network", () => {
  for (const host of ["127.0.0.1", "localhost"]) {
    test(`bytes go there and back: ${host}`, async () => {
      const server = echo("127.0.0.1");
      const got = await new Promise<string>((resolve) => {
        network.connect({ host, port: server.port }, (link) => {
          assert.ok(link !== null);
          assert.equal(link.remote, `127.0.0.1:${server.port}`);
          setImmediate(() => link.write(Buffer.from("hello"), 0, 5));
          return handler({
            onData(chunk, length) {
              resolve(Buffer.from(chunk.slice(0, length)).toString());
              link.end();
            },
          });
        });
      });
      assert.equal(got, "hello");
      server.close();
    });
  }

  test("a port where nobody listens refuses", async () => {
    const server = network.listen(LOCAL, () => handler({}));
    server.close();
    const { link, isRefused } = await dial({ host: "127.0.0.1", port: server.port });
    assert.equal(link, null);
    assert.ok(isRefused);
  });

  test("a name that stands for nothing is no refusal", async () => {
    const { link, isRefused } = await dial({ host: "no name of a host", port: 1 });
    assert.deepEqual([link, isRefused], [null, false]);
  });

  test("whoever gives up hears nothing", async () => {
    const server = echo("127.0.0.1");
    const giveUp = network.connect({ host: "127.0.0.1", port: server.port }, () =>
      assert.fail("called after all"),
    );
    giveUp();
    // A later connection is through, so the first one would be.
    const { link } = await dial({ host: "127.0.0.1", port: server.port });
    assert.ok(link !== null);
    link.destroy();
    server.close();
  });

  test("a link that nobody wants to hear is closed", async () => {
    const closed = new Promise<void>((resolve) => {
      const server = network.listen(LOCAL, () =>
        handler({
          onEnd: () => {
            server.close();
            resolve();
          },
        }),
      );
      network.connect({ host: "127.0.0.1", port: server.port }, () => null);
    });
    await closed;
  });

  test("two listeners cannot have one port, and names are no addresses", () => {
    const server = network.listen(LOCAL, () => handler({}));
    const place = { host: "127.0.0.1", port: server.port };
    assert.throws(() => network.listen(place, () => handler({})), { code: "EADDRINUSE" });
    assert.throws(() => network.listen({ host: "localhost", port: 0 }, () => handler({})));
    server.close();
  });
});

test("every address of a name is tried, and only all of them together refuse", async (t) => {
  let addresses = ["127.0.0.2", "127.0.0.1"];
  const server = echo("127.0.0.1");
  const place = { host: "two.test", port: server.port };
  t.mock.method(
    dns,
    "lookup",
    (_host: string, _options: object, done: (...all: unknown[]) => void) =>
      setImmediate(
        done,
        null,
        addresses.map((address) => ({ address })),
      ),
  );
  const { link } = await dial(place);
  assert.equal(link?.remote, `127.0.0.1:${server.port}`);
  link?.destroy();
  server.close();
  addresses = ["127.0.0.1", "127.0.0.1"];
  assert.deepEqual(await dial(place), { link: null, isRefused: true });
  addresses = ["127.0.0.1", "not an address"];
  assert.deepEqual(await dial(place), { link: null, isRefused: false });
});
