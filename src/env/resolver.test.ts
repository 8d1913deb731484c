import assert from "node:assert/strict";
import dns from "node:dns";
import { type TestContext, test } from "node:test";
import { portableNetwork, systemNetwork } from "./network.ts";
import { isLookingUp, Resolver } from "./resolver.ts";

type Lookup = { host: string; end(outcome: string): void };

/** Lookups that end when the test says so: with an address, or with the code of an error. */
function holdLookups(t: TestContext): Lookup[] {
  const lookups: Lookup[] = [];
  t.mock.method(dns, "lookup", (host: string, _: object, done: (...all: unknown[]) => void) => {
    const end = (outcome: string): void =>
      outcome.startsWith("E")
        ? done({ code: outcome })
        : done(null, [{ address: outcome, family: 4 }]);
    lookups.push({ host, end });
  });
  // The resolver's timers do not keep the process alive.
  const alive = setInterval(() => {}, 1000);
  t.after(() => clearInterval(alive));
  return lookups;
}

function ask(resolver: Resolver, host: string): Promise<string> {
  return new Promise((resolve) => {
    resolver.resolve(host, (addresses, isCurrent) =>
      resolve(`${addresses[0]?.address ?? "none"}${isCurrent ? "" : "?"}`),
    );
  });
}

test("callers that give up leave one lookup, whose late answer serves the next", async (t) => {
  const lookups = holdLookups(t);
  const resolver = new Resolver(() => {});
  for (let i = 0; i < 10; i++) resolver.resolve("a.test", () => assert.fail("it gave up"))();
  assert.equal(lookups.length, 1);
  assert.ok(isLookingUp());
  lookups[0]!.end("127.0.0.1");
  assert.ok(!isLookingUp());
  assert.equal(await ask(resolver, "a.test"), "127.0.0.1?");
  assert.equal(await ask(resolver, "a.test"), "127.0.0.1?");
  assert.equal(lookups.length, 2);
  lookups[1]!.end("127.0.0.2");
  const next = ask(resolver, "a.test");
  lookups[2]!.end("127.0.0.3");
  assert.equal(await next, "127.0.0.3");
});

test("a failure is logged once, and only an unknown name loses its address", async (t) => {
  const lookups = holdLookups(t);
  const log: string[] = [];
  const resolver = new Resolver((_, text) => log.push(text));
  const answers: string[] = [];
  for (const outcome of ["127.0.0.1", "EAI_AGAIN", "EAI_AGAIN", "ENOTFOUND", "EAI_AGAIN"]) {
    const answer = ask(resolver, "a.test");
    lookups.at(-1)!.end(outcome);
    answers.push(await answer);
  }
  assert.deepEqual(answers, ["127.0.0.1", "127.0.0.1?", "127.0.0.1?", "none?", "none?"]);
  assert.deepEqual(log, [
    "Failed to resolve hostname 'a.test': EAI_AGAIN; using its last known address 127.0.0.1",
    "Failed to resolve hostname 'a.test': ENOTFOUND",
    "Failed to resolve hostname 'a.test': EAI_AGAIN",
  ]);
});

test("the resolvers of a process take turns at one name, and not at others", async (t) => {
  const lookups = holdLookups(t);
  const [one, other] = [new Resolver(() => {}), new Resolver(() => {})];
  const answers = [ask(one, "a.test"), ask(other, "a.test"), ask(other, "b.test")];
  assert.equal(await ask(other, "::1"), "::1");
  assert.deepEqual(
    lookups.map(({ host }) => host),
    ["a.test", "b.test"],
  );
  for (const lookup of lookups) lookup.end("127.0.0.1");
  while (lookups.length < 3) await new Promise(setImmediate);
  lookups[2]!.end("127.0.0.2");
  assert.deepEqual(await Promise.all(answers), ["127.0.0.1", "127.0.0.2", "127.0.0.1"]);
});

for (const open of [systemNetwork, portableNetwork]) {
  test(`${open.name} dials the last known address, whose refusal proves nothing`, async (t) => {
    const [own, place] = [systemNetwork(0), { host: "127.0.0.1", port: 0 }];
    await own.reserve?.(place);
    const server = own.listen(place, () => null);
    const lookups = holdLookups(t);
    const network = open(0);
    const dial = (): Promise<string> =>
      new Promise((resolve) => {
        network.connect({ host: "a.test", port: server.port }, (link, isRefused) => {
          resolve(link !== null ? "open" : isRefused ? "refused" : "failed");
          return null;
        });
      });
    const first = dial();
    lookups[0]!.end("127.0.0.1");
    assert.deepEqual([await first, await dial()], ["open", "open"]);
    server.close();
    assert.equal(await dial(), "failed");
    assert.equal(lookups.length, 2);
    lookups[1]!.end("127.0.0.1");
    const last = dial();
    lookups[2]!.end("127.0.0.1");
    assert.equal(await last, "refused");
  });
}
