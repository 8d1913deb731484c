/** Programs with waits: `tryRaces` finds the outcomes that random start times give on Redis. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Redis } from "ioredis";
import { startServer } from "../../src/testing/server.ts";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeeds } from "../support/random.ts";
import { startReference } from "../support/servers.ts";

/** Waits, and then sends one or two commands without awaiting the first. */
type Statement = { readonly waitMs: number; readonly calls: number; readonly isAtomic: boolean };

const SAMPLES = 60;

function drawProgram(random: Random, statements: number): Statement[] {
  const slow = random.below(statements + 1);
  return Array.from({ length: statements }, (_, at) => ({
    waitMs: at !== slow ? 0 : random.pick([1, random.between(2, 30), random.between(100, 300)]),
    calls: random.chance(0.3) ? 2 : 1,
    isAtomic: random.chance(0.2),
  }));
}

/** Each call appends the actor's name, so the key's value is the order of the commands. */
async function act(redis: Redis, key: string, name: number, program: Statement[]): Promise<void> {
  for (const { calls, isAtomic, waitMs } of program) {
    if (waitMs > 0) await delay(waitMs);
    const commands = Array.from({ length: calls }, () => ["append", key, String(name)]);
    if (isAtomic) await redis.multi(commands).exec();
    else if (calls === 1) await redis.append(key, name);
    else await Promise.all(commands.map(() => redis.append(key, name)));
  }
}

/** The samples run at once, each with clients and a key of its own. */
async function outcomesOn(
  port: number,
  name: number,
  random: Random,
  programs: Statement[][],
  isShared: boolean,
) {
  const spanMs = programs.flat().reduce((sum, { waitMs }) => sum + waitMs, 2);
  const sample = async (_: unknown, at: number): Promise<string> => {
    const key = `order:${name}:${at}`;
    const starts = programs.map(() => (random.chance(0.4) ? 0 : random.below(spanMs)));
    const clients = (isShared ? [0] : programs).map(() => new Redis(port, "127.0.0.1"));
    await Promise.all(clients.map((redis) => redis.del(key)));
    const run = async (program: Statement[], actor: number): Promise<void> => {
      if (starts[actor]! > 0) await delay(starts[actor]);
      await act(clients[actor] ?? clients[0]!, key, actor, program);
    };
    await Promise.all(programs.map(run));
    const order = await clients[0]!.get(key);
    for (const redis of clients) redis.disconnect();
    return order!;
  };
  return new Set(await Promise.all(Array.from({ length: SAMPLES }, sample)));
}

for (const isShared of [false, true])
  test(isShared ? "on one client" : "with a client each", needs("redis-8"), async (t) => {
    t.mock.method(process, "emitWarning", () => {});
    const reference = await startReference();
    t.after(() => reference.stop());
    const { port } = reference.address as { port: number };
    const check = async (seed: number): Promise<void> => {
      const random = new Random(seed);
      const programs = [drawProgram(random, 2), drawProgram(random, random.between(1, 2))];
      const real = await outcomesOn(port, seed, random, programs, isShared);
      await using server = await startServer();
      const clients = [new Redis(server), new Redis(server)];
      const actors = programs.map(
        (program, name) => () => act(clients[isShared ? 0 : name]!, "order", name, program),
      );
      const found = new Set<string>();
      // The check fails once all outcomes are found, and so ends the call.
      const lacksSome = () => !found.add(server.store!.get("order")!).isSupersetOf(real);
      const options = { maxInterruptions: 99, maxRuns: 2000, timeoutMs: 60_000, drawMs: 120_000 };
      await server
        .tryRaces(actors, lacksSome, { ...options, seed })
        .catch((error) => assert.match(error.message, /it returns false/))
        .finally(() => clients.map((redis) => redis.disconnect()));
      const text = `${seedText(seed)}: ${JSON.stringify(programs)}`;
      assert.deepEqual([...real.difference(found)], [], text);
    };
    // The programs mostly wait, so they run side by side.
    await Promise.all(testSeeds(isLong ? 12 : 2).map(check));
  });
