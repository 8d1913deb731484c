/** The real network: bytes both ways, refusals, and connections that are given up. */
import assert from "node:assert/strict";
import dns from "node:dns";
import { describe, test } from "node:test";
import { needsPosix } from "../../test/support/environment.ts";
import type { Link, LinkHandler } from "./env.ts";
import { type Listening, type Network, systemNetwork } from "./network.ts";
import { hasFastPath } from "./sockets/io-path.ts";

const network = systemNetwork(0);
const LOCAL = { host: "127.0.0.1", port: 0 };

function handler(part: Partial<LinkHandler>): LinkHandler {
  return { onData() {}, onDrain() {}, onEnd() {}, onClose() {}, ...part };
}

const listen = async (...[place, accepted]: Parameters<Network["listen"]>): Promise<Listening> => {
  await network.reserve?.(place);
  return network.listen(place, accepted);
};

/** A listener that sends back what it gets. */
function echo(host: string): Promise<Listening> {
  return listen({ host, port: 0 }, (link) =>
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
      const server = await echo("127.0.0.1");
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
    const server = await listen(LOCAL, () => handler({}));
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
    const server = await echo("127.0.0.1");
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
    let onEnd = (): void => {};
    const closed = new Promise<void>((resolve) => {
      onEnd = resolve;
    });
    const server = await listen(LOCAL, () => handler({ onEnd }));
    network.connect({ host: "127.0.0.1", port: server.port }, () => null);
    await closed;
    server.close();
  });

  test(
    "two listeners cannot have one port, and names are no addresses",
    needsPosix("synchronous binds"),
    () => {
      const server = network.listen(LOCAL, () => handler({}));
      const place = { host: "127.0.0.1", port: server.port };
      assert.throws(() => network.listen(place, () => handler({})), { code: "EADDRINUSE" });
      assert.throws(() => network.listen({ host: "localhost", port: 0 }, () => handler({})));
      server.close();
    },
  );
});

test("every address of a name is tried, and only all of them together refuse", async (t) => {
  let addresses = ["::1", "127.0.0.1"];
  const server = await echo("127.0.0.1");
  t.after(() => server.close());
  const place = { host: "two.test", port: server.port };
  t.mock.method(
    dns,
    "lookup",
    (_host: string, _options: object, done: (...all: unknown[]) => void) =>
      setImmediate(
        done,
        null,
        addresses.map((address) => ({ address, family: address.includes(":") ? 6 : 4 })),
      ),
  );
  const { link } = await dial(place);
  assert.equal(link?.remote, `127.0.0.1:${server.port}`);
  link?.destroy();
  server.close();
  addresses = ["127.0.0.1", "127.0.0.1"];
  assert.deepEqual(await dial(place), { link: null, isRefused: true });
  // `node:net` drops such an address before it connects.
  if (!hasFastPath()) return;
  addresses = ["127.0.0.1", "not an address"];
  assert.deepEqual(await dial(place), { link: null, isRefused: false });
});
